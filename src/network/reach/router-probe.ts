// Finds out whether the local router forwards ports on request.
import { messageOf } from '../errors.js'

const SEARCH_MS = 3_000
const ANSWER_MS = 2_000

/** The router and its public address; or why there is none. */
export type ForwardingRouter =
  { readonly router: string; readonly outside: string } | { readonly reason: string }

/** Looks for a router that supports version 2 of the UPnP gateway protocol, without forwarding any ports. */
export async function findForwardingRouter(): Promise<ForwardingRouter> {
  try {
    const { upnpNat } = await import('@achingbrain/nat-port-mapper')
    for await (const gateway of upnpNat().findGateways({ signal: AbortSignal.timeout(SEARCH_MS) })) {
      const outside = await gateway.externalIp({ signal: AbortSignal.timeout(ANSWER_MS) })
      return { router: gateway.host, outside }
    }
  } catch (error) {
    return { reason: messageOf(error) }
  }
  return { reason: `none answered within ${SEARCH_MS / 1000} s` }
}

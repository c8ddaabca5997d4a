// Explains failures to connect whose cause is on this side: there is no route, or the HTTP proxy is in the way.
import { isLanOnly } from '../../protocol/ports/paths.js'
import type { DialFailure } from '../../protocol/ports/probe.js'
import type { Problem } from '../doctor/facts.js'
import { hostOf, onOtherMachines } from './ended-run.js'

const webTicket = 'a ticket from a peer started with --listen /ip4/0.0.0.0/tcp/443/tls/ws'

/** The remedy for each way in which a proxy can fail. If addresses fail differently, the first of these is reported. */
const proxyRemedies: Readonly<Record<NonNullable<DialFailure['proxy']>, string>> = {
  'needs-login': 'set HTTPS_PROXY=http://USER:PASSWORD@HOST:PORT, with special characters percent-encoded',
  refuses: `many proxies allow only port 443, so use ${webTicket}, or ask the proxy's administrator`,
  'cannot-connect': 'check that the run is up, and that its port can be reached from the proxy',
  unusable:
    "check HTTPS_PROXY, and that the proxy can reach the peer; if no proxy is needed, add the peer's address to NO_PROXY",
}

/**
 * Explains why no connection leaves this machine; null if the cause may be elsewhere.
 *
 * @param failures why each address could not be reached
 */
export function noWayOutProblem(
  addresses: readonly string[],
  failures: ReadonlyMap<string, DialFailure>,
): Problem | null {
  const elsewhere = onOtherMachines(addresses)
  const failed = elsewhere.map((address) => failures.get(address) ?? { reason: '' })
  for (const [trouble, remedy] of Object.entries(proxyRemedies)) {
    const what = failed.find(({ proxy }) => proxy === trouble)?.reason
    if (what !== undefined) return { what, remedy }
  }
  // The last two are what a machine without IPv6 gets for such an address.
  const hasNoRoute = ({ reason }: DialFailure) => /ENETUNREACH|EADDRNOTAVAIL|EAFNOSUPPORT/.test(reason)
  // That there is no route to somebody else's home network is normal, and has its own explanation.
  if (elsewhere.every(isLanOnly) || !failed.every(hasNoRoute)) return null
  const hasWebSocket = elsewhere.some((address) => /\/wss?(\/|$)/.test(address))
  return {
    what: `this machine has no route to ${[...new Set(elsewhere.map(hostOf))].join(' or ')}`,
    remedy: `check its network, or use a ticket from a member that it can reach; if only a proxy leads out, set HTTPS_PROXY and ${hasWebSocket ? 'keep that address out of NO_PROXY' : `use ${webTicket}`}`,
  }
}

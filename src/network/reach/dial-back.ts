// Finds out whether a peer can be dialed: another peer that it is connected to dials it back at the IP
// address seen there.
import type { Connection } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import * as z from 'zod'
import type { DialBackResult } from '../../protocol/ports/probe.js'
import { addressesSchema, MAX_ADDRESS_CHARS, MAX_ADDRESSES } from '../../protocol/wire/fields.js'
import { withoutPeer } from '../address.js'
import { type Respond, readFrame, request } from '../direct/request-response.js'
import { dialFailure } from '../errors.js'
import type { Meter } from '../flow/meter.js'
import type { ExactDial } from './exact-dialer.js'
import { ipOf, isRelayed, pathKind } from './paths.js'

export const DIAL_BACK_PROTOCOL = '/skein/call-back/1'
/**
 * Timeout for dialing back. Routers silently drop unknown traffic, and the requester is waiting for the
 * answer.
 */
const CALL_MS = 4_000
const MAX_REASON_CHARS = 256

const calledBackSchema = z.strictObject({
  at: z.string().max(MAX_ADDRESS_CHARS).nullable(),
  reason: z.string().max(MAX_REASON_CHARS),
})

/**
 * Dials back only to the IP address that the request came from. Otherwise a peer could make this one dial
 * third parties.
 */
export const dialingBack =
  (dial: ExactDial): Respond =>
  async (stream, _from, asker): Promise<DialBackResult> => {
    const addresses = addressesAt(asker, await readFrame(stream, addressesSchema))
    if (isRelayed(asker.remoteAddr) || pathKind(asker.remoteAddr) === 'punched')
      return { at: null, reason: 'it is not directly connected, so its address is unknown' }
    if (addresses.length === 0) return { at: null, reason: 'it does not listen on any port' }
    const signal = AbortSignal.timeout(CALL_MS)
    try {
      const connection = await dial(addresses.map(multiaddr), signal)
      const at = withoutPeer(connection.remoteAddr.toString())
      connection.close().catch((error) => connection.abort(error))
      return { at, reason: '' }
    } catch (error) {
      const where = addresses.map(withoutPeer).join(' and ')
      const why = signal.aborted ? `timed out after ${CALL_MS / 1000} s` : dialFailure(error)
      return { at: null, reason: `no answer at ${where}: ${why}`.slice(0, MAX_REASON_CHARS) }
    }
  }

/**
 * Asks a connected peer to dial back. Rejects if the answer is missing or malformed.
 *
 * @param own this peer's addresses, which provide the ports
 */
export function requestDialBack(
  connection: Connection,
  own: readonly string[],
  meter: Meter,
): Promise<DialBackResult> {
  const announced = own.filter((address) => !address.includes('/p2p-circuit')).slice(0, MAX_ADDRESSES)
  return request(connection, DIAL_BACK_PROTOCOL, announced, calledBackSchema, meter)
}

/**
 * Combines the announced ports with the IP address that the connection comes from: a router may forward them.
 */
export function addressesAt(
  { remoteAddr, remotePeer }: Pick<Connection, 'remoteAddr' | 'remotePeer'>,
  announced: readonly string[],
): readonly string[] {
  const ip = ipOf(remoteAddr)
  if (ip === null) return []
  const host = `/${ip.includes(':') ? 'ip6' : 'ip4'}/${ip}`
  const ports = announced.flatMap((address) => LISTENING.exec(address)?.[1] ?? [])
  return [...new Set(ports)].map((port) => `${host}${port}/p2p/${remotePeer}`)
}

/** Captures the part after the host: TCP, with or without WebSockets. */
const LISTENING =
  /^\/(?:ip4|ip6|dns|dns4|dns6)\/[^/]+(\/tcp\/\d+(?:\/tls(?:\/sni\/[^/]+)?)?(?:\/wss?)?)(?:\/p2p\/[^/]+)?$/

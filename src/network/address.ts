// Checks the multiaddrs that users enter before they are dialed.
import './internet/address.js'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { UserError } from '../base/user-error.js'
import { withoutSecret } from '../protocol/ports/paths.js'
import { messageOf } from './errors.js'
import { peerOf } from './reach/reconnect-queue.js'

/** What to dial for an address. @throws UserError if the text is not a valid multiaddr */
export function addressFrom(text: string): Multiaddr {
  try {
    return multiaddr(withoutSecret(text))
  } catch (error) {
    throw new UserError(
      'usage',
      `"${text}" is not a valid address: ${messageOf(error)}`,
      'use a multiaddr such as /ip4/192.168.1.5/tcp/4001/p2p/12D3Koo..., as printed by the other peer',
    )
  }
}

/** The address without the peer id at its end. */
export const withoutPeer = (address: string): string => address.replace(/\/p2p\/[^/]+$/, '')

/**
 * Whether an address advertised by another peer would lead back to this one, which listens on `own`. Relay
 * addresses never do: every peer has its own reservation there, even though the path to the relay is the
 * same.
 */
export const leadsToSelf = (address: string, own: readonly string[]): boolean =>
  !address.includes('/p2p-circuit') && own.some((one) => withoutPeer(one) === withoutPeer(address))

/** @throws UserError if the address is invalid or does not contain the relay's peer id */
export function checkRelay(text: string): void {
  addressFrom(text)
  if (peerOf(text) !== null) return
  throw new UserError(
    'usage',
    `"${text}" does not contain the peer id of the relay`,
    'use the address that `skein relay` prints, which ends in /p2p/12D3Koo...',
  )
}

/** The error for an address without a port. */
export const incomplete = (address: string): UserError =>
  new UserError(
    'usage',
    `"${address}" cannot be dialed: it has no port.`,
    'Use a multiaddr such as /ip4/192.168.1.5/tcp/4001/p2p/12D3Koo..., as printed by the other peer.',
  )

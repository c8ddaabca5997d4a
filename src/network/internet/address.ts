// Addresses by key: `/hyperdht/KEY` on the public DHT, and `/hyperdht/KEY@HOST:PORT,...` on one with other bootstrap nodes.
// Every peer can read and pass them on, also one that does not dial them.

import { type Multiaddr, registry, V } from '@multiformats/multiaddr'

const PROTOCOL = 'hyperdht'
/** From the range that multicodec leaves to applications. */
const CODE = 0x30_5e_01

registry.addProtocol({ code: CODE, name: PROTOCOL, size: V })
// Relays have this in their addresses.
registry.addProtocol({ code: CODE + 1, name: 'secret', size: V })

export const keyAddress = (key: Buffer, bootstrap: readonly string[]): string =>
  `/${PROTOCOL}/${key.toString('base64url')}${bootstrap.length === 0 ? '' : `@${bootstrap.join(',')}`}`

/** Where a connection has come from. A caller has no key of its own. */
export const callerAddress = (host: string, port: number): string =>
  `/ip4/${host}/udp/${port}/${PROTOCOL}/caller`

/** Null unless the address is dialed by its key. */
export function keyIn(address: Multiaddr): string | null {
  return /^\/hyperdht\/([\w-]{43})(@[^/]+)?(\/p2p\/\w+)?$/.exec(String(address))?.[1] ?? null
}

// Connected peers in separate processes, for `skein bench network`.
import type { PeerId } from '../../../base/ids.js'
import type { LinkConfig } from '../../../protocol/swarmfile/schema.js'
import { NetworkChild } from './network-child.js'

export const loopback = '/ip4/127.0.0.1/tcp/0'
export const bytesPerSecond = (megabits: number): number => (megabits * 1e6) / 8

/** A namespace and its address; null for the machine's normal network. */
export type PeerNamespace = { readonly namespace: string; readonly address: string } | null

export interface PeersOptions {
  /** Limit for each peer in bytes per second, in each direction; no limit by default. */
  readonly cap?: number | null
  /** Emulated links between the first peer, which is in cluster a, and the others, which are in b. */
  readonly links?: readonly LinkConfig[]
  /** Key of their private network. */
  readonly psk?: string | null
  /** Number of peers that all later peers dial; by default only the first. */
  readonly known?: number
}

/** Starts one peer for each place, and ends them after the work. */
export async function withPeers<T>(
  places: readonly PeerNamespace[],
  work: (children: readonly NetworkChild[], ids: readonly PeerId[]) => Promise<T>,
  { cap = null, links = [], psk = null, known = 1 }: PeersOptions = {},
): Promise<T> {
  const children = places.map((place) => new NetworkChild(place?.namespace ?? null))
  try {
    const started: { readonly id: PeerId; readonly addresses: readonly string[] }[] = []
    for (const [i, child] of children.entries()) {
      const address = places[i]?.address
      const listen = address === undefined ? loopback : `/ip4/${address}/tcp/0`
      // A donor in another cluster is asked last, so there is one only if a link leads to it.
      const cluster = i === 0 && links.length > 0 ? 'a' : 'b'
      started.push(
        await child.ask('start', { listen, links, cluster, psk, bootstrap: [], upload: cap, download: cap }),
      )
    }
    for (const [i, child] of children.entries())
      for (const { addresses } of started.slice(0, Math.min(i, known)))
        await child.ask('dial', { address: addresses[0] })
    return await work(
      children,
      started.map(({ id }) => id),
    )
  } finally {
    for (const child of children) child.close()
  }
}

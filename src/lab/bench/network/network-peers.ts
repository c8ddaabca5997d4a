// Connected peers in separate processes, for `skein bench network`.
import type { PeerId } from '../../../base/ids.js'
import type { Namespaces } from './namespaces.js'
import { NetworkChild } from './network-child.js'
import type { PeerOptions } from './network-process.js'

export const bytesPerSecond = (megabits: number): number => (megabits * 1e6) / 8

/** Links lead from the first peer, which is then in cluster a, to the others, which are in b. */
interface PeersOptions extends Pick<PeerOptions, 'cap' | 'links' | 'psk'> {
  /** One for each peer; by default they share the machine's normal network. */
  readonly namespaces?: Namespaces | null
  /** Number of peers that all later peers dial; by default only the first. */
  readonly known?: number
}

/** Their processes end when the result is disposed of. */
export async function startPeers(count: number, { namespaces, known = 1, ...options }: PeersOptions = {}) {
  using processes = new DisposableStack()
  const places = Array.from({ length: count }, (_, i) => namespaces?.peers[i])
  const children = places.map((place) => processes.use(new NetworkChild(place?.namespace)))
  const started: { readonly id: PeerId; readonly addresses: readonly string[] }[] = []
  for (const [i, place] of places.entries()) {
    const listen = place && `/ip4/${place.address}/tcp/0`
    // A donor in another cluster is asked last, so there is one only if a link leads to it.
    const cluster = i === 0 && options.links?.length ? 'a' : 'b'
    started.push(await children[i].ask('start', { ...options, listen, cluster }))
  }
  for (const [i, child] of children.entries())
    for (const { addresses } of started.slice(0, Math.min(i, known))) await child.ask('dial', addresses[0])
  return Object.assign(processes.move(), { children, ids: started.map(({ id }) => id) })
}

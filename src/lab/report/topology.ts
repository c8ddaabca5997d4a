// Computes positions and sizes for a drawing of the clusters, their peers and the traffic between clusters.

import { sum } from '../../base/statistics.js'
import { appliedRounds, type RunRecord, recordsOf } from '../../protocol/records.js'
import { firstOf } from '../experiments/measures.js'

export interface PlacedPeer {
  readonly name: string
  readonly cluster: string
  readonly x: number
  readonly y: number
  /** Share of all local steps in the run. */
  readonly share: number
  readonly leads: boolean
}

export interface PlacedCluster {
  readonly name: string
  readonly x: number
  readonly y: number
  /** Bytes that its peers sent to other clusters. */
  readonly bytes: number
}

export interface Topology {
  readonly clusters: readonly PlacedCluster[]
  readonly peers: readonly PlacedPeer[]
}

/** Distance of clusters from the centre, and of peers from the centre of their cluster. */
const clusterRing = 1
export const peerRing = 0.42

export function topologyOf(records: readonly RunRecord[]): Topology {
  const clusterOf = new Map(recordsOf(records, 'joined').map(({ name, cluster }) => [name, cluster]))
  const table = recordsOf(records, 'clusters').at(-1)?.clusters ?? []
  for (const { cluster, machines } of table)
    for (const name of machines) clusterOf.set(name, clusterOf.get(name) ?? cluster)
  for (const { peer, cluster } of recordsOf(records, 'run-started'))
    clusterOf.set(peer, cluster ?? clusterOf.get(peer) ?? '')
  // A peer leaves one for each of its starts.
  const accounts = Map.groupBy(recordsOf(records, 'peer-finished'), ({ peer }) => peer)
  const leaders = recordsOf(records, 'leader')
  const rounds = firstOf(appliedRounds(records), ({ assignment }) => assignment)
  // Peers on other machines leave no account here.
  const stepsOf = (peer: string) =>
    sum((accounts.get(peer) ?? rounds.filter(({ worker }) => worker === peer)).map(({ steps }) => steps))
  const all = sum([...clusterOf.keys()].map(stepsOf))
  const names = [...new Set(clusterOf.values())].sort()
  const clusters = names.map((name, at) => {
    const members = [...clusterOf].filter(([, cluster]) => cluster === name).map(([peer]) => peer)
    const local = sum(members.flatMap((peer) => accounts.get(peer) ?? []).map((one) => one.interClusterBytes))
    // The leader's table includes other machines, but may be some seconds old.
    const bytes = Math.max(local, table.find(({ cluster }) => cluster === name)?.interClusterBytes ?? 0)
    return { name, bytes, members, ...onRing(at, names.length, clusterRing, left) }
  })
  const peers = clusters.flatMap(({ name, members, x, y }) =>
    members.sort().map((peer, at) => {
      const place = onRing(at, members.length, peerRing, top)
      const share = stepsOf(peer) / Math.max(1, all)
      return {
        name: peer,
        cluster: name,
        x: x + place.x,
        y: y + place.y,
        share,
        leads: leaders.at(-1)?.leader === peer,
      }
    }),
  )
  return { clusters: clusters.map(({ members: _, ...cluster }) => cluster), peers }
}

const left = Math.PI
const top = Math.PI / 2

/** Positions on a circle; a single item goes to its centre. @param first angle of the first item */
function onRing(at: number, count: number, radius: number, first: number): Pick<PlacedCluster, 'x' | 'y'> {
  if (count === 1) return { x: 0, y: 0 }
  const angle = first - (2 * Math.PI * at) / count
  return { x: radius * Math.cos(angle), y: radius * Math.sin(angle) }
}

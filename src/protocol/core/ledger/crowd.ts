// When a swarm becomes a crowd, which avoids all-to-all communication, and how many clusters it may have.

import type { PeerId } from '../../../base/ids.js'
import { allVoters } from './configuration.js'
import { type LedgerState, presentMembers } from './ledger.js'
import { maxFullMesh } from './limits.js'

export { maxFullMesh, maxMembers, maxTeam } from './limits.js'

export const isCrowd = (ledger: LedgerState): boolean => presentMembers(ledger).length > maxFullMesh

/** Hashes a peer's id to a number below `turns`, to spread the load of a crowd. */
export const bucketOf = (id: PeerId, turns: number): number => id.charCodeAt(id.length - 1) % turns

/** The maximum number of clusters at one time. Each has a gossip topic for the replicas, and a row in the status. */
export const maxClusters = 40

/** The clusters of the genesis, and those that members have named since. */
export const clustersOf = (
  setup: { readonly clusters: readonly string[] },
  ledger?: LedgerState,
): string[] => [...new Set([...setup.clusters, ...(ledger?.clusters ?? [])])]

/** The clusters that have a present member, or a voter, who must always be able to return. */
function occupiedClusters(ledger: LedgerState): readonly string[] {
  const voters = allVoters(ledger.configuration).flatMap((id) => ledger.members.get(id) ?? [])
  return [...new Set([...presentMembers(ledger), ...voters].map(({ cluster }) => cluster))]
}

/** The clusters that count towards the limit: the occupied ones, and those that the genesis reserves. */
export const clustersInUse = (
  setup: { readonly clusters: readonly string[] },
  ledger?: LedgerState,
): readonly string[] => [
  ...new Set([...setup.clusters, ...(ledger === undefined ? [] : occupiedClusters(ledger))]),
]

/** The ledger's clusters after a member has joined `cluster`. Empty clusters are dropped when the list is full. */
export function withCluster(ledger: LedgerState, cluster: string): readonly string[] {
  const { clusters = [] } = ledger
  if (clusters.includes(cluster)) return clusters
  return [...new Set(clusters.length < maxClusters ? clusters : occupiedClusters(ledger)).add(cluster)]
}

/** The cluster of peers whose own cluster would exceed `maxClusters`. They may be far apart, so they form no team. */
export const ungrouped = 'ungrouped'

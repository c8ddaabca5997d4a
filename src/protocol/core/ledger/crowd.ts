// From what size on a swarm is a crowd, in which not everybody talks to everybody, and how large it may be.
import type { PeerId } from '../../../base/ids.js'
import { allVoters } from './configuration.js'
import { type LedgerState, presentMembers } from './ledger.js'

/** Up to this many peers connect to each other and hear each other's assignments, which costs each of them n. */
export const maxCircle = 16

/** Most members of one swarm at a time. Its leader has a connection to each. */
export const maxMembers = 1_000

/** An upper swarm is none: it has one worker in each cluster, and each cluster has its own topic. */
export const isCrowd = (ledger: LedgerState, { isUpper }: { readonly isUpper?: boolean }): boolean =>
  !isUpper && presentMembers(ledger).length > maxCircle

/** Spreads the members of a crowd over this many turns. */
export const turnOf = (id: PeerId, turns: number): number => id.charCodeAt(id.length - 1) % turns

/** Most clusters that a run can have at a time. Each replica subscribes to a topic for each, and a status lists them all. */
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

/** The ledger's clusters once a member has joined this one. Empty ones are forgotten when the list is full. */
export function withCluster(ledger: LedgerState, cluster: string): readonly string[] {
  const { clusters = [] } = ledger
  if (clusters.includes(cluster)) return clusters
  return [...new Set(clusters.length < maxClusters ? clusters : occupiedClusters(ledger)).add(cluster)]
}

/** Where peers go that would need a new cluster when there are too many. They may be far apart, so they form no team. */
export const ungrouped = 'ungrouped'

/** Most machines in a team. Its head sends the model to each, so a larger cluster has several teams. */
export const maxTeam = 16

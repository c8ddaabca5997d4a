// From what size on a swarm is a crowd, in which not everybody talks to everybody, and how large it may be.
import type { PeerId } from '../../../base/ids.js'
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

/** Most clusters that a run can grow to. Each replica subscribes to a topic for each, and a status lists them all. */
export const maxClusters = 40

/** The clusters of the genesis, and those that members have named since. */
export const clustersOf = (
  setup: { readonly clusters: readonly string[] },
  ledger?: LedgerState,
): string[] => [...new Set([...setup.clusters, ...(ledger?.clusters ?? [])])]

/** Where peers go that would need a new cluster when there are too many. They may be far apart, so they form no team. */
export const ungrouped = 'ungrouped'

/** Most machines in a team. Its head sends the model to each, so a larger cluster has several teams. */
export const maxTeam = 16

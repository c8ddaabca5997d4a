// What a peer knows about itself and its run at one moment. It is written to the run folder once a second,
// and sent to peers that ask.

import type { AssignmentId, Epoch, Index, PeerId, RunId, Term, Version } from '../../base/ids.js'
import type { Rejoined } from '../core/ledger/manifest.js'
import type { ClusterRow, Outlook, Tuned } from '../core/reports.js'
import type { PathKind } from './paths.js'

export interface NamedPeer {
  readonly name: string
  readonly id: PeerId
}

/** The current path to another peer. */
export interface StatusPath {
  readonly id: PeerId
  readonly kind: PathKind
  readonly roundTripMs: number | null
  /** Peak throughput of the last minute, in both directions together. */
  readonly bytesPerSecond: number | null
}

/**
 * From where a member can be reached: from anywhere, from anywhere through a relay, from its own network, or
 * at most from its own machine.
 */
export const memberReaches = ['public', 'relayed', 'lan', 'none'] as const
export type MemberReach = (typeof memberReaches)[number]

export interface StatusMember extends NamedPeer {
  readonly cluster: string
  readonly replica: boolean
  /** False once the leader has evicted it. */
  readonly present: boolean
  readonly reach: MemberReach
  readonly paused?: true
}

/** Members keep asking their leader for a brief status, without members and paths, and say what they have sent. */
export interface BriefRequest {
  readonly interClusterBytes: number
}

export type StatusSource = (from: PeerId, brief?: BriefRequest) => PeerStatus

export interface Revoked {
  /** The id of the peer, or the public key of the invitation. */
  readonly who: PeerId
  readonly reason: string
}

/** The voters according to a log that ends at this entry. */
export interface KnownVoters {
  readonly epoch: Epoch
  readonly term: Term
  readonly index: Index
  readonly voters: readonly NamedPeer[]
  readonly next: readonly NamedPeer[] | null
}

/** The state of one swarm, as known to a peer. */
export interface SwarmStatus {
  readonly epoch: Epoch
  readonly term: Term
  /** Null while no leader is known. */
  readonly leader: NamedPeer | null
  /** Why the leader leads, in words, if this peer or its log knows. */
  readonly leads: string | null
  /** The voters; null from pure workers, which do not know them. */
  readonly voters: readonly NamedPeer[] | null
  /** The future voters while a change of voters is in progress. */
  readonly next: readonly NamedPeer[] | null
  /** What losing voters would mean, in words. */
  readonly tolerance: string | null
  readonly version: Version
  /** Ledger index of the last entry that this peer knows to be committed. */
  readonly committed: Index
  /** Why the run has ended; absent while it continues. */
  readonly finished?: string
  /** Set if it has ended because training could not continue. */
  readonly failed?: true
}

/** The standing reported by peers that do not hold the swarm's outer state. */
export const unknownSwarmStatus: SwarmStatus = {
  epoch: 0,
  term: 0,
  leader: null,
  leads: null,
  voters: null,
  next: null,
  tolerance: null,
  version: 0,
  committed: 0,
}

/** A cluster as a worker of the upper swarm, and the results of its reports. */
export interface ClusterTotals {
  readonly cluster: string
  /** Its most recent speaker; null if it has had none. */
  readonly speaker: NamedPeer | null
  /** False once the leader of the upper swarm has evicted it. */
  readonly present: boolean
  /** Number of applied reports, and of the contributions that they combine. */
  readonly reports: number
  readonly contributions: number
  /** The upper version that resulted from its latest applied report; null before the first. */
  readonly reported: Version | null
  /** The upper version that came with its current round, to be merged; null between rounds. */
  readonly given: Version | null
}

/** The upper swarm. From peers that do not hold its outer state, `voters` is null and `clusters` is empty. */
export interface UpperStatus extends SwarmStatus {
  readonly clusters: readonly ClusterTotals[]
}

/** The cluster's position relative to the upper swarm, according to the cluster's ledger. */
export interface ClusterStatus {
  /** The upper version whose theta the cluster merged last. */
  readonly merged: Version
  readonly round: AssignmentId | null
  /** Contributions collected for the next report, and the number that the round requires. */
  readonly collected: number
  readonly wanted: number
  /** Whether a report is in transit. */
  readonly reporting: boolean
}

/**
 * Content of `peers/NAME/status.json`. In hierarchical runs, the swarm fields
 * describe the peer's own cluster.
 */
export interface PeerStatus extends NamedPeer, SwarmStatus {
  readonly cluster: string
  readonly pid: number
  readonly run: RunId
  /** Time of this status, in ISO format. */
  readonly time: string
  /** Null in a flat run. */
  readonly above: UpperStatus | null
  /** Null in flat runs, from pure workers, and before the cluster's first round in the upper swarm. */
  readonly parent: ClusterStatus | null
  /** All members in a replica's ledger; empty from pure workers. */
  readonly members: readonly StatusMember[]
  /** Revoked peers and invitations; empty from pure workers. */
  readonly revoked: readonly Revoked[]
  /** Members whose latest contributions were refused, how many in a row, and the latest reason; absent if none. */
  readonly doubted?: readonly (Revoked & { readonly refusals: number })[]
  /** Multiaddrs at which the peer can be reached. */
  readonly addresses: readonly string[]
  /** The current path to each connected peer. */
  readonly paths: readonly StatusPath[]
  /** Number of refusals of each kind since the peer started. */
  readonly refusals: Readonly<Record<string, number>>
  readonly phase: string
  /** Steps trained alone since a version that the run does not include yet; absent if there are none. */
  readonly apart?: {
    readonly since: Version
    readonly steps: number
    readonly peers?: number
    readonly of?: number
  }
  /** The newest voters that it has heard of; absent from replicas with a leader, whose own are current. */
  readonly knownVoters?: KnownVoters
  /** The names of the absent voters, if no leader can be elected without them. */
  readonly waitsFor?: readonly string[]
  /** How its latest time without a leader ended. */
  readonly rejoined?: Rejoined
  /** When the run will end; absent until this peer knows. */
  readonly outlook?: Outlook
  /** What the run's recipe chose; absent without one, and until this peer knows. */
  readonly tuned?: Tuned
  /** Absent with a single cluster or a hierarchy, and until this peer knows. */
  readonly byCluster?: readonly ClusterRow[]
}

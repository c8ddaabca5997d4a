// The state that only a leader keeps.

import type { AssignmentId, Hash, Index, PeerId, Term, Version } from '../../base/ids.js'
import type { Table } from '../../base/table.js'
import type { Comparison } from '../outer/harm.js'
import type { Model, UpperOffer } from './events.js'
import type { Link } from './ledger/broadcast.js'
import type { HomeLoss } from './ledger/entries.js'
import type { LedgerState, Member } from './ledger/ledger.js'
import type { BestNamed, FinalStats, Manifest } from './messages.js'

/** What a leader tracks about each replica. */
export interface ReplicaProgress {
  /** Index of the next entry to send. */
  readonly next: Index
  /** Highest index known to be durable on the replica. */
  readonly match: Index
  /** When entries were last sent to it. */
  readonly sentAt: number
  /** Send time of the latest heartbeat that it answered. */
  readonly beat: number
  /** Start of its current streak of answered heartbeats. */
  readonly steadySince: number
  /** How many versions its outer state lagged when it last reported; null if it holds none. */
  readonly behind: number | null
  /** How it was told to catch up; null once it has confirmed entries. */
  readonly catchingUp: 'entries' | 'snapshot' | null
}

/** Two voters computed different states for one version, so the leader asks all of them for their digest. */
export interface Inquiry {
  readonly version: Version
  readonly answers: Readonly<Record<PeerId, Hash | null>>
  readonly since: number
}

/** Total number of contributions at a point in time. */
export interface Milestone {
  readonly at: number
  readonly contributions: number
}

export interface Broadcasting {
  /** The version that the latest broadcast was made for, also if that failed. */
  readonly version: Version | null
  readonly isMaking: boolean
  /** The digest of that version's theta, and the window whose rounds start from it. */
  readonly madeFor?: { readonly digest: Hash; readonly window: number }
  /** The latest broadcasts, oldest first. */
  readonly chain: readonly Link[]
  /** The one that each worker was last assigned. */
  readonly given: Table<PeerId, Hash>
}

/** A contribution that was applied, and the version that it produced. */
export interface Sketched {
  readonly worker: PeerId
  readonly manifest: Manifest
  readonly sketch: Float32Array
  readonly version: Version
}

/** Whether a contribution may be applied, has to wait, or why it is refused. A copy may be an accident. */
export type Finding = 'sound' | 'undecided' | { readonly reason: string; readonly isCopy?: true }

/** What the leader knows about workers that may harm the run. */
export interface Watch {
  readonly recent: readonly Sketched[]
  readonly comparisons: Table<PeerId, readonly Comparison[]>
  /** Workers whose latest contribution is waiting for a probe, has failed it or was a copy. */
  readonly suspects: readonly PeerId[]
  /** Those whose latest contribution was the same as an earlier one. */
  readonly repeating: readonly PeerId[]
  /** Those that the user was told about, where there are no probes. */
  readonly warned: readonly PeerId[]
  /** The latest probe, and the `other` worker that it compares with. */
  readonly probe: {
    readonly assignment: AssignmentId
    readonly worker: PeerId
    readonly other: PeerId
    readonly since: number
    readonly finding: Finding
  } | null
  /** Time taken by probes that were passed. */
  readonly spentMs: number
}

/** A member's steps per second, and the ms that it usually loses in a round; null until they are measured. */
export interface Timing {
  readonly member: Member
  readonly trains: boolean
  readonly speed: number | null
  readonly overheadMs: number | null
}

/** What Raft needs: replication, the lease and the agreement on digests. */
interface Consensus {
  readonly term: Term
  /** Ledger state after all entries of the leader's log, committed or not. */
  readonly head: LedgerState
  /** The no-op entry of this term is committed, so the leader may change the voters. */
  readonly ready: boolean
  /** The leader's own log is durable up to this index. */
  readonly durable: Index
  readonly progress: Readonly<Record<PeerId, ReplicaProgress>>
  /** The other replicas that each replica is connected to. Peers of earlier versions do not report this. */
  readonly reaches: Readonly<Record<PeerId, readonly PeerId[]>>
  readonly inquiry: Inquiry | null
  /** The latest version whose state a majority of voters confirmed; null before the first. */
  readonly confirmed: Version | null
  /** When this leader's term began. */
  readonly since: number
  /** Time of the leader's latest heartbeat. A gap means that this process was stalled, not the others. */
  readonly beatAt: number
  /** Heartbeats sent in this term. */
  readonly beats: number
  /** For each member, the send time of the latest heartbeat it answered. */
  readonly heardAt: Table<PeerId, number>
}

/** Who waits for a round, and when. */
export interface RoundsState {
  /** Workers waiting for an assignment, in the order they became idle. */
  readonly idle: readonly PeerId[]
  readonly window: { readonly closesAt: number } | null
  /** The window has closed, and assignments wait only for the outer step. */
  readonly closing: boolean
  readonly gatherOver: boolean
  /** How many of `startPeers` were present when the user was last told. */
  readonly reportedPresent?: number
  /** The latest window that has had its step of momentum. */
  readonly milestone: number | null
  /** Null unless rounds end at a time, and until this leader has assigned one. */
  readonly cadence: Cadence | null
  /** Workers whose latest rounds failed, and the time until which they get no new one. */
  readonly resting: Readonly<Record<PeerId, number>>
  /** Assignments whose payload is being pulled from the worker. */
  readonly pulling: readonly AssignmentId[]
  /** Workers with a model to merge, in the order in which they asked, and when the latest did; null if none has. */
  readonly returning: readonly PeerId[]
  readonly returnedAt: number | null
}

/** The schedule of a member's benchmarks. */
export interface BenchmarkState {
  readonly stepsDueAt?: number
  /** The current interval between benchmarks of its steps. */
  readonly intervalMs?: number
  readonly isStepsPending?: boolean
  readonly linkAskedAt?: number
  readonly isLinkPending?: boolean
  /** The result for one direction of its link, while the leader times the other. */
  readonly downloadMs?: number
  /** When a benchmark of its link may next overrule its rounds. */
  readonly retry?: { readonly at: number; readonly backoffMs: number }
}

/** How long rounds and transfers take. */
export interface TimesState {
  /** When this leader made each open assignment. Those of earlier leaders are not included. */
  readonly assignedAt: Table<AssignmentId, number>
  /** ms of recent rounds spent on neither training nor waiting, that is, on transfers and checks. */
  readonly overheads: readonly number[]
  /** The overheads of recent rounds in ms, for each worker. */
  readonly ownOverheads: Table<PeerId, readonly number[]>
  /** Where a batch is split: the same overheads without the time that a busy processor added. */
  readonly transfers: Table<PeerId, readonly number[]>
  readonly benchmarks: Table<PeerId, BenchmarkState>
  /** Those of all members when they were last needed. Most are still valid. */
  readonly timings: readonly Timing[]
}

/** The validation of sites. */
export interface SitesState {
  /** The version that each site was last asked to validate, its latest answer, and what all were last told. */
  readonly asked: Readonly<Record<PeerId, Version>>
  readonly losses: Readonly<Record<PeerId, HomeLoss>>
  readonly toldHomes: string
}

/** A cluster's part in the upper swarm. */
export interface UpperState {
  /** A round offered by the upper swarm, and the round whose report is being made. */
  readonly offer: UpperOffer | null
  readonly reporting: AssignmentId | null
  /**
   * Contributions reported by the cluster over time, oldest first, to compute its speed as a worker; empty
   * before this leader's first report.
   */
  readonly reported: readonly Milestone[]
  /** Why the upper swarm ended and its final model, once it has ended. */
  readonly over: { readonly reason: string; readonly ok: boolean; readonly model: Model | null } | null
}

/** The end of the run. */
export interface EndingState {
  readonly finalStats: Table<PeerId, FinalStats>
  /** The best version of a run that has ended, once it is certain, and the one that each peer has dealt with. */
  readonly named: Pick<BestNamed, 'best' | 'firstLoss'> | null
  readonly kept: Table<PeerId, Version>
  /** Peers that joined after the run ended, to fetch the model. */
  readonly guests: readonly PeerId[]
}

/** Consensus, and one group for each concern of training. A new leader rebuilds it from the ledger. */
export interface LeaderState extends Consensus {
  readonly broadcast: Broadcasting
  readonly watch: Watch
  readonly rounds: RoundsState
  readonly times: TimesState
  readonly sites: SitesState
  readonly upper: UpperState
  readonly ending: EndingState
}

/** When the rounds of the current window are due, and how long they are, in ms and in steps of the fastest worker. */
export interface Cadence {
  readonly dueAt: number
  readonly everyMs: number
  readonly steps: number
}

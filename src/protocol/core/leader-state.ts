// The state that only a leader keeps.
//
// None of it is stored or replicated. A new leader computes the proposed ledger from its log, and learns the rest from
// the members' messages and its own measurements. Anything that has to survive a change of leader belongs in the
// ledger. Times are in ms on the leader's own clock.

import type { AssignmentId, Hash, Index, PeerId, Term, Version } from '../../base/ids.js'
import type { Table } from '../../base/table.js'
import type { Comparison } from '../outer/harm.js'
import type { StepChoice, TeamChoice } from '../recipe/shared-steps.js'
import type { BroadcastLink } from './ledger/broadcast.js'
import type { SiteLoss } from './ledger/entries.js'
import type { LedgerState, Member } from './ledger/ledger.js'
import type { BestNamed, FinalStats, Manifest } from './messages.js'

/** What a leader tracks about each replica. */
export interface ReplicaProgress {
  /** Index of the next entry to send. */
  readonly next: Index
  /** Highest index known to be durable on the replica. */
  readonly match: Index
  /** When entries were last sent to the replica; -1 if none have been sent in this term. */
  readonly sentAt: number
  /** An entry that the replica has not acknowledged yet, and since when the leader has been waiting for that. */
  readonly awaited?: { readonly index: Index; readonly since: number }
  /** Where `next` last moved back to after a rejection, and when. */
  readonly rewound?: { readonly to: Index; readonly at: number }
  /** The send time of the latest heartbeat that the replica answered. The leader's lease is computed from it. */
  readonly answeredBeatAt: number
  /** The shortest time in which the replica has answered a heartbeat. */
  readonly roundTripMs?: number
  /** The time in which it has answered the latest. */
  readonly latestTripMs?: number
  /** When the replica's current streak of answered heartbeats began. It needs a long streak to become a voter. */
  readonly steadySince: number
  /** How many versions the replica's outer state lagged in its latest pulse; null if it has reported no state. */
  readonly versionsBehind: number | null
  /** How the replica was told to catch up. It is reset to null once the replica acknowledges entries. */
  readonly catchingUp: 'entries' | 'snapshot' | null
}

/**
 * A poll of the voters, which the leader starts when a replica's state digest differs from its own. No rounds are
 * assigned while it is open.
 */
export interface Inquiry {
  readonly version: Version
  /** The state digest that each peer has reported for the version; null if the peer does not know that version. */
  readonly answers: Readonly<Record<PeerId, Hash | null>>
  readonly since: number
}

/** The state of the broadcast, the compressed copy of theta from which plain workers train. */
export interface BroadcastState {
  /** The version of the latest attempt to update the broadcast, even if it failed; null before the first attempt. */
  readonly version: Version | null
  /** True while an update is being encoded. Plain workers get no rounds meanwhile. */
  readonly isMaking: boolean
  /** The digest of the theta that the latest update was requested for, and the window whose rounds start from it. */
  readonly madeFor?: { readonly digest: Hash; readonly window: number }
  /** The latest broadcasts, oldest first. */
  readonly chain: readonly BroadcastLink[]
  /** The digest of the broadcast that each worker was last assigned. Its next deltas start from there. */
  readonly lastAssigned: Table<PeerId, Hash>
}

/** An applied contribution, with a sample of its values (the sketch) and the version that it produced. */
export interface SketchedContribution {
  readonly worker: PeerId
  readonly manifest: Manifest
  readonly sketch: Float32Array
  readonly version: Version
}

/**
 * The result of checking a contribution for harm. It may be applied (`sound`), has to wait for a probe (`undecided`),
 * or is refused for a reason. A duplicate (`isCopy`) may be an accident, so it does not count against its worker.
 */
export type Finding = 'sound' | 'undecided' | { readonly reason: string; readonly isCopy?: true }

/** What the leader knows about workers that may harm the run. */
export interface WatchState {
  /** The latest applied contributions, oldest first. New contributions are compared with them. */
  readonly recent: readonly SketchedContribution[]
  /** The latest cosine similarities between each worker's contributions and those of others, oldest first. */
  readonly comparisons: Table<PeerId, readonly Comparison[]>
  /** The workers whose latest contribution is waiting for a probe, has failed one, or was refused as a duplicate. */
  readonly suspects: readonly PeerId[]
  /** The workers whose latest contribution duplicated an earlier one. A second duplicate in a row is refused. */
  readonly duplicateSenders: readonly PeerId[]
  /** The workers that the user has been warned about, which a leader does only if it cannot probe. */
  readonly warned: readonly PeerId[]
  /** The latest probe; at most one runs at a time. `other` is the worker whose contribution serves as the control. */
  readonly probe: {
    readonly assignment: AssignmentId
    readonly worker: PeerId
    readonly other: PeerId
    readonly since: number
    readonly finding: Finding
  } | null
  /** The total duration of the probes that found no fault. It is limited to a small share of the leader's time. */
  readonly spentMs: number
}

/** A member's speed in steps per second, and its median overhead per round. Each is null until it is measured. */
export interface Timing {
  readonly member: Member
  readonly trains: boolean
  readonly speed: number | null
  readonly overheadMs: number | null
}

/** What Raft needs: replication, the lease and the agreement on digests. */
interface Consensus {
  readonly term: Term
  /**
   * The proposed ledger: the state after all entries of the leader's log, committed or not. The leader decides by this
   * state, so that each new entry is consistent with those before it. The committed state is `replica.ledger`.
   */
  readonly proposed: LedgerState
  /** True once this term's no-op entry is committed. Until then, the leader assigns no rounds and changes no voters. */
  readonly ready: boolean
  /** The leader's own log is durable up to this index. */
  readonly durable: Index
  readonly progress: Readonly<Record<PeerId, ReplicaProgress>>
  /** The other replicas that each replica reports being connected to. */
  readonly replicaConnections: Readonly<Record<PeerId, readonly PeerId[]>>
  readonly inquiry: Inquiry | null
  /** The latest version whose state a majority of voters confirmed; null before the first. */
  readonly confirmedVersion: Version | null
  /** When this leader's term began. */
  readonly since: number
  /** Time of the leader's latest heartbeat. A gap means that this process was stalled, not the others. */
  readonly beatAt: number
  /** Heartbeats sent in this term. */
  readonly beats: number
  /** When each member was last heard from, rounded down to a heartbeat. Silence is measured from this time. */
  readonly heardAt: Table<PeerId, number>
}

/** The state of round scheduling: which workers wait for a round, and when they will get one. */
export interface RoundsState {
  /** Workers waiting for an assignment, in the order they became idle. */
  readonly idle: readonly PeerId[]
  /** The first heartbeat since the latest assignments at which a worker was idle; null if there has been none. */
  readonly waitingSince: number | null
  /** The current grace window; null if there is none. `closesAt` is infinite if the window waits for all workers. */
  readonly window: { readonly closesAt: number } | null
  /**
   * True once the leader no longer waits for more arrivals. Assignments may still wait for outer steps or the
   * broadcast.
   */
  readonly closing: boolean
  /** True once the usual time for `startPeers` workers to join has passed. */
  readonly gatherOver: boolean
  /** How many of `startPeers` were present when the user was last told. */
  readonly reportedPresent?: number
  /** The latest window that ended with a momentum update, so that no window gets two; null before the first. */
  readonly lastMomentumWindow: number | null
  /** The schedule of timed rounds. It is null with any other pacing, and until this leader sets its first deadline. */
  readonly cadence: Cadence | null
  /** The workers that are backing off after repeated failures, and the time until which each gets no round. */
  readonly backoffUntil: Readonly<Record<PeerId, number>>
  /** Assignments whose payload is being pulled from the worker. */
  readonly pulling: readonly AssignmentId[]
  /** The workers that wait to merge a model that they trained without a leader, in the order in which they asked. */
  readonly mergeQueue: readonly PeerId[]
  /** When a worker last asked to merge; null if none has. The run does not end right afterwards, as more may follow. */
  readonly mergeRequestedAt: number | null
}

/** The schedule of a member's benchmarks, which measure its training speed (`steps`) or its link. */
export interface BenchmarkState {
  /** When the next speed benchmark is due. */
  readonly stepsDueAt?: number
  /** The current interval between speed benchmarks. It doubles with each request, up to a limit. */
  readonly intervalMs?: number
  /** True while a speed benchmark is unanswered. A result that was not requested is ignored. */
  readonly isStepsPending?: boolean
  /** When a link benchmark was last requested. */
  readonly linkAskedAt?: number
  /** True from that request until both directions of the link have been timed. */
  readonly isLinkPending?: boolean
  /** The member's download time. It is set only while the leader times the upload. */
  readonly downloadMs?: number
  /** The earliest time at which a link that was slow in its rounds is tried again, and the backoff. */
  readonly retry?: { readonly at: number; readonly backoffMs: number }
}

/** How the shared steps of a cluster have gone. */
export interface SharingRecord {
  /** How long an exchange of gradients took, in each of the latest rounds. */
  readonly exchangesMs: readonly number[]
  /** The members whose gradients or norms disagreed with the others', in each of those rounds. */
  readonly dissenters: readonly (readonly PeerId[])[]
  /** What carried the gradients in the latest of them. */
  readonly by?: TeamChoice['by']
  /** The most steps of a member when a round last broke off, after which one may have restarted with older moments. */
  readonly brokeAt?: number
  /** The latest break from sharing. */
  readonly pause?: {
    readonly reason: StepChoice
    /** The machines that seemed faulty. */
    readonly faulty: readonly PeerId[]
    /** The grace window with which it ends, and how many it lasts. */
    readonly until: number
    readonly windows: number
  }
}

/** How long rounds and transfers take. */
export interface TimesState {
  /** When this leader made each open assignment. Those of earlier leaders are not included. */
  readonly assignedAt: Table<AssignmentId, number>
  /** The time from which the deadlines of earlier leaders' rounds count: the start of this term, plus any stalls. */
  readonly inheritedAt: number
  /**
   * The overheads of the latest rounds of all workers, oldest first. A round's overhead is the time from assignment to
   * arrival that was spent neither on training nor on waiting for a team, so it consists of transfers and checks.
   */
  readonly overheads: readonly number[]
  /** The same overheads, by worker. A worker has no entry until this leader has timed one of its rounds. */
  readonly overheadsByWorker: Table<PeerId, readonly number[]>
  /** With sparse updates, the longest overhead that the dense ones before them had. */
  readonly denseOverheadMs?: number
  /**
   * Each worker's overheads without the delay that a busy processor caused. They are kept only if the batch is split.
   */
  readonly transfers: Table<PeerId, readonly number[]>
  readonly benchmarks: Table<PeerId, BenchmarkState>
  /** By cluster. One that has never shared its steps under this leader has no entry. */
  readonly sharing: Table<string, SharingRecord>
  /**
   * A cache for `timingsOf`, in member order. An element is valid as long as the ledger has the same `member` object.
   */
  readonly timings: readonly Timing[]
}

/** What the leader of a federated run tracks about the sites. The records are keyed by site id. */
export interface SitesState {
  /** The version that each site was last asked to validate. */
  readonly requestedVersions: Readonly<Record<PeerId, Version>>
  /** The latest validation loss that each site has reported to this leader. */
  readonly losses: Readonly<Record<PeerId, SiteLoss>>
  /** The latest table of sites and its recipients, as JSON. The table is sent again only if this value changes. */
  readonly lastSentTable: string
}

/** What the leader collects between the `finish` entry and the summary of the run. */
export interface EndingState {
  /** The totals that each peer has reported. A peer sends them when it has finished its remaining work. */
  readonly finalStats: Table<PeerId, FinalStats>
  /** The best version, which the leader announces as the result; null until it is chosen. */
  readonly result: Pick<BestNamed, 'best' | 'firstLoss'> | null
  /** The best version that each peer has acknowledged, after it saved that version or failed to get it. */
  readonly acknowledgedResults: Table<PeerId, Version>
  /** Peers that joined after the run ended, to fetch the model. */
  readonly guests: readonly PeerId[]
}

/** The leader's consensus state, and one group of fields for each aspect of training. */
export interface LeaderState extends Consensus {
  readonly broadcast: BroadcastState
  readonly watch: WatchState
  readonly rounds: RoundsState
  readonly times: TimesState
  readonly sites: SitesState
  readonly ending: EndingState
}

/** The schedule of timed rounds, which end at deadlines that all workers share. */
export interface Cadence {
  /** The deadline at which the contributions of the current window should arrive. */
  readonly dueAt: number
  /** The time from one deadline to the next. */
  readonly everyMs: number
  /** The number of steps that the fastest worker takes between two deadlines. */
  readonly steps: number
  /** The steps per second of that worker when the deadline was set. */
  readonly speed: number
}

// The state of one peer, which `step` replaces with every event.
//
// Every peer has a `worker`. A replica also has a `replica`, with its Raft log and the ledger, and the leader also has
// a `lead`. The state is immutable and holds no model weights: it refers to them by version or by hash. All points in
// time are in ms of the peer's own monotonic clock.

import type { CodecName } from '../../base/codec-names.js'
import type { AssignmentId, Generation, Hash, Index, PeerId, Term, Version } from '../../base/ids.js'
import type { Table } from '../../base/table.js'
import type { Transfer } from '../outer/compression.js'
import type { MeasuredCosts } from '../outer/round-costs.js'
import type { SiteDataset } from '../outer/site-shares.js'
import type { EpochPlan } from '../recipe/epochs.js'
import type { Splitting } from '../recipe/global-batch.js'
import type { ModelFacts } from '../recipe/plan.js'
import type { StopConfig } from '../swarmfile/stop-schema.js'
import type { Revocation } from '../wire/fields.js'
import type { WorkApart } from './apart/state.js'
import type { HardState } from './events.js'
import type { LeaderState } from './leader-state.js'
import type { Assignment, Entry, EntryOf, InvitationUsed, Role, Team } from './ledger/entries.js'
import type { Configuration, LedgerState } from './ledger/ledger.js'
import type { Log } from './ledger/log.js'
import type { Rejoined } from './ledger/manifest.js'
import type { Address, LogPoint, Manifest } from './messages.js'

/** Whether a peer takes no rounds: because of its user, or while it waits for its `data`. */
export type Pause = boolean | 'data'

/** The facts that a peer is given before its first event. Only its addresses change afterwards. */
export interface PeerSetup extends ModelFacts {
  /** Set if the dataset is streamed. */
  readonly isStreamed?: boolean
  readonly self: {
    readonly id: PeerId
    readonly name: string
    readonly cluster: string
    readonly role: Role
    /** Multiaddrs where other peers can reach this one. */
    readonly addresses: readonly string[]
    /** The same for machines that one owner has started together, and whose engines can form a group. */
    readonly owner?: string
    /** In a federated run, this describes the dataset of the peer's site. */
    readonly siteDataset?: SiteDataset
    /** The invitation with which the peer joined. Its limits may name the peer's site. */
    readonly through?: InvitationUsed | null
  }
  /** The run's original stop rule. A stop rule in the ledger overrides it. */
  readonly stop: StopConfig
  /** Stop rule that this peer's user asks for; absent to keep the current one. */
  readonly requestedStop?: StopConfig
  /** Set if the run had finished when this peer last took part. */
  readonly finishedBefore?: RunEnd
  /** The revocations that this peer knew of before it started. A plain worker has no ledger to read them from. */
  readonly revokedBefore?: readonly Revocation[]
  /** The peer that created the run, and its first voter. */
  readonly founder: PeerId
  readonly clusters: readonly string[]
  /** Sequences per shard, |D_i| of Eq. 2. */
  readonly shardSizes: readonly number[]
  /** Total local steps scheduled per shard, T_i of Eq. 3. */
  readonly scheduleSteps: readonly number[]
  /** The tokens at step 0, if the steps of an earlier stage had another size. */
  readonly tokensFrom?: number
  /** The number of parameters to assume in time estimates, if a simulation uses a toy model in place of a large one. */
  readonly realParameters?: number
  readonly isOnGpu?: boolean
  /** Set if a validation delays this peer's next round. */
  readonly validatesBetweenRounds?: boolean
  /** Whether this peer can compute version 0 by itself, so that it can validate it after joining late. */
  readonly knowsInitialModel?: boolean
  /** Set if workers split a global batch. */
  readonly splitting?: Splitting
  /** About how many local steps a validation costs, if that matters for the forecast of the end. */
  readonly validationSteps?: number
  /** How many usual steps the one with the longest conversation may take, if that is many. */
  readonly longestStep?: number
  /** Set if the genesis has no plan, so that the run keeps the learning rate that it has. */
  readonly keepsRate?: boolean
  /** The length of an epoch and the automatic number of epochs; absent if the size of the dataset is unknown. */
  readonly epochPlan?: EpochPlan
  /** The number of examples in a validation; absent if the run does not track its best version. */
  readonly examples?: number
  /** Set if the run's result is its last version, so that a rising validation loss is no reason to warn or to stop. */
  readonly isLastResult?: boolean
  /** Set if no user could start a missing peer, as in a simulation. The wait for `startPeers` is then limited. */
  readonly isUnattended?: boolean
  /** What a replica holds before its first event: the initial state of a new run, or what was on disk. */
  readonly held: DurableState | null
}

/** The durable state that a replica starts from: its term and vote, a snapshot, and its log. */
export interface DurableState {
  readonly hard: HardState
  /** Ledger state of the newest durable snapshot. Later entries in the log may or may not be committed. */
  readonly ledger: LedgerState
  readonly digest: Hash
  readonly stateDigest: Hash
  readonly base: LogPoint
  readonly log: readonly Entry[]
  /** Hashes of the payloads on disk. */
  readonly payloads: readonly Hash[]
}

/** A contribution that a replica has received and checked. `problem` is null unless it failed the checks. */
export interface Arrival {
  readonly from: PeerId
  readonly manifest: Manifest
  readonly problem: string | null
  /**
   * A sample of its values, for comparing workers. It is absent if the run compares none, or the values are all zero.
   */
  readonly sketch?: Float32Array
}

/** A pending outer step: a committed entry that changes theta, and the ledger state after it. */
export interface OuterStep {
  readonly entry: EntryOf<'apply'>
  readonly ledger: LedgerState
}

/**
 * A replica's log, its ledger, and the metadata of its outer state. The vectors themselves are kept outside the core.
 *
 * An entry goes through three stages: it is appended to `log`, it is committed into `ledger`, and its outer step, if it
 * has one, is computed. So `applied` never exceeds `ledger.version`, and `queue` holds the steps between the two.
 */
export interface Replica extends Log {
  /** The ledger state after all entries known to be committed. `ledger.index` is Raft's commit index. */
  readonly ledger: LedgerState
  /** The voters according to the newest `configure` entry in the log, whether or not it is committed. */
  readonly configuration: Configuration
  /** The log is known to match the current leader's up to this index. A new term resets it to the commit index. */
  readonly matched: Index
  /** Entries that are not yet appended or acknowledged, because the first of them names a missing `payload`. */
  readonly waiting: { readonly entries: readonly Entry[]; readonly payload: Hash } | null
  /** Payloads that are durable on this peer. */
  readonly payloads: readonly Hash[]
  /** Contributions without a verdict. Every replica keeps them, in case it becomes the leader. */
  readonly arrived: Table<AssignmentId, Arrival>
  /** The newest version whose vectors this replica holds. */
  readonly applied: Version
  /** The digest of theta at version `applied`. */
  readonly digest: Hash
  /** The digest of the whole outer state at version `applied`, including the optimizer's. */
  readonly stateDigest: Hash
  /** The latest versions computed here, oldest first. They serve to compare digests and to report validations. */
  readonly computedVersions: readonly (VersionDigests & { readonly steps: number })[]
  /** The committed outer steps that are still to be computed, in ledger order. */
  readonly queue: readonly OuterStep[]
  /** Whether the first step in `queue` is being computed. It stays in the queue until it is done. */
  readonly isApplying: boolean
  /** Consecutive outer steps that failed because their payload was missing. */
  readonly failures: number
  /** The latest version that merged work trained without a leader; 0 if there is none. */
  readonly lastMergeVersion: Version
  /** Why no replica can compute the next version, in which case the run ends at `applied`; normally null. */
  readonly broken: string | null
  /**
   * Why this replica's vectors are unusable; normally null. Until a snapshot replaces them, the replica takes no outer
   * steps and cannot be elected.
   */
  readonly healing: string | null
  /** Log positions of durable snapshots, oldest first: the newest one, and the one before it as a fallback. */
  readonly savedSnapshots: readonly LogPoint[]
  /** Log index of the latest snapshot requested. */
  readonly requestedSnapshotIndex: Index
}

/** The progress of a worker's current round, which goes from `idle` to `fetching` to `training` and back to `idle`. */
export type WorkerPhase =
  | { readonly phase: 'idle' }
  /**
   * The worker waits for the round's base version. `isBaseRequested` is true while it downloads that version, and false
   * while it waits for its own replica, its team head or the leader's welcome.
   */
  | { readonly phase: 'fetching'; readonly assignment: Assignment; readonly isBaseRequested: boolean }
  | {
      readonly phase: 'training'
      readonly assignment: Assignment
      readonly base: Version
      readonly step: number
    }

/** The contribution of a round that this peer's worker has finished. */
export interface OwnContribution {
  readonly manifest: Manifest
  /** The version that applying the contribution produced; null until its verdict is known. */
  readonly version: Version | null
  /** When this process published it; null if that was before a restart. */
  readonly publishedAt: number | null
}

/** The state of a peer's local training. At most one round is trained at a time. */
export interface Worker {
  readonly now: WorkerPhase
  /** The version that the latest round started from; 0 before the first round. */
  readonly base: Version
  /** Whether the latest assignment said that the swarm is a crowd. A plain worker has no ledger to tell it that. */
  readonly inCrowd: boolean
  /**
   * Contributions kept until their verdict is known and, if rounds continue meanwhile, until a version that
   * includes them is held. Oldest first.
   */
  readonly pending: readonly OwnContribution[]
  /** How often the contributions without a verdict have been offered again. */
  readonly reofferCount: number
  /** The rounds that are assigned but have not started, oldest first. */
  readonly queued: readonly Assignment[]
  /** The latest assignments that were trained, given up or settled, oldest first. They must not be started again. */
  readonly completed: readonly AssignmentId[]
  /** The assignments in `completed` that this worker gave up. It repeats the reason if a leader sends one of them again. */
  readonly gaveUp: readonly { readonly assignment: AssignmentId; readonly reason: string }[]
  /** Local steps per second in the latest round, or else in the calibration; null if never measured. */
  readonly speed: number | null
  /** Work trained without a leader that the run does not have yet; null if there is none. */
  readonly apart: WorkApart | null
  /** How the latest period of training without a leader ended; null if none has ended. */
  readonly rejoined: Rejoined | null
  /** The current codec and the latest transfer times, if the run lets workers choose their codec. */
  readonly codec: CodecName | null
  readonly transfers: readonly Transfer[]
  /** The index of the latest `split` entry that set this worker's share of a batch. */
  readonly splitAt?: number
  /** Set while this worker is a team member that relies on its team head for this round. */
  readonly teamRound?: { readonly assignment: AssignmentId; readonly head: PeerId }
  /**
   * The latest round for which each peer has announced the base version, or the wait for that has timed out. An
   * announcement may arrive before the assignment that names the team head, so all senders are recorded.
   */
  readonly baseAtHead?: Readonly<Record<PeerId, AssignmentId>>
  /** The team heads whose certificates proved that they belong to this peer's site. */
  readonly headsInSite?: Readonly<Record<PeerId, true>>
  /** The peers and invitations that it knows to be revoked. */
  readonly distrusted?: Readonly<Record<PeerId, true>>
  /** Set on a team head from its assignment until it has computed the team's average. */
  readonly collecting?: TeamCollection
}

/** A team head's progress in collecting its team's parts. A round is removed from `rounds` once it is settled. */
export interface TeamCollection extends Team {
  /** The team head's own assignment. */
  readonly assignment: AssignmentId
  /** When the team head's timed round should end. It may finish sooner, but the other members train until then. */
  readonly dueAt: number
  /** The parts that are finished, and when the team head learned of each. */
  readonly ready: readonly { readonly manifest: Manifest; readonly at: number }[]
  /** Whether averaging has begun. Parts that finish later are left out. */
  readonly isClosed: boolean
  /** The rounds of connected members that were unfinished then. */
  readonly late?: readonly AssignmentId[]
  /** The norm per local step that the learning rates allow a part to have. */
  readonly allowedStepNorm: number
  /** The machines of a site that share their steps, in the order in which the reports name them. */
  readonly sharers?: readonly PeerId[]
  /** The codec of the average, if the leader has chosen it. */
  readonly codec?: CodecName
}

/** The validation losses that this peer knows, and the validation that it is running. */
export interface Validation {
  /** The first loss known to this peer. */
  readonly first: number | null
  /** The latest measurement. */
  readonly measured: { readonly version: Version; readonly loss: number } | null
  /** The loss of version 0, which in a short run may come too late for the ledger. */
  readonly initial?: number
  /** Set if this leader validates the final version itself, because its delegate did not. */
  readonly replacesDelegate?: true
  /** The version being validated; null if there is none. */
  readonly running: Version | null
  /** The run's local steps up to version `running`, which `Replica.computedVersions` may drop before the loss is known. */
  readonly steps?: number
  /** The latest version whose validation failed. */
  readonly failed: Version | null
  /** In a federated run, the latest loss on the site's own dataset. `measured` is then the mean over all sites. */
  readonly own?: { readonly version: Version; readonly loss: number }
  /** Whether the site's loss is clearly higher than before it took part. */
  readonly isWorse?: boolean
  /** The latest warning about the site's dataset, kept so that it is not repeated. */
  readonly advice?: string
}

/** The digests of a version's theta, and of its whole outer state. */
export interface VersionDigests {
  readonly version: Version
  readonly digest: Hash
  readonly stateDigest: Hash
}

/** A voter's attempt to become the leader. */
export interface Campaign {
  /** Whether this is a pre-vote, in which nobody casts a binding vote. */
  readonly pre: boolean
  /** The term that the candidate wants to lead. */
  readonly term: Term
  /** Whether the leader asked for this election, so that voters take part although they still hear that leader. */
  readonly transfer: boolean
  /** Why the election was started, in words for the user. */
  readonly reason: string
  readonly askedAt: number
  /** The voters that have granted their vote so far. */
  readonly granted: readonly PeerId[]
}

/** The download of the newest version by a peer that is ending or leaving, and does not hold the outer state. */
export interface ModelDownload {
  readonly version: Version
  readonly digest: Hash
  readonly phase: 'fetching' | 'held' | 'missed'
}

/** Raft's state, except for the log, which is in `replica`. */
interface Consensus {
  /** The recovery generation, which counts forced recoveries. Terms are comparable only within one generation. */
  readonly generation: Generation
  readonly term: Term
  /** The candidate that this peer voted for in this term. */
  readonly vote: PeerId | null
  /** The generation, term and vote last written to disk. A plain worker never stores the terms that it hears of. */
  readonly hard: HardState
  /** Null if no leader is known. */
  readonly leader: PeerId | null
  /** The election in which this peer is a candidate; null if there is none. */
  readonly campaign: Campaign | null
  /** When this peer last heard from the leader, started, or stepped down. Timeouts for the leader count from then. */
  readonly heardLeaderAt: number
  /** How long the leader had been silent before each of its latest heartbeats, in ms, oldest first. */
  readonly heartbeatGaps: readonly number[]
  /** The replicas and their addresses as last announced by the leader, and the ledger index of that list. */
  readonly replicas: readonly Address[]
  readonly replicasAt: Index
  /** A peer whose claim to lead was refused. Either it lies, or the voters changed while this peer was away. */
  readonly unverifiedLeader: PeerId | null
  /** This replica's last report of its connections to other replicas, kept so that only changes are sent. */
  readonly reportedConnections: string
}

/** This peer's connections and its place in the run. */
interface Membership {
  /** Whether local setup is complete. A peer does not join before that, as it could not do the work assigned to it. */
  readonly ready: boolean
  readonly connected: readonly PeerId[]
  /** Whether the leader admitted this peer. Reset when the leader falls silent, so that the peer asks again. */
  readonly joined: boolean
  /** The leader that this peer has asked for admission after a redirect. The rejoin timer resets it. */
  readonly referredTo: PeerId | null
  /** Peers and invitations that this voter was asked to revoke, with the reason, until the ledger records it. */
  readonly pendingRevocations: Readonly<Record<PeerId, string>>
  /** Number of refusals by kind. */
  readonly refusals: Readonly<Record<string, number>>
  /** Why this peer is stopping; false if it is not. It hands over its duties before it ends. */
  readonly leaving: string | false
  /** Whether its user has paused its training; `data` while it pauses because its data does not arrive. */
  readonly paused: Pause
  /** The end that this peer saw or was told of, until it finds a leader, which decides whether the run continues. */
  readonly finishedBefore: RunEnd | null
}

/** Rounds, versions and their losses. */
interface Training {
  readonly worker: Worker
  /** Contributions that survived a restart, held until a leader has readmitted the worker. */
  readonly restored: readonly Manifest[]
  readonly validation: Validation
  /** Versions recently announced by the leader, oldest first. */
  readonly announced: readonly VersionDigests[]
  readonly newest: ModelDownload | null
  /** When the run began, by this peer's clock. Time without a leader counts too. */
  readonly beganAt: number
  /** Local steps taken by the run when its leader was last heard, if the run lets peers train without one. */
  readonly runSteps: number
  /** The stop rule that this peer's user asks for, until the ledger records it. */
  readonly requestedStop: StopConfig | null
}

/** The end of the run. */
interface Ending {
  /** Why and when the run ended; null while it is in progress. */
  readonly finishing: { readonly reason: string; readonly ok: boolean; readonly since: number } | null
  readonly sentFinalStats: boolean
  /** Whether the leader has summarized the run and no longer needs this peer. */
  readonly dismissed: boolean
  /** The best version of a run that has ended, and whether this peer is still saving or fetching it. */
  readonly result: { readonly version: Version; readonly isPending: boolean } | null
  /** Whether this peer has ended. `step` ignores all further events. */
  readonly ended: boolean
}

/** Every peer is a worker or a holder. It may also be a replica, and a replica may lead. */
export interface PeerState extends Consensus, Membership, Training, Ending {
  readonly setup: PeerSetup
  readonly replica: Replica | null
  /** Whether a snapshot is being fetched. No outer step starts meanwhile. */
  readonly installing: boolean
  /** The leader's state; null unless this peer leads. */
  readonly lead: LeaderState | null
  /** What rounds have cost on this machine. As a leader, it takes that for the others too. */
  readonly costs: MeasuredCosts
}

/** The leader's latest announcement of a version. */
export function findAnnouncement({ announced }: PeerState, version: Version): VersionDigests | undefined {
  return announced.findLast((one) => one.version === version)
}

/** The version at which a run finished, and why it did. */
export interface RunEnd {
  readonly version: Version
  readonly reason: string
}

// The inputs and outputs of the core: `step(state, event) -> [state, effects]`.
//
// An effect asks the runtime to do something, and an event says that something has happened. Slow work is a pair of
// both, such as `train` and `trained`. Other events may come in between, so the handler of a result has to check that
// the result is still wanted.

import type { CodecName } from '../../base/codec-names.js'
import type { AssignmentId, Generation, Hash, Index, PeerId, Term, Version } from '../../base/ids.js'
import type { ExactMatch } from '../inner/exact-match.js'
import type { BatchShare } from '../inner/round-plan.js'
import type { StreamPlace } from '../inner/token-stream.js'
import type { Gains } from '../outer/harm.js'
import type { Round } from '../ports/trainer.js'
import type { Revocation } from '../wire/fields.js'
import type { Mix, TrainedApart } from './apart/state.js'
import type { Candidate } from './ledger/best.js'
import type { Broadcast, BroadcastLink } from './ledger/broadcast.js'
import type { ApplyEntry, Assignment, Entry, TeamRound, Verdict } from './ledger/entries.js'
import type { LedgerState } from './ledger/ledger.js'
import type { MergeEvaluation } from './ledger/manifest.js'
import type { Apart } from './ledger/stints.js'
import type { Applicant } from './ledger/tickets.js'
import type { LogPoint, Manifest, Message, Topic } from './messages.js'
import type { Report } from './reports.js'

/** The timers of a peer. Setting a timer that is already running reschedules it. */
export type TimerName =
  | 'heartbeat'
  | 'election'
  | 'leaving'
  | 'grace'
  | 'gather'
  | 'rejoin'
  | 'reoffer'
  | 'team'
  | 'retry-apply'
  | 'time-limit'
  | 'farewell'

/** A trial step of a probe, which subtracts `share` times a contribution from theta. */
export interface ProbeStep {
  readonly payload: Hash
  readonly codec: CodecName
  readonly share: number
}

/** A team member's finished contribution, which the team head can fetch. */
export interface ReadyPart extends TeamRound {
  readonly manifest: Manifest
  readonly waitedMs: number
  /** The norm that the learning rates of its round allow. */
  readonly allowedNorm: number
}

/** Turns a table of fields into a union of read-only objects, each of which has its key as its `type`. */
type UnionOf<Table> = { [Type in keyof Table]: Readonly<{ type: Type } & Table[Type]> }[keyof Table]

/** An event as its source creates it, without a time. */
export type NewEvent = UnionOf<Events>
export type EventOf<Type extends NewEvent['type']> = Extract<NewEvent, { type: Type }>

interface Events {
  /** Local setup is complete. `holding` lists finished contributions that survived a restart, oldest first. */
  started: {
    speed: number | null
    holding: readonly Manifest[]
    /** Work trained without a leader that the run does not have yet; null or absent if there is none. */
    apart?: TrainedApart | null
  }
  message: { from: PeerId; message: Message }
  connected: { peer: PeerId }
  disconnected: { peer: PeerId }
  /** A known member refuses to let this peer reconnect, and says that it was revoked. */
  'refused-as-revoked': { by: PeerId; reason: string }
  timer: { name: TimerName }
  /** The log is durable up to this entry, which belongs to this term. */
  persisted: { index: Index; term: Term }
  /** A payload named by the ledger has arrived and is durable. */
  'payload-held': { payload: Hash }
  'payload-failed': { payload: Hash; reason: string }
  /** A snapshot is durable up to this entry. */
  'snapshot-saved': { index: Index; term: Term }
  /**
   * A contribution has arrived and was checked. `problem` says what is wrong with it; if it is null, the
   * payload is durable.
   */
  contribution: { from: PeerId; manifest: Manifest; problem: string | null; sketch?: Float32Array }
  /** A probe has ended. `gains` is null if the losses could not be measured. */
  probed: { assignment: AssignmentId; gains: Gains | null }
  /** Some chunks of a contribution did not arrive by gossip. */
  'contribution-incomplete': { from: PeerId; manifest: Manifest }
  'pull-failed': { manifest: Manifest; reason: string }
  /** An outer step has produced this version. */
  'outer-applied': { outerStepMs?: number; version: Version; digest: Hash; stateDigest: Hash }
  /** An outer step has failed. If `lasting` is set, it fails on every replica. Otherwise a retry may succeed. */
  'outer-failed': { version: Version; reason: string; lasting: boolean }
  'snapshot-installed': { ledger: LedgerState; digest: Hash; stateDigest: Hash }
  'snapshot-failed': { reason: string }
  'broadcast-made': { term: Term; version: Version; made: BroadcastLink | { readonly problem: string } }
  'theta-ready': { version: Version }
  'theta-failed': { version: Version; reason: string }
  'model-ready': { version: Version }
  'model-failed': { version: Version; reason: string }
  /** The best version of a run that has ended is on disk, unless there is a `problem`. */
  'best-kept': { version: Version; problem: string | null }
  /** The worker has taken one local step. */
  stepped: {
    assignment: AssignmentId
    step: number
    loss: number
    ms: number
    learningRate?: number
    gradientNorm?: number
  }
  /** A benchmark has measured how long a step with a whole batch takes. */
  'steps-timed': { ms: number }
  'download-timed': { from: PeerId; ms: number }
  /** A round is finished and its contribution is durable. */
  trained: { manifest: Manifest; contributingMs?: number }
  /** A team's average is encoded. If there was nothing to average, the manifest is the team head's own. */
  aggregated: { manifest: Manifest }
  /** This peer has finished publishing its contribution, successfully or not. */
  'contribution-published': { assignment: AssignmentId }
  'training-failed': { assignment: AssignmentId; reason: string }
  /** A round without a leader is finished. `copy` is the hash of the model's copy for the branch, if one was made. */
  'trained-apart': { trained: TrainedApart; loss: number; copy: Hash | null }
  'copy-fetched': { hash: Hash; problem: string | null }
  /** No merge would improve the run's model. */
  'merge-declined': { assignment: AssignmentId; measured: MergeEvaluation }
  'apart-failed': { reason: string }
  validated: {
    version: Version
    loss: number
    accuracy?: number
    exact?: ExactMatch
    sources?: Readonly<Record<string, number>>
  }
  'validation-failed': { version: Version; reason: string }
  /** This peer's addresses have changed. */
  moved: { addresses: readonly string[] }
  'pause-requested': { paused: boolean | 'data' }
  /** This peer is asked to stop. If `together` is set, its possible successors stop too, so it hands nothing over. */
  'stop-requested': { together: boolean; reason?: string }
  /** The user of the peer named `by` stops the run on all machines. */
  'run-stop-requested': { by: string }
  /** This peer's user wants to revoke a peer, or an invitation with everyone who joined by it. */
  'shut-out-requested': { who: PeerId; reason: string }
  /** A machine wants to join with a ticket, here or at a member that has passed the request on. */
  'ticket-shown': { applicant: Applicant }
}

/** What a replica must never forget: its term, its vote in that term, and the recovery generation. */
export interface HardState {
  readonly term: Term
  readonly vote: PeerId | null
  readonly epoch: Generation
}

export interface Outgoing {
  readonly to: PeerId
  readonly message: Message
}

/** An event and the time at which the peer processes it: `at` by its monotonic clock, `date` by the calendar. */
export type PeerEvent = NewEvent & { readonly at: number; readonly date: number }

/** An action that the core asks the runtime to carry out. */
export type Effect = UnionOf<Effects>
export type EffectOf<Type extends Effect['type']> = Extract<Effect, { type: Type }>

interface Effects {
  send: Outgoing
  publish: { topic: Topic; message: Message }
  subscribe: { topic: Topic }
  unsubscribe: { topic: Topic }
  /** Dial a peer that this one has to reach, at its announced addresses. */
  call: { peer: PeerId; addresses: readonly string[] }
  /** A peer or an invitation was revoked: disconnect the peers concerned and reject them from now on. */
  'shut-out': Revocation
  /** Raise a `timer` event after `afterMs`, plus a random delay of up to `spreadMs`. */
  'set-timer': { name: TimerName; afterMs: number; spreadMs?: number }
  'cancel-timer': { name: TimerName }
  /**
   * Make this durable, in order with everything before it, then send `thenSend` and raise `persisted` for the
   * last entry. An entry whose index already exists replaces that entry and all later ones.
   */
  persist: { hard: HardState | null; entries: readonly Entry[]; thenSend: readonly Outgoing[] }
  /** Pull a payload that the ledger names, verify it and make it durable. */
  'hold-payload': {
    payload: Hash
    donors: readonly PeerId[]
    /** Set to fetch it even while it is arriving by gossip. */
    atOnce?: true
  }
  /** Delete payloads that no entry in the log needs, except for any that is being written again at this moment. */
  'drop-payloads': { payloads: readonly Hash[] }
  /** Make the outer state of this version durable, together with the ledger state after `ledger.index`. */
  'save-snapshot': { version: Version; ledger: LedgerState }
  /** Delete the log and its snapshots, which contradict the run's history. They must not reappear after a restart. */
  'forget-replica': object
  /**
   * Durable snapshots cover the log up to this point, so drop that part. If the log has a different entry
   * there, or none, drop all of it.
   */
  compact: { base: LogPoint }
  /** Take the outer step of a committed entry. Its payload is local, or one of the donors has it. */
  'apply-outer': {
    entry: ApplyEntry
    /** Ledger state after that entry, to be stored in a snapshot of this version. */
    ledger: LedgerState
    version: Version
    donors: readonly PeerId[]
  }
  /**
   * Fetch and install a snapshot. It must be refused if it ends before entry `least`, because it would lack entries
   * that this peer has acknowledged and since compacted.
   */
  'fetch-snapshot': { version: Version; stateDigest: Hash; least: Index; donors: readonly PeerId[] }
  /** Encode a delta from the broadcast `from` to the theta with this `digest`. If `from` is null, begin at theta. */
  'make-broadcast': {
    term: Term
    version: Version
    digest: Hash
    from: Hash | 'zeros' | null
    codec: CodecName
  }
  /** Fetch the version that a round starts from: its `broadcast` if that is available, or else the exact theta. */
  'fetch-theta': {
    version: Version
    digest: Hash
    broadcast?: Broadcast
    /** In a crowd or team, the workers to ask before the donors. This peer then also serves what it fetches. */
    neighbours?: readonly PeerId[]
    /** Set in a team. The donors may be across the slow link, so they are asked only if the team head fails. */
    isFromHead?: true
    donors: readonly PeerId[]
  }
  /** Fetch a version of the run's model to keep on disk. No round starts from it. */
  'fetch-model': { version: Version; digest: Hash; donors: readonly PeerId[] }
  /** Pull a contribution's payload from its worker, verify it and make it durable. */
  'pull-contribution': { from: PeerId; manifest: Manifest }
  /**
   * Train from version `base`, minus the worker's own contributions in `without`, which `base` does not
   * include. Encode the result with `codec`.
   */
  train: { assignment: Assignment; base: Version; without: readonly AssignmentId[]; codec: CodecName }
  /** Train without a leader. */
  'train-apart': {
    /** Where to start, as for a regular round; null to continue from the previous round without a leader. */
    from: { readonly base: Version; readonly without: readonly AssignmentId[] } | null
    round: Omit<Round, 'theta'>
    /** In a streamed dataset, where the worker's data goes on according to its own ledger. */
    place?: StreamPlace
    /** What was trained without a leader before this round. */
    trained: TrainedApart
    /** An average with another peer of the branch, to be applied before the first step. */
    mix: Mix | null
    /** Whether to make a copy for the branch at the end, and the earlier copies that are still needed. */
    copy: boolean
    keep: readonly Hash[]
  }
  'fetch-copy': { hash: Hash; from: PeerId }
  /**
   * Compute the contribution that merges what the worker trained without a leader. `weight` is the weight of the
   * worker's model in an average with the run's.
   */
  'merge-apart': {
    assignment: Assignment
    apart: Apart
    weight: number
    /** False if the run already includes some of these steps, which a sum of both updates would count twice. */
    isNew: boolean
    /** Whether the run ends within a few rounds. */
    isEnding: boolean
    speed: number
  }
  /** Discard the model that was trained without a leader, as it no longer has to be merged. */
  'forget-apart': object
  'abort-training': object
  /** End the round after the current step, and contribute what it has learned. */
  'cut-round-short': object
  /** Time a few steps whose result is discarded. */
  'time-steps': { parameters: number; batch?: BatchShare }
  /** Estimate how long a download of this size takes. */
  'time-download': { from: PeerId; bytes: number }
  /** Fetch, check and average the contributions of a team. The first is this peer's own, whose codec is the default. */
  aggregate: { parts: readonly ReadyPart[]; codec?: CodecName }
  /** Publish a finished contribution on the gradients topic of this peer's cluster. */
  'publish-contribution': { topic: Topic; manifest: Manifest }
  /** The verdict on this peer's contribution is known, so its record is no longer needed. */
  'forget-contribution': {
    assignment: AssignmentId
    /** Null if the contribution was settled but this peer never learned how. */
    outcome: Verdict['kind'] | null
  }
  /** Measure the validation loss of version `base`, and after a step along each of two contributions. */
  probe: { assignment: AssignmentId; base: Version; own: ProbeStep; other: ProbeStep; batches: number }
  /** Keep the theta of this version, as a probe may have to start from it. */
  'keep-for-probe': { version: Version }
  validate: { version: Version }
  checkpoint: { version: Version; loss: number | null }
  /** Keep this version on disk as the best one. */
  'keep-best': {
    best: Candidate
    firstLoss: number | null
    /** Set once the run has ended: fetch it from these peers if necessary, then raise `best-kept`. */
    donors: readonly PeerId[] | null
  }
  /** Send this peer's final statistics to the leader. */
  'say-farewell': { to: PeerId }
  report: { report: Report }
  /** This peer's part in the run is over. */
  end: { outcome: 'finished' | 'failed' | 'stopped' | 'turned-away'; reason: string }
}

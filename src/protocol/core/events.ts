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

/** An event as its source creates it, without a time. */
export type NewEvent =
  | {
      /** Local setup is complete. `holding` lists finished contributions that survived a restart, oldest first. */
      readonly type: 'started'
      readonly speed: number | null
      readonly holding: readonly Manifest[]
      /** Work trained without a leader that the run does not have yet; null or absent if there is none. */
      readonly apart?: TrainedApart | null
    }
  | { readonly type: 'message'; readonly from: PeerId; readonly message: Message }
  | { readonly type: 'connected'; readonly peer: PeerId }
  | { readonly type: 'disconnected'; readonly peer: PeerId }
  | { readonly type: 'timer'; readonly name: TimerName }
  /** The log is durable up to this entry, which belongs to this term. */
  | { readonly type: 'persisted'; readonly index: Index; readonly term: Term }
  /** A payload named by the ledger has arrived and is durable. */
  | { readonly type: 'payload-held'; readonly payload: Hash }
  | { readonly type: 'payload-failed'; readonly payload: Hash; readonly reason: string }
  /** A snapshot is durable up to this entry. */
  | { readonly type: 'snapshot-saved'; readonly index: Index; readonly term: Term }
  /**
   * A contribution has arrived and was checked. `problem` says what is wrong with it; if it is null, the
   * payload is durable.
   */
  | {
      readonly type: 'contribution'
      readonly from: PeerId
      readonly manifest: Manifest
      readonly problem: string | null
      readonly sketch?: Float32Array
    }
  /** A probe has ended. `gains` is null if the losses could not be measured. */
  | { readonly type: 'probed'; readonly assignment: AssignmentId; readonly gains: Gains | null }
  /** Some chunks of a contribution did not arrive by gossip. */
  | { readonly type: 'contribution-incomplete'; readonly from: PeerId; readonly manifest: Manifest }
  | { readonly type: 'pull-failed'; readonly manifest: Manifest; readonly reason: string }
  /** An outer step has produced this version. */
  | {
      readonly type: 'outer-applied'
      readonly outerStepMs?: number
      readonly version: Version
      readonly digest: Hash
      readonly stateDigest: Hash
    }
  /** An outer step has failed. If `lasting` is set, it fails on every replica. Otherwise a retry may succeed. */
  | {
      readonly type: 'outer-failed'
      readonly version: Version
      readonly reason: string
      readonly lasting: boolean
    }
  | {
      readonly type: 'snapshot-installed'
      readonly ledger: LedgerState
      readonly digest: Hash
      readonly stateDigest: Hash
    }
  | { readonly type: 'snapshot-failed'; readonly reason: string }
  | {
      readonly type: 'broadcast-made'
      readonly term: Term
      readonly version: Version
      readonly made: BroadcastLink | { readonly problem: string }
    }
  | { readonly type: 'theta-ready'; readonly version: Version }
  | { readonly type: 'theta-failed'; readonly version: Version; readonly reason: string }
  | { readonly type: 'model-ready'; readonly version: Version }
  | { readonly type: 'model-failed'; readonly version: Version; readonly reason: string }
  /** The best version of a run that has ended is on disk, unless there is a `problem`. */
  | { readonly type: 'best-kept'; readonly version: Version; readonly problem: string | null }
  /** The worker has taken one local step. */
  | {
      readonly type: 'stepped'
      readonly assignment: AssignmentId
      readonly step: number
      readonly loss: number
      readonly ms: number
      readonly learningRate?: number
      readonly gradientNorm?: number
    }
  /** A benchmark has measured how long a step with a whole batch takes. */
  | { readonly type: 'steps-timed'; readonly ms: number }
  | { readonly type: 'download-timed'; readonly from: PeerId; readonly ms: number }
  /** A round is finished and its contribution is durable. */
  | { readonly type: 'trained'; readonly manifest: Manifest; readonly contributingMs?: number }
  /** A team's average is encoded. If there was nothing to average, the manifest is the team head's own. */
  | { readonly type: 'aggregated'; readonly manifest: Manifest }
  /** This peer has finished publishing its contribution, successfully or not. */
  | { readonly type: 'contribution-published'; readonly assignment: AssignmentId }
  | { readonly type: 'training-failed'; readonly assignment: AssignmentId; readonly reason: string }
  /** A round without a leader is finished. `copy` is the hash of the model's copy for the branch, if one was made. */
  | {
      readonly type: 'trained-apart'
      readonly trained: TrainedApart
      readonly loss: number
      readonly copy: Hash | null
    }
  | { readonly type: 'copy-fetched'; readonly hash: Hash; readonly problem: string | null }
  /** No merge would improve the run's model. */
  | { readonly type: 'merge-declined'; readonly assignment: AssignmentId; readonly measured: MergeEvaluation }
  | { readonly type: 'apart-failed'; readonly reason: string }
  | {
      readonly type: 'validated'
      readonly version: Version
      readonly loss: number
      readonly accuracy?: number
      readonly exact?: ExactMatch
      readonly sources?: Readonly<Record<string, number>>
    }
  | { readonly type: 'validation-failed'; readonly version: Version; readonly reason: string }
  /** This peer's addresses have changed. */
  | { readonly type: 'moved'; readonly addresses: readonly string[] }
  | { readonly type: 'pause-requested'; readonly paused: boolean | 'data' }
  /** This peer is asked to stop. If `together` is set, its possible successors stop too, so it hands nothing over. */
  | { readonly type: 'stop-requested'; readonly together: boolean; readonly reason?: string }
  /** The user of the peer named `by` stops the run on all machines. */
  | { readonly type: 'run-stop-requested'; readonly by: string }
  /** This peer's user wants to revoke a peer, or an invitation with everyone who joined by it. */
  | { readonly type: 'shut-out-requested'; readonly who: PeerId; readonly reason: string }
  /** A machine wants to join with a ticket, here or at a member that has passed the request on. */
  | { readonly type: 'ticket-shown'; readonly applicant: Applicant }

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
export type Effect =
  | { readonly type: 'send'; readonly to: PeerId; readonly message: Message }
  | { readonly type: 'publish'; readonly topic: Topic; readonly message: Message }
  | { readonly type: 'subscribe'; readonly topic: Topic }
  | { readonly type: 'unsubscribe'; readonly topic: Topic }
  /** Dial a peer that this one has to reach, at its announced addresses. */
  | { readonly type: 'call'; readonly peer: PeerId; readonly addresses: readonly string[] }
  /** A peer or an invitation was revoked: disconnect the peers concerned and reject them from now on. */
  | ({ readonly type: 'shut-out' } & Revocation)
  /** Raise a `timer` event after `afterMs`, plus a random delay of up to `spreadMs`. */
  | {
      readonly type: 'set-timer'
      readonly name: TimerName
      readonly afterMs: number
      readonly spreadMs?: number
    }
  | { readonly type: 'cancel-timer'; readonly name: TimerName }
  /**
   * Make this durable, in order with everything before it, then send `thenSend` and raise `persisted` for the
   * last entry. An entry whose index already exists replaces that entry and all later ones.
   */
  | {
      readonly type: 'persist'
      readonly hard: HardState | null
      readonly entries: readonly Entry[]
      readonly thenSend: readonly Outgoing[]
    }
  /** Pull a payload that the ledger names, verify it and make it durable. */
  | {
      readonly type: 'hold-payload'
      readonly payload: Hash
      readonly donors: readonly PeerId[]
      /** Set to fetch it even while it is arriving by gossip. */
      readonly atOnce?: true
    }
  /** Delete payloads that no entry in the log needs, except for any that is being written again at this moment. */
  | { readonly type: 'drop-payloads'; readonly payloads: readonly Hash[] }
  /** Make the outer state of this version durable, together with the ledger state after `ledger.index`. */
  | { readonly type: 'save-snapshot'; readonly version: Version; readonly ledger: LedgerState }
  /** Delete the log and its snapshots, which contradict the run's history. They must not reappear after a restart. */
  | { readonly type: 'forget-replica' }
  /**
   * Durable snapshots cover the log up to this point, so drop that part. If the log has a different entry
   * there, or none, drop all of it.
   */
  | { readonly type: 'compact'; readonly base: LogPoint }
  /** Take the outer step of a committed entry. Its payload is local, or one of the donors has it. */
  | {
      readonly type: 'apply-outer'
      readonly entry: ApplyEntry
      /** Ledger state after that entry, to be stored in a snapshot of this version. */
      readonly ledger: LedgerState
      readonly version: Version
      readonly donors: readonly PeerId[]
    }
  /**
   * Fetch and install a snapshot. It must be refused if it ends before entry `least`, because it would lack entries
   * that this peer has acknowledged and since compacted.
   */
  | {
      readonly type: 'fetch-snapshot'
      readonly version: Version
      readonly stateDigest: Hash
      readonly least: Index
      readonly donors: readonly PeerId[]
    }
  /** Encode a delta from the broadcast `from` to the theta with this `digest`. If `from` is null, begin at theta. */
  | {
      readonly type: 'make-broadcast'
      readonly term: Term
      readonly version: Version
      readonly digest: Hash
      readonly from: Hash | 'zeros' | null
      readonly codec: CodecName
    }
  /** Fetch the version that a round starts from: its `broadcast` if that is available, or else the exact theta. */
  | {
      readonly type: 'fetch-theta'
      readonly version: Version
      readonly digest: Hash
      readonly broadcast?: Broadcast
      /** In a crowd or team, the workers to ask before the donors. This peer then also serves what it fetches. */
      readonly neighbours?: readonly PeerId[]
      /** Set in a team. The donors may be across the slow link, so they are asked only if the team head fails. */
      readonly isFromHead?: true
      readonly donors: readonly PeerId[]
    }
  /** Fetch a version of the run's model to keep on disk. No round starts from it. */
  | {
      readonly type: 'fetch-model'
      readonly version: Version
      readonly digest: Hash
      readonly donors: readonly PeerId[]
    }
  /** Pull a contribution's payload from its worker, verify it and make it durable. */
  | { readonly type: 'pull-contribution'; readonly from: PeerId; readonly manifest: Manifest }
  /**
   * Train from version `base`, minus the worker's own contributions in `without`, which `base` does not
   * include. Encode the result with `codec`.
   */
  | {
      readonly type: 'train'
      readonly assignment: Assignment
      readonly base: Version
      readonly without: readonly AssignmentId[]
      readonly codec: CodecName
    }
  /** Train without a leader. */
  | {
      readonly type: 'train-apart'
      /** Where to start, as for a regular round; null to continue from the previous round without a leader. */
      readonly from: { readonly base: Version; readonly without: readonly AssignmentId[] } | null
      readonly round: Omit<Round, 'theta'>
      /** In a streamed dataset, where the worker's data goes on according to its own ledger. */
      readonly place?: StreamPlace
      /** What was trained without a leader before this round. */
      readonly trained: TrainedApart
      /** An average with another peer of the branch, to be applied before the first step. */
      readonly mix: Mix | null
      /** Whether to make a copy for the branch at the end, and the earlier copies that are still needed. */
      readonly copy: boolean
      readonly keep: readonly Hash[]
    }
  | { readonly type: 'fetch-copy'; readonly hash: Hash; readonly from: PeerId }
  /**
   * Compute the contribution that merges what the worker trained without a leader. `weight` is the weight of the
   * worker's model in an average with the run's.
   */
  | {
      readonly type: 'merge-apart'
      readonly assignment: Assignment
      readonly apart: Apart
      readonly weight: number
      /** False if the run already includes some of these steps, which a sum of both updates would count twice. */
      readonly isNew: boolean
      /** Whether the run ends within a few rounds. */
      readonly isEnding: boolean
      readonly speed: number
    }
  /** Discard the model that was trained without a leader, as it no longer has to be merged. */
  | { readonly type: 'forget-apart' }
  | { readonly type: 'abort-training' }
  /** End the round after the current step, and contribute what it has learned. */
  | { readonly type: 'cut-round-short' }
  /** Time a few steps whose result is discarded. */
  | { readonly type: 'time-steps'; readonly parameters: number; readonly batch?: BatchShare }
  /** Estimate how long a download of this size takes. */
  | { readonly type: 'time-download'; readonly from: PeerId; readonly bytes: number }
  /** Fetch, check and average the contributions of a team. The first is this peer's own, whose codec is the default. */
  | { readonly type: 'aggregate'; readonly parts: readonly ReadyPart[]; readonly codec?: CodecName }
  /** Publish a finished contribution on the gradients topic of this peer's cluster. */
  | { readonly type: 'publish-contribution'; readonly topic: Topic; readonly manifest: Manifest }
  /** The verdict on this peer's contribution is known, so its record is no longer needed. */
  | {
      readonly type: 'forget-contribution'
      readonly assignment: AssignmentId
      /** Null if the contribution was settled but this peer never learned how. */
      readonly outcome: Verdict['kind'] | null
    }
  /** Measure the validation loss of version `base`, and after a step along each of two contributions. */
  | {
      readonly type: 'probe'
      readonly assignment: AssignmentId
      readonly base: Version
      readonly own: ProbeStep
      readonly other: ProbeStep
      readonly batches: number
    }
  /** Keep the theta of this version, as a probe may have to start from it. */
  | { readonly type: 'keep-for-probe'; readonly version: Version }
  | { readonly type: 'validate'; readonly version: Version }
  | { readonly type: 'checkpoint'; readonly version: Version; readonly loss: number | null }
  /** Keep this version on disk as the best one. */
  | {
      readonly type: 'keep-best'
      readonly best: Candidate
      readonly firstLoss: number | null
      /** Set once the run has ended: fetch it from these peers if necessary, then raise `best-kept`. */
      readonly donors: readonly PeerId[] | null
    }
  /** Send this peer's final statistics to the leader. */
  | { readonly type: 'say-farewell'; readonly to: PeerId }
  | { readonly type: 'report'; readonly report: Report }
  /** This peer's part in the run is over. */
  | {
      readonly type: 'end'
      readonly outcome: 'finished' | 'failed' | 'stopped' | 'turned-away'
      readonly reason: string
    }

export type EffectOf<Type extends Effect['type']> = Extract<Effect, { type: Type }>

// What a peer reports: the records of events.jsonl, from which all views are built.
//
// When a record is written, it also gets an ISO `time` and a `peer`. That is the name of the reporting peer or, in
// `joined` and `left`, of the peer concerned.

import type { AssignmentId, Hash, Index, PeerId, RunId, Term, Version } from '../../base/ids.js'
import type { ExactMatch } from '../inner/exact-match.js'
import type { CorpusSummary, ValidationSize } from '../ports/corpus-summary.js'
import type { Attempt } from '../ports/paths.js'
import type { MemoryReport } from '../ports/trainer.js'
import type { EpochPlan } from '../recipe/epochs.js'
import type { TeamChoice } from '../recipe/shared-steps.js'
import type { Change } from '../swarmfile/genesis.js'
import type { StopConfig } from '../swarmfile/stop-schema.js'
import type { TimeRow } from '../wire/time-spent.js'
import type { Limits } from './ledger/entries.js'
import type { Rejoined } from './ledger/manifest.js'
import type { SitesTable } from './messages.js'

/** The leader's forecast of when the run will end. */
export interface EndForecast {
  readonly stop: StopConfig
  /** Set if the run chooses its number of epochs, which depends on the workers that take part. */
  readonly pass?: EpochPlan
  /** How long the run has been in progress. */
  readonly elapsedMs: number
  /** The remaining time; null if only a target loss ends the run. */
  readonly leftMs: number | null
  /** Whether `leftMs` depends on the pace of the run, and not on the clock alone. */
  readonly isEstimate: boolean
}

/** The settings in force in a run with a recipe, and why the recipe chose them. */
export interface Tuned {
  /** The inner optimizer, and its learning rate between warm-up and decay. A user's loop has its own. */
  readonly method: 'adamw' | 'muon' | 'gradient' | 'loop'
  readonly innerRate: number
  /** The steps of the fastest worker in a round. With timed rounds, this is an estimate. */
  readonly localSteps: number
  readonly isTimed: boolean
  /** Absent if the recipe does not tune the outer optimizer. */
  readonly outer?: { readonly rate: number; readonly momentum: number; readonly bufferSize: number }
  readonly validateEvery: number
  /** Whether the machines of each cluster share their steps, and if not, why. */
  readonly teams?: readonly TeamChoice[]
  readonly reason: string
}

/** A cluster, as its leader sees it. */
export interface ClusterRow {
  readonly cluster: string
  /** The number of machines that are present. In a large run, `machines` names only the first few. */
  readonly size: number
  readonly machines: readonly string[]
  readonly voters: readonly string[]
  /** The team heads, which send the cluster's averages; empty if each machine sends its own contribution. */
  readonly heads: readonly string[]
  /** The bytes that its machines have sent to other clusters, as last reported to this leader. */
  readonly interClusterBytes: number
}

/** A validation question with the expected answer and the model's. A truncated text ends with an ellipsis. */
export interface Answered {
  readonly question: string
  readonly expected: string
  readonly answer: string
}

/** Everything that a peer reports, by type. */
export type Report =
  | {
      readonly type: 'run-started'
      readonly run: RunId
      readonly name: string
      /** The cluster that the peer belongs to. */
      readonly cluster: string
      readonly config: unknown
      /** The pretrained model that the run starts from: OWNER/NAME on Hugging Face, or the name of its folder. */
      readonly base?: string
      /** Absent in the first stage. */
      readonly stage?: number
      /** The version from which the stage goes on, unless it starts over. */
      readonly fromVersion?: number
      /** Set if no earlier stage has trained on this stage's validation set. */
      readonly isValidationUnseen?: true
      /** How much of the validation set each validation measures. */
      readonly validates?: ValidationSize
      readonly parameters: number
      /** Number of tokens or classes that a prediction chooses from. */
      readonly vocabulary: number
      /** Length of the training text; absent for samples. */
      readonly trainTokens?: number
      /** The tokens in a local step. */
      readonly tokensPerStep: number
      /** The tokens at step 0, if the steps of an earlier stage had another size. */
      readonly tokensFrom?: number
      /** The length of an epoch; absent if the size of the dataset is unknown. */
      readonly pass?: EpochPlan
      readonly resumed: boolean
      /** The peer's version of skein. */
      readonly program: string
      /** The name of the peer's file in the run's history; absent if it keeps none, as in a simulation. */
      readonly session?: string
    }
  | {
      readonly type: 'listening'
      readonly id: PeerId
      readonly addresses: readonly string[]
      readonly ticket: string | null
      /** What the ticket allows, if one is needed; `until` is in ms since 1970. */
      readonly allows?: Limits & { readonly until: number | null }
      /** Ticket that only lets a browser train, if one was requested. */
      readonly link?: string
      /** Set if joining also requires the key of a private network. */
      readonly needsKey?: true
      /** Set if joining also requires the file that defines the run's custom model. */
      readonly needsModel?: true
      /** Set if joining peers have to bring their own dataset. */
      readonly needsText?: true
      /** Set if joining peers have to bring the training program. */
      readonly needsProgram?: true
      /** Set if joining peers need their own copy of a transformers model that is not public. */
      readonly needsBase?: true
      /** Set if the ticket does not work outside the local network. */
      readonly homeOnly?: true
      /** Set if the tickets replace earlier ones, which a revocation has closed. */
      readonly renewed?: true
    }
  | {
      readonly type: 'engine'
      readonly engine: string
      /** Why this engine was chosen. */
      readonly reason: string
      /** The parts of the reason that are worth showing even in brief output. */
      readonly remarks?: readonly string[]
      readonly threads: number
      /** Measured in a calibration, without the slowdown of an emulated device; null for a user's loop. */
      readonly stepsPerSecond: number | null
      /** Memory that training takes, for engines that plan it. */
      readonly memory?: MemoryReport
    }
  | {
      readonly type: 'joined'
      readonly name: string
      readonly id: PeerId
      readonly cluster: string
      readonly replica: boolean
    }
  | {
      readonly type: 'left'
      readonly name: string
      readonly id: PeerId
      readonly cluster: string
      readonly reason: string
    }
  | {
      readonly type: 'leader'
      readonly term: Term
      readonly leader: string
      readonly id: PeerId
      readonly reason: string
    }
  /** A leader stepped down. */
  | { readonly type: 'deposed'; readonly term: Term; readonly reason: string }
  /** The new set of voters. While `next` is set, a majority of each set has to agree. */
  | {
      readonly type: 'voters'
      readonly voters: readonly string[]
      readonly next: readonly string[] | null
      readonly reason: string
    }
  | {
      readonly type: 'assigned'
      readonly assignment: AssignmentId
      readonly worker: string
      readonly version: Version
      readonly steps: number
      readonly shard: number
      readonly position: number
      /** Steps per second of the worker and of the fastest one; null until measured. */
      readonly speed: number | null
      readonly maxSpeed: number | null
      /** Learning rate of the round's first step. */
      readonly learningRate: number
      /** Number of the grace window that ended with this assignment. */
      readonly window: number
    }
  | {
      readonly type: 'step-loss'
      readonly assignment: AssignmentId
      /** The version that the round started from. */
      readonly version: Version
      /** Counted from 1 up to `steps`. */
      readonly step: number
      readonly steps: number
      /** Nats per token, or per sample. */
      readonly loss: number
      readonly ms: number
      /** Both are absent for a user's loop, and for a step without a gradient. The norm is that before clipping. */
      readonly learningRate?: number
      readonly gradientNorm?: number
    }
  | {
      readonly type: 'contributed'
      readonly assignment: AssignmentId
      /** The fragment of the parameters it covers; absent if all of them are sent at once. */
      readonly fragment?: number
      readonly bytes: number
      readonly codec: string
      /** Euclidean norm of the pseudo-gradient. */
      readonly norm: number
      /** Mean over the round, in nats per token or sample. */
      readonly loss: number
    }
  /** How a joining or returning replica gets the parameters. */
  | {
      readonly type: 'catching-up'
      readonly member: string
      readonly by: 'entries' | 'snapshot'
      readonly reason: string
    }
  /** The run's progress as this peer knows it. It is reported if the leader writes to another run folder. */
  | {
      readonly type: 'following'
      /** Null once that leader is lost. */
      readonly leader: string | null
      readonly term: number
      readonly version: number
      /** Local steps of the whole run; 0 if this peer is not told. */
      readonly steps: number
      /** Only replicas report the voters and the validation loss. */
      readonly voters?: readonly string[]
      readonly validated?: { readonly version: number; readonly loss: number }
    }
  | { readonly type: 'clusters'; readonly clusters: readonly ClusterRow[] }
  /** How these machines have spent their time. The leader reports all that it knows, and every peer itself at its end. */
  | { readonly type: 'time-spent'; readonly machines: readonly TimeRow[] }
  /** This peer stops because the user of the peer named `by` has stopped the run on all machines. */
  | { readonly type: 'run-stopped'; readonly by: string }
  /** So many voters are unreachable that no leader can be elected. The run pauses until they are back. */
  | {
      readonly type: 'stranded'
      readonly missing: readonly string[]
      /** Set if peers go on training by themselves meanwhile. */
      readonly apart?: true
      /** Set if this peer is not a replica, so that the run cannot be recovered from its folder. */
      readonly isWorker?: true
    }
  /** This peer has stopped, and the members on other machines cannot elect a leader without it. */
  | { readonly type: 'needed' }
  /** This peer has resumed a finished run, and finds no leader. `missing` has the voters that it cannot reach. */
  | {
      readonly type: 'already-finished'
      readonly version: number
      readonly reason: string
      readonly missing: readonly string[]
    }
  /** A member pauses or continues, because of its user or else `forData`. Both the member and the leader report this. */
  | { readonly type: 'paused'; readonly member: string; readonly paused: boolean; readonly forData?: true }
  /** This peer has archived its stage of the run, and follows the others into a later one. */
  | { readonly type: 'stage'; readonly stage: number; readonly version?: Version }
  /** The founder has begun a stage with other data or settings, or from an earlier version. */
  | ({ readonly type: 'changed' } & Change)
  /** From here on, the run ends by a different rule from the one in its file. */
  | { readonly type: 'stop-rule'; readonly stop: StopConfig }
  /** The recipe's settings as of ledger entry `index`, which lets views ignore outdated reports of a lagging peer. */
  | ({ readonly type: 'tuned'; readonly index: Index } & Tuned)
  /** This worker's share of a single machine's batch, and the conversations in it, if batches are split. A share of 0 means standby. */
  | { readonly type: 'batch-share'; readonly share: number; readonly conversations: number }
  /** When the run will end, as far as its leader can tell. */
  | ({ readonly type: 'outlook' } & EndForecast)
  /** A worker that may choose its codec switched to another one. */
  | { readonly type: 'codec-chosen'; readonly codec: string; readonly reason: string }
  | {
      readonly type: 'applied'
      readonly version: Version
      readonly term: Term
      readonly index: Index
      readonly worker: string
      readonly assignment: AssignmentId
      /** Same as in `contributed`. */
      readonly fragment?: number
      /** Number of versions made since its base version. */
      readonly staleness: number
      readonly steps: number
      /** Mean over the round, in nats per token or sample. */
      readonly loss: number
      /** Measured local steps per second of the worker. */
      readonly speed: number
      /** Set if each step read only this share of a batch. */
      readonly batchShare?: number
      /** Set for a team's average: the rounds of the other members. The fields above describe the team head's. */
      readonly parts?: readonly {
        readonly worker: string
        readonly assignment: AssignmentId
        readonly steps: number
        readonly batchShare?: number
        readonly loss: number
        readonly speed: number
      }[]
      /** What this adds to the run's steps. Set if that is not `steps`, because of `batchShare` or `parts`. */
      readonly totalSteps?: number
      /** Set for a merge: how many of the steps were taken without a leader. */
      readonly apart?: number
      /** The validation loss before a merge. `loss` is then the one after it. */
      readonly lossBefore?: number
    }
  /** A peer trains without a leader. It reports this at the start and after each of its rounds. */
  | {
      readonly type: 'apart'
      /** The version it started from, and the steps of the whole run up to then. */
      readonly since: Version
      readonly ran: number
      readonly steps: number
      readonly rounds: number
      /** Mean over the latest round, in nats per token or sample; null before the first. */
      readonly loss: number | null
      /** The number of peers in its branch, and in the whole run if it knows that. */
      readonly peers?: number
      readonly of?: number
    }
  | ({ readonly type: 'rejoined' } & Rejoined)
  | {
      readonly type: 'expired'
      readonly assignment: AssignmentId
      readonly worker: string
      readonly reason: string
    }
  | {
      readonly type: 'digest'
      readonly version: Version
      readonly digest: Hash
      /** Null from a worker, which holds theta alone. */
      readonly stateDigest: Hash | null
      /** The rounds applied in this version, from a replica that has just computed it. */
      readonly assignments?: readonly AssignmentId[]
    }
  | {
      readonly type: 'validated'
      readonly version: Version
      /** Nats per token, or per sample; the perplexity is its exponential. */
      readonly loss: number
      readonly perplexity: number
      /** Share of held-out samples that were classified correctly, if the data has classes. */
      readonly accuracy?: number
      readonly exact?: ExactMatch
      /** The loss on each source of a mixture. `loss` is their mean, weighted by their shares. */
      readonly sources?: Readonly<Record<string, number>>
      /** The steps and tokens of all workers up to this version, if they are known. */
      readonly steps?: number
      readonly tokens?: number
    }
  /** The progress of each site in a federated run. The `validated` records of such a run are means over its sites. */
  | Pick<SitesTable, 'type' | 'homes' | 'awaited'>
  | { readonly type: 'checkpoint'; readonly version: Version; readonly path: string }
  /** This peer has saved the best version so far. */
  | {
      readonly type: 'best'
      readonly version: Version
      readonly loss: number
      /** The loss of the version that the run began with. */
      readonly firstLoss: number | null
      /** Whether commands use it instead of the newest version, as in a fine-tune. */
      readonly isResult: boolean
      readonly path: string
    }
  /** A peer, message, contribution or wrong state was refused. `from` is null if unknown. */
  | {
      readonly type: 'refused'
      readonly what: string
      readonly from: string | null
      readonly reason: string
      /** Set if this peer discards its ledger because the run has gone on without it, as after a forced recovery. */
      readonly isSuperseded?: true
      /** The assignment of a refused contribution. */
      readonly assignment?: string
    }
  | { readonly type: 'sample'; readonly version: Version; readonly prompt: string; readonly text: string }
  /** How a version answers a few held-out questions. Version 0 is the model that the run began with. */
  | {
      readonly type: 'answers'
      readonly version: Version
      readonly answers: readonly Answered[]
      readonly exact?: ExactMatch
    }
  /** How far a fine-tune has moved from the model that it began with, on built-in general conversations. */
  | {
      readonly type: 'drift'
      readonly version: Version
      /** The share of the answers' tokens at which the most likely prediction has changed. */
      readonly changed: number
      /** The question on which the model has changed most. */
      readonly example: Readonly<Record<'question' | 'before' | 'after', string>>
    }
  /** How many conversations the base model generated for replay, or why a fine-tune has none. */
  | {
      readonly type: 'replay'
      readonly weight: number
      readonly conversations: number
      readonly off?: string
    }
  /** A peer without its own copy of the dataset got the tokens from other members. */
  | { readonly type: 'corpus'; readonly bytes: number }
  /**
   * `isNote` is set if nothing is wrong, and the message only says what the peer does. `isWait` is set if it only says that
   * a part of the start or the end takes a while.
   */
  | { readonly type: 'warning'; readonly message: string; readonly isNote?: true; readonly isWait?: true }
  /**
   * A dial whose outcome differs from the previous one at that address. With many addresses, only some are
   * reported.
   */
  | ({ readonly type: 'called' } & Omit<Attempt, 'peer'> & { readonly of: PeerId | null })
  /** A summary of the dataset that this peer has read and tokenized. */
  | ({ readonly type: 'text' } & CorpusSummary)
  | {
      /** Sent about once a second while a dataset or model takes more than a second to prepare. */
      readonly type: 'preparing'
      readonly doing: 'reading' | 'tokenizing' | 'rounding' | 'replay'
      /** Completed share, from 0 to 1. */
      readonly share: number
      /** Estimated time left at the current pace. */
      readonly leftMs: number
    }
  | {
      /** Sent about once a second during a fetch that takes more than a second, and at its end. */
      readonly type: 'transfer'
      readonly what: string
      /** The bytes verified so far, out of `total`. */
      readonly bytes: number
      readonly total: number
      /** Number of peers it comes from; 0 if it comes from a server. */
      readonly donors: number
    }
  | {
      readonly type: 'status'
      /** Sent once a second for live views: what this peer is doing. */
      readonly phase: string
      readonly version: Version
      readonly step: number
      readonly steps: number
      readonly speed: number | null
      /** Bytes by purpose. */
      readonly bytesSent: Readonly<Record<string, number>>
      readonly bytesReceived: Readonly<Record<string, number>>
    }
  | {
      /** Written by every peer at its end, with its own totals. */
      readonly type: 'peer-finished'
      readonly steps: number
      readonly utilisation: number
      readonly emulated: number
      readonly eventLoopP99Ms: number
      readonly bytesSent: Readonly<Record<string, number>>
      readonly bytesReceived: Readonly<Record<string, number>>
      readonly interClusterBytes: number
    }
  | {
      readonly type: 'run-finished'
      readonly reason: string
      /** False if the run could not go on. */
      readonly ok: boolean
      readonly versions: number
      readonly steps: number
      readonly tokens: number
      readonly lossBefore: number | null
      readonly loss: number | null
      readonly perplexity: number | null
      readonly seconds: number
      readonly meanStaleness: number
      readonly maxStaleness: number
      /** Share of wall-clock time spent in local steps by peer name, including emulated slowdown. */
      readonly utilisation: Readonly<Record<string, number>>
      /** Bytes by purpose, summed over all peers. */
      readonly bytes: Readonly<Record<string, number>>
      /** The bytes sent, by peer name. */
      readonly sentBy: Readonly<Record<string, number>>
      readonly interClusterBytes: number
    }

/** A report as written to the log: one JSON object per line. */
export type EventRecord = Report & {
  readonly time: string
  readonly peer: string
  /**
   * Set if the record may quote or name a private dataset. It then goes only to the terminal, not to the log or page.
   */
  readonly isPrivate?: true
  /** Set if it was read from the run's history. It may be old, and timed by another machine's clock. */
  readonly fromHistory?: true
}

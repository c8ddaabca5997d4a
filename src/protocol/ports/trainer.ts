// The port through which a peer trains: one engine in its own thread, called once per round.

import type { TokenArray, TokenFile } from '../../base/tokens.js'
import type { Vector } from '../../base/vectors.js'
import type { JudgedAnswers } from '../inner/exact-match.js'
import type { ReplaySample } from '../inner/packed-row.js'
import type { ReplaySetup } from '../inner/replay.js'
import type { RoundPlan } from '../inner/round-plan.js'
import type { TokenStream } from '../inner/token-stream.js'
import type { AdapterConfig } from '../swarmfile/adapter-schema.js'
import type { MixedSource, Packing } from '../swarmfile/genesis.js'
import type { InnerConfig } from '../swarmfile/inner-schema.js'
import type { ModelChoice } from '../swarmfile/model-schema.js'
import type { GroupSupport, GroupTurn, JudgeStep, MeetingReply, MeetingRequest } from './group.js'

/**
 * The tokens of a corpus, split into training and validation sets. Arrays use shared memory, so that threads
 * need no copy; the tokens of a large text are in a file, which `openTokens` reads.
 */
export interface TokenSplit {
  readonly train: TokenArray | TokenFile
  readonly heldOut: TokenArray | TokenFile
  /** Number of distinct tokens, or of classes of samples. */
  readonly vocabulary: number
  /**
   * For samples with classes, the shape of one sample, such as height, width and channels of an image;
   * absent for text. Both parts then consist of records of bytes, two per token: the values of a sample, its
   * class, and a zero byte if needed for an even length.
   */
  readonly sample?: readonly number[]
  /** Set if the corpus consists of conversations, of which only the answers are learned. */
  readonly masksPrompts?: boolean
  /** Set if each conversation is read as a whole, and not in windows like other text. */
  readonly packing?: Packing
  /** For each shard of plain text, the tokens that were read by the run that this one continues. */
  readonly skipped?: readonly number[]
  /** Set if the training tokens are streamed. `train` then only has a length, that of an epoch. */
  readonly stream?: TokenStream
  /** Set for a mixture, whose sources are validated one by one. */
  readonly sources?: readonly MixedSource[]
}

export interface SplitInMemory<Kind extends TokenArray = TokenArray> extends TokenSplit {
  readonly train: Kind
  readonly heldOut: Kind
}

/** From this time on, a step takes `factor` times as long as it did at first. */
export interface PaceChange {
  readonly atMs: number
  readonly factor: number
}

/** What a model needs whose parameters are adapters. */
export interface Adapted {
  readonly adapter: AdapterConfig
  /** The path of the file with its frozen weights. */
  readonly base: string
}

export interface TrainerSetup {
  readonly model: ModelChoice
  readonly adapted?: Adapted
  /** Whether training may multiply in int8, and generation by a base in int8. Evaluation never does. */
  readonly int8?: boolean
  readonly replay?: ReplaySetup
  /** The token that ends a document, if attention must not cross it in plain text. */
  readonly documentEnd?: number
  readonly inner: InnerConfig
  readonly seed: number
  readonly tokens: TokenSplit
  readonly shards: number
  /** Total local steps scheduled on each shard, T_i of Eq. 3. */
  readonly scheduleSteps: readonly number[]
  /** Engine name, or `auto`. */
  readonly engine: string
  /** Index of the GPU to use; null if none was requested. */
  readonly device: number | null
  /** Several GPUs, which divide the rows of each batch. */
  readonly devices?: readonly number[] | 'all'
  /** The network interfaces on which its GPUs may talk to others; only loopback by default. */
  readonly interfaces?: readonly string[]
  /** For the files of an engine in another process; a temporary one by default. */
  readonly folder?: string
  readonly threads: number
  /** Factor by which each step is slowed down to emulate a slower device; 1 is full speed. */
  readonly slowdown: number
  /**
   * Duration of a step on the emulated device, used instead of `slowdown`; this machine sleeps for
   * the rest of the time.
   */
  readonly stepMs?: number
  /** In chronological order, relative to when the trainer was opened; none by default. */
  readonly paceChanges?: readonly PaceChange[]
  /** Maximum number of sequences to process at once; the whole batch by default. */
  readonly microBatch?: number
  /** Set if that limit is only the default for CPUs. A GPU then takes as many sequences as fit in its memory. */
  readonly limitsOnlyCpu?: boolean
  /** Bytes that the peer may use; all that are free by default. */
  readonly maxMemory?: number
  /** How many peers of the run share this machine's memory; 1 by default. */
  readonly localPeers?: number
  readonly beside?: MemoryOverhead
  /** Set if it only evaluates and generates, and so needs no plan for the memory of training. */
  readonly onlyReads?: boolean
  /** Set if the run is somebody else's, so that remedies must not ask for other settings. */
  readonly hasJoined?: boolean
}

export interface EngineInfo {
  /** e.g. `onnx-cpu`. */
  readonly name: string
  /** Why this engine was chosen, in words. */
  readonly reason: string
  /** The parts of the reason that are worth showing even in brief output. */
  readonly remarks?: readonly string[]
  readonly threads: number
  readonly parameters: number
  /** Weights of the base, if the parameters are adapters. */
  readonly frozen?: number
  /** Memory needed for training, for engines with a memory plan. */
  readonly memory?: MemoryReport
  readonly isOnGpu?: boolean
  /** A GPU that could be used but is not; absent if there is none, or if another engine was requested. */
  readonly idleGpu?: IdleGpu
  /** Set if it can add up gradients with the engines of its team. */
  readonly group?: GroupSupport
  /** How to get a faster engine. */
  readonly advice?: string
}

/** A GPU that is not used. */
export interface IdleGpu {
  /** The engine that would use it, e.g. `onnx-cuda`. */
  readonly engine: string
  /** Why that engine is not in use, in words. */
  readonly why: string
  /** What to do about it. */
  readonly remedy: string
}

/** Memory needed for training, in bytes, by purpose. */
export interface MemoryPlan {
  readonly parameters: number
  readonly optimizer: number
  readonly gradient: number
  readonly activations: number
  /** The frozen weights under adapters, as far as they stay in memory. All peers of a machine share them. */
  readonly base?: number
  /** Their copies in int8, which are shared too. */
  readonly int8?: number
  /** Additional memory of the engine's libraries. */
  readonly runtime: number
  readonly total: number
  /** Sequences in a batch, and sequences processed at once. */
  readonly rows: number
  readonly microBatch: number
  /** Set if activations are recomputed, so that fewer have to be kept. */
  readonly recomputes?: true
}

/** Bytes that a peer needs beside its trainer. */
export interface MemoryOverhead {
  /** Node, the program and its threads. */
  readonly program: number
  /** Set if the peer holds the run's state, and so may have to validate it. */
  readonly state?: number
  /** Set if overlap, fragments, rounds ahead or uncompressed updates need more copies of the parameters. */
  readonly exchange?: number
}

/** A memory plan with the memory that was available when it was made. Except on a GPU, `total` is the whole peer's. */
export interface MemoryReport extends MemoryPlan, Partial<MemoryOverhead> {
  /** Bytes; null if the engine's device does not report it. */
  readonly available: number | null
  /** For the second engine, which validates and writes samples. */
  readonly validation?: number
}

/**
 * The inner optimizer's state, which belongs to the worker: it is never sent, and not reset between rounds. Empty for
 * workers that send gradients.
 */
export interface InnerState<Values extends Vector = Float32Array> {
  readonly m: Values
  readonly v: Values
  /** Number of updates so far, which determines the bias correction. */
  readonly updates: number
}

export interface Round {
  /** Parameters to start from, flat. Not modified. */
  readonly theta: Vector
  readonly shard: number
  /** Number of local steps assigned on the shard before this round. */
  readonly position: number
  /** Expected, if the plan ends the round at a time. */
  readonly steps: number
  readonly plan?: RoundPlan
  /** Its position in the schedule of Eq. 3, if that is not `position`. */
  readonly scheduled?: number
  /** Seed for the order of the data; the run's seed by default. */
  readonly order?: number
  /** Set if only the time of the steps matters. The inner state then stays as it was. */
  readonly isTrial?: true
  /** Set if the steps are shared with a team. It is called in each step, between the gradient and the update. */
  readonly average?: AverageGradient
  /** Takes the place of `average` if the team's engines have formed a group. */
  readonly group?: { readonly first: GroupTurn | null; readonly judge: JudgeStep }
  /**
   * Takes only one half of the first step: it returns the unclipped gradient, or updates with a given one. Simulations
   * need this, because one trainer computes for all members of a team.
   */
  readonly halfStep?: 'gradient' | Float32Array
}

/** A machine's gradient in a shared step. */
export interface StepGradient<Values extends Vector = Float32Array> {
  /** An array, or the handle of an array in another thread. */
  readonly values: Values
  readonly norm: number
  /** The number of predictions that it is the mean of, which is its weight in the team's average. */
  readonly targets: number
}

/** Overwrites a gradient with the team's average. Resolves to whether the round ends with this step. */
export type AverageGradient = (gradient: StepGradient<Vector>) => Promise<boolean>

export interface StepProgress {
  /** 1-based within the round. */
  readonly step: number
  /** In nats per token; a step without a gradient repeats the loss of the step before. */
  readonly loss: number
  /** 0 if the step used no gradient. */
  readonly learningRate: number
  /** Before clipping; absent if the step computed no gradient, or if the trainer does not tell. */
  readonly gradientNorm?: number
  readonly ms: number
  /** The part of `ms` in which it waited for its tokens. */
  readonly dataMs?: number
  /** How long it took beyond `ms` to exchange its gradient with its team. */
  readonly exchangeMs?: number
}

/** Gradient and inner state are in the trainer's memory and are overwritten by the next round. Large ones are handles. */
export interface RoundResult {
  /** theta_start - theta_end, flat; or the gradient itself, depending on `inner.method`. */
  readonly gradient: Vector
  readonly inner: InnerState<Vector>
  readonly meanLoss: number
  readonly steps: number
  /** The number of predictions in the batch, if the round only computes its gradient. */
  readonly targets?: number
  /** Wall-clock time of the local steps including emulated slowdown, and the emulated part alone. Waiting for a team does not count. */
  readonly trainMs: number
  readonly emulatedMs: number
}

export interface Evaluation {
  /** nats per token. */
  readonly loss: number
  /** Number of predicted tokens; for samples, one class each. */
  readonly tokens: number
  /** Share of samples that were classified correctly, if there are classes. */
  readonly accuracy?: number
  /** Which answers greedy decoding gets exactly right, if there are conversations. */
  readonly answers?: JudgedAnswers
  /** The loss on each source of a mixture. `loss` is then their mean, weighted by their shares. */
  readonly sources?: Readonly<Record<string, number>>
}

/** How the next token is sampled from the model's predictions. */
export interface Sampling {
  /** Divides the logits; 0 always chooses the most likely token. */
  readonly temperature: number
  /** Samples only from this many most likely tokens; from all by default. */
  readonly topK?: number
  /** Samples only from the most likely tokens that together have this probability; from all by default. */
  readonly topP?: number
}

/** A request to continue a text. */
export interface GenerationRequest extends Sampling {
  /** Token ids. */
  readonly prompt: readonly number[]
  /** Maximum number of tokens to generate. */
  readonly length: number
  /** Stop sequences, which end the text and are not part of it; none by default. */
  readonly endings?: readonly (readonly number[])[]
  /** The same seed produces the same text. */
  readonly seed: number
}

/** A request to answer many prompts by greedy decoding. */
export interface BatchRequest extends Pick<GenerationRequest, 'length' | 'endings'> {
  /** Token ids, under ids of the caller's choice. Each prompt is shorter than the context. */
  readonly prompts: ReadonlyMap<number, readonly number[]>
}

export interface Completion {
  readonly id: number
  readonly tokens: readonly number[]
  /** Whether it reached the length limit or filled the context before it ended. */
  readonly isTruncated: boolean
}

export interface BatchProgress {
  /** The answers that have just ended, in any order. */
  readonly completions: readonly Completion[]
  /** The tokens of unfinished answers, in multiples of the length limit. */
  readonly underway: number
}

export class RoundAborted extends Error {
  override readonly name = 'RoundAborted'
}

export interface Trainer {
  /** The engine in use. If it fails, another one replaces it once, which is logged as a warning. */
  readonly info: EngineInfo
  /** The initial parameters, determined by the run's seed. */
  initial(): Promise<Float32Array>
  /**
   * Measures steps per second, including emulated slowdown, over a few steps that are discarded. With a large model,
   * this takes twice the memory after `restore` or a round.
   *
   * @param theta zeros by default
   */
  calibrate(theta?: Float32Array): Promise<number>
  /**
   * Lets the base write the conversations to replay, which the first round does otherwise. `cutShort` ends it early.
   *
   * @param given are taken instead
   */
  prepareReplay?(
    onShare: (done: number) => void,
    given?: readonly ReplaySample[],
  ): Promise<readonly ReplaySample[]>
  /**
   * Takes `steps` local steps. Rejects with RoundAborted after `abort`. The inner state is then
   * unchanged, unless the round had already finished: in that case the new state is kept, as for a
   * round whose contribution is refused. A large model may have no copy to return to, and then its inner
   * state includes every step that was taken.
   */
  train(round: Round, onStep: (report: StepProgress) => void): Promise<RoundResult>
  abort(): void
  /** Begins or continues to form a group, if `info` says that it can. It returns after a moment, to be called again. */
  meet?(request: MeetingRequest): Promise<MeetingReply>
  /** Lets the running round end as usual after its current step. */
  cutShort?(): void
  /** Frees the GPU's memory until another call needs it. Does nothing while the trainer is busy. */
  releaseGpu?(): Promise<void>
  /** Restores a saved inner state after a restart. */
  restore(inner: InnerState<Vector>): Promise<void>
  /** The inner state once the current round is over, until the next one begins. */
  inner(): Promise<InnerState<Vector>>
  /**
   * Mean loss over `batches` held-out batches, always the same ones.
   *
   * @param onShare receives the progress, from 0 to 1
   */
  evaluate(theta: Vector, batches: number, onShare?: (done: number) => void): Promise<Evaluation>
  /** The likeliest token at each target of these short texts. Those that do not fit in a row are cut. */
  predict(theta: Vector, texts: readonly TokenArray[]): Promise<number[][]>
  /** Continues a text. @param onToken receives each token as soon as it is known */
  generate(theta: Vector, order: GenerationRequest, onToken?: (token: number) => void): Promise<number[]>
  close(): Promise<void>
}

/** A trainer whose model skein computes itself, unlike that of a user's loop. */
export interface ModelTrainer extends Trainer {
  generateAll(
    theta: Vector,
    request: BatchRequest,
    onProgress: (progress: BatchProgress) => void,
  ): Promise<void>
}

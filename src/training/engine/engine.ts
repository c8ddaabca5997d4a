// The interface of engines, which execute models: they hold
// parameters on a device, take training steps and compute logits.

import type { WritableHandle } from '../../base/vectors.js'
import type { Int8Range } from '../../protocol/inner/packed-row.js'
import type { BatchSettings } from '../../protocol/inner/round-plan.js'
import type {
  GroupOutcome,
  GroupSum,
  GroupSupport,
  GroupTurn,
  MeetingReply,
  MeetingRequest,
} from '../../protocol/ports/group.js'
import type { EngineInfo, IdleGpu, InnerState, MemoryReport } from '../../protocol/ports/trainer.js'
import type { Architecture } from '../model/architecture.js'
import type { TextModel } from '../model/model.js'
import type { ReadNumbers } from './generation/text-reader.js'

export interface Engine {
  /** e.g. `wasm`. */
  readonly name: string
  /** Why this engine was chosen, for the user; may be empty. */
  readonly reason: string
  /** The parts of the reason that are worth showing even in brief output. */
  readonly remarks?: readonly string[]
  /** Compute threads in use. */
  readonly threads: number
  /** Memory needed for training, once it has been planned. */
  readonly memory?: MemoryReport
  readonly idleGpu?: IdleGpu
  readonly isOnGpu?: boolean
  /** Set if it multiplies by the base in int8, except in evaluations. */
  readonly int8?: Int8Range
  /** Bytes of the keys and values of one token. Set if `readBase` gains from more lanes than usual. */
  readonly slotBytes?: number
  readonly advice?: string
  /** GPUs that divide the rows of a batch, if there can be several. */
  readonly ranks?: number
  /** Set if its sessions can share steps in a group, which `meet` forms. */
  readonly group?: GroupSupport
  meet?(request: MeetingRequest): Promise<MeetingReply>
  /** The memory footprint of each way in which it can train, the fastest first. */
  footprints?(): Promise<readonly Footprint[]>
  /** Its peak use of GPU memory; null if unknown. */
  peakBytes?(): Promise<number | null>
  /** Frees what it has on its GPU, once all sessions have ended. The next session uploads it again. */
  release?(): Promise<void>
  /** Names who hears of problems that it overcomes by itself. */
  listen?(warn: (message: string) => void): void
  /** Tries to recover from this error on the same device; null if it cannot. */
  recover?(error: Error): Promise<Recovery | null>
  /** Free memory of its device in bytes, null if unknown. If undefined, the system's figure applies. */
  readonly free?: number | null
  /**
   * Copies parameters and inner state to the device, where steps update them. The originals must not change
   * before the session's first result.
   */
  train(theta: Float32Array, inner: InnerState): TrainingSession
  /**
   * Lets a trainer keep its state in a session, from round to round, instead of in a copy.
   */
  stateOf?(session: TrainingSession): SessionState
  /** Evaluates and generates with the given parameters, which must not change until the session ends. */
  infer(theta: Float32Array): InferenceSession
  /**
   * For models with adapters: reads `lanes` tokens at a time with the base alone, and keeps up to `slots` of them.
   * All lanes see the first `shared` slots. The others belong to each lane in turn.
   */
  readBase?(lanes: number, slots: number, shared: number): Promise<BaseSession>
}

/** Memory that an engine needs to train a model. */
export interface Footprint {
  /** Bytes of one flat buffer, which holds the parameters, a moment or a gradient. */
  readonly buffer: number
  /** Number of these buffers at the peak of a round, by content. */
  readonly buffers: { readonly parameters: number; readonly optimizer: number; readonly gradient: number }
  /** Bytes of the frozen weights, if the parameters are adapters. */
  readonly base?: number
  /** Bytes of their copies in int8, if it trains with those. */
  readonly int8?: number
  /** Set if the base is in memory before the plan is made. */
  readonly isBaseLoaded?: boolean
  /** Whether it is the footprint with activations that are recomputed. */
  readonly recomputes?: boolean
  /** Bytes used by the engine's libraries. */
  readonly runtime: number
  /** Whether the memory for each size of micro-batch stays allocated between steps. */
  readonly keepsEachSize: boolean
  /** Peak memory in bytes while the gradient of this many rows is computed at once. */
  activations(rows: number): Promise<number>
  /** Bytes that an update needs besides the buffers, if it cannot use the memory of the activations. */
  readonly update?: () => Promise<number>
}

export interface Recovery {
  readonly engine: Engine
  /** What happened and was done, for the user. */
  readonly what: string
}

export const infoOf = (
  { name, reason, remarks, threads, memory, isOnGpu, idleGpu, advice, group }: Engine,
  { layout, frozen }: Architecture,
): EngineInfo => ({
  name,
  reason,
  remarks,
  threads,
  parameters: layout.size,
  frozen,
  memory,
  isOnGpu,
  idleGpu,
  advice,
  group,
})

/** AdamW's state before the first update. */
export function freshInner(size: number): InnerState {
  return { m: new Float32Array(size), v: new Float32Array(size), updates: 0 }
}

/** One token for each lane. */
export interface LanePiece {
  readonly tokens: Int32Array
  readonly places: Int32Array
  /** As in `TextPiece`: [lanes, slots + lanes]. */
  readonly distances: Float32Array
  /** The slot from which on these tokens are kept. Only those before it can be seen. */
  readonly at: number
}

export interface BaseSession {
  /** What follows each token: logits [lanes, V], and the mean embeddings under them, [lanes, D]. Valid until the next call. */
  read(piece: LanePiece): Promise<Readonly<Record<'logits' | 'means', Float32Array>>>
  dispose(): void
}

export interface BatchShape {
  /** The tokens of a pass, and how many of the first ones get logits. */
  readonly rows: number
  readonly predictions: number
  readonly memory: TextModel['memory']
  /** How many keys each token is compared with. */
  readonly columns: number
}

export interface BatchProgram {
  /** @param inputs the tokens, places and distances of a `TextPiece`, and its memories by name */
  read(inputs: Readonly<Record<string, Float32Array | Int32Array>>): Promise<ReadNumbers>
  dispose(): Promise<void>
}

/** What the steps of a session update in place. */
export interface SessionState {
  readonly theta: WritableHandle
  readonly m: WritableHandle
  readonly v: WritableHandle
  updates: number
  /** Replaces theta with its values when it was last set or read, minus its current ones. `copy` gets the result too. */
  readonly toPseudoGradient?: (copy?: Float32Array) => Promise<void>
}

export interface StepMetrics {
  /** nats per prediction, before the update. */
  readonly loss: number
  /** Global norm of the gradient, before clipping. */
  readonly norm: number
}

export interface Gradient extends StepMetrics {
  readonly gradient: Float32Array
}

export interface Measures {
  /** nats per prediction. */
  readonly loss: number
  /** Share of correct predictions, for classifiers. */
  readonly accuracy?: number
  /** For language models, the likeliest token at each target that counts, in the order of the batch. */
  readonly likeliest?: readonly number[]
}

/** Whether the step was taken. If loss or gradient is not finite, the state does not change. */
export const isFiniteStep = ({ loss, norm }: StepMetrics): boolean =>
  Number.isFinite(loss) && Number.isFinite(norm)

export interface TrainingSession {
  /**
   * Takes one optimizer step on a flat batch. `isFiniteStep` tells from the metrics whether it was taken.
   *
   * @param adamw in place of the engine's options, which must have `split`
   * @param onIdle called once this thread only waits for the step, by engines that compute in another process
   * @param onPart called before each micro-batch by the default engine for CPUs, where a step can take many minutes.
   *   If it throws, the step is not taken.
   */
  step(
    tokens: Int32Array,
    learningRate: number,
    adamw?: BatchSettings,
    onIdle?: () => void,
    onPart?: () => void,
  ): Promise<StepMetrics>
  /**
   * The flat, unclipped gradient of a batch, without taking
   * a step. The caller may use it until the next call.
   */
  gradient(tokens: Int32Array): Promise<Gradient>
  /**
   * The other half of a step: clips a gradient, which may be in shared memory, and takes an optimizer step with it.
   * Returns its norm before clipping. If that is not finite, the state does not change.
   */
  update(gradient: Float32Array, learningRate: number, adamw?: BatchSettings): Promise<number>
  /** Compiles the step for batches like this one, if that pays. Resolves to a warning if it fails. */
  compile?(tokens: Int32Array): Promise<string | null>
  /** Adds up the gradient of a batch with those of the engine's group. */
  share?(tokens: Int32Array, turn: GroupTurn, onIdle?: () => void): Promise<GroupOutcome>
  /** Takes an optimizer step with the mean of that sum. */
  adopt?(sum: GroupSum, learningRate: number, adamw?: BatchSettings): Promise<void>
  /**
   * Moves the parameters towards `anchor`, by this fraction of the distance. The inner state does not change.
   */
  pull(anchor: Float32Array, share: number): Promise<void>
  /**
   * The current parameters and inner state. They may be the
   * session's own memory, which its next step or end changes.
   */
  read(): Promise<{ theta: Float32Array; inner: InnerState }>
  /** Frees the device's memory. */
  dispose(): void
}

export interface InferenceSession {
  /** Means over a flat batch. */
  evaluate(tokens: Int32Array): Promise<Measures>
  /**
   * Logits [V] of the token after `tokens`, at most T of them.
   * A prefix shared with the previous call is not read again.
   */
  nextLogits(tokens: readonly number[]): Promise<Float32Array>
  /** Prepares to read the tokens of several texts in one pass of a decoder. */
  compileBatch?(shape: BatchShape): Promise<BatchProgram>
  dispose(): void
}

// What a peer's main thread may ask of its training thread, and what it hears from it.

import type { TokenArray } from '../../../base/tokens.js'
import type { FilePlace } from '../../../base/vectors.js'
import type { ReplaySample } from '../../../protocol/inner/packed-row.js'
import type { GroupTurn } from '../../../protocol/ports/group.js'
import type {
  BatchProgress,
  BatchRequest,
  EngineInfo,
  Evaluation,
  GenerationRequest,
  InnerState,
  Round,
  RoundResult,
  StepProgress,
  TrainerSetup,
} from '../../../protocol/ports/trainer.js'
import type { LocalTrainer } from '../local-trainer.js'

/** Passed to the thread when it starts. */
export interface ThreadSetup {
  /** Without `tokens.stream`, as functions cannot be passed. */
  readonly setup: TrainerSetup
  /** Set if the dataset is streamed. */
  readonly blockTokens?: number
  /** In shared memory: the id of the round to abort, or CLOSING, and that of the round to cut short. Ids start at 1. */
  readonly aborted: Int32Array
  /** In shared memory: becomes 1 when the thread ends, for a main thread that can no longer receive events. */
  readonly ended: Int32Array
}

/** Stops every call. The thread ends as soon as it is not in native code. */
export const CLOSING = -1

/** A vector on its way to the thread: its values, or where the thread can read them. */
export type Passed = Float32Array | FilePlace

/** The vectors that the thread keeps. */
export type KeptName = 'gradient' | 'm' | 'v' | 'averaged'

/** A vector on its way from the thread: null if its values have to be asked for with `slice`. */
export type Returned = Passed | null

export type InnerOf<Values> = Omit<InnerState, 'm' | 'v'> & Readonly<Record<'m' | 'v', Values>>

/** A round on its way to the thread. A function cannot be passed, so the thread sends a request for each average. */
type PassedRound = Omit<Round, 'theta' | 'average' | 'group'> & {
  readonly theta: Passed
  readonly isShared: boolean
  readonly firstTurn?: GroupTurn | null
}

export type ReturnedRound = Omit<RoundResult, 'gradient' | 'inner'> & {
  readonly gradient: Returned
  readonly inner: InnerOf<Returned>
}

export interface TrainingService extends Pick<LocalTrainer, 'initial' | 'calibrate' | 'releaseGpu' | 'meet'> {
  /** Describes the engine that was opened first. */
  info(): EngineInfo
  train(round: PassedRound, id: number): Promise<ReturnedRound>
  prepareReplay(id: number, given?: readonly ReplaySample[]): Promise<readonly ReplaySample[]>
  restore(inner: InnerOf<Passed>): Promise<void>
  /** Returns the optimizer state, wrapped so that its buffers are copied instead of transferred. */
  inner(): Pick<ReturnedRound, 'inner'>
  slice(name: KeptName, from: number, to: number): Promise<Float32Array>
  /** Runs a job on vectors, some of which the thread keeps. */
  job(name: string, args: unknown): unknown
  evaluate(theta: Passed, batches: number): Promise<Evaluation>
  predict(theta: Passed, texts: readonly TokenArray[]): Promise<number[][]>
  generate(theta: Passed, order: GenerationRequest): Promise<number[]>
  generateAll(theta: Passed, request: BatchRequest): Promise<void>
}

export interface TrainingProgress {
  train: StepProgress
  /** The share that is done. */
  evaluate: number
  prepareReplay: number
  /** A token. */
  generate: number
  generateAll: BatchProgress
}

/** The notice that the engine failed and was replaced by another one. */
export interface Replacement {
  readonly warning: string
  readonly info: EngineInfo
}

// Trains, evaluates and generates on an engine in the current thread.

import { openSplit } from '../../base/node/token-file.js'
import { mean } from '../../base/statistics.js'
import type { TokenArray } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import { copyInto, copyOf, overSlices, type Vector, withoutPause } from '../../base/vectors.js'
import type { DataLoader } from '../../protocol/inner/batches.js'
import { rowsTouched } from '../../protocol/inner/conversation-reading.js'
import { withDocumentMask } from '../../protocol/inner/document-mask.js'
import { localStep } from '../../protocol/inner/local-step.js'
import { flatBatch, type ReplaySample } from '../../protocol/inner/packed-row.js'
import { createDataLoader } from '../../protocol/inner/reading.js'
import { placeholderSample, withReplay } from '../../protocol/inner/replay.js'
import { dataAt, maxSteps, rowsAt, shouldContinue } from '../../protocol/inner/round-plan.js'
import { StreamedRows } from '../../protocol/inner/streamed-rows.js'
import { StreamedBatches } from '../../protocol/inner/token-stream.js'
import { isLarge } from '../../protocol/outer/memory.js'
import type { GroupTurn, MeetingReply, MeetingRequest } from '../../protocol/ports/group.js'
import {
  type BatchProgress,
  type BatchRequest,
  type Evaluation,
  type GenerationRequest,
  type InnerState,
  type Round,
  RoundAborted,
  type RoundResult,
  type StepProgress,
  type TrainerSetup,
} from '../../protocol/ports/trainer.js'
import { compute } from '../../protocol/vectors/elementwise.js'
import { subtract } from '../../protocol/vectors/vector.js'
import type { Architecture } from '../model/architecture.js'
import { textOf } from '../model/architecture.js'
import type { Model, TextModel } from '../model/model.js'
import { isCalibrated } from './calibration-length.js'
import { requireFiniteStart } from './checks/finite-start.js'
import { requireFinite } from './checks/finite-step.js'
import { type Engine, freshInner, type InferenceSession, type TrainingSession } from './engine.js'
import type { EngineInUse } from './engine-in-use.js'
import { generateBatched, greedyContinuation } from './generation/batched.js'
import { Continuation } from './generation/continuation.js'
import { replayPool } from './generation/replay-pool.js'
import { likeliestIn, measure } from './measuring.js'
import { predictedOf } from './memory/micro-batches.js'
import { Pace } from './pace.js'
import { Prefetcher } from './prefetcher.js'
import { Room, TrainingState } from './training-state.js'

/**
 * Inner state of a worker that sends gradients. It makes no updates, so there is nothing to save or restore.
 */
const nothing: InnerState = { m: new Float32Array(), v: new Float32Array(), updates: 0 }

/** Result of a local step. */
interface StepResult {
  /** Null if the step computed no gradient. */
  readonly loss: number | null
  readonly learningRate: number
  readonly norm?: number
  /** Only set if the round sends a gradient. */
  readonly gradient: Float32Array | null
  readonly targets?: number
  /** Set in a shared step: how long it waited for the team, whether the team's round ends with it, and its next turn. */
  readonly shared?: { readonly waitedMs: number; readonly isLast: boolean; readonly next?: GroupTurn | null }
}

/** Lets the caller watch and abort a round. */
export interface RoundControl {
  isAborted(): boolean
  isCutShort?(): boolean
  /** Ends early if the round is aborted. */
  sleep(ms: number): unknown
  onStep(report: StepProgress): void
}

/** What a trainer needs of a model that its engine computes. */
type TrainedModel = Architecture &
  Pick<Model, 'kind' | 'file' | 'operations'> & {
    readonly text: (Pick<TextModel, 'context'> & Partial<TextModel>) | null
  }

/**
 * The batches of a trainer.
 *
 * @param replayed gives the conversations that fill up its rows
 * @param streamed has the data of the current step, if the dataset is streamed
 */
export function dataOf(
  model: TrainedModel,
  setup: TrainerSetup,
  replayed: () => readonly ReplaySample[],
  streamed: StreamedBatches | StreamedRows | null = null,
): DataLoader {
  const { replay, documentEnd, inner } = setup
  const rowLength = (replay ?? documentEnd) === undefined ? model.rowLength : textOf(model).context + 1
  const row = streamed instanceof StreamedRows ? streamed.row : undefined
  const read = createDataLoader(openSplit(setup.tokens), rowLength, inner.promptDropout, row)
  const plain = streamed instanceof StreamedBatches ? { ...read, batch: () => streamed.current } : read
  const data = documentEnd === undefined ? plain : withDocumentMask(plain, rowLength - 1, documentEnd)
  return replay === undefined ? data : withReplay(data, rowLength - 1, replay, replayed)
}

function streamedOf(model: TrainedModel, { tokens: { stream, packing }, inner, seed }: TrainerSetup) {
  if (stream === undefined) return null
  return packing === undefined
    ? new StreamedBatches(stream, { batch: inner.batch, context: textOf(model).context }, seed)
    : new StreamedRows(stream, packing, seed, inner.promptDropout)
}

export class LocalTrainer {
  readonly #size: number
  readonly #data: DataLoader
  /** Null unless the training data is streamed. */
  readonly #streamed: StreamedBatches | StreamedRows | null
  readonly #pace: Pace
  readonly #state: TrainingState
  /** The buffer for the parameters in inference. ONNX Runtime does not accept shared memory for it. */
  readonly #evaluated = new Room((length) => new Float32Array(length))
  /** The conversations to replay; null until they have been prepared. */
  #replayed: readonly ReplaySample[] | null = null
  /** How long the current step has waited for its stream. */
  #dataMs = 0

  constructor(
    private readonly engine: EngineInUse,
    private readonly model: TrainedModel,
    private readonly setup: TrainerSetup,
    /** Whether the trainer is closing, which ends a calibration, an evaluation or a generation. */
    private readonly isClosing: () => boolean = () => false,
    /** A parameter so that tests can treat a small model as a large one. */
    large = isLarge(model.layout.size),
  ) {
    this.#size = model.layout.size
    const placeholders = setup.replay ? [placeholderSample(setup.replay)] : []
    this.#streamed = streamedOf(model, setup)
    this.#data = dataOf(model, setup, () => this.#replayed ?? placeholders, this.#streamed)
    this.#pace = new Pace(setup, performance.now())
    this.#state = new TrainingState(this.#size, large)
  }

  /** The optimizer's state between rounds. Rounds update it in place. */
  get inner(): InnerState<Vector> {
    return this.setup.inner.method === 'gradient' ? nothing : this.#state.inner
  }

  async restore(inner: InnerState<Vector>): Promise<void> {
    // Runs of transformers may have been stored without moments.
    if (this.setup.inner.method === 'gradient' || inner.m.length === 0) return
    this.#checkSize(inner.m, 'first moment')
    this.#checkSize(inner.v, 'second moment')
    await this.engine.do("the restoring of the optimizer's state", (engine) =>
      this.#state.restore(engine, inner),
    )
  }

  /** Frees the GPU, and keeps the optimizer state in main memory until the next round. No other call may be running. */
  releaseGpu(): Promise<void> {
    return this.engine.release(() => this.#state.leaveEngine())
  }

  meet(request: MeetingRequest): Promise<MeetingReply> {
    const replaced = { entries: {}, isOver: true, failure: 'its engine was replaced' }
    return this.engine.do('the meeting with its team', async ({ meet }) => meet?.(request) ?? replaced)
  }

  initial(): Float32Array {
    return this.model.initial(this.setup.seed)
  }

  /** Measures steps per second. An emulated slowdown is included by calculation instead of sleeping. */
  async calibrate(theta: Float32Array = new Float32Array(this.#size)): Promise<number> {
    this.#checkSize(theta, 'theta')
    const begin = (engine: Engine) => engine.train(theta, freshInner(this.#size))
    return this.#on('the calibration', begin, async (session) => {
      if (this.#streamed instanceof StreamedRows) this.#streamed.standIn()
      const tokens = this.#batch(0, 0)
      const operations = this.model.operations * this.setup.inner.batch
      const warning = await session.compile?.(tokens)
      if (warning) this.engine.warnOf(warning)
      const times: number[] = []
      while (!isCalibrated(times, this.engine.name, operations)) {
        this.#refuseWhenClosing()
        const start = performance.now()
        const metrics = await session.step(tokens, 0, undefined, undefined, () => this.#refuseWhenClosing())
        times.push(performance.now() - start)
        if (this.model.file !== undefined) await requireFiniteStart(session, tokens, metrics, this.model)
      }
      const fastest = Math.min(...times)
      return 1000 / this.#pace.stepMs(fastest)
    })
  }

  /** Lets the base write the conversations to replay, once, unless they are given. */
  async prepareReplay(
    onShare: (done: number) => void = () => {},
    given?: readonly ReplaySample[],
    isCutShort?: () => boolean,
  ): Promise<readonly ReplaySample[]> {
    const { replay } = this.setup
    if (replay === undefined) return []
    const known = given ?? this.#replayed
    const report = (done: number) => {
      this.#refuseWhenClosing()
      onShare(done)
    }
    this.#replayed = await this.engine.do('the conversations for replay', (engine) =>
      replayPool(engine, replay.scripts, known, report, isCutShort),
    )
    return this.#replayed
  }

  /**
   * Takes the round's local steps. If it fails, the inner state does not change, unless the engine has the only copy.
   *
   * @param into receives the resulting gradient, and may be the round's theta; by default the trainer's room for it, or
   * new memory
   * @throws RoundAborted at most one step after the abort
   * @throws UserError that names the step if its loss or gradient is not finite
   */
  async train(round: Round, control: RoundControl, into?: Float32Array): Promise<RoundResult> {
    this.#checkSize(round.theta, 'theta')
    if (!round.isTrial) {
      await this.prepareReplay()
      return this.#takeSteps(round, control, into)
    }
    const { m, v, updates } = this.inner
    const before = { m: await copyOf(m), v: await copyOf(v), updates }
    return this.#takeSteps(round, control, into).finally(() => this.restore(before))
  }

  #takeSteps(round: Round, control: RoundControl, into?: Float32Array): Promise<RoundResult> {
    const begin = (engine: Engine) => this.#state.begin(engine, round.theta)
    return this.#on('the round', begin, async ({ session, finish, room, toPseudoGradient }) => {
      let last: StepResult | undefined
      let trainMs = 0
      let emulatedMs = 0
      const losses: number[] = []
      this.#pace.begin(performance.now())
      const batches = new Prefetcher((step) => this.#batchAt(round, step))
      let steps = 0
      while (shouldContinue(round, steps, trainMs)) {
        const step = ++steps
        if (control.isAborted()) throw new RoundAborted(`aborted before step ${step} of ${round.steps}`)
        const start = performance.now()
        const emulate = async (waitedMs?: number) => {
          const at = performance.now()
          if (waitedMs !== undefined) this.#pace.begin(start + waitedMs)
          const sleepMs = this.#pace.sleepMs(at - start - (waitedMs ?? 0), at, round.plan?.batch?.cost)
          if (sleepMs > 0) await control.sleep(sleepMs)
          emulatedMs += performance.now() - at
        }
        const turn = last?.shared?.next === undefined ? round.group?.first : last.shared.next
        last = await this.#step(session, round, step, batches, emulate, turn)
        const { loss, learningRate, norm, shared } = last
        if (shared === undefined) await emulate()
        const ms = performance.now() - start - (shared?.waitedMs ?? 0)
        trainMs += ms
        if (loss !== null) losses.push(loss)
        control.onStep({
          step,
          loss: losses[losses.length - 1],
          learningRate,
          ...(norm !== undefined && { gradientNorm: norm }),
          ms,
          ...(this.#streamed && { dataMs: this.#dataMs }),
          ...(shared && { exchangeMs: shared.waitedMs }),
        })
        this.#dataMs = 0
        if (control.isCutShort?.() || shared?.isLast || round.halfStep !== undefined) break
      }
      if (control.isAborted()) throw new RoundAborted('aborted after the last step')
      const gradient = into ?? room ?? new Float32Array(this.#size)
      if (last?.gradient) await copyInto(gradient, last.gradient)
      else if (toPseudoGradient !== undefined) await toPseudoGradient(into)
      else {
        const end = await finish()
        // The engine must not fail from here on: another one could not
        // restart the round, as its initial state is overwritten.
        await overSlices(withoutPause, { start: round.theta, end }, { gradient }, (given, result) =>
          subtract(given.start, given.end, result.gradient),
        )
      }
      const totals = { meanLoss: mean(losses), steps, trainMs, emulatedMs }
      return {
        gradient,
        inner: this.inner,
        ...totals,
        ...(last?.targets !== undefined && { targets: last.targets }),
      }
    })
  }

  /** Mean loss and accuracy over all predictions in the held-out batches. */
  async evaluate(
    theta: Vector,
    batches: number,
    onShare: (done: number) => void = () => {},
  ): Promise<Evaluation> {
    this.#checkSize(theta, 'theta')
    const held = this.#data.heldOut(this.setup.inner.batch, batches)
    return this.#inference('the evaluation', theta, (session) =>
      measure(held, this.model, onShare, (tokens) => {
        this.#refuseWhenClosing()
        return session.evaluate(tokens)
      }),
    )
  }

  predict(theta: Vector, texts: readonly TokenArray[]): Promise<number[][]> {
    return this.#inference('the prediction', theta, (session) =>
      likeliestIn(texts, this.model, textOf(this.model).context, (tokens) => {
        this.#refuseWhenClosing()
        return session.evaluate(tokens)
      }),
    )
  }

  /**
   * Continues a text token by token.
   * @param onToken called once for each token, even if another engine has to take over
   */
  async generate(
    { theta, ...request }: GenerationRequest & { readonly theta: Vector },
    onToken?: (token: number) => void,
  ): Promise<number[]> {
    this.#checkSize(theta, 'theta')
    const { context } = textOf(this.model)
    const text = new Continuation(request, { context, vocabulary: this.model.vocabulary }, onToken)
    return this.#inference('the text', theta, (session) =>
      text.write((tokens) => {
        this.#refuseWhenClosing()
        return session.nextLogits(tokens)
      }),
    )
  }

  /**
   * Answers prompts in batches, or in turn if the engine or the model reads only one text at a time.
   * @param cacheBytes how large the KV cache of a batch may be
   */
  generateAll(
    theta: Vector,
    request: BatchRequest,
    onProgress: (progress: BatchProgress) => void,
    cacheBytes = 0,
  ): Promise<void> {
    const { context, memory } = textOf(this.model)
    const sizes = { context, vocabulary: this.model.vocabulary }
    // If an engine fails, its replacement answers only those that are left.
    const prompts = new Map(request.prompts)
    const report = (progress: BatchProgress) => {
      this.#refuseWhenClosing()
      for (const { id } of progress.completions) prompts.delete(id)
      onProgress(progress)
    }
    return this.#inference('the answers', theta, async (session) => {
      const compile = session.compileBatch?.bind(session)
      if (compile && memory && this.model.kind !== 'own')
        return generateBatched({ ...sizes, memory, cacheBytes, compile }, { ...request, prompts }, report)
      for (const [id, prompt] of prompts) {
        const answer = greedyContinuation(prompt, request, sizes)
        await answer.write((tokens) => session.nextLogits(tokens))
        report({ completions: [{ id, ...answer.result }], underway: 0 })
      }
    })
  }

  #refuseWhenClosing(): void {
    if (this.isClosing()) throw new RoundAborted('the trainer was closed')
  }

  /** @param emulate waits as long as the emulated device needs. A shared step does so before it joins the others. */
  async #step(
    session: TrainingSession,
    round: Round,
    step: number,
    batches: Prefetcher,
    emulate: (waitedMs?: number) => Promise<void>,
    turn?: GroupTurn | null,
  ): Promise<StepResult> {
    const given = localStep(this.setup, round, step)
    if (given.kind === 'pull') {
      await session.pull(await this.#state.whole(round.theta), given.share)
      return { loss: null, learningRate: 0, gradient: null }
    }
    const learningRate = given.kind === 'descent' ? given.learningRate : 0
    const { average, group, halfStep, plan } = round
    if (halfStep instanceof Float32Array) {
      await session.update(halfStep, learningRate, plan?.adamw)
      return { loss: null, learningRate, gradient: null }
    }
    const readAt = performance.now()
    await this.#streamed?.read(round.shard, this.#rowsAt(round, step), this.#rowsAt(round, step + 1))
    this.#dataMs = performance.now() - readAt
    const tokens = batches.take(step)
    if (given.kind === 'gradient' || halfStep !== undefined || average !== undefined) {
      const { gradient, ...metrics } = await session.gradient(tokens)
      requireFinite(metrics, round, step)
      if (given.kind === 'gradient') clip(gradient, metrics.norm, this.setup.inner.clip)
      const targets = predictedOf(tokens, this.model)
      if (average === undefined) return { ...metrics, learningRate, gradient, targets }
      await emulate()
      const askedAt = performance.now()
      const isLast = await average({ values: gradient, norm: metrics.norm, targets })
      const shared = { waitedMs: performance.now() - askedAt, isLast }
      this.#pace.begin(performance.now())
      const norm = await session.update(gradient, learningRate, plan?.adamw)
      requireFinite({ ...metrics, norm }, round, step)
      return { ...metrics, norm, learningRate, gradient: null, shared }
    }
    const prefetch = () => {
      if (step < maxSteps(round) && this.#streamed === null) batches.prefetch(step + 1)
    }
    const alone = async (): Promise<StepResult> => {
      const metrics = await session.step(tokens, learningRate, plan?.adamw, prefetch)
      requireFinite(metrics, round, step)
      return { ...metrics, learningRate, gradient: null }
    }
    if (group === undefined) return alone()
    const beganAt = performance.now()
    const outcome = turn
      ? ((await session.share?.(tokens, turn, prefetch)) ?? { failure: 'its engine was replaced' })
      : null
    const { loss, ...verdict } = await group.judge(outcome)
    const sum = loss !== undefined && outcome !== null && 'members' in outcome ? outcome : null
    // A step that has failed in the group is repeated alone, and its first attempt counts as waiting.
    const waitedMs = sum?.waitedMs ?? performance.now() - beganAt
    if (sum !== null) await session.adopt!(sum, learningRate, plan?.adamw)
    const result =
      sum === null ? await alone() : { loss: loss!, norm: sum.norm, learningRate, gradient: null }
    await emulate(waitedMs)
    return { ...result, shared: { ...verdict, waitedMs } }
  }

  /** The rows that a stream has to get ready for a step, or for the last one. */
  #rowsAt(round: Round, step: number): number[] {
    const [last, { batch }] = [Math.min(step, maxSteps(round)), this.setup.inner]
    return this.#streamed instanceof StreamedRows
      ? rowsTouched(dataAt(round, last), batch)
      : rowsAt(round, last, batch)
  }

  #batch(shard: number, place: number, order = this.setup.seed): Int32Array {
    const { shards, inner } = this.setup
    return this.#data.batch(inner.batch, shard, shards, place, order)
  }

  #batchAt(round: Round, step: number): Int32Array {
    const { shards, inner, seed } = this.setup
    const { shard, plan, order = seed } = round
    if (plan?.batch !== undefined && inner.split && this.#data.part !== undefined)
      return this.#data.part(inner.batch, shard, shards, dataAt(round, step), seed).batch
    const [{ position, steps }] = dataAt(round, step)
    if (this.#streamed instanceof StreamedBatches || (Number.isInteger(position) && steps === 1))
      return this.#batch(shard, position, order)
    const rows = rowsAt(round, step, inner.batch)
    return flatBatch(rows.map((row) => this.#data.batch(1, shard, shards, row, order)))
  }

  #inference<T>(what: string, theta: Vector, work: (session: InferenceSession) => Promise<T>): Promise<T> {
    this.#checkSize(theta, 'theta')
    return this.#on(what, async (engine) => engine.infer(await this.#evaluated.of(theta)), work)
  }

  #on<Session extends { dispose(): void }, T>(
    what: string,
    begin: (engine: Engine) => Session | Promise<Session>,
    work: (session: Session) => Promise<T>,
  ): Promise<T> {
    return this.engine.do(what, async (engine) => {
      const session = await begin(engine)
      try {
        return await work(session)
      } finally {
        session.dispose()
      }
    })
  }

  #checkSize(values: Vector, what: string): void {
    if (values.length === this.#size || (values.length === 0 && this.model.kind === 'transformers')) return
    throw new UserError(
      'training',
      `${what} has ${values.length} values, but the model has ${this.#size} parameters`,
      'use parameters of the same model: compare run.model of both runs',
    )
  }
}

/** Scales a gradient down in place if its norm is above `maxNorm`. */
function clip(gradient: Float32Array, norm: number, maxNorm: number): void {
  if (norm > maxNorm)
    compute('gradient = share * gradient', { gradient, share: maxNorm / norm }, { gradient })
}

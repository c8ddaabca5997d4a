// A user's own training loop as a trainer. Model, data, optimizer and learning rates are the loop's.
import { setTimeout as pause } from 'node:timers/promises'
import pLimit from 'p-limit'
import { hash32, stream } from '../../base/random.js'
import { mean, sum } from '../../base/statistics.js'
import { StepsAhead } from '../../base/steps-ahead.js'
import { UserError } from '../../base/user-error.js'
import { copyOf, type Vector, whileKept } from '../../base/vectors.js'
import { maxConsecutiveFailures } from '../../protocol/core/deadlines.js'
import { maxSteps, type PlannedRound, shouldContinue, stepsIn } from '../../protocol/inner/round-plan.js'
import { isLarge } from '../../protocol/outer/memory.js'
import {
  type EngineInfo,
  type InnerState,
  type Round,
  RoundAborted,
  type RoundResult,
  type StepProgress,
  type Trainer,
  type TrainerSetup,
} from '../../protocol/ports/trainer.js'
import { Pace } from '../engine/pace.js'
import { sizesOfTensors } from '../model/external.js'
import { logOf, type TrainerProgram } from './program.js'
import type { Reply, Request } from './protocol.js'

/** A loop cannot be timed beforehand, so its first round has as many steps as the fastest peer's. It ends after this. */
const FIRST_ROUND_MS = 60_000

/** The optimizer's state stays in the program. */
const nothing: InnerState = { m: new Float32Array(), v: new Float32Array(), updates: 0 }

type Step = Pick<StepProgress, 'loss' | 'learningRate'>
type TimedStep = Step & { readonly ms: number; readonly emulatedMs: number }

export class LoopTrainer implements Trainer {
  readonly info: EngineInfo
  readonly #ending = Promise.withResolvers<void>()
  /** Resolves if it has no more steps to take. Rejects once its program keeps failing. */
  readonly ended = this.#ending.promise
  onValidated: (loss: number) => void = () => {}
  /** Whether the run has other peers. */
  hasCompany: () => boolean = () => false
  /** It does not train ahead in shorter waits. The exchange of a large model always outlasts the copy that this needs. */
  patienceMs: number
  /** The program has one model, so calls that use it are serialized. */
  readonly #turns = pLimit(1)
  readonly #pace: Pace
  #round = new AbortController()
  #failures = 0
  #loss = 0
  #progress = 0
  #firstRound: Round | null = null
  #hasEnded = false
  #ahead: StepsAhead<TimedStep> | null = null
  #finishedAt: number | null = null
  /** How long the latest wait for a round was. */
  #waitedMs = 0

  readonly calibrate = unavailable
  readonly evaluate = unavailable
  readonly predict = unavailable
  readonly generate = unavailable

  constructor(
    private readonly program: TrainerProgram,
    private readonly setup: TrainerSetup,
    private readonly warn: (message: string) => void,
  ) {
    const { launch, hello } = program
    const { layout, frozen } = sizesOfTensors(hello.tensors)
    const ranks = hello.ranks === 1 ? '' : `${hello.ranks} ranks, `
    const reason = `${launch.name} (${ranks}${hello.device}); its output is in ${logOf(launch)}`
    this.info = { name: 'external', reason, threads: setup.threads, parameters: layout.size, frozen }
    this.patienceMs = isLarge(layout.size) ? 0 : 1_000
    this.#pace = new Pace(setup, performance.now())
    this.ended.catch(() => {})
  }

  /** The parameters that the program has. */
  initial(): Promise<Float32Array> {
    return this.#inTurn(nothing.m, async () =>
      copyOf(await this.program.fetch('other', this.info.parameters, (file) => ({ do: 'write', file }))),
    )
  }

  train(round: Round, onStep: (report: StepProgress) => void): Promise<RoundResult> {
    this.#round = new AbortController()
    const { signal } = this.#round
    return this.#inTurn(round.theta, () => this.#train(round, signal, onStep))
  }

  abort(): void {
    this.#round.abort()
  }

  async restore(): Promise<void> {}

  async inner(): Promise<InnerState> {
    return nothing
  }

  /**
   * Ends the loop with these parameters, and waits for the rest of its program.
   *
   * @throws UserError if that fails
   */
  async finish(theta: Vector | undefined, isRunOver: boolean): Promise<void> {
    const { program } = this
    this.abort()
    await this.#inTurn(theta ?? new Float32Array(), async () => {
      await this.#stopAhead()
      if (theta !== undefined) await program.load('other', theta)
      const file = theta === undefined ? null : program.pathOf('other')
      const request = { do: 'finish', progress: isRunOver ? 1 : this.#progress, file } as const
      if (program.hello.protocol === 1) program.tell(request)
      // If it ends without an answer, its exit code tells whether it has failed.
      else await this.#ask(request).catch(() => {})
    })
    await program.ended()
  }

  close(): Promise<void> {
    this.#stopAhead().catch(() => {})
    this.abort()
    return this.program.close()
  }

  /** Does work with a program that runs, and keeps theta until then. */
  #inTurn<Result>(theta: Vector, work: () => Promise<Result>): Promise<Result> {
    const attempt = async () => {
      try {
        // This throws the failure of a program that died in a step ahead.
        if (!this.program.isConnected) await this.#stopAhead()
        await this.program.revive()
        return await work()
      } catch (error) {
        if (!(error instanceof RoundAborted) && !this.program.isConnected) this.#failed(error as Error)
        throw error
      }
    }
    return whileKept(theta, () => this.#turns(attempt))
  }

  #failed(error: Error): void {
    if (this.program.isClosed || ++this.#failures >= maxConsecutiveFailures) this.#ending.reject(error)
    else this.warn(`${error.message}. It is started again.`)
  }

  async #train(
    round: Round,
    signal: AbortSignal,
    onStep: (report: StepProgress) => void,
  ): Promise<RoundResult> {
    const check = () => {
      if (signal.aborted) throw new RoundAborted('the round was aborted')
    }
    check()
    const steps: TimedStep[] = []
    const count = (taken: TimedStep) => {
      const { emulatedMs: _, ...progress } = taken
      onStep({ ...progress, step: steps.push(taken) })
    }
    for (const taken of await this.#begin(round)) count(taken)
    this.#pace.begin(performance.now())
    let trainMs = sum(steps.map(({ ms }) => ms))
    while (shouldContinue(round, steps.length, trainMs)) {
      check()
      const taken = await this.#timed(() => this.#nextSteps(round, steps.length + 1, trainMs), signal)
      check()
      if (taken.length === 0) break
      trainMs += sum(taken.map(({ ms }) => ms))
      taken.forEach(count)
    }
    check()
    const gradient = await this.program.fetch('round', round.theta.length, (file) => ({
      do: 'subtract',
      file,
    }))
    this.#failures = 0
    this.#goAhead(round, steps.length)
    const meanLoss = mean(steps.map(({ loss }) => loss).filter((loss) => loss !== 0))
    const emulatedMs = sum(steps.map((step) => step.emulatedMs))
    return { gradient, inner: nothing, meanLoss, steps: steps.length, trainMs, emulatedMs }
  }

  /** Gives the program the start of a round. Returns the steps that it has already taken for that round. */
  async #begin(round: Round): Promise<readonly TimedStep[]> {
    const { program } = this
    if (this.#finishedAt !== null) this.#waitedMs = performance.now() - this.#finishedAt
    this.#finishedAt = null
    await program.store('round', round.theta)
    const steps = await this.#stopAhead()
    const file = program.pathOf('round')
    await program.ask(
      steps.length === 0 ? { do: 'load', file } : { do: 'rebase', file, since: program.pathOf('other') },
    )
    return steps.slice(0, maxSteps(round))
  }

  /** A run without the recipe is exactly the paper's, in which a worker waits. */
  #goAhead(round: Round, steps: number): void {
    if (round.plan === undefined || steps < 2 || this.#hasEnded) return
    this.#finishedAt = performance.now()
    this.#ahead = new StepsAhead({
      most: Math.floor(steps / 2),
      mark: async (signal) => {
        await pause(this.#waitedMs > this.patienceMs ? 0 : this.patienceMs, null, { signal }).catch(() => {})
        if (signal.aborted) return
        await this.program.fetch('other', this.info.parameters, (file) => ({ do: 'write', file }))
        this.#pace.begin(performance.now())
      },
      step: async (stop) =>
        (await this.#timed(() => this.#stepsOf(round, [this.#progress]), stop))[0] ?? null,
    })
  }

  /** Takes steps at the peer's pace. */
  async #timed(step: () => Promise<Step[]>, signal: AbortSignal): Promise<TimedStep[]> {
    const start = performance.now()
    const taken = await step()
    if (taken.length === 0) return []
    const ownMs = performance.now() - start
    const sleepMs = this.#pace.sleepMs(ownMs, performance.now())
    if (sleepMs > 0) await pause(sleepMs, null, { signal }).catch(() => {})
    const ms = performance.now() - start
    return taken.map((one) => ({ ...one, ms: ms / taken.length, emulatedMs: (ms - ownMs) / taken.length }))
  }

  /** Takes one or more steps of a round, from the one that `step` counts from 1; none to end the round. */
  async #nextSteps(round: Round, step: number, trainedMs: number): Promise<Step[]> {
    this.#firstRound ??= round
    if (round === this.#firstRound && trainedMs > FIRST_ROUND_MS) return []
    if (!this.#hasEnded) {
      const { slowdown, stepMs, paceChanges = [] } = this.setup
      const isPaced = slowdown !== 1 || stepMs !== undefined || paceChanges.length > 0
      const length = isPaced ? 1 : stepsToGrant(round, step - 1, trainedMs)
      const taken = await this.#stepsOf(
        round,
        Array.from({ length }, (_, i) => this.#progressAt(round, step + i)),
      )
      if (taken.length > 0) return taken
    }
    // The last steps are still sent. The round after them begins once they are in the run's model.
    if (step > 1) return []
    this.#ending.resolve()
    throw new RoundAborted('the loop has ended')
  }

  /** Fewer than were granted if the loop has ended. @param granted the progress at each step */
  async #stepsOf({ shard, position }: Round, granted: readonly number[]): Promise<Step[]> {
    // No two peers are given the same place in the data. PyTorch and NumPy add small numbers to seeds.
    const seed = hash32(this.setup.seed, stream.dataOrder, shard, position) >>> 2
    const [progress, ...later] = granted
    const reply = await this.#ask({ do: 'step', progress, later, seed, hasCompany: this.hasCompany() })
    if (reply.validationLoss !== undefined) this.onValidated(reply.validationLoss)
    const earlier = reply.earlier?.slice(0, later.length) ?? []
    this.#progress = granted[earlier.length]
    this.#hasEnded = reply.ended ?? false
    return (this.#hasEnded ? earlier : [...earlier, reply.loss]).map((loss) => {
      this.#loss = loss ?? this.#loss
      return { loss: this.#loss, learningRate: 0 }
    })
  }

  /** For requests during which the user's code runs. */
  async #ask(request: Request): Promise<Reply> {
    let reply = await this.program.ask(request)
    for (; reply.warning !== undefined; reply = await this.program.ask(request)) this.warn(reply.warning)
    if (reply.mistake === undefined) return reply
    // It may still be saving what it has trained.
    if (reply.ended) await this.program.ended().catch(() => {})
    this.#ending.reject(new UserError('usage', reply.mistake.what, reply.mistake.remedy))
    throw new RoundAborted('the training loop has an error')
  }

  async #stopAhead(): Promise<readonly TimedStep[]> {
    const ahead = this.#ahead
    this.#ahead = null
    return (await ahead?.stop()) ?? []
  }

  #progressAt({ plan, steps, shard, position }: Round, step: number): number {
    if (plan === undefined) return Math.min(1, (position + step - 1) / this.setup.scheduleSteps[shard])
    const [from, to] = plan.progress ?? [0, 0]
    return from + (to - from) * Math.min(1, (step - 1) / steps)
  }
}

const unavailable = (): Promise<never> => Promise.reject(new Error("only the user's loop has data"))

/** An aborted round goes on for about this long. */
const GRANT_MS = 2_000

/**
 * How many steps a loop may take before it reports, which makes all its ranks wait for the GPU and the peer. The
 * `taken` steps so far, in `ms`, may be untypical, so a grant at most doubles them.
 */
export function stepsToGrant(round: PlannedRound, taken: number, ms: number): number {
  if (taken === 0) return 1
  const forMs = round.plan?.forMs
  const inTime = forMs === undefined ? taken : (stepsIn(forMs, ms / taken) - taken) / 2
  return Math.max(1, Math.floor(Math.min(taken, maxSteps(round) - taken, inTime, (GRANT_MS * taken) / ms)))
}

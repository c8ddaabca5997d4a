// The rounds of a trainer in another process. It keeps its optimizer's state to itself.
import { setTimeout as pause } from 'node:timers/promises'
import { SerialQueue } from '../../base/serial-queue.js'
import { mean, sum } from '../../base/statistics.js'
import { copyOf, type Vector, whileKept } from '../../base/vectors.js'
import { failuresInARow } from '../../protocol/core/deadlines.js'
import { shouldContinue } from '../../protocol/inner/round-plan.js'
import {
  type EngineInfo,
  type InnerState,
  type Round,
  RoundAborted,
  type RoundResult,
  type StepProgress,
  type TrainerSetup,
} from '../../protocol/ports/trainer.js'
import { Pace } from '../engine/pace.js'
import { sizesOfTensors } from '../model/external.js'
import { logOf, type TrainerProgram } from './program.js'

const nothing: InnerState = { m: new Float32Array(), v: new Float32Array(), updates: 0 }

export type Step = Pick<StepProgress, 'loss' | 'learningRate'>
export type TimedStep = Step & { readonly ms: number; readonly emulatedMs: number }

export abstract class ExternalTrainer {
  readonly info: EngineInfo
  /** Resolves if it has no more steps to take. Rejects once its program keeps failing. */
  readonly ended: Promise<void>
  protected end: () => void = () => {}
  protected fail: (error: unknown) => void = () => {}
  /** The program has one model, so all work with it takes turns. */
  readonly #turns = new SerialQueue()
  protected readonly pace: Pace
  #round = new AbortController()
  #failures = 0

  constructor(
    protected readonly program: TrainerProgram,
    protected readonly setup: TrainerSetup,
    protected readonly warn: (message: string) => void,
  ) {
    const { launch, hello } = program
    const { layout, frozen } = sizesOfTensors(hello.tensors)
    const ranks = hello.ranks === 1 ? '' : `${hello.ranks} ranks, `
    const reason = `${launch.name} (${ranks}${hello.device}); its output is in ${logOf(launch)}`
    this.info = { name: 'external', reason, threads: setup.threads, parameters: layout.size, frozen }
    this.pace = new Pace(setup, performance.now())
    this.ended = new Promise((resolve, reject) => {
      this.end = resolve
      this.fail = reject
    })
    this.ended.catch(() => {})
  }

  /** Takes one or more steps of a round, from the one that `step` counts from 1; none to end the round. */
  protected abstract step(round: Round, step: number, trainedMs: number): Promise<Step | Step[]>

  /** Gives the program the start of a round. Returns the steps that it has already taken for that round. */
  protected async begin({ theta }: Round): Promise<readonly TimedStep[]> {
    await this.program.load('round', theta)
    return []
  }

  /** Called once the program is free after a round of so many steps. */
  protected finished(_round: Round, _steps: number): void {}

  /** Takes steps at the peer's pace. */
  protected async timed(step: () => Promise<Step | Step[]>, signal: AbortSignal): Promise<TimedStep[]> {
    const start = performance.now()
    const taken = [await step()].flat()
    if (taken.length === 0) return []
    const ownMs = performance.now() - start
    const sleepMs = this.pace.sleepMs(ownMs, performance.now())
    if (sleepMs > 0) await pause(sleepMs, null, { signal }).catch(() => {})
    const ms = performance.now() - start
    return taken.map((one) => ({ ...one, ms: ms / taken.length, emulatedMs: (ms - ownMs) / taken.length }))
  }

  /** Called before a program that has died is started again. @throws its failure, if that is not known yet */
  protected async lost(): Promise<void> {}

  /** The parameters that the program has. */
  initial(): Promise<Float32Array> {
    return this.inTurn(nothing.m, async () =>
      copyOf(await this.program.fetch('other', this.info.parameters, (file) => ({ do: 'write', file }))),
    )
  }

  train(round: Round, onStep: (report: StepProgress) => void): Promise<RoundResult> {
    this.#round = new AbortController()
    const { signal } = this.#round
    return this.inTurn(round.theta, () => this.#train(round, signal, onStep))
  }

  abort(): void {
    this.#round.abort()
  }

  async restore(): Promise<void> {}

  async inner(): Promise<InnerState> {
    return nothing
  }

  close(): Promise<void> {
    this.abort()
    return this.program.close()
  }

  /** Does work with a program that runs, and keeps theta until then. */
  protected inTurn<Result>(theta: Vector, work: () => Promise<Result>): Promise<Result> {
    const attempt = async () => {
      try {
        if (!this.program.isConnected) await this.lost()
        await this.program.revive()
        return await work()
      } catch (error) {
        if (!(error instanceof RoundAborted) && !this.program.isConnected) this.#failed(error as Error)
        throw error
      }
    }
    return whileKept(theta, () => this.#turns.take(attempt))
  }

  #failed(error: Error): void {
    if (this.program.isClosed || ++this.#failures >= failuresInARow) this.fail(error)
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
    for (const taken of await this.begin(round)) count(taken)
    this.pace.begin(performance.now())
    let trainMs = sum(steps.map(({ ms }) => ms))
    while (shouldContinue(round, steps.length, trainMs)) {
      check()
      const taken = await this.timed(() => this.step(round, steps.length + 1, trainMs), signal)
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
    this.finished(round, steps.length)
    const meanLoss = mean(steps.map(({ loss }) => loss).filter((loss) => loss !== 0))
    const emulatedMs = sum(steps.map((step) => step.emulatedMs))
    return { gradient, inner: nothing, meanLoss, steps: steps.length, trainMs, emulatedMs }
  }
}

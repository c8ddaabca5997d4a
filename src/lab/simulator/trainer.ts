// The trainer of a simulated worker: the device determines the duration of its steps,
// and the task their result.

import type { PeerId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { mean } from '../../base/statistics.js'
import { type EncodedGradient, type EncodeRequest, encodeGradient } from '../../peer/runtime/coding.js'
import type { UsageMeter } from '../../peer/runtime/usage.js'
import type { World } from '../../peer/runtime/world.js'
import { gradientsIn, type LocalRules } from '../../protocol/inner/local-step.js'
import { batchShareOf, maxSteps, shouldContinue, truncateRound } from '../../protocol/inner/round-plan.js'
import {
  type AverageGradient,
  type InnerState,
  type Round,
  RoundAborted,
  type RoundResult,
  type StepProgress,
  type Trainer,
} from '../../protocol/ports/trainer.js'
import { codecOf } from '../../protocol/vectors/codec.js'
import { lengthOf, wholeVector } from '../../protocol/vectors/fragments.js'
import { subtract } from '../../protocol/vectors/vector.js'
import { chunkLayoutOf } from '../../protocol/wire/chunks.js'
import type { VirtualClock } from './clock.js'
import type { HostCosts } from './host-costs.js'
import { type Pace, stepsMs } from './pace.js'
import { type SharedStep, type SharedStepParts, takeSharedStep } from './shared-step.js'
import type { SimulatedTask, Validation } from './task.js'
import { inMemory } from './task.js'

/**
 * Failures of a round: the engine fails; the pseudo-gradient is not finite or far too large; its norm differs
 * from the one in the manifest.
 */
export type TrainerFault = 'engine-fails' | 'not-finite' | 'too-large' | 'wrong-norm'

export interface TrainerParts {
  readonly clock: VirtualClock
  readonly task: SimulatedTask
  /** The rules for local steps. */
  readonly rules: LocalRules
  /** Decides whether the round that is ending fails, and how. */
  readonly sabotage: (peer: string) => TrainerFault | null
}

/** The peer that trains. */
export interface SimulatedWorker {
  readonly id: PeerId
  readonly name: string
  readonly device: Pace & { readonly gpu?: HostCosts; readonly overheads?: { readonly averagingMs?: number } }
  readonly account: Pick<UsageMeter, 'trained'>
  /** Runs `act` immediately, or when the process resumes if it is paused. */
  whenAwake(act: () => void): void
}

/** The inner state of tasks that have none. */
export const noInner: InnerState = { m: new Float32Array(0), v: new Float32Array(0), updates: 0 }

/** Operations of a process that has died never complete. */
const never = new Promise<never>(() => {})

export class VirtualTrainer implements Pick<Trainer, 'train' | 'abort' | 'cutShort'> {
  /** The inner optimizer's state after the latest round. */
  #inner: InnerState | null = null
  #sabotage: TrainerFault | null = null
  #cancel: (() => void) | null = null
  #cutShort: (() => void) | null = null
  /** Controls the latest shared round, which may be waiting for its team instead of taking a step. */
  #sharing = { isAborted: false, isCutShort: false }
  #closed = false
  /** Time that other work has taken from training. The next steps make up for it. */
  #owedMs = 0
  /** When the work ends that began between steps. */
  #busyUntil = 0
  /** The steps of the latest call. */
  #running: Promise<unknown> = Promise.resolve()
  /** Until then, the GPU does other work. */
  #reservedUntil = 0

  constructor(
    private readonly peer: SimulatedWorker,
    private readonly parts: TrainerParts,
  ) {}

  restore(inner: InnerState | null): void {
    this.#inner = inner
  }

  /** Other work takes the processor for this long. */
  interrupt(ms: number): void {
    if (this.#cancel !== null) this.#owedMs += ms
    else this.#busyUntil = Math.max(this.#busyUntil, this.parts.clock.now) + ms
  }

  #takeOwedMs(): number {
    const ms = this.#owedMs + Math.max(0, this.#busyUntil - this.parts.clock.now)
    this.#owedMs = this.#busyUntil = 0
    return ms
  }

  /** Other work takes the GPU after the current call, and delays the next. Resolves to the time until it is done. */
  async reserve(ms: number): Promise<number> {
    await this.#running.catch(() => {})
    const { now } = this.parts.clock
    this.#reservedUntil = Math.max(now, this.#reservedUntil) + ms
    return this.#reservedUntil - now
  }

  async train(planned: Round, onStep: (report: StepProgress) => void): Promise<RoundResult> {
    if (planned.average !== undefined) {
      const shared = this.#trainWithTeam(planned, planned.average, onStep)
      this.#running = shared
      return shared
    }
    const { peer } = this
    const { clock, task, rules, sabotage } = this.parts
    const owedMs = this.#takeOwedMs()
    const beganAt = clock.now
    const msOf = (taken: number) =>
      owedMs +
      this.#requestsMs(planned, taken) +
      stepsMs(peer.device, beganAt, gradientsIn(rules, planned, taken) * (planned.plan?.batch?.cost ?? 1))
    let due = planned.plan?.forMs === undefined ? maxSteps(planned) : 1
    while (due < maxSteps(planned) && shouldContinue(planned, due, msOf(due))) due++
    const theta = inMemory(planned.theta)
    const running = this.#passed(due, msOf, planned)
    this.#running = running
    const { steps, trainMs } = await running
    if (planned.isTrial)
      return { gradient: theta, inner: noInner, meanLoss: 0, steps, trainMs, emulatedMs: 0 }
    const round = truncateRound(planned, steps)
    this.#sabotage = sabotage(peer.name)
    if (this.#sabotage === 'engine-fails') throw new Error('the engine failed')
    const { gradient, loss, losses, inner } = await clock.result(
      task.train(theta, round, this.#inner, peer.id),
    )
    if (this.#closed) return never
    this.#inner = inner ?? noInner
    const common = { learningRate: 0, ms: trainMs / steps }
    // Steps ahead are counted by their reports.
    const each = losses ?? (planned.plan ? new Array<number>(steps).fill(loss) : undefined)
    if (each === undefined) onStep({ step: steps, loss, ...common })
    else for (const [at, stepLoss] of each.entries()) onStep({ step: at + 1, loss: stepLoss, ...common })
    if (this.#sabotage === 'too-large') for (const i of gradient.keys()) gradient[i] *= 1_000
    return { gradient, inner: this.#inner, meanLoss: loss, steps, trainMs, emulatedMs: 0 }
  }

  /** Takes the steps one by one, as each has to wait for the team. */
  async #trainWithTeam(
    round: Round,
    exchange: AverageGradient,
    onStep: (report: StepProgress) => void,
  ): Promise<RoundResult> {
    const { peer } = this
    const { clock, task, sabotage } = this.parts
    const control = { isAborted: false, isCutShort: false }
    this.#sharing = control
    const fault = sabotage(peer.name)
    const { averagingMs } = peer.device.overheads ?? {}
    const average: AverageGradient = async ({ values: given, norm, targets }) => {
      const values = inMemory(given)
      if (fault === 'engine-fails') throw new Error('the engine failed')
      if (fault === 'not-finite') values[0] = Number.NaN
      if (fault === 'too-large') for (const i of values.keys()) values[i] *= 1_000
      if (averagingMs)
        await new Promise<void>((resolve) => clock.after(averagingMs, () => peer.whenAwake(resolve)))
      return exchange({ values, norm: fault === 'too-large' ? 1_000 * norm : norm, targets })
    }
    const computed: SharedStepParts['computed'] = async (result) => {
      const value = await clock.result(result)
      return this.#closed ? never : value
    }
    const start = inMemory(round.theta).slice()
    let last: SharedStep = { theta: start, inner: this.#inner, loss: 0, isLast: false }
    const losses: number[] = []
    let trainMs = 0
    while (losses.length < maxSteps(round) && !last.isLast && !(control.isCutShort && losses.length > 0)) {
      const ms =
        this.#takeOwedMs() +
        this.#requestsMs(round, 1) +
        stepsMs(peer.device, clock.now, round.plan?.batch?.cost ?? 1)
      await this.#passed(1, () => ms, round, losses.length === 0)
      last = await takeSharedStep(round, losses.length, last, { task, worker: peer.id, average, computed })
      if (control.isAborted) throw new RoundAborted()
      trainMs += ms
      onStep({ step: losses.push(last.loss), loss: last.loss, learningRate: 0, ms })
    }
    this.#sabotage = fault
    this.#inner = last.inner ?? noInner
    const gradient = subtract(start, last.theta)
    return {
      gradient,
      inner: this.#inner,
      meanLoss: mean(losses),
      steps: losses.length,
      trainMs,
      emulatedMs: 0,
    }
  }

  /** A forward pass takes a third of a step. */
  async evaluate(theta: Float32Array, batches: number): Promise<Validation> {
    const { clock, task } = this.parts
    const ms = stepsMs(this.peer.device, clock.now, batches) / 3
    await new Promise<void>((resolve) => clock.after(ms, () => this.peer.whenAwake(resolve)))
    return this.#closed ? never : clock.result(task.evaluate(theta, batches))
  }

  abort(): void {
    this.#sharing.isAborted = true
    this.#cancel?.()
  }

  cutShort(): void {
    this.#sharing.isCutShort = true
    if (this.#cancel !== null) this.#cutShort?.()
  }

  /** Encodes the latest round, with the fault that was drawn for it. */
  async code(uncoded: EncodeRequest, world: Pick<World, 'yieldToEventLoop'>): Promise<EncodedGradient> {
    const coded = await encodeGradient(uncoded, world)
    if (this.#sabotage === 'wrong-norm') return { ...coded, norm: 2 * coded.norm || 1 }
    if (this.#sabotage !== 'not-finite') return coded
    const { codec: name, density, gradient, fragment = wholeVector(gradient) } = uncoded
    const codec = codecOf(name, density)
    const values = codec.decode(coded.payload, lengthOf(fragment)).fill(Number.NaN, 0, 1)
    const payload = codec.encode(values)
    return { ...coded, payload, chunkLayout: chunkLayoutOf(payload, sha256) }
  }

  /** Called when the process dies or no longer trains. */
  close(): void {
    this.#closed = true
    this.#cancel?.()
  }

  #requestsMs(round: Round, steps: number): number {
    const { fixed = 0, wholeBatch = 0 } = this.peer.device.gpu?.requestMs ?? {}
    return steps * (fixed + wholeBatch * batchShareOf(round))
  }

  /** Simulates the duration of local steps. Rejects if they are aborted. */
  #passed(
    due: number,
    msOf: (steps: number) => number,
    round: Round,
    beginsCall = true,
  ): Promise<{ steps: number; trainMs: number }> {
    const { clock } = this.parts
    const account = round.isTrial ? null : this.peer.account
    const beganAt =
      Math.max(clock.now, this.#reservedUntil) + (beginsCall ? (this.peer.device.gpu?.callMs ?? 0) : 0)
    return new Promise((resolve, reject) => {
      const endAfter = (steps: number) => {
        const trainMs = msOf(steps)
        return clock.after(Math.max(0, trainMs - (clock.now - beganAt)), () => {
          this.#cancel = null
          account?.trained(trainMs - this.#requestsMs(round, steps), steps)
          this.peer.whenAwake(() => resolve({ steps, trainMs }))
        })
      }
      let cancel = endAfter(due)
      this.#cutShort = () => {
        let steps = 1
        while (steps < due && beganAt + msOf(steps) < clock.now) steps++
        cancel()
        cancel = endAfter(steps)
      }
      this.#cancel = () => {
        this.#cancel = null
        cancel()
        account?.trained(Math.max(0, clock.now - beganAt), 0)
        if (!this.#closed) reject(new RoundAborted())
      }
    })
  }
}

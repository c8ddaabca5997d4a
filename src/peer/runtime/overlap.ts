// Overlaps training with communication, for any trainer. A user's training loop does the same by itself.
//
// After a round, the worker keeps training on that round's unread data, which the leader reserves for its next round.
// These are the "steps ahead". If the next round does begin with that data, their update is added to the round's base
// version, and they count as its first steps. Otherwise they are discarded. Either way, no step is contributed twice.
import { sum } from '../../base/statistics.js'
import { StepsAhead } from '../../base/steps-ahead.js'
import { type Vector, type WritableVector, whileKept } from '../../base/vectors.js'
import {
  batchShareOf,
  maxSteps,
  type PlannedRound,
  remainderOfRound,
  truncateRound,
} from '../../protocol/inner/round-plan.js'
import {
  type Round,
  RoundAborted,
  type RoundResult,
  type StepProgress,
  type Trainer,
} from '../../protocol/ports/trainer.js'
import type { GradientEncoder } from './coding.js'
import { computeAll, type JobWorld } from './jobs.js'
import type { TimeTracker } from './usage.js'
import type { World } from './world.js'

/**
 * The steps ahead are divided into at most this many calls, because the trainer reloads the parameters for each call.
 */
const maxCalls = 24

/** A round's result. `aheadMs` is the part of its training time that was spent before the round began. */
export type OverlappedResult = RoundResult & { readonly aheadMs?: number }

export interface OverlappingTrainer extends Pick<Trainer, 'train' | 'cutShort'> {
  /** Whether a team has stopped sharing its steps, so that none should be taken ahead. */
  hasStopped?(): boolean
}

interface NextRound extends Round {
  /** The residual for the round's lookahead. */
  readonly unsent?: Vector
  /** How long the round has waited for the steps ahead to end. */
  readonly waitedMs?: number
}

export class Overlap {
  /** The worker's current parameters. The array is empty until the first round that allows steps ahead. */
  #position: WritableVector = new Float32Array()
  /** The accumulated pseudo-gradient of the steps ahead. The rest of their round is then added to it. */
  #moved: WritableVector = new Float32Array()
  /** The latest finished round and its number of steps. It is null once steps ahead have been started from it. */
  #last: { readonly round: PlannedRound; readonly steps: number } | null = null
  /** The steps ahead and the data that they read, until a round adopts them or they are discarded. */
  #ahead: { readonly data: PlannedRound; readonly steps: StepsAhead<readonly StepProgress[]> } | null = null
  /** Resolves once earlier work no longer uses the trainer, `#position` or `#moved`. */
  #idle: Promise<unknown> = Promise.resolve()

  constructor(
    private readonly trainer: OverlappingTrainer,
    private readonly time: TimeTracker,
    private readonly world: Pick<World, 'now'> & JobWorld,
    /** Whether all steps ahead are one call, which the next round cuts short. On a GPU, a call costs as much as a step. */
    private readonly usesOneCall = false,
    private readonly newVector: Required<GradientEncoder>['newVector'] = async (length) =>
      new Float32Array(length),
  ) {}

  /** Trains a round. The steps ahead count towards it if it begins with their data. */
  train(
    { unsent, waitedMs, ...round }: NextRound,
    attempt: { readonly aborted: boolean },
    onStep: (report: StepProgress) => void,
  ): Promise<OverlappedResult> {
    if ((round.plan?.ahead ?? unsent) === undefined && this.#position.length === 0)
      return this.#runTrainer(round, onStep)
    const result = whileKept(round.theta, () => this.#train({ ...round, unsent, waitedMs }, attempt, onStep))
    this.#idle = result.catch(() => {})
    return result
  }

  /**
   * Starts the steps ahead from the end of the latest round, if its plan allows any.
   *
   * @param resultRead resolves once the caller has read that round's pseudo-gradient, which these steps overwrite. Omit
   *   it if the pseudo-gradient has been read already.
   */
  startStepsAhead(resultRead?: Promise<void>): void {
    const last = this.#last
    this.#last = null
    const plan = last?.round.plan
    if (last === null || plan?.ahead === undefined) return
    const data = remainderOfRound({ ...last.round, plan }, last.steps)
    const stepsPerCall = this.usesOneCall ? plan.ahead : Math.ceil(plan.ahead / maxCalls)
    let taken = 0
    const steps = new StepsAhead({
      most: Math.floor(plan.ahead / stepsPerCall),
      step: async (stop) => {
        if (this.trainer.hasStopped?.()) return null
        if (this.usesOneCall) stop.addEventListener('abort', () => this.trainer.cutShort?.())
        const reports: StepProgress[] = []
        const round = { ...truncateRound(remainderOfRound(data, taken), stepsPerCall), theta: this.#position }
        const result = await this.#runTrainer(round, (report) => reports.push(report))
        if (resultRead !== undefined) await resultRead
        const [g, position, moved] = [result.gradient, this.#position, this.#moved]
        // After a single call, the position is not needed: the next round recomputes it.
        if (this.usesOneCall) await computeAll(this.world, 'moved = g', { g }, { moved })
        else if (taken > 0) await this.#advance(g)
        else
          await computeAll(
            this.world,
            'position = position - g; moved = g',
            { position, g },
            { position, moved },
          )
        taken += stepsPerCall
        // If an engine fails, the trainer repeats the steps and their reports, so only the last reports count.
        return reports.slice(-result.steps)
      },
    })
    this.#ahead = { data, steps }
  }

  /** Resolves once the steps ahead have ended by themselves. */
  async stepsAheadEnded(): Promise<void> {
    await this.#ahead?.steps.ended()
  }

  /** Discards the steps ahead. Resolves once the trainer is free. */
  discardStepsAhead(): Promise<unknown> {
    this.#idle = this.#stopStepsAhead()
    return this.#idle
  }

  /**
   * Stops the steps ahead and returns their reports. Errors are ignored, as a lasting one also fails the next round.
   */
  async #stopStepsAhead(): Promise<readonly StepProgress[]> {
    const stopped = this.#ahead?.steps.stop().catch(() => [])
    this.#ahead = null
    await this.#idle
    return ((await stopped) ?? []).flat()
  }

  async #train(
    ...[{ theta, unsent, waitedMs: before = 0, ...round }, attempt, onStep]: Parameters<Overlap['train']>
  ): Promise<OverlappedResult> {
    const beganAt = this.world.now() - before
    const data = this.#ahead?.data
    const taken = await this.#stopStepsAhead()
    const waitedMs = this.world.now() - beganAt
    const ahead = data === undefined ? 0 : countCoveredSteps(round, data, taken.length)
    if (this.#position.length === 0)
      [this.#position, this.#moved] = [await this.newVector(theta.length), await this.newVector(theta.length)]
    const [position, moved] = [this.#position, this.#moved]
    if (ahead === 0)
      await computeAll(this.world, 'position = theta; moved = 0', { theta }, { position, moved })
    else await computeAll(this.world, 'position = theta - moved', { theta, moved }, { position })
    const share = round.plan?.lookahead ?? 0
    if (unsent !== undefined)
      await computeAll(
        this.world,
        'position = position - share * unsent',
        { position, share, unsent },
        { position },
      )
    if (attempt.aborted) throw new RoundAborted()
    for (const [i, report] of taken.slice(0, ahead).entries()) onStep({ ...report, step: i + 1 })
    const rest = await this.#runTrainer(
      { ...remainingRound(round, ahead, waitedMs), theta: this.#position },
      (report) => onStep({ ...report, step: ahead + report.step }),
    )
    await this.#advance(rest.gradient)
    const steps = ahead + rest.steps
    this.#last = { round, steps }
    // The time of the steps ahead is estimated from this round's steps, because their batch share may have differed.
    const aheadMs = (ahead * rest.trainMs) / rest.steps
    const losses = taken.slice(0, ahead).map(({ loss }) => loss)
    return {
      ...rest,
      gradient: this.#moved,
      steps,
      meanLoss: (sum(losses) + rest.steps * rest.meanLoss) / (losses.length + rest.steps),
      trainMs: aheadMs + rest.trainMs,
      aheadMs: Math.max(0, aheadMs - waitedMs),
    }
  }

  async #runTrainer(round: Round, onStep: (report: StepProgress) => void): Promise<RoundResult> {
    const result = await this.trainer.train(round, (report) => {
      this.time.stepped(report)
      onStep(report)
    })
    this.time.roundDone(result.emulatedMs)
    return result
  }

  #advance(g: Vector): Promise<void> {
    const both = { position: this.#position, moved: this.#moved }
    return computeAll(this.world, 'position = position - g; moved = moved + g', { ...both, g }, both)
  }
}

/** Counts the steps of a round whose data the steps ahead have covered. The round keeps at least one step to take. */
function countCoveredSteps(round: PlannedRound, ahead: PlannedRound, taken: number): number {
  if (round.plan === undefined || round.shard !== ahead.shard || round.position !== ahead.position) return 0
  return Math.min(maxSteps(round) - 1, Math.floor((taken * batchShareOf(ahead)) / batchShareOf(round)))
}

/** Returns what remains of a round after deducting `steps` from its data and `ms` from its time. */
function remainingRound({ plan, ...round }: PlannedRound, steps: number, ms: number): PlannedRound {
  if (plan === undefined) return round
  const forMs = plan.forMs && Math.max(1, plan.forMs - ms)
  return remainderOfRound({ ...round, plan: { ...plan, forMs } }, steps)
}

// The measurements of `skein bench peers`: the time to a target loss, and the recovery time after a kill.

import { addAbortListener } from 'node:events'
import { sum } from '../../../base/statistics.js'
import { procFile, statOf, TICKS_PER_SECOND, treeOf } from '../process-tree.js'
import type { Start, Training, TrainingEvent, Victim } from './training.js'

export interface Reached {
  /** Time since the first training step; null if the loss was not reached in time. */
  readonly seconds: number | null
  /** Bytes between the clusters until then; null if unknown. */
  readonly bytes: number | null
  /** Seconds and loss of each validation. */
  readonly curve: [number, number][]
  /** Cores that other programs used meanwhile; null if unknown. */
  readonly load: number | null
}

export interface Timing {
  /** Time limit for the first training step. */
  readonly startMs: number
  /** Time limit for the target loss. */
  readonly lossMs: number
  /** Minimum training time before a machine is killed. */
  readonly calmMs: number
  /** Time limit for the next step after a kill; a later one counts as "never". */
  readonly stepMs: number
}

export const defaultTiming: Timing = { startMs: 180_000, lossMs: 400_000, calmMs: 15_000, stepMs: 60_000 }

/** Thrown if a contestant could not be measured; the message says why. */
export class NotMeasured extends Error {
  /** @param curve its validations, if it ended above the target loss */
  constructor(
    reason: string,
    readonly curve: Reached['curve'] = [],
  ) {
    super(reason)
  }
}

type LossEvent = Extract<TrainingEvent, { type: 'loss' }>

/**
 * Trains to a target loss, and interpolates linearly between validations.
 * @throws NotMeasured, or the signal's reason
 */
export async function timeToLoss(
  start: Start,
  target: number,
  { startMs, lossMs }: Timing,
  signal: AbortSignal,
  onLoss: (loss: number) => void = () => {},
): Promise<Reached> {
  let beganMs: number | null = null
  let last: LossEvent | null = null
  let load = watchLoad()
  const curve: Reached['curve'] = []
  return observe<Reached>(start, startMs, signal, (event, { setDeadline, settle, fail }) => {
    if (event.type === 'ended') fail(event.reason, curve)
    if (event.type === 'began') {
      beganMs = event.atMs
      load = watchLoad()
      setDeadline(lossMs, () => settle({ seconds: null, bytes: null, curve, load: load() }))
    }
    if (event.type !== 'loss' || beganMs === null) return
    onLoss(event.loss)
    curve.push([(event.atMs - beganMs) / 1000, Number(event.loss.toFixed(4))])
    if (event.loss > target) last = event
    else settle({ ...interpolate(last ?? event, event, target, beganMs), curve, load: load() })
  })
}

/** Estimates when the loss reached the target between two validations. */
function interpolate(before: LossEvent, after: LossEvent, target: number, beganMs: number) {
  const fall = before.loss - after.loss
  const share = fall > 0 ? (before.loss - target) / fall : 1
  const between = (from: number, to: number) => from + share * (to - from)
  const hasBytes = before.bytes !== null && after.bytes !== null
  return {
    seconds: (between(before.atMs, after.atMs) - beganMs) / 1000,
    bytes: hasBytes ? Math.round(between(before.bytes, after.bytes)) : null,
  }
}

/** The time between steps is the longest of this many gaps, because several steps may arrive at once. */
const RECENT_GAPS = 6

/**
 * Trains for a while, kills a machine, and waits until the others take the next step of the shared model.
 * The kill happens halfway between two steps, the average of all moments at which a machine may fail.
 *
 * @returns seconds; null for never
 * @throws NotMeasured, or the signal's reason
 */
export async function timeToNextStep(
  start: Start,
  victim: Victim,
  { startMs, calmMs, stepMs }: Timing,
  signal: AbortSignal,
): Promise<number | null> {
  const steps: number[] = []
  let isSettled = false
  let calmAtMs = Number.POSITIVE_INFINITY
  let killedMs: number | null = null
  let killTimer: NodeJS.Timeout | undefined
  return observe<number | null>(start, startMs, signal, (event, { training, setDeadline, settle, fail }) => {
    const kill = async () => {
      await training.kill(victim)
      killedMs = Date.now()
      setDeadline(stepMs, () => settle(null))
    }
    switch (event.type) {
      case 'began':
        if (killedMs !== null || calmAtMs < Number.POSITIVE_INFINITY) return
        calmAtMs = event.atMs + calmMs
        // The kill is timed by recent steps, so it cannot happen without them.
        return setDeadline(calmMs + 2 * stepMs, () => fail('took too few steps before the kill'))
      case 'settled':
        isSettled = true
        return
      case 'ended':
        return killedMs === null ? fail(event.reason) : settle(null)
      case 'step': {
        if (killedMs !== null)
          return event.atMs > killedMs ? settle((event.atMs - killedMs) / 1000) : undefined
        steps.push(event.atMs)
        clearTimeout(killTimer)
        const recent = steps.slice(-RECENT_GAPS - 1)
        if (!isSettled || event.atMs < calmAtMs || recent.length <= RECENT_GAPS) return
        const gapMs = Math.max(...recent.slice(1).map((at, i) => at - recent[i]))
        killTimer = setTimeout(() => kill().catch(({ message }: Error) => fail(message)), gapMs / 2)
      }
    }
  }).finally(() => clearTimeout(killTimer))
}

interface Control<Result> {
  readonly training: Training
  /** Replaces the previous deadline. */
  readonly setDeadline: (ms: number, onTimeout: () => void) => void
  readonly settle: (result: Result) => void
  readonly fail: (reason: string, curve?: Reached['curve']) => void
}

/** Starts a contestant, handles its events until there is a result, and ends it. */
async function observe<Result>(
  start: Start,
  startMs: number,
  signal: AbortSignal,
  handle: (event: TrainingEvent, control: Control<Result>) => void,
): Promise<Result> {
  signal.throwIfAborted()
  const { promise, resolve, reject } = Promise.withResolvers<Result>()
  let timer: NodeJS.Timeout | undefined
  const control: Control<Result> = {
    training: start((event) => handle(event, control)),
    setDeadline: (ms, onTimeout) => {
      clearTimeout(timer)
      timer = setTimeout(onTimeout, ms)
    },
    settle: resolve,
    fail: (reason, curve) => reject(new NotMeasured(reason, curve)),
  }
  control.setDeadline(startMs, () => control.fail(`did not start training within ${startMs / 1000} s`))
  using _listener = addAbortListener(signal, () => reject(signal.reason))
  return await promise.finally(() => {
    clearTimeout(timer)
    return control.training.end()
  })
}

/** Processor time of all processes but the bench's, and what a hypervisor gave to other guests. */
function secondsOfOthers(): number {
  // Interrupts are left out: they mostly carry the contestant's packets.
  const [user, nice, system, , , , , steal] = (procFile('stat').match(/\d+/g) ?? []).map(Number)
  // The times of each process and of its ended children, as user and as system.
  const own = treeOf(process.pid).flatMap((pid) => statOf(pid).slice(11, 15))
  return (user + nice + system + steal - sum(own)) / TICKS_PER_SECOND
}

/** @returns how many cores others have used on average since this call; null except on Linux */
function watchLoad(): () => number | null {
  if (process.platform !== 'linux') return () => null
  const [before, beganMs] = [secondsOfOthers(), performance.now()]
  return () => Math.max(0, (1000 * (secondsOfOthers() - before)) / (performance.now() - beganMs))
}

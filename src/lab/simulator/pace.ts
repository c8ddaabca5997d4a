// The duration of local steps on a simulated device, which may become slower or faster over time.
import { normal, stream } from '../../base/random.js'
import type { PaceChange } from '../../protocol/ports/trainer.js'

export interface Pace {
  readonly secondsPerStep: number
  /** In chronological order; none by default. */
  readonly changes?: readonly PaceChange[]
  /** Other load on the device: the standard deviation of the logarithm of a step's time, and a seed for it. */
  readonly jitter?: { readonly spread: number; readonly seed: number }
}

/** A load lasts for the time of this many steps, about a round, so that it does not average out within one. */
const stepsPerLoad = 20

/** Duration of a number of steps that start at `fromMs`. Those on a part of a batch count as fractions. */
export function stepsMs(pace: Pace, fromMs: number, steps: number): number {
  if (pace.jitter === undefined) return unloadedMs(pace, fromMs, steps)
  const { spread, seed } = pace.jitter
  let at = fromMs
  for (let step = 0; step < steps; step++) {
    const load = Math.floor(at / (1000 * pace.secondsPerStep * stepsPerLoad))
    // On average a device takes as many steps per second as it does without.
    at +=
      unloadedMs(pace, at, Math.min(1, steps - step)) *
      Math.exp(spread * normal(seed, stream.jitter, load) + spread ** 2 / 2)
  }
  return at - fromMs
}

function unloadedMs({ secondsPerStep, changes = [] }: Pace, fromMs: number, steps: number): number {
  const usualMs = secondsPerStep * 1000
  let at = fromMs
  let left = steps
  let stepMs = usualMs * (changes.findLast(({ atMs }) => atMs <= fromMs)?.factor ?? 1)
  for (const { atMs, factor } of changes) {
    if (atMs <= at) continue
    const done = (atMs - at) / stepMs
    if (done >= left) break
    left -= done
    at = atMs
    stepMs = usualMs * factor
  }
  return at + left * stepMs - fromMs
}

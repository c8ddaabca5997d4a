// Searches for the fewest epochs, and the learning rate, with which a rival is as accurate as skein.

export interface Settings {
  readonly passes: number
  readonly rate: number
}

/** How well a result does on a test set. */
export interface Score {
  /** The share of answers that it writes exactly; null for a dataset without answers. */
  readonly accuracy: number | null
  readonly loss: number
}

/** Multiples of the settings that skein would choose for AdamW. */
const EPOCH_FACTORS = [0.25, 0.375, 0.5, 0.75, 1, 1.5]
const RATE_FACTORS = [0.5, 1, 2, 4, 8]

/** Negative if `a` is better: more accurate, or as accurate with a lower loss. */
export const byScore = (a: Score, b: Score): number =>
  (b.accuracy ?? 0) - (a.accuracy ?? 0) || a.loss - b.loss

/** Long answers are never exactly right, so their loss decides. */
const isAsGood = ({ accuracy, loss }: Score, target: Score): boolean =>
  target.accuracy ? (accuracy ?? 0) >= target.accuracy : loss <= target.loss

/**
 * Tries more and more epochs, until a trial is as good as the target. The first length gets all rates. Each later one
 * gets the best so far and the next lower one, because longer runs prefer lower rates.
 *
 * @returns the trial with the lowest rate among the shortest that reach the target, since that forgets least; if none
 * does, the best
 */
export async function tune<Trial extends Settings & Score>(
  usual: Settings,
  target: Score,
  train: (settings: Settings) => Promise<Trial>,
): Promise<Trial> {
  const trials: Trial[] = []
  let rates = RATE_FACTORS.map((factor) => factor * usual.rate)
  for (const passes of new Set(EPOCH_FACTORS.map((factor) => Math.ceil(factor * usual.passes)))) {
    for (const rate of rates) {
      const trial = await train({ passes, rate })
      if (isAsGood(trial, target)) return trial
      trials.push(trial)
    }
    const [{ rate }] = trials.slice(-rates.length).sort(byScore)
    rates = [rate / 2, rate]
  }
  return trials.sort(byScore)[0]
}

// Decides whether one model is better than another, from the differences of their scores on the same questions.
import * as z from 'zod'

const ALPHA = 0.05

export const differenceSchema = z.object({
  mean: z.number(),
  /** The 95 % interval of a paired t-test, within the possible range. */
  confidenceInterval: z.tuple([z.number(), z.number()]),
  /** How many answers scored higher and lower than the other model's. */
  better: z.number(),
  worse: z.number(),
  /** The two-sided p-value of those counts. For right and wrong answers, this is McNemar's exact test. */
  signTest: z.number(),
  verdict: z.enum(['better', 'worse', 'same', 'unclear']),
})
export type Difference = z.infer<typeof differenceSchema>

export class PairedScores {
  readonly #totals = { count: 0, sum: 0, squares: 0, better: 0, worse: 0 }

  add(difference: number): void {
    const totals = this.#totals
    totals.count++
    totals.sum += difference
    totals.squares += difference ** 2
    if (difference !== 0) totals[difference > 0 ? 'better' : 'worse']++
  }

  get difference(): Difference {
    const { count, sum, squares, better, worse } = this.#totals
    const mean = sum / count
    const variance = Math.max(0, squares - sum * mean) / (count - 1)
    const radius = count < 2 ? 2 : criticalT(count - 1) * Math.sqrt(variance / count)
    const changed = better + worse
    const signTest = signTestOf(Math.min(better, worse), changed)
    // The t-test is too confident if few answers differ. So the exact test has to agree or, where the size of a
    // difference matters too, has to have enough answers that it could.
    const isClear =
      Math.abs(mean) > radius && (squares === changed ? signTest : signTestOf(0, changed)) < ALPHA
    return {
      ...{ mean, better, worse, signTest },
      confidenceInterval: [Math.max(-1, mean - radius), Math.min(1, mean + radius)],
      verdict: changed === 0 ? 'same' : !isClear ? 'unclear' : mean > 0 ? 'better' : 'worse',
    }
  }
}

function signTestOf(fewer: number, all: number): number {
  let [tail, logTerm] = [0, -all * Math.LN2]
  for (let k = 0; k <= fewer; k++) {
    tail += Math.exp(logTerm)
    logTerm += Math.log((all - k) / (k + 1))
  }
  return Math.min(1, 2 * tail)
}

/** The two-sided critical value of Student's distribution, by bisection. It is below 13 for any degrees of freedom. */
function criticalT(freedom: number): number {
  let t = 0
  for (let step = 8; step > 1e-10; step /= 2) if (probabilityWithin(t + step, freedom) < 1 - ALPHA) t += step
  return t
}

/** P(|T| < t), which is a finite series for whole degrees of freedom. */
function probabilityWithin(t: number, freedom: number): number {
  const angle = Math.atan(t / Math.sqrt(freedom))
  const [cosine, parity] = [Math.cos(angle), freedom % 2]
  let [series, term] = [0, Math.sin(angle) * cosine ** parity]
  for (let power = parity; power < freedom; power += 2) {
    series += term
    term *= (cosine ** 2 * (power + 1)) / (power + 2)
  }
  return parity === 0 ? series : (2 / Math.PI) * (angle + series)
}

// Decides what a worker does in one local step: follow the gradient, send it, or, occasionally in PALSGD
// (arXiv 2504.18454), pull its parameters back towards those at the start of the round.

import { stream, uniform } from '../base/random.js'
import type { InnerConfig } from '../swarmfile/inner-schema.js'
import { type Place, type Schedules, scheduledRate } from './learning-rate.js'

/** Settings that determine local steps. */
export interface LocalRules extends Schedules {
  readonly inner: Schedules['inner'] & Pick<InnerConfig, 'method' | 'pull'>
  readonly seed: number
}

export type LocalStep =
  | { readonly kind: 'descent'; readonly learningRate: number }
  /** x stays the same, and the round sends the gradient. */
  | { readonly kind: 'gradient' }
  /** x -= share (x - xbar), for all parameters. */
  | { readonly kind: 'pull'; readonly share: number }

/**
 * Determined by seed, shard and position, so that a round can be repeated. With probability p, the step is a
 * pull by gamma eta / p, otherwise a gradient step with learning rate gamma / (1 - p). On average, this gives
 * the gradient step at gamma and the step for the proximal term eta/2 |x - xbar|^2.
 *
 * @param round position at the start of the round
 * @param step number of the step in the round, starting at 1
 */
export function localStep(rules: LocalRules, round: Place, step: number): LocalStep {
  const { method, learningRate: peak, pull } = rules.inner
  if (method === 'gradient') return { kind: 'gradient' }
  const { shard } = round
  const position = round.position + step - 1
  const learningRate = scheduledRate(rules, { shard, position })
  // In the first step of a round there is nothing to pull back yet. It always takes the gradient, at the
  // normal rate, so that every round has a loss.
  if (pull === undefined || step === 1) return { kind: 'descent', learningRate }
  const { probability: p, strength } = pull
  if (uniform(rules.seed, stream.pull, shard, position) < p)
    return { kind: 'pull', share: (strength * learningRate) / peak }
  return { kind: 'descent', learningRate: learningRate / (1 - p) }
}

/** Number of steps in a round that compute a gradient. The others take almost no time in comparison. */
export function gradientsIn(rules: LocalRules, round: Place & { readonly steps: number }): number {
  if (rules.inner.pull === undefined) return round.steps
  const steps = Array.from({ length: round.steps }, (_, i) => localStep(rules, round, i + 1))
  return steps.filter(({ kind }) => kind !== 'pull').length
}

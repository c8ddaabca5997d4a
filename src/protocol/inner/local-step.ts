// Decides what a worker does in one local step. It usually takes an optimizer step. In data-parallel training it only
// computes the gradient, and in PALSGD (arXiv 2504.18454) it occasionally pulls its parameters x back towards xbar,
// their values at the start of the round.

import { stream, uniform } from '../../base/random.js'
import type { InnerConfig } from '../swarmfile/inner-schema.js'
import { rateAt, type Schedules } from './learning-rate.js'
import { type PlannedRound, positionAt } from './round-plan.js'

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
 * Chooses a step from the seed, the shard and the position alone, so that a round is reproducible.
 *
 * In PALSGD, the step is a pull by gamma eta / p with probability p, and otherwise a gradient step with
 * learning rate gamma / (1 - p). In expectation, this is gradient descent at rate gamma on the loss plus the
 * proximal term eta/2 |x - xbar|^2.
 *
 * @param step number of the step in the round, starting at 1
 */
export function localStep(rules: LocalRules, round: PlannedRound, step: number): LocalStep {
  const { method, learningRate: configured, pull } = rules.inner
  if (method === 'gradient') return { kind: 'gradient' }
  const learningRate = rateAt(rules, round, step)
  // In the first step of a round there is nothing to pull back yet. It always takes the gradient, at the
  // normal rate, so that every round has a loss.
  if (pull === undefined || step === 1) return { kind: 'descent', learningRate }
  const { probability: p, strength } = pull
  const peak = Math.max(configured, learningRate)
  if (uniform(rules.seed, stream.pull, round.shard, positionAt(round, step)) < p)
    return { kind: 'pull', share: (strength * learningRate) / peak }
  return { kind: 'descent', learningRate: learningRate / (1 - p) }
}

/** Counts how many of a round's first `taken` steps compute a gradient. Pulls take almost no time in comparison. */
export function gradientsIn(rules: LocalRules, round: PlannedRound, taken = round.steps): number {
  if (rules.inner.pull === undefined) return taken
  const steps = Array.from({ length: taken }, (_, i) => localStep(rules, round, i + 1))
  return steps.filter(({ kind }) => kind !== 'pull').length
}

// Adam as the outer optimizer, with one step per contribution (FedAdam, arXiv 2003.00295, with the bias
// corrections of arXiv 1412.6980).

import type { OuterConfig } from '../../swarmfile/run-schema.js'
import { ruleOf } from '../rule.js'
import { power } from '../scalars.js'
import type { OuterMethod } from '../strategy.js'

const slots = ['first', 'second']

/** One update by a vector, using running means of the vector and its square. */
export const formulasBy = (vector: string): string =>
  `first = beta1 * first + rest1 * ${vector}
   second = beta2 * second + rest2 * ${vector} * ${vector}
   theta = theta - eps * (unbiased1 * first) / (sqrt(unbiased2 * second) + epsilon)`

const rule = ruleOf(slots, formulasBy('g'))

export const adam: OuterMethod = {
  name: 'adam',
  slots,
  // Adam moves every parameter by about the learning rate, however small the pseudo-gradient is, so the
  // default does not fit.
  needs: ['learningRate'],

  check: checkEpsilon,

  step: (phase, options) => ({ rule, scalars: scalarsAt(phase + 1, options), phase: phase + 1 }),
}

export function checkEpsilon({ epsilon }: OuterConfig): string | null {
  return Math.fround(epsilon) > 0
    ? null
    : `epsilon is ${epsilon}, which rounds to 0 in fp32: use 1e-8 or more`
}

/** Scalars of update t, starting at 1; `unbiased` is 1 / (1 - beta^t). */
export function scalarsAt(t: number, { learningRate: eps, momentum: beta1, beta2, epsilon }: OuterConfig) {
  const [unbiased1, unbiased2] = [beta1, beta2].map((beta) => 1 / (1 - power(beta, t)))
  return { eps, beta1, beta2, epsilon, unbiased1, unbiased2, rest1: 1 - beta1, rest2: 1 - beta2 }
}

// Outer optimizers as a user writes them: built-in ones, and random ones.

import * as fc from 'fast-check'
import type { Formulas } from '../../../src/protocol/swarmfile/formulas-schema.js'

export const builtInFormulas: Readonly<Record<string, Formulas>> = {
  'delayed-nesterov': {
    slots: ['momentum', 'buffer'],
    step: 'theta = theta - lr * (c * beta * momentum + g / N); buffer = buffer + g',
    milestone: `momentum = beta * momentum + (buffer + g) / N
      theta = theta - lr * ((1 - c * (N - 1)) * beta * momentum + g / N)
      buffer = 0`,
  },
  adam: {
    slots: ['first', 'second'],
    step: `first = beta * first + (1 - beta) * g
      second = beta2 * second + (1 - beta2) * g * g
      u = 1 / (1 - pow(beta, t))  # bias correction; t starts at 1
      theta = theta - lr * (u * first) / (sqrt(1 / (1 - pow(beta2, t)) * second) + epsilon)`,
  },
}

function expression(depth: number): fc.Arbitrary<string> {
  const leaf = fc.constantFrom(...'theta g g m constructor x k lr t 0 0.1 3 1e-40 pow(beta,t)'.split(' '))
  if (depth === 0) return leaf
  const forms = fc.constantFrom(
    ...'A (A+B) (A-B) A*B A/B -A abs(A) sign(A) sqrt(abs(A)) min(A,B) max(A,B)'.split(' '),
  )
  const operand = expression(depth - 1)
  return fc.tuple(forms, operand, operand).map(([form, a, b]) => form.replace('A', a).replace('B', b))
}

const text = fc
  .array(fc.tuple(fc.constantFrom('theta', 'g', 'm', 'constructor', 'x'), expression(2)), { maxLength: 4 })
  .map((lines) => ['x = k', ...lines.map((line) => line.join(' = '))].join('\n'))

/** Generates valid formulas. One slot is named `constructor`, to detect clashes with inherited properties. */
export const anyFormulas: fc.Arbitrary<Formulas> = fc.tuple(text, text).map(([step, milestone]) => ({
  slots: ['m', 'constructor'],
  constants: { k: 0.3 },
  step: `${step}\nm = m + g; constructor = constructor - x; theta = theta - m`,
  milestone,
}))

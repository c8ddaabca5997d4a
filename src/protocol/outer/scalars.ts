// Computes the numbers of an outer step that are the same for all parameters, in double precision.

import type { Expression, Formula, Operator } from '../vectors/formulas.js'

/** The given values and those of the formulas, by name. */
export function scalarsOf(
  formulas: readonly Formula[],
  given: Readonly<Record<string, number>>,
): Readonly<Record<string, number>> {
  const values = { ...given }
  const evaluate = (expression: Expression): number => {
    switch (expression.kind) {
      case 'number':
        return expression.value
      case 'name':
        return values[expression.name]
      case 'operation':
        return operations[expression.operator](evaluate(expression.left), evaluate(expression.right))
      case 'call': {
        const [a, b] = expression.of.map(evaluate)
        if (expression.name === 'min' || expression.name === 'max') return Math[expression.name](a, b)
        if (expression.name !== 'pow') return Math[expression.name](a)
        return Number.isSafeInteger(b) && b >= 0 ? power(a, b) : Number.NaN
      }
    }
  }
  for (const { name, value } of formulas) values[name] = evaluate(value)
  return values
}

const operations: Readonly<Record<Operator, (a: number, b: number) => number>> = {
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '/': (a, b) => a / b,
}

/** Uses multiplications only, so that the result is the same on every machine. */
export function power(base: number, exponent: number): number {
  if (exponent === 0) return 1
  const half = power(base, Math.floor(exponent / 2))
  return exponent % 2 === 0 ? half * half : half * half * base
}

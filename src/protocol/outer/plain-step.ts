// Evaluates a rule on plain arrays: its formulas become one loop, with every operation rounded to fp32.
import type { Expression } from './formulas.js'
import type { Rule } from './rule.js'

type Named<Value> = Readonly<Record<string, Value>>
type Loop = (length: number, ...values: readonly (Float32Array | number)[]) => void

const loops = new WeakMap<Rule, Loop>()

/**
 * @param vectors theta, g and the slots, all of the same length
 * @returns the vectors that the rule changes, in new arrays
 */
export function plainStep(
  rule: Rule,
  vectors: Named<Float32Array>,
  scalars: Named<number>,
): Named<Float32Array> {
  const { length } = vectors.theta
  const changed = [...rule.writes, ...rule.clears].map((name) => [name, new Float32Array(length)] as const)
  const results = Object.fromEntries(changed)
  const given = <Value>(values: Named<Value>, name: string): Value => {
    if (!Object.hasOwn(values, name)) throw new Error(`the formulas need ${name}, which has no value`)
    return values[name]
  }
  const loop = loops.get(rule) ?? loopOf(rule)
  loops.set(rule, loop)
  loop(
    length,
    ...rule.reads.map((name) => given(vectors, name)),
    ...rule.writes.map((name) => results[name]),
    ...rule.scalars.map((name) => Math.fround(given(scalars, name))),
  )
  return results
}

/**
 * Generates the loop as source code. Evaluating the formulas one operation at a time took three times as long.
 * Of a user's text, only parsed numbers and prefixed names of word characters get into it.
 */
function loopOf({ formulas, reads, writes, scalars }: Rule): Loop {
  const names = new Set([...reads, ...scalars, ...formulas.map(({ name }) => name)])
  const parameters = [
    ...reads.map((name) => `from_${name}`),
    ...writes.map((name) => `to_${name}`),
    ...scalars.map((name) => `all_${name}`),
  ]
  const body = [
    ...[...names].map((name) => `let $${name} = 0`),
    'for (let i = 0; i < length; i++) {',
    ...reads.map((name) => `$${name} = from_${name}[i]`),
    ...scalars.map((name) => `$${name} = all_${name}`),
    ...formulas.map(({ name, value }) => `$${name} = ${textOf(value)}`),
    ...writes.map((name) => `to_${name}[i] = $${name}`),
    '}',
  ]
  return new Function(
    'length',
    ...parameters,
    `const { fround, sqrt, abs, sign, min, max } = Math\n${body.join('\n')}`,
  ) as Loop
}

function textOf(expression: Expression): string {
  switch (expression.kind) {
    case 'number':
      return `fround(${expression.value})`
    case 'name':
      return `$${expression.name}`
    case 'call':
      return `fround(${expression.name}(${expression.of.map(textOf).join()}))`
    case 'operation':
      return `fround(${textOf(expression.left)} ${expression.operator} ${textOf(expression.right)})`
  }
}

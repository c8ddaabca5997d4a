// Turns the formulas of a swarm file into a rule. Terms without vectors are taken out and computed once per step, in
// double precision, as the built-in methods do in their code.

import {
  type Expression,
  type Formula,
  FormulaError,
  isFunction,
  namesIn,
  parseFormulas,
} from '../vectors/formulas.js'
import { type Rule, ruleFrom } from './rule.js'

/** The keys of `run.outer`, by their names in formulas. */
export const settingsByName = {
  lr: 'learningRate',
  beta: 'momentum',
  beta2: 'beta2',
  epsilon: 'epsilon',
  weightDecay: 'weightDecay',
  N: 'bufferSize',
  c: 'activation',
} as const

const givenScalars = [...Object.keys(settingsByName), 't']

/** What formulas know about the contribution. These names are not reserved, so a user's own come first. */
const ofContribution = ['staleness', 'steps']

/** Every rule has the scalar `weight`. */
export const isReserved = (name: string): boolean =>
  ['theta', 'g', 'weight', ...givenScalars].includes(name) || isFunction(name)

export interface UserRule {
  readonly rule: Rule
  /** The terms that were taken out. `target` is what their formula assigns to. Their own names start with `_`, unlike a user's. */
  readonly terms: readonly (Formula & { readonly target: string })[]
}

/** @throws FormulaError if the text cannot be parsed, or misuses a name */
export function userRule(text: string, slots: readonly string[], constants: readonly string[]): UserRule {
  const vectors = new Set(['theta', 'g', ...slots])
  /** For each scalar, the name under which its latest value is computed. */
  const scalars = new Map([...givenScalars, ...ofContribution, ...constants].map((name) => [name, name]))
  const terms: UserRule['terms'][number][] = []
  const formulas: Formula[] = []

  const isScalar = (value: Expression) => !namesIn(value).some((name) => vectors.has(name))
  const renamed = (value: Expression): Expression => {
    if (value.kind !== 'name') return mapOperands(value, renamed)
    const name = scalars.get(value.name)
    if (name === undefined) throw unknownName(value.name, [...vectors, ...scalars.keys()])
    return { kind: 'name', name }
  }
  const addTerm = (value: Expression, target: string): string => {
    const name = `_${terms.length}`
    terms.push({ name, value: renamed(value), target })
    return name
  }
  const withoutTerms = (value: Expression, target: string): Expression => {
    if (value.kind === 'number') return value
    if (isScalar(value)) return { kind: 'name', name: addTerm(value, target) }
    if (value.kind === 'call' && value.name === 'pow')
      throw new FormulaError(
        `the formula for ${target} takes pow of a vector; multiply instead, as in g * g, or use sqrt`,
      )
    return mapOperands(value, (operand) => withoutTerms(operand, target))
  }

  for (const { name, value } of parseFormulas(text)) {
    if (!vectors.has(name) && (isReserved(name) || constants.includes(name)))
      throw new FormulaError(`${name} cannot be assigned to; choose another name`)
    if (!vectors.has(name) && isScalar(value)) scalars.set(name, addTerm(value, name))
    else {
      formulas.push({ name, value: withoutTerms(value, name) })
      vectors.add(name)
    }
  }
  return { rule: ruleFrom(slots, formulas), terms }
}

function mapOperands(value: Expression, change: (operand: Expression) => Expression): Expression {
  if (value.kind === 'call') return { ...value, of: value.of.map(change) }
  return value.kind === 'operation'
    ? { ...value, left: change(value.left), right: change(value.right) }
    : value
}

const unknownName = (name: string, known: readonly string[]): FormulaError =>
  new FormulaError(`${name} has no value; list it in slots or constants, or use one of ${known.join(', ')}`)

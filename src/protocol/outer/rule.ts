// The arithmetic of an outer step: its formulas, and the vectors and numbers they use.
import { type Formula, freeNames, parseFormulas } from '../vectors/formulas.js'

export interface Rule {
  readonly formulas: readonly Formula[]
  /** Vectors whose values before the step are needed, out of theta, the pseudo-gradient `g` and the slots. */
  readonly reads: readonly string[]
  /** Vectors that are computed, and those set to zero, out of theta and the slots. All others stay the same. */
  readonly writes: readonly string[]
  readonly clears: readonly string[]
  /** Numbers that are the same for all parameters. */
  readonly scalars: readonly string[]
}

/**
 * @param slots of the method
 * @param text formulas; any name that is not theta, g, a slot or assigned by an earlier formula is a scalar
 */
export const ruleOf = (slots: readonly string[], text: string): Rule => ruleFrom(slots, parseFormulas(text))

export function ruleFrom(slots: readonly string[], own: readonly Formula[]): Rule {
  // The weight that the leader assigned to the contribution is applied before everything else.
  const formulas = [...parseFormulas('g = weight * g'), ...own]
  const state = ['theta', ...slots]
  const free = freeNames(formulas)
  const given = new Map(formulas.map(({ name, value }) => [name, value]))
  const isVector = (name: string): boolean => name === 'g' || state.includes(name)
  const isCleared = (name: string): boolean => {
    const value = given.get(name)
    return value?.kind === 'number' && value.value === 0
  }
  const changed = state.filter((name) => given.has(name))
  return {
    formulas,
    reads: free.filter(isVector),
    writes: changed.filter((name) => !isCleared(name)),
    clears: changed.filter(isCleared),
    scalars: free.filter((name) => !isVector(name)),
  }
}

// The outer optimizer that a swarm file defines by formulas. Its phase counts all contributions.

import { byFormulas, type Formulas } from '../swarmfile/formulas-schema.js'
import type { OuterConfig } from '../swarmfile/run-schema.js'
import { checkCycle } from './cycle.js'
import { scalarsOf } from './scalars.js'
import type { OuterMethod, OuterStep, StepOptions } from './strategy.js'
import { settingsByName, type UserRule, userRule } from './user-rule.js'

/** Formulas are checked with a fresh contribution of this many steps. */
const usualSteps = 30

export function userMethod({ slots = [], constants = {}, step, milestone }: Formulas): OuterMethod {
  const usual = userRule(step, slots, Object.keys(constants))
  const closing = milestone === undefined ? usual : userRule(milestone, slots, Object.keys(constants))

  const stepAt = (t: number, options: StepOptions): OuterStep & UserRule => {
    const { rule, terms } = t % options.bufferSize === 0 ? closing : usual
    const settings = Object.entries(settingsByName).map(([name, key]) => [name, options[key]])
    const { staleness, steps } = options.contribution ?? { staleness: 0, steps: usualSteps }
    return {
      rule,
      terms,
      scalars: scalarsOf(terms, { ...Object.fromEntries(settings), staleness, steps, ...constants, t }),
      phase: t,
    }
  }
  const checkTerms = (t: number, options: OuterConfig): string | null => {
    const { terms, scalars } = stepAt(t, options)
    const wrong = terms.find(({ name }) => !Number.isFinite(Math.fround(scalars[name])))
    if (wrong === undefined) return null
    return `a term in the formula for ${wrong.target} is ${Math.fround(scalars[wrong.name])} at t = ${t}: check its divisions and roots, and that exponents are whole numbers from 0`
  }
  return {
    name: byFormulas,
    slots,
    check: (options) =>
      checkCycle(options) ?? checkTerms(1, options) ?? checkTerms(options.bufferSize, options),
    step: (phase, options) => stepAt(phase + 1, options),
  }
}

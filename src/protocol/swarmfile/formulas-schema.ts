// The keys of `run.outer.formulas`. They also arrive in the genesis of other people's runs, so the schema itself
// bounds and parses them.

import * as z from 'zod'
import { isReserved, userRule } from '../outer/user-rule.js'
import { FormulaError, namesIn } from '../vectors/formulas.js'

/** The value of `method` that selects them. */
export const byFormulas = 'formulas'

const maxSlots = 4
const maxConstants = 16
const maxCharacters = 2000

const text = z.string().max(maxCharacters)

const keys = z.strictObject({
  slots: z
    .array(z.string())
    .max(maxSlots)
    .optional()
    .describe(`Names of up to ${maxSlots} vectors that the optimizer keeps. They start as zeros.`),
  constants: z
    .record(z.string(), z.number())
    .optional()
    .describe(`Up to ${maxConstants} hyperparameters, by name.`),
  step: text.describe(`Formulas that apply a contribution, in up to ${maxCharacters} characters.`),
  milestone: text.optional().describe('Formulas that replace `step` for every Nth contribution.'),
})

export type Formulas = z.infer<typeof keys>

export const formulasSchema = keys.superRefine(
  (formulas, context) => {
    for (const [key, message] of problemsIn(formulas))
      context.addIssue({ code: 'custom', path: [key], message: `is invalid: ${message}` })
  },
  { when: ({ issues }) => issues.length === 0 },
)

function* problemsIn({
  slots = [],
  constants = {},
  ...texts
}: Formulas): Iterable<[key: string, message: string]> {
  const named = Object.keys(constants)
  if (named.length > maxConstants)
    return yield ['constants', `at most ${maxConstants} are allowed; write the others into the formulas`]
  const names = [...slots, ...named]
  for (const [at, name] of names.entries()) {
    const key = at < slots.length ? 'slots' : 'constants'
    if (!/^[a-z]\w{0,31}$/i.test(name))
      return yield [key, 'a name has up to 32 letters, digits and underscores, and starts with a letter']
    if (isReserved(name) || names.indexOf(name) < at)
      return yield [key, `the name ${name} is taken; choose another`]
  }
  const written = new Set<string>()
  const read = new Set<string>()
  for (const [key, text = ''] of Object.entries(texts)) {
    try {
      const { rule, terms } = userRule(text, slots, named)
      for (const name of rule.writes) written.add(name)
      for (const name of terms.flatMap(({ value }) => namesIn(value))) read.add(name)
    } catch (error) {
      if (!(error instanceof FormulaError)) throw error
      return yield [key, error.message]
    }
  }
  // These are usually typing errors, which would otherwise pass for a result.
  for (const name of ['theta', ...slots])
    if (!written.has(name)) yield ['step', `no formula computes ${name}; add a line "${name} = ..."`]
  for (const name of named)
    if (!read.has(name)) yield ['constants', `no formula uses ${name}; check its spelling, or remove it`]
}

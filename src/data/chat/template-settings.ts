// Writes a run's date and variables into its chat template. All peers, and every program that loads an export, then
// render the same prompts on any day.
import { UserError } from '../../base/user-error.js'
import type { DataConfig } from '../../protocol/swarmfile/data-schema.js'

/** The template of a run that begins today. @throws like `withVariables` */
export const settledTemplate = (
  { template = '', templateVariables }: Pick<DataConfig, 'template' | 'templateVariables'>,
  today = new Date(),
): string | undefined => withDate(withVariables(template, templateVariables), today) || undefined

const DATE_MACRO = '{% macro strftime_now(format) %}'

/** Defines `strftime_now`, unless the template does not use it or has a date already. */
export function withDate(source: string, date: Date): string {
  if (!source.includes('strftime_now') || source.includes(DATE_MACRO)) return source
  const replacements = Object.entries(dateFields(date))
    .filter(([code]) => source.includes(`%${code}`))
    .map(([code, text]) => ` | replace("%${code}", "${text}")`)
  return `${DATE_MACRO}{{ format${replacements.join('')} }}{% endmacro %}\n${source}`
}

/** The codes of `strftime`, for noon of that day. */
function dateFields(date: Date): Record<string, string> {
  const [B, A] = ['month', 'weekday'].map((field) => date.toLocaleDateString('en-US', { [field]: 'long' }))
  const [Y, month, day] = [date.getFullYear(), date.getMonth() + 1, date.getDate()].map(String)
  const [m, d] = [month, day].map((number) => number.padStart(2, '0'))
  return {
    ...{ Y, y: Y.slice(2), m, '-m': month, B, b: B.slice(0, 3), F: `${Y}-${m}-${d}` },
    ...{ d, '-d': day, e: day.padStart(2), A, a: A.slice(0, 3) },
    ...{ H: '12', I: '12', M: '00', S: '00', p: 'PM', T: '12:00:00' },
  }
}

/**
 * Sets variables, in place of the values that an earlier run gave them.
 *
 * @throws UserError if the template does not use one
 */
export function withVariables(source: string, variables: DataConfig['templateVariables'] = {}): string {
  return Object.entries(variables).reduce((template, [name, value]) => {
    if (!usesVariable(template, name))
      throw new UserError(
        'config',
        `the chat template has no variable ${name}`,
        "check its spelling in the model's card, or leave it out",
      )
    // A request may still turn thinking off. It may not turn it on, because llama.cpp and Ollama do so by default.
    return name === 'enable_thinking' && value === true
      ? withDefault(template, name, value)
      : assigned(template, name, literalOf(value))
  }, source)
}

/** Gives a variable the value that it has unless a request sets it. */
export const withDefault = (source: string, name: string, value: boolean): string =>
  assigned(source, name, `${name} | default(${value})`)

function assigned(source: string, name: string, expression: string): string {
  const start = `{# skein #}{% set ${name} = `
  const others = source.split('\n').filter((line) => !line.startsWith(start))
  return [`${start}${expression} %}`, ...others].join('\n')
}

/** Writes a value as a Jinja literal. The library cannot read JSON's escapes for other control characters. */
const literalOf = (value: string | number | boolean): string =>
  typeof value === 'string'
    ? `"${value.replace(/["\\\n\r]/g, (character) => JSON.stringify(character).slice(1, -1))}"`
    : String(value)

export const usesVariable = (source: string, name: string): boolean => source.split(/\W+/).includes(name)

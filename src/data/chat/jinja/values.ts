// The values of the Jinja library, and how Python would print and compare them.
import { Environment } from '@huggingface/jinja'

export interface Value {
  readonly type: string
  value: unknown
}

export const toValue = (plain: unknown): Value => new Environment().set('value', plain) as Value

/** Makes a Jinja list whose items keep their types, which a conversion to plain numbers would lose. */
export const toList = (items: readonly Value[]): Value => Object.assign(toValue([]), { value: items })

/** What a loop over the value gets. */
export function itemsOf(given: Value): readonly Value[] {
  const { type, value } = given
  if (type === 'UndefinedValue') return []
  if (Array.isArray(value)) return value
  if (typeof value === 'string') return toValue([...value]).value as Value[]
  if (value instanceof Map) return toValue([...value.keys()]).value as Value[]
  throw new Error(`${repr(given)} is not iterable`)
}

export const isTruthy = (given: Value): boolean =>
  given.value instanceof Map || Array.isArray(given.value) ? itemsOf(given).length > 0 : Boolean(given.value)

export function areEqual({ value: a, type }: Value, { value: b, type: other }: Value): boolean {
  if (a == null || b == null) return type === other
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((one, i) => areEqual(one, b[i]))
  if (a instanceof Map && b instanceof Map)
    return a.size === b.size && [...a].every(([key, one]) => b.has(key) && areEqual(one, b.get(key)))
  const asNumber = (one: unknown) => (typeof one === 'boolean' ? Number(one) : one)
  return asNumber(a) === asNumber(b)
}

/** Python's `str`. An undefined value is empty. */
export const str = (given: Value): string =>
  given.type === 'UndefinedValue' ? '' : typeof given.value === 'string' ? given.value : repr(given)

export function repr({ type, value }: Value): string {
  if (type === 'NullValue') return 'None'
  if (typeof value === 'string') return quoted(value)
  if (typeof value === 'boolean') return value ? 'True' : 'False'
  if (type === 'FloatValue') return float(value as number)
  if (value instanceof Map)
    return `{${[...value].map(([key, one]) => `${quoted(key)}: ${repr(one)}`).join(', ')}}`
  if (!Array.isArray(value)) return typeof value === 'number' ? String(value) : 'Undefined'
  const items = value.map(repr).join(', ')
  return type === 'TupleValue' ? `(${items})` : `[${items}]`
}

function float(value: number): string {
  if (value !== 0 && (Math.abs(value) < 1e-4 || Math.abs(value) >= 1e16))
    return value.toExponential().replace(/(?<=e.)\d$/, '0$&')
  return Number.isInteger(value) ? value.toFixed(1) : String(value)
}

const escapes: Readonly<Record<string, string>> = {
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\\': '\\\\',
  ' ': ' ',
}

function quoted(text: string): string {
  const quote = text.includes("'") && !text.includes('"') ? '"' : "'"
  const escaped = text.replace(/[\\\p{Cc}\p{Cf}\p{Co}\p{Z}]/gu, (character) => {
    const code = character.codePointAt(0)!.toString(16)
    const [letter, digits] = code.length <= 2 ? ['x', 2] : code.length <= 4 ? ['u', 4] : ['U', 8]
    return escapes[character] ?? `\\${letter}${code.padStart(digits, '0')}`
  })
  return quote + escaped.replaceAll(quote, `\\${quote}`) + quote
}

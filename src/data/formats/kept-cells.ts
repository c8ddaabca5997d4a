// Carries the columns that a model does not read from a dataset to its predictions, without rounding them.
import { isUtf8 } from 'node:buffer'
import { isObject, mapValues } from '../../base/records.js'

/** A number that JavaScript would change travels as its digits, after this character, which no text has. */
const DIGITS = '\ufffe'

const exactNumber = (digits: string): string => DIGITS + digits
const digitsOf = (value: unknown): string | undefined =>
  typeof value === 'string' && value.startsWith(DIGITS) ? value.slice(1) : undefined

/** Changes JSON so that parsing it keeps each number as it is written. */
export const withExactNumbers = (json: string): string =>
  json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"?|-?\d[\d.e+-]*/gi, (token) =>
    /^-?\d+(\.\d+)?(e[-+]?\d+)?$/i.test(token) && String(Number(token)) !== token
      ? `"${exactNumber(token)}"`
      : token,
  )

/** The value as a model reads it. A field that is a long integer stays a text, since a number would round such ids. */
export function withPlainNumbers(value: unknown, depth = 0): unknown {
  const digits = digitsOf(value)
  if (digits !== undefined) return depth === 1 && /^-?\d{16,}$/.test(digits) ? digits : Number(digits)
  if (Array.isArray(value)) return value.map((item) => withPlainNumbers(item, depth + 1))
  if (!isObject(value) || value instanceof Date || ArrayBuffer.isView(value)) return value
  return mapValues(value, (item) => withPlainNumbers(item, depth + 1))
}

/** @param scale the digits after the decimal point */
export function exactDecimal(scaled: bigint, scale: number): string {
  if (scale <= 0) return exactNumber(String(scaled * 10n ** BigInt(-scale)))
  const digits = String(scaled < 0 ? -scaled : scaled).padStart(scale + 1, '0')
  return exactNumber(`${scaled < 0 ? '-' : ''}${digits.slice(0, -scale)}.${digits.slice(-scale)}`)
}

/** A time in ISO 8601. @param ticks since 1970, each `digits` decimal places of a second long */
export function exactTime(ticks: bigint, digits: number, isUtc: boolean): string {
  const second = 10n ** BigInt(digits)
  const part = ((ticks % second) + second) % second
  const whole = new Date(Number((ticks - part) / second) * 1000).toJSON()?.slice(0, -5)
  const fraction = `.${String(part).padStart(digits, '0')}`.replace(/\.?0*$/, '')
  return whole === undefined ? exactNumber(String(ticks)) : `${whole}${fraction}${isUtc ? 'Z' : ''}`
}

export const exactDay = (days: number): string => exactTime(BigInt(days) * 86_400n, 0, false).split('T')[0]

function written(value: unknown): unknown {
  if (typeof value === 'bigint') return exactNumber(String(value))
  if (value instanceof Uint8Array) return Buffer.from(value).toString(isUtf8(value) ? 'utf8' : 'base64')
  return ArrayBuffer.isView(value) ? Array.from(value as Float64Array) : value
}

/** JSON with the numbers as they were. Bytes that are no text become base64. */
export const exactJson = (value: unknown): string =>
  JSON.stringify(value, function (this: Record<string, unknown>, key, item) {
    return this[key] instanceof Date ? item : written(this[key])
  }).replace(new RegExp(`"${DIGITS}([-+.\\de]+)"`, 'gi'), '$1')

/** A value as a cell of a table. */
export function exactText(value: unknown): unknown {
  const one = value instanceof Date ? value.toJSON() : written(value)
  return digitsOf(one) ?? (typeof one === 'object' && one !== null ? exactJson(one) : one)
}

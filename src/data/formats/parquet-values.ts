// Reads columns of Parquet without rounding: hyparquet turns decimals into floats, and cuts times to milliseconds.
import type { SchemaElement, SchemaTree } from 'hyparquet'
import { DEFAULT_PARSERS } from 'hyparquet/src/convert.js'
import { isObject } from '../../base/records.js'
import { exactDay, exactDecimal, exactTime, withExactNumbers } from './kept-cells.js'

const unitDigits = { MILLIS: 3, MICROS: 6, NANOS: 9 }

/** How a stored value of this type is written; undefined if the library leaves it exact. */
function writerFor({
  converted_type: kind,
  logical_type: type,
  scale = 0,
}: SchemaElement): ((stored: never) => unknown) | undefined {
  if (kind === 'DECIMAL' || type?.type === 'DECIMAL')
    return (stored: number | bigint | Uint8Array) =>
      exactDecimal(
        stored instanceof Uint8Array
          ? BigInt.asIntN(8 * stored.length, BigInt(`0x0${Buffer.from(stored).toString('hex')}`))
          : BigInt(stored),
        type?.type === 'DECIMAL' ? type.scale : scale,
      )
  if (type?.type === 'TIMESTAMP')
    return (ticks: bigint) => exactTime(ticks, unitDigits[type.unit], type.isAdjustedToUTC)
  if (kind?.startsWith('TIMESTAMP'))
    return (ticks: bigint) => exactTime(ticks, kind.endsWith('MILLIS') ? 3 : 6, true)
  return kind === 'DATE' || type?.type === 'DATE' ? exactDay : undefined
}

/** Finishes a value that was read with `exactDecoding`. */
export function exactValue(value: unknown, node: SchemaTree): unknown {
  const { element, children } = node
  if (value === null || value === undefined) return null
  if (Array.isArray(value)) return value.map((item) => exactValue(item, node))
  if (children.length === 0) return writerFor(element)?.(value as never) ?? value
  // Lists and maps have levels in the schema that their values lack.
  const isMap = element.converted_type === 'MAP'
  if (
    !isObject(value) ||
    value instanceof Uint8Array ||
    element.converted_type === 'LIST' ||
    (element.repetition_type === 'REPEATED' && children.length === 1 && !(children[0].element.name in value))
  )
    return exactValue(value, children[0])
  const nodeOf = (key: string) =>
    isMap ? children[0].children[1] : children.find((child) => child.element.name === key)
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, nodeOf(key) ? exactValue(item, nodeOf(key)!) : item]),
  )
}

export const exactParsers = {
  ...DEFAULT_PARSERS,
  timestampFromNanoseconds: (ticks: bigint) => exactTime(ticks, 9, false),
  jsonFromBytes: (bytes?: Uint8Array) => bytes && JSON.parse(withExactNumbers(Buffer.from(bytes).toString())),
}

/** The options with which the library leaves values as they are stored. */
export const exactDecoding = (element: SchemaElement) => ({
  element: writerFor(element) ? { ...element, converted_type: undefined, logical_type: undefined } : element,
  parsers: exactParsers,
  utf8: false,
})

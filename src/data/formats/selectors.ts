// What a column option selects from a record: a column, a path into one, or a template over several.
import { isObject } from '../../base/records.js'
import type { Fields } from '../chat/conversation.js'
import { parseCell } from './cells.js'
import { featureAt, withClassNames } from './class-names.js'
import { fieldOf, spelled } from './columns.js'

export interface Selector {
  readonly kind: 'column' | 'path' | 'template'
  readonly name: string
  /** The columns that it reads, as the file spells them. */
  readonly columns: readonly string[]
  /** A column that it needs, but the file lacks. */
  readonly missing?: string
  /** The value with class names; undefined if a path leads nowhere. @throws UnusableConversation */
  readonly valueIn: (fields: Fields, features: Fields) => unknown
}

/** Parsed templates by their source. */
export type Templates = ReadonlyMap<string, { selector(names: readonly string[]): Selector }>

/** Parses a column option. An existing column of that name takes precedence, even if it has dots or braces. */
export function selectorOf(names: readonly string[], wanted: string, templates?: Templates): Selector {
  const column = spelled(names, wanted)
  if (column !== undefined) return pathSelector(column, column, [])
  const template = templates?.get(wanted)
  if (template !== undefined) return template.selector(names)
  const path = wanted.trim()
  const [first, ...keys] = path.replace(/\[(-?\d+)\]/g, '.$1').split('.')
  const root = first === '' ? undefined : spelled(names, first)
  return root === undefined
    ? { ...pathSelector(path, first, keys), missing: wanted }
    : pathSelector(path, root, keys)
}

const pathSelector = (name: string, column: string, keys: readonly string[]): Selector => ({
  kind: keys.length === 0 ? 'column' : 'path',
  name,
  columns: [column],
  valueIn: (fields, features) =>
    withClassNames(keys.reduce(valueAt, fields[column]), keys.reduce(featureAt, features[column])),
})

/** In a list, a number selects an element, and a name selects that field of every element. */
export function valueAt(value: unknown, key: string): unknown {
  const inner = parseCell(value)
  if (!Array.isArray(inner)) return isObject(inner) ? fieldOf(inner, key) : undefined
  if (/^-?\d+$/.test(key)) return inner.at(Number(key))
  const found = inner.map((one) => valueAt(one, key)).filter((one) => one !== undefined)
  return found.length === 0 && inner.length > 0 ? undefined : found
}

// Helpers for plain records with branded keys, which Object.entries would widen to strings.

export type ByKey<Key extends string, Value> = Readonly<Record<Key, Value>>

export const isObject = (value: unknown): value is ByKey<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

export const entriesOf = <Key extends string, Value>(record: ByKey<Key, Value>): [Key, Value][] =>
  Object.entries(record) as [Key, Value][]

export const keysOf = <Key extends string, Value>(record: ByKey<Key, Value>): Key[] =>
  Object.keys(record) as Key[]

/** Returns the part of the record whose keys pass the test. */
export function filterKeys<Key extends string, Value>(
  record: ByKey<Key, Value>,
  keep: (key: Key) => boolean,
): ByKey<Key, Value> {
  if (keysOf(record).every((key) => keep(key))) return record
  return Object.fromEntries(entriesOf(record).filter(([key]) => keep(key))) as Record<Key, Value>
}

export const mapValues = <Key extends string, Value, Result>(
  record: ByKey<Key, Value>,
  change: (value: Value) => Result,
): Record<Key, Result> =>
  Object.fromEntries(entriesOf(record).map(([key, value]) => [key, change(value)])) as Record<Key, Result>

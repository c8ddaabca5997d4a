// Helpers for plain records with branded keys, which Object.entries would widen to strings.

export type ByKey<Key extends string, Value> = Readonly<Record<Key, Value>>

export const isObject = (value: unknown): value is ByKey<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

export const entriesOf = <Key extends string, Value>(record: ByKey<Key, Value>): [Key, Value][] =>
  Object.entries(record) as [Key, Value][]

export const keysOf = <Key extends string, Value>(record: ByKey<Key, Value>): Key[] =>
  Object.keys(record) as Key[]

/** Returns the record with every value transformed. */
export const mapValues = <Key extends string, Value>(
  record: ByKey<Key, Value>,
  change: (value: Value) => Value,
): ByKey<Key, Value> =>
  Object.fromEntries(entriesOf(record).map(([key, value]) => [key, change(value)])) as Record<Key, Value>

/** Returns the part of the record whose keys pass the test. */
export function filterKeys<Key extends string, Value>(
  record: ByKey<Key, Value>,
  keep: (key: Key) => boolean,
): ByKey<Key, Value> {
  if (keysOf(record).every((key) => keep(key))) return record
  return Object.fromEntries(entriesOf(record).filter(([key]) => keep(key))) as Record<Key, Value>
}

/** Returns the record without one of its keys. With many keys, a rest pattern takes several times as long. */
export function without<Key extends string, Value>(record: ByKey<Key, Value>, key: Key): ByKey<Key, Value> {
  const rest = {} as Record<Key, Value>
  for (const other of keysOf(record)) if (other !== key) rest[other] = record[other]
  return rest
}

// Immutable maps with an entry for each member or round. A change shares all other entries, where a record would copy them.
import { OrderedMap } from 'immutable'

/** Iterates in the order of insertion, like a record, so that every replica sums in the same order. */
export type Table<Key extends string, Value> = OrderedMap<Key, Value>

export const tableOf = <Key extends string, Value>(entries?: Iterable<[Key, Value]>): Table<Key, Value> =>
  OrderedMap(entries)

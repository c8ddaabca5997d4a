// Carries the sources of a stream over to another mixture, in which each goes on where it stopped.

import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import type { Tokenizer } from '../tokenizers/tokenizer.js'
import type { FileList, ListedSource } from './file-list.js'
import { passageBytesOf } from './listed-sources.js'
import { firstPlaces, offsetIn, placesOfSources } from './shard-reader.js'

/** Whether a place means the same text in both. */
export function isSameSource(a: ListedSource, b: ListedSource): boolean {
  const keyOf = ({ files, growth, grain, ids }: ListedSource) => canonicalJson([files, growth, grain, ids])
  return keyOf(a) === keyOf(b)
}

/** Whether two sources have the same share, but for the digits that a message leaves out. */
export const isSameShare = (a: number, b: number): boolean => Math.abs(a / b - 1) < 1e-4

export interface ReadStream {
  readonly list: FileList
  readonly blockTokens: number
  readonly tokenizer: Tokenizer
  /** For each shard, the places of a cursor, and the tokens of the blocks that have been begun since. */
  readonly reading: readonly { readonly places?: readonly number[]; readonly tokens: number }[]
}

/** @returns the new list, which remembers the sources that it leaves out, and where each of its shards begins */
export function nextMixture({ list, blockTokens, tokenizer, reading }: ReadStream, next: FileList) {
  const byShard = reading.map(({ places = [], tokens }) =>
    placesOfSources(list.sources, places, blockTokens, tokens / blockTokens),
  )
  const known = list.sources
    .map((source, at) => ({
      ...source,
      passageBytes: passageBytesOf(source, blockTokens, tokenizer),
      places: byShard.map((places) => places[at]),
    }))
    .concat((list.dropped ?? []).map((source) => ({ ...source, passageBytes: source.passageBytes! })))
  const kept = next.sources.map((source) => known.find((one) => isSameSource(one, source)))
  const dropped = known.filter((source) => !kept.includes(source))
  const sources = next.sources.map((source, at) => ({
    ...source,
    passageBytes: kept[at]?.passageBytes,
    mostSkipped: kept[at] && Math.max(...kept[at].places.map(offsetIn)),
    isLate: kept[at] ? kept[at].isLate : (true as const),
  }))
  return {
    list: { ...next, sources, ...(dropped.length > 0 && { dropped }) } satisfies FileList,
    places: reading.map((_, shard) => kept.flatMap((source) => source?.places[shard] ?? firstPlaces)),
  }
}

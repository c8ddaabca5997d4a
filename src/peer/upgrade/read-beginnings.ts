// Keeps the next stage of a stored stream from reading its compressed files again. Every release reads those from their
// starts. Other files come in a new random order, and so repeat only by chance.

import { sum } from '../../base/statistics.js'
import { parseFileList } from '../../data/stream/file-list.js'
import { isReadInOrder, lengthOf, type Section, sectionsOf } from '../../data/stream/sections.js'
import { placesAfter } from '../../data/stream/shard-reader.js'

/**
 * For each shard, the places of a cursor behind the share of each file that has been read.
 *
 * @param all the estimated tokens of the dataset
 * @param read those of the shard that has come furthest
 */
export function afterReadBeginnings(fileList: Uint8Array, all: number, read: number): number[][] {
  const list = parseFileList(fileList)
  const lengths = list.sources.map((source) => sum(source.files.map((file) => lengthOf(file, source))))
  const bySource = list.sources.map((source, i) => {
    const share = (source.share * read * list.shards * sum(lengths)) / (all * lengths[i])
    const wasRead = ({ file, from }: Section) =>
      share < 1 && isReadInOrder(file) && file.access !== 'whole' && from < share * lengthOf(file, source)
    return sectionsOf(source, list).map((lanes) => placesAfter(lanes, wasRead))
  })
  return bySource[0].map((_, shard) => bySource.flatMap((shards) => shards[shard]))
}

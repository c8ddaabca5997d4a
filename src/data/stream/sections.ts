// Cuts the files of a source into sections, and deals them out to the shards.
//
// Any beginning of a shard is an even sample of the source, even if that is sorted. For that, the source is divided into
// lanes of equal length, which a shard reads in turns. Neighbouring sections go to different shards. Within a lane they
// come in random order, but in the same one for all lanes, so that the places that are read lie equally far apart.
//
// A compressed file can only be read from its start, so all that precedes a section is decompressed again. Its sections
// therefore come in order and grow geometrically, which keeps this extra work in proportion to the reading.

import { hash32, stream, uniform } from '../../base/random.js'
import { sum } from '../../base/statistics.js'
import type { FileList, ListedFile, ListedSource } from './file-list.js'

/** The documents that begin in a range of a file's places. */
export interface Section {
  readonly file: ListedFile
  readonly from: number
  /** Infinite for the last one, as the file may be longer than was thought. */
  readonly to: number
}

/** A prime, so that the lanes of equally long files begin at different places within them. */
export const lanes = 23

/** A large source has about this many sections, apart from those of small files. */
const usualSections = 2 ** 15
/** On the hub, each section takes a request. */
const sectionBytes = { local: 2 ** 16, hub: 2 ** 24, firstInOrder: 2 ** 20 }
/** A small source gets shorter sections than usual, to have this many in each lane of a shard. */
const sectionsPerLane = { local: 8, hub: 2 }
/** The most times its own length that precedes a section which is read from the file's start. */
const mostSkipped = 8

/** The length of a file in places, which is an estimate if it is compressed. */
export const lengthOf = ({ bytes, access, length }: ListedFile, { growth }: Pick<ListedSource, 'growth'>) =>
  length ?? (access === 'compressed' ? Math.ceil(bytes * growth) : bytes)

export const isReadInOrder = ({ access }: ListedFile): boolean => access !== 'bytes' && access !== 'unpacked'

type Source = Pick<ListedSource, 'files' | 'growth' | 'address' | 'grain'>

/** For each shard and lane, the sections in the order in which they are read. */
export function sectionsOf(source: Source, { seed, shards }: Omit<FileList, 'sources'>): Section[][][] {
  const total = sum(source.files.map((file) => lengthOf(file, source)))
  const place = source.address === undefined ? 'local' : 'hub'
  const short = total / shards / lanes / sectionsPerLane[place]
  const unit = Math.max(source.grain, total / usualSections, Math.min(sectionBytes[place], short))
  // With few files, a shard needs later sections of them at once, so the earlier ones have to be short.
  const { length: files } = source.files
  const first = Math.min(unit, sectionBytes.firstInOrder * Math.max(1, files / shards / 2))
  const skipped = Math.max(1, Math.min(256 / files, mostSkipped))

  const timed = Array.from({ length: shards }, () =>
    Array.from({ length: lanes }, (): (Section & { time: number })[] => []),
  )
  let [offset, rank] = [0, 0]
  for (const file of source.files) {
    const length = lengthOf(file, source)
    const isInOrder = isReadInOrder(file)
    const starts = isInOrder ? growingStarts(file, length, first, skipped) : equalStarts(length, unit)
    // Each cell of a lane has about one of the sections with which a shard can begin.
    const cells = Math.floor((isInOrder ? files : Math.max(files, total / unit)) / shards / lanes)
    for (const [turn, from] of starts.entries()) {
      const end = starts[turn + 1] ?? length
      const inLanes = (lanes * (offset + (isInOrder ? length : from + end) / 2)) / (total + 1)
      const shard = (rank + turn + hash32(seed, stream.sections)) % shards
      const chance = uniform(seed, stream.sections, shard, Math.floor((inLanes % 1) * cells))
      const time = isInOrder ? (from + chance * (end - from)) / Math.max(1, length) : chance
      const to = starts[turn + 1] ?? Number.POSITIVE_INFINITY
      timed[shard][Math.floor(inLanes)].push({ file, from, to, time })
    }
    rank += isInOrder ? 1 : starts.length
    offset += length
  }
  return timed.map((shard) => shard.map((lane) => lane.sort((a, b) => a.time - b.time)))
}

function equalStarts(length: number, unit: number): number[] {
  const count = Math.max(1, Math.round(length / unit))
  return Array.from({ length: count }, (_, i) => Math.floor((i * length) / count))
}

function growingStarts({ access }: ListedFile, length: number, first: number, skipped: number): number[] {
  const starts = [0]
  while (access !== 'whole') {
    const last = starts[starts.length - 1]
    const next = Math.ceil(last + Math.max(first, last / skipped))
    if (next >= length) break
    starts.push(next)
  }
  return starts
}

// Cuts the files of a source into sections, and deals them out to the shards in random order.
//
// Any beginning of a shard is a fair sample of the source. For that, each section gets a random time between 0 and 1,
// such that by the time t about the share t of every file has been read. Neighbouring sections of a file go to
// different shards.
//
// A compressed file can only be read from its start, so all that precedes a section is decompressed again. Its sections
// therefore come in order and grow geometrically, which keeps this extra work in proportion to the reading.

import { hash32, permute, stream, uniform } from '../../base/random.js'
import { sum } from '../../base/statistics.js'
import type { FileList, ListedFile, ListedSource } from './file-list.js'

/** The documents that begin in a range of a file's bytes. */
export interface Section {
  readonly file: ListedFile
  readonly from: number
  /** Infinite for the last one, as the file may be longer than was thought. */
  readonly to: number
  /** Set if it must not be rounded to whole row groups. */
  readonly isExact?: boolean
}

/** A large source has about this many sections, apart from those of small files. */
const usualSections = 2 ** 15
const sectionBytes = { usual: 2 ** 16, least: 2 ** 10, firstInOrder: 2 ** 20, ofRows: 2 ** 24 }
/** A small source gets shorter sections than usual, to have this many for each shard. The hub limits requests. */
const sectionsPerShard = { local: 256, hub: 32 }

/** How many times its own length may precede a section that is read from the file's start. On the hub, that is downloaded. */
const mostSkipped = { local: 8, hub: 3 }

/** The estimated length of a file, in the bytes that its sections count. */
export const lengthOf = ({ bytes, access }: ListedFile, { growth }: Pick<ListedSource, 'growth'>): number =>
  access === 'compressed' ? Math.ceil(bytes * growth) : bytes

type Source = Pick<ListedSource, 'files' | 'growth' | 'address'>

/**
 * All sections of a source in the order of their times, each with its shard.
 *
 * @param firstBytes the longest first section of a file that is read from its start
 */
export function sectionsOf(
  source: Source,
  { seed, shards }: Omit<FileList, 'sources'>,
  firstBytes = sectionBytes.firstInOrder,
): (Section & { shard: number })[] {
  const place = source.address === undefined ? 'local' : 'hub'
  const total = sum(source.files.map((file) => lengthOf(file, source)))
  const small = Math.max(sectionBytes.least, total / shards / sectionsPerShard[place])
  const unit = Math.max(total / usualSections, Math.min(sectionBytes.usual, small))
  // With few files, a fair sample needs finer sections.
  const skipped = Math.max(1, Math.min(512 / source.files.length, mostSkipped[place]))
  const bySize = source.files.toSorted((a, b) => b.bytes - a.bytes)
  const timed = bySize.flatMap((file, rank) => {
    const length = Math.max(1, lengthOf(file, source))
    const isInOrder = file.access !== 'bytes' && file.access !== 'rows'
    const starts = isInOrder
      ? growingStarts(file, length, Math.min(unit, firstBytes), skipped)
      : equalStarts(file, unit)
    const key = hash32(seed, stream.sections, rank)
    return starts.map((start, turn) => {
      const index = isInOrder ? turn : permute(turn, starts.length, key)
      const time = (start + uniform(key, turn) * ((starts[turn + 1] ?? length) - start)) / length
      const to = starts[index + 1] ?? Number.POSITIVE_INFINITY
      return { file, from: starts[index], to, shard: (rank + turn) % shards, time }
    })
  })
  return timed.sort((a, b) => a.time - b.time)
}

function equalStarts({ bytes, access }: ListedFile, unit: number): number[] {
  // Each section of a Parquet file has to read the footer and whole row groups.
  const each = access === 'rows' ? Math.max(unit, Math.min(bytes / 16, sectionBytes.ofRows)) : unit
  const count = Math.max(1, Math.round(bytes / each))
  return Array.from({ length: count }, (_, i) => Math.floor((i * bytes) / count))
}

/** @param skipped how many times its own length may precede a section */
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

/** The sections that each shard trains on, in order. */
export function sectionsByShard(source: ListedSource, list: FileList): readonly (readonly Section[])[] {
  const shards = Array.from({ length: list.shards }, (): Section[] => [])
  for (const section of sectionsOf(source, list).slice(source.heldOut)) shards[section.shard].push(section)
  return shards
}

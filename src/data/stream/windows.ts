// Samples a source through windows that lie equally far apart, so that a sorted one is seen as it is.

import pLimit from 'p-limit'
import { sum } from '../../base/statistics.js'
import type { FilePart } from '../formats/file-part.js'
import { countUpTo } from '../tokenizers/tokenize.js'
import type { ListedFile } from './file-list.js'
import { hashOf, type Piece } from './pieces.js'
import { isReadInOrder, lengthOf } from './sections.js'

/** A prime, so that the windows lie at different places within equally long files. */
export const windowCount = 37
const readAtOnce = 6
/** A window of tiny documents ends early, as each takes time. */
const mostPieces = 2 ** 13

/** How many bytes of text some places of a file have given. */
export interface Yield {
  readonly file: ListedFile
  readonly places: number
  readonly bytes: number
}

export interface Window {
  readonly pieces: readonly Piece[]
  readonly yields: readonly Yield[]
}

export interface Sampling {
  readonly files: readonly ListedFile[]
  readonly growth: number
  /** The places in each window, unless the source is too short for that. */
  readonly width: number
  /** A window goes on in the next file only while it has fewer bytes than this. */
  readonly enough: number
  /** Sampling is given up once a longer grain has been seen. */
  readonly longestGrain: number
  /** @returns false if the file is damaged */
  readonly read: (file: ListedFile, part: FilePart, take: (piece: Piece) => void) => Promise<boolean>
}

export const bytesIn = (pieces: readonly Piece[]): number => sum(pieces.map(({ bytes }) => bytes.length))

/** The `grain` is the longest way between two places at which a file could be entered. */
export async function windowsOf({ files, read, enough, longestGrain, ...source }: Sampling) {
  const offsets = [0]
  for (const file of files) offsets.push(offsets.at(-1)! + lengthOf(file, source))
  const stretch = offsets.at(-1)! / windowCount
  const width = Math.min(stretch, source.width)
  // The rest of a long Parquet page is only counted.
  const mostBytes = Math.max(source.width, 2 ** 20)
  let grain = 1

  async function windowIn(begin: number, end: number): Promise<Window> {
    const [pieces, yields] = [[] as Piece[], [] as Yield[]]
    const place = begin + Math.floor((stretch - width) / 2)
    let [left, bytes] = [Math.ceil(width), 0]
    const isOpen = () => pieces.length < mostPieces && grain <= longestGrain
    for (let i = countUpTo(offsets, place) - 1; offsets[i] < end && left > 0 && bytes < enough; i++) {
      if (i === files.length || !isOpen()) break
      const [file, before, within] = [files[i], bytes, Math.max(0, place - offsets[i])]
      // In a file that has to be read from its start, the windows move up to there.
      const isMoved = isReadInOrder(file) && stretch > 4 * width
      const from = isMoved ? Math.floor(within / stretch) * width : within
      let first: number | undefined
      let last = from
      const wants = (next: number) => {
        if (!isReadInOrder(file)) grain = Math.max(grain, next - last)
        last = next
        first ??= next
        return next - first < left && (isMoved || offsets[i] + next < end) && isOpen()
      }
      const isWhole = await read(file, { from, wants }, (piece) => {
        if (bytes < mostBytes) pieces.push({ ...piece, hash: hashOf(piece) })
        bytes += piece.bytes.length
      })
      const isLost = !isWhole && bytes === before
      const places = isLost ? Math.min(left, offsets[i + 1] - offsets[i] - within) : last - (first ?? last)
      yields.push({ file, places, bytes: bytes - before })
      left -= places
    }
    return { pieces, yields }
  }
  const borders = Array.from({ length: windowCount + 1 }, (_, i) => Math.round(i * stretch))
  const windows = await pLimit(readAtOnce).map(borders.slice(1), (end, i) => windowIn(borders[i], end))
  return { windows, grain, length: offsets.at(-1)!, width }
}

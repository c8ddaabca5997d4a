// Reads a file through once and caches its pieces, so that they can be read in any order. That is for files which cannot
// be entered at enough places to give an even sample, such as one large gzip file, a table, or a few books.
//
// The cached file has frames of compressed pieces, then their index, and then the place of that.

import { open } from 'node:fs/promises'
import { promisify } from 'node:util'
import { deflateRaw, inflateRawSync } from 'node:zlib'
import { Packr } from 'msgpackr'
import type { UserError } from '../../base/user-error.js'
import type { DataFile } from '../corpus/data-file.js'
import { dataError, isDamage, Outage } from '../data-error.js'
import { type FilePart, wholeFile } from '../formats/file-part.js'
import { countUpTo } from '../tokenizers/tokenize.js'
import type { ReadPieces } from './file-pieces.js'
import type { Piece, Pieces } from './pieces.js'

/** Opens a cached file for reading. If it is missing, `write` makes it first, at the given path. */
export type PieceCache = (file: DataFile, write: (path: string) => Promise<void>) => Promise<DataFile>

interface Index {
  /** Where each frame begins in the text and in the cached file, followed by the ends of both. */
  readonly places: number[]
  readonly offsets: number[]
  /** The first fault of the file. */
  damage?: Pick<UserError, 'message' | 'remedy'>
}

/** A short section needs a short frame, and a large file an index that fits into memory. */
const frames = { bytes: 2 ** 14, most: 2 ** 16, atOnce: 64 }
const packr = new Packr()
const deflate = promisify(deflateRaw)

async function writePieces(path: string, file: DataFile, pieces: Pieces): Promise<void> {
  const index: Index = { places: [0], offsets: [0] }
  const target = await open(path, 'w')
  try {
    let [frame, length]: [Piece[], number] = [[], 0]
    const packing: Promise<Buffer>[] = []
    const flush = async (atOnce = frames.atOnce) => {
      index.places.push(index.places.at(-1)! + length)
      packing.push(deflate(packr.pack(frame), { level: 1 }))
      ;[frame, length] = [[], 0]
      if (packing.length < atOnce) return
      const packed = await Promise.all(packing.splice(0))
      for (const bytes of packed) index.offsets.push(index.offsets.at(-1)! + bytes.length)
      await target.appendFile(Buffer.concat(packed))
    }
    try {
      for await (const piece of pieces) {
        frame.push(piece)
        length += piece.bytes.length
        if (length >= Math.max(frames.bytes, file.bytes / frames.most)) await flush()
      }
    } catch (error) {
      if (!isDamage(error)) throw error
      index.damage = { message: error.message, remedy: error.remedy }
    }
    await flush(1)
    await target.appendFile(packr.pack(index))
    await target.appendFile(new Uint8Array(Float64Array.of(index.offsets.at(-1)!).buffer))
    await target.sync()
  } finally {
    await target.close()
  }
}

export interface Unpacked {
  /** The bytes of its pieces, which its places count. */
  readonly length: number
  readonly damage?: UserError
  readonly piecesOf: (part: FilePart) => Pieces
}

/** @param progress receives the share of the file that has been read, and may throw to stop that */
export async function unpacked(
  file: DataFile,
  read: ReadPieces,
  cache: PieceCache,
  progress: (share: number) => void,
): Promise<Unpacked> {
  let done = 0
  /** An outage or a stop must not be cached, even if a parser takes it for a fault of the file. */
  let failure: Error | undefined
  const watched: DataFile = {
    ...file,
    isOptional: false,
    async read(start, end) {
      try {
        done += end - start
        progress(Math.min(1, done / file.bytes))
        return await file.read(start, end)
      } catch (error) {
        failure ??= isDamage(error) ? new Outage(error.message, error.remedy, error) : (error as Error)
        throw failure
      }
    },
  }
  const cached = await cache(file, async (path) => {
    await writePieces(path, file, read(watched, 'start', wholeFile))
    if (failure !== undefined) throw failure
  })
  progress(1)
  const end = cached.bytes - Float64Array.BYTES_PER_ELEMENT
  const [begin] = new Float64Array(new Uint8Array(await cached.read(end, cached.bytes)).buffer)
  const { places, offsets, damage }: Index = packr.unpack(await cached.read(begin, end))
  const length = places.at(-1)!
  async function* piecesOf({ from, wants }: FilePart): Pieces {
    for (let frame = countUpTo(places, from) - 1; frame < places.length - 1; frame++) {
      let place = places[frame]
      for (const piece of packr.unpack(
        inflateRawSync(await cached.read(offsets[frame], offsets[frame + 1])),
      )) {
        if (place >= from && !wants(place)) return
        if (place >= from) yield piece
        place += piece.bytes.length
      }
    }
    wants(length)
  }
  return { length, piecesOf, ...(damage && { damage: dataError(damage.message, damage.remedy) }) }
}

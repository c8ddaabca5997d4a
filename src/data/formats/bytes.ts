// Streams the bytes of a file, decompressed if it is gzip or zstd.
import { pipeline, Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import type { DataFile } from '../corpus/data-file.js'
import { brokenPacking } from '../data-error.js'
import { unpackedZstd } from './zstd.js'

export type ByteStream = AsyncGenerator<Uint8Array, void, undefined>

/** Large enough for a big corpus to take few turns of the event loop. */
const pieceBytes = 2 ** 20

/** Whether a file is compressed, judging by its name alone. */
export const isCompressed = (name: string): boolean => /\.(gz|zstd?)$/i.test(name)

/** The name without the extension for compression. */
export const decompressedName = (name: string): string => name.replace(/\.(gz|zstd?)$/i, '')

/** Judges by the first bytes of a file, as its extension may be missing. A zstd file may begin with a frame to skip. */
export function compressionOf(head: Uint8Array): 'gzip' | 'zstd' | null {
  const magic = Buffer.from(head.subarray(0, 4)).toString('hex')
  return magic.startsWith('1f8b') ? 'gzip' : /28b52ffd|5.2a4d18/.test(magic) ? 'zstd' : null
}

/**
 * Streams a file. A compressed one may have several members.
 *
 * @throws UserError if its compressed data is damaged
 */
export const openBytes = (file: DataFile): ByteStream =>
  file.stream?.() ?? decompressed(file.name, piecesOf(file))

/** Passes on the bytes of a file, decompressed if they are compressed. */
export async function* decompressed(name: string, pieces: ByteStream, chunkSize = pieceBytes): ByteStream {
  const first = await pieces.next()
  if (first.done === true) return
  const all = continued(first.value, pieces)
  const packing = compressionOf(first.value)
  if (packing === null) yield* all
  else yield* packing === 'gzip' ? gunzipped(name, all, chunkSize) : unpackedZstd(name, all, chunkSize)
}

export async function* streamOf(bytes: Uint8Array): ByteStream {
  yield bytes
}

/** Puts the first piece of a stream back in front of the rest. */
export async function* continued(first: Uint8Array, rest: ByteStream): ByteStream {
  yield first
  yield* rest
}

async function* piecesOf({ bytes, read }: DataFile): ByteStream {
  for (let start = 0; start < bytes; start += pieceBytes)
    yield await read(start, Math.min(bytes, start + pieceBytes))
}

async function* gunzipped(name: string, bytes: ByteStream, chunkSize: number): ByteStream {
  const packed = Readable.from(bytes, { objectMode: false })
  // Input that is taken in advance may be a download that nobody needs.
  const options = { chunkSize, writableHighWaterMark: 1 }
  // The error surfaces where the result is read; the callback keeps it from being thrown a second time.
  const unpacked = pipeline(packed, createGunzip(options), () => {})
  try {
    yield* unpacked
  } catch (error) {
    if (!isZlibError(error)) throw error
    // How much is still buffered depends on the reader's pace, so dropping it would give each machine another text.
    while (unpacked.readableLength > 0) yield unpacked.read()
    throw brokenPacking(name, 'gzip', (error as Error).message)
  }
}

const isZlibError = (error: unknown): boolean =>
  error instanceof Error && 'code' in error && String(error.code).startsWith('Z_')

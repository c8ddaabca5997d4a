// Streams the bytes of a file, decompressed if it is gzip or zstd.
import { pipeline, Readable } from 'node:stream'
import { createGunzip } from 'node:zlib'
import { Decompress } from 'fzstd'
import type { DataFile } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'

export type ByteStream = AsyncGenerator<Uint8Array, void, undefined>

/** Large enough for a big corpus to take few turns of the event loop. */
const pieceBytes = 2 ** 20

/** Whether a file is compressed, judging by its name alone. */
export const isCompressed = (name: string): boolean => /\.(gz|zst)$/i.test(name)

/** The name without the extension for compression. */
export const decompressedName = (name: string): string => name.replace(/\.(gz|zst)$/i, '')

/** The first bytes of compressed files, which are recognised even if the extension is missing. */
const packings = { gzip: [0x1f, 0x8b], zstd: [0x28, 0xb5, 0x2f, 0xfd] } as const
type Packing = keyof typeof packings

/** Judges by the first bytes of a file. */
export function compressionOf(head: Uint8Array): Packing | null {
  const found = Object.entries(packings).find(([, magic]) => magic.every((byte, i) => head[i] === byte))
  return (found?.[0] as Packing | undefined) ?? null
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
  else yield* packing === 'gzip' ? gunzipped(name, all, chunkSize) : unpackedZstd(name, all)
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
  // The error surfaces where the result is read; the callback keeps it from being thrown a second time.
  const unpacked = pipeline(packed, createGunzip({ chunkSize }), () => {})
  try {
    yield* unpacked
  } catch (error) {
    throw isZlibError(error) ? broken(name, 'gzip', error as Error) : error
  }
}

const isZlibError = (error: unknown): boolean =>
  error instanceof Error && 'code' in error && String(error.code).startsWith('Z_')

/** Uses a package, because Node supports zstd only from version 22.15. */
async function* unpackedZstd(name: string, bytes: ByteStream): ByteStream {
  let unpacked: Uint8Array[] = []
  const stream = new Decompress((piece) => unpacked.push(piece.slice()))
  const push = (piece: Uint8Array, isLast: boolean): Uint8Array[] => {
    unpacked = []
    try {
      stream.push(piece, isLast)
    } catch (error) {
      throw broken(name, 'zstd', error as Error)
    }
    return unpacked
  }
  for await (const piece of bytes) yield* push(piece, false)
  yield* push(new Uint8Array(0), true)
}

const broken = (name: string, format: 'gzip' | 'zstd', cause: Error): Error =>
  dataError(
    `${name} is not a complete ${format} file: ${cause.message}`,
    `download the file again (${format} -t checks it), or unpack it`,
    cause,
  )

// Reads and updates a checkpoint file in place, so that a large model is neither loaded into memory nor written twice.

import { type FileHandle, open } from 'node:fs/promises'
import { vectorIn } from '../../base/node/file-vector.js'
import type { Vector } from '../../base/vectors.js'
import { writeAll } from '../store/atomic.js'
import { type Content, contentOf, headerLength, SafetensorsError } from '../store/safetensors.js'
import { piecesOf, readAll, readBetween } from '../store/safetensors-file.js'
import { errorCode, storeError } from '../store/store-error.js'

/** A safetensors file begins with the length of its header. */
const lengthBytes = 8
const pieceBytes = 4 * 2 ** 20

/** The width of a loss in the metadata, which is the length of the longest number in JSON. */
const lossWidth = 25

/** Formats a loss at a fixed width, so that any other loss can later overwrite it in place. */
export const lossText = (loss: number | null): string => JSON.stringify(loss).padEnd(lossWidth)

/** Opens a checkpoint's tensor data, which are the bytes of theta in order. Returns null if there is no checkpoint. */
export function openTheta(path: string): Promise<(Content & { close(): void }) | null> {
  return withCheckpointFile(path, 'r', async (handle, dataOffset, size) => ({
    bytes: size - dataOffset,
    read: (start, end) => readBetween(handle, dataOffset + start, dataOffset + end),
    close: () => void handle.close(),
  }))
}

/** Returns a checkpoint's parameters as a file-backed vector that any thread can read, or null if there is none. */
export function checkpointVector(path: string): Promise<Vector | null> {
  return withCheckpointFile(path, 'r', async (handle, position, size) => {
    await handle.close()
    return vectorIn({ file: path, position, length: (size - position) / Float32Array.BYTES_PER_ELEMENT })
  })
}

/**
 * Whether a checkpoint has exactly these parameters. Its version number is no proof, as a recovery may reuse numbers.
 */
export async function holdsTheta(path: string, theta: Vector): Promise<boolean> {
  const content = await openTheta(path)
  if (content === null) return false
  try {
    const own = contentOf(theta)
    if (content.bytes !== own.bytes) return false
    let start = 0
    for await (const piece of piecesOf(own, pieceBytes)) {
      if (Buffer.compare(piece, await content.read(start, start + piece.length)) !== 0) return false
      start += piece.length
    }
    return true
  } finally {
    content.close()
  }
}

/**
 * Writes losses into the header of an existing checkpoint. A loss of null leaves the stored value unchanged.
 *
 * @returns false if the file is missing, or its header has no fixed-width fields for them
 */
export async function writeLossesInPlace(
  path: string,
  losses: { readonly loss: number | null; readonly firstLoss: number | null },
): Promise<boolean> {
  const isUpdated = await withCheckpointFile(path, 'r+', async (handle, dataOffset) => {
    const header = Buffer.alloc(dataOffset)
    await readAll(handle, header, 0)
    const text = header.toString('latin1')
    const fields = Object.entries(losses).map(([key, loss]) => {
      const found = new RegExp(`"${key}":"[^"]{${lossWidth}}"`).exec(text)
      return { loss, at: found === null ? null : found.index + `"${key}":"`.length }
    })
    for (const { loss, at } of fields)
      if (loss !== null && at !== null) await writeAll(handle, Buffer.from(lossText(loss)), at)
    await handle.close()
    return fields.every(({ at }) => at !== null)
  })
  return isUpdated ?? false
}

/**
 * Opens a checkpoint and calls `use` with it. Returns null if the file is missing or is not a safetensors file.
 *
 * @param use receives the offset of the tensor data, and is responsible for closing the file unless it throws
 * @throws StoreError
 */
async function withCheckpointFile<Result>(
  path: string,
  flags: 'r' | 'r+',
  use: (handle: FileHandle, dataOffset: number, size: number) => Promise<Result>,
): Promise<Result | null> {
  let handle: FileHandle | undefined
  try {
    handle = await open(path, flags)
    const { size } = await handle.stat()
    const start = new Uint8Array(lengthBytes)
    await readAll(handle, start, 0)
    return await use(handle, lengthBytes + headerLength(start, size), size)
  } catch (error) {
    await handle?.close()
    if (errorCode(error) === 'ENOENT' || error instanceof SafetensorsError) return null
    throw storeError(flags === 'r' ? 'read' : 'write', path, error)
  }
}

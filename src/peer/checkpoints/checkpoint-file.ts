// Uses a checkpoint where it is on disk, so that a large one is neither held in memory nor written twice.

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

/** As wide as the longest number in JSON. */
const lossWidth = 25

/** A loss in the metadata, with room for any other. */
export const lossText = (loss: number | null): string => JSON.stringify(loss).padEnd(lossWidth)

/** The bytes of a checkpoint's theta, which its tensors are in order; null if there is no such file. */
export function openTheta(path: string): Promise<(Content & { close(): void }) | null> {
  return opened(path, 'r', async (handle, first, size) => ({
    bytes: size - first,
    read: (start, end) => readBetween(handle, first + start, first + end),
    close: () => void handle.close(),
  }))
}

/** Like `openTheta`, as a vector that any thread can read. */
export function thetaIn(path: string): Promise<Vector | null> {
  return opened(path, 'r', async (handle, position, size) => {
    await handle.close()
    return vectorIn({ file: path, position, length: (size - position) / Float32Array.BYTES_PER_ELEMENT })
  })
}

/** Whether a checkpoint has exactly these parameters. After a recovery, a version's number may stand for others. */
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
 * Fills in losses that became known after a checkpoint was written; null leaves one as it is.
 *
 * @returns false if there is no such file, or it has no room for them because an earlier skein wrote it
 */
export async function noteLosses(
  path: string,
  losses: { readonly loss: number | null; readonly firstLoss: number | null },
): Promise<boolean> {
  const noted = await opened(path, 'r+', async (handle, first) => {
    const header = Buffer.alloc(first)
    await readAll(handle, header, 0)
    const text = header.toString('latin1')
    const places = Object.entries(losses).map(([key, loss]) => {
      const found = new RegExp(`"${key}":"[^"]{${lossWidth}}"`).exec(text)
      return { loss, at: found === null ? null : found.index + `"${key}":"`.length }
    })
    for (const { loss, at } of places)
      if (loss !== null && at !== null) await writeAll(handle, Buffer.from(lossText(loss)), at)
    await handle.close()
    return places.every(({ at }) => at !== null)
  })
  return noted ?? false
}

/**
 * Null if the file is missing or no checkpoint.
 *
 * @param use gets the position of the first tensor, and has to close the file unless it throws
 * @throws StoreError
 */
async function opened<Result>(
  path: string,
  flags: 'r' | 'r+',
  use: (handle: FileHandle, first: number, size: number) => Promise<Result>,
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

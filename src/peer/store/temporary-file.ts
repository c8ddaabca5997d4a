// Room for content that is too large for memory, in a file that is gone once it is closed or the process ends.
import { close, closeSync, ftruncateSync, openSync, read, rmSync, writeSync } from 'node:fs'
import { promisify } from 'node:util'
import type { FetchedFile } from '../../protocol/ports/mesh.js'
import { storeError } from './store-error.js'

const readAt = promisify(read)
let made = 0

/** Creates a file of zeros without a name. @returns its descriptor. @throws StoreError */
export function openTemporary(path: string, bytes: number): number {
  let descriptor: number | undefined
  try {
    descriptor = openSync(path, 'w+')
    try {
      rmSync(path)
    } catch {
      // Some systems cannot remove an open file; the next use of the path overwrites it.
    }
    ftruncateSync(descriptor, bytes)
    return descriptor
  } catch (error) {
    if (descriptor !== undefined) closeSync(descriptor)
    throw storeError('write', path, error)
  }
}

/** @param path how the file's name begins. @throws StoreError */
export function temporaryFile(path: string, bytes: number) {
  const own = `${path}-${made++}`
  const descriptor = openTemporary(own, bytes)
  const content: FetchedFile = {
    bytes,
    descriptor,
    read: async (start, end) => {
      const piece = new Uint8Array(end - start)
      for (let done = 0; done < piece.length; ) {
        const { bytesRead } = await readAt(descriptor, piece, done, piece.length - done, start + done)
        if (bytesRead === 0) throw new Error(`${own} ends at byte ${start + done}`)
        done += bytesRead
      }
      return piece
    },
    close: () => close(descriptor, () => {}),
  }
  const write = (piece: Uint8Array, at: number): void => {
    try {
      for (let done = 0; done < piece.length; )
        done += writeSync(descriptor, piece, done, piece.length - done, at + done)
    } catch (error) {
      throw storeError('write', own, error)
    }
  }
  return { content, write }
}

// Room for content that is too large for memory, in a file that is gone once it is closed or the process ends.
import { close, closeSync, ftruncateSync, openSync, rmSync } from 'node:fs'
import { contentIn } from '../../base/node/file-vector.js'
import type { FetchedFile } from '../../protocol/ports/mesh.js'
import { storeError } from './store-error.js'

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
  const file = contentIn(descriptor, bytes)
  const content: FetchedFile = {
    bytes,
    descriptor,
    read: file.read,
    close: () => close(descriptor, () => {}),
  }
  const write = (piece: Uint8Array, at: number): void => {
    try {
      file.write(piece, at)
    } catch (error) {
      throw storeError('write', own, error)
    }
  }
  return { content, write }
}

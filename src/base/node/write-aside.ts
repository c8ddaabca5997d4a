// Writes a file under a temporary name and then renames it, so that nobody ever reads half of it.
import { rename, rm } from 'node:fs/promises'
import { retryIfLocked } from './retry-if-locked.js'
import { temporaryName } from './temporary-names.js'

const beingWritten = new Set<string>()

/** A name beside `path` that no other writer uses. Threads share their pid, so a counter would not keep them apart. */
export const temporaryPath = (path: string): string =>
  temporaryName(path, crypto.getRandomValues(new Uint32Array(1))[0])

export const isWrittenHere = (temporary: string): boolean => beingWritten.has(temporary)

export const moveFile = (from: string, to: string): Promise<void> => retryIfLocked(() => rename(from, to))

/** @param write fills the temporary file and calls `publish`, with another name if its content decides that */
export async function writeAside<Result>(
  path: string,
  write: (temporary: string, publish: (name?: string) => Promise<void>) => Promise<Result>,
): Promise<Result> {
  const temporary = temporaryPath(path)
  beingWritten.add(temporary)
  try {
    return await write(temporary, (name = path) => moveFile(temporary, name))
  } finally {
    // On a full disk even this may fail; the next sweep then removes the file.
    await retryIfLocked(() => rm(temporary, { force: true })).catch(() => {})
    beingWritten.delete(temporary)
  }
}

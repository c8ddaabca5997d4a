// Stores downloads on disk atomically, even if two processes fetch the same file.
import { randomUUID } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { link, mkdir, realpath, rename, rm, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { privateFolder } from '../../base/node/owner-only.js'
import { retryIfLocked } from '../../base/node/retry-if-locked.js'
import { UserError } from '../../base/user-error.js'

/** @throws UserError if it cannot be stored */
export async function writeToCache(
  path: string,
  content: string | Uint8Array | AsyncIterable<Uint8Array>,
): Promise<void> {
  const partial = `${path}.${randomUUID()}`
  try {
    await mkdir(dirname(path), { recursive: true, mode: privateFolder })
    await writeFile(partial, content)
    await retryIfLocked(() => rename(partial, path))
  } catch (cause) {
    await rm(partial, { force: true }).catch(() => {})
    // Errors of the download itself are passed on.
    if (cause instanceof UserError) throw cause
    throw new UserError(
      'storage',
      `downloads cannot be stored in ${dirname(path)}: ${(cause as Error).message}`,
      'free some space there, or set XDG_CACHE_HOME to another folder',
      { cause },
    )
  }
}

/** Stores a file that is on this machine already: as a hard link, which takes no space, or else as a copy. */
export async function copyToCache(path: string, original: string): Promise<void> {
  try {
    await mkdir(dirname(path), { recursive: true, mode: privateFolder })
    await link(await realpath(original), path)
  } catch {
    await writeToCache(path, createReadStream(original))
  }
}

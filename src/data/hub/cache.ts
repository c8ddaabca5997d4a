// Stores downloads on disk atomically, even if two processes fetch the same file.
import { createReadStream } from 'node:fs'
import { link, mkdir, realpath, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { privateFolder } from '../../base/node/owner-only.js'
import { writeAside } from '../../base/node/write-aside.js'
import { UserError } from '../../base/user-error.js'

/** @throws UserError if it cannot be stored */
export async function writeToCache(
  path: string,
  content: string | Uint8Array | AsyncIterable<Uint8Array>,
): Promise<void> {
  try {
    await mkdir(dirname(path), { recursive: true, mode: privateFolder })
    await writeAside(path, (temporary, publish) => writeFile(temporary, content).then(() => publish()))
  } catch (cause) {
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

// Atomic file writes: write to a temporary file, fsync it, rename it into place, then fsync the folder.

import { type FileHandle, link, open, readdir, rm, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { privateFile } from '../../base/node/owner-only.js'
import { isRunning, pidScope } from '../../base/node/process-identity.js'
import { type Writer, writerOf } from '../../base/node/temporary-names.js'
import { isWrittenHere, writeAside } from '../../base/node/write-aside.js'
import { checkFence } from './fence.js'
import { errorCode, failedTo, storeError } from './store-error.js'

/** Maximum bytes per write. The system's limit is 2 GiB; smaller pieces let other writes in between. */
const pieceBytes = 16 * 2 ** 20
const minHoleBytes = 2 ** 20
/** The mode of a file that is made for the user, and that only the umask restricts. */
export const usualMode = 0o666
/** Another machine's file is abandoned once it has not changed for this long. Syncing gigabytes can take minutes. */
const abandonedMs = 15 * 60_000

type Pieces = Iterable<Uint8Array> | AsyncIterable<Uint8Array>

/**
 * Creates a file or replaces its content with the given pieces, in order. Once the promise resolves the file
 * is durable; if it rejects, the old content, if any, is untouched.
 *
 * @throws StoreError
 */
export async function writeFileAtomically(path: string, pieces: Pieces, mode = privateFile): Promise<void> {
  await writeDurably(path, pieces, mode)
}

/**
 * Creates a durable, complete file. If there is one already, changes nothing and returns false.
 *
 * @throws StoreError
 */
export async function createFileOnce(path: string, bytes: Uint8Array): Promise<boolean> {
  let created = true
  await writeDurably(path, [bytes], privateFile, (temporary) =>
    link(temporary, path).catch((error) => {
      if (errorCode(error) !== 'EEXIST') throw error
      created = false
    }),
  )
  return created
}

const writeDurably = (
  path: string,
  pieces: Pieces,
  mode: number,
  place?: (temporary: string) => Promise<void>,
): Promise<void> =>
  writeAside(path, async (temporary, publish) => {
    const handle = await open(temporary, 'wx', mode)
    try {
      await writeSparse(handle, pieces)
      await handle.sync()
    } finally {
      await handle.close()
    }
    await checkFence(path)
    await (place?.(temporary) ?? publish())
    await syncFolder(dirname(path))
  }).catch(failedTo('write', path))

/** Leaves holes for large pieces of zeros, such as an outer optimizer's empty buffer, which then take no room. */
async function writeSparse(handle: FileHandle, pieces: Pieces): Promise<void> {
  let [position, written] = [0, 0]
  for await (const piece of pieces) {
    const start = position
    position += piece.length
    if (piece.length >= minHoleBytes && isZeros(piece)) continue
    await writeAll(handle, piece, start)
    written = position
  }
  if (written < position) await handle.truncate(position)
}

/** Each byte equals the next, which is much faster to compare than to loop over. */
export const isZeros = (bytes: Uint8Array): boolean =>
  bytes[0] === 0 && Buffer.compare(bytes.subarray(1), bytes.subarray(0, -1)) === 0

/** Writes all bytes, at the handle's current position or starting at `position`. */
export async function writeAll(handle: FileHandle, bytes: Uint8Array, position?: number): Promise<void> {
  let done = 0
  while (done < bytes.length) {
    const length = Math.min(pieceBytes, bytes.length - done)
    const { bytesWritten } = await handle.write(
      bytes,
      done,
      length,
      position === undefined ? null : position + done,
    )
    done += bytesWritten
  }
}

/** Makes renames and removals in a folder durable. */
async function syncFolder(folder: string): Promise<void> {
  // Windows has no folder handles to fsync; its file system journals renames.
  if (process.platform === 'win32') return
  await using handle = await open(folder, 'r')
  await handle.sync()
}

/**
 * Removes temporary files that killed writers left in a folder, but not those of running ones.
 *
 * @param prefix how their names begin, for a folder that has files of the user too
 * @throws StoreError
 */
export async function sweepTemporary(folder: string, prefix = ''): Promise<void> {
  try {
    for (const name of await readdir(folder)) {
      const writer = name.startsWith(prefix) ? writerOf(name) : null
      const path = join(folder, name)
      if (writer !== null && !(await isBeingWritten(path, writer)))
        await rm(path, { force: true, recursive: true })
    }
  } catch (error) {
    throw storeError('clean', folder, error)
  }
}

async function isBeingWritten(path: string, { scope, pid }: Writer): Promise<boolean> {
  // An earlier process may have had this one's pid, so this process checks its own list of files.
  if (scope === pidScope()) return pid === process.pid ? isWrittenHere(path) : isRunning(pid)
  const found = await stat(path).catch(() => null)
  return found === null || Date.now() - found.mtimeMs < abandonedMs
}

// Checks a base against its hash. That takes seconds for each gigabyte, and every peer, `sample` and question on the live
// page needs the base. So a machine remembers for a while that a large file has passed.
import type { BigIntStats } from 'node:fs'
import { readFile, stat, utimes } from 'node:fs/promises'
import { isContentAt } from '../../base/node/content-name.js'
import { skeinCache } from '../../base/node/user-cache.js'
import { writeToCache } from '../../data/hub/cache.js'
import type { FrozenBase } from '../../protocol/swarmfile/base-model.js'

/** Smaller files are hashed every time. */
const LARGE_BYTES = 2 ** 26
/** A failing disk changes no dates, so even an untouched file is hashed again after a day. */
const TRUSTED_MS = 24 * 3600_000
/** Some file systems round their dates to this. A second write within that time would go unnoticed. */
const DATE_RESOLUTION_MS = 2_000

/** @param hasContent hashes the file; a parameter, like the time, for tests */
export async function isIntact(
  path: string,
  { content, bytes }: FrozenBase,
  now = Date.now(),
  hasContent = isContentAt,
): Promise<boolean> {
  const file = bytes < LARGE_BYTES ? null : await stat(path, { bigint: true }).catch(() => null)
  if (file === null) return hasContent(path, content, bytes)
  const [passed, passedAt] = (await readFile(noteOf(content), 'utf8').catch(() => '')).split(' ')
  if (passed === stampOf(file) && Math.abs(now - Number(passedAt)) < TRUSTED_MS) return true
  if (!(await hasContent(path, content, bytes))) return false
  if (now - Number(file.ctimeMs) > DATE_RESOLUTION_MS) await remember(content, file, now)
  return true
}

/** Saves hashing a file again that was hashed while it was written. */
export async function markIntact(path: string, { content, bytes }: FrozenBase): Promise<void> {
  if (bytes < LARGE_BYTES) return
  // With an earlier date, even a write that follows at once changes the stamp.
  const earlier = new Date(Date.now() - 2 * DATE_RESOLUTION_MS)
  const file = await utimes(path, earlier, earlier)
    .then(() => stat(path, { bigint: true }))
    .catch(() => null)
  if (file !== null) await remember(content, file, Date.now())
}

const noteOf = (content: string): string => skeinCache(process.env, 'verified', content)

const stampOf = (file: BigIntStats): string =>
  [file.dev, file.ino, file.size, file.mtimeNs, file.ctimeNs].join()

/** Stores that a file was found intact. With a cache that is full or read-only, the file is hashed again next time. */
const remember = (content: string, file: BigIntStats, now: number): Promise<void> =>
  writeToCache(noteOf(content), `${stampOf(file)} ${now}`).catch(() => {})

// Refuses a model that is too large for the disk, before the run depends on this peer.
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { gigabytes } from '../../base/gigabytes.js'
import { UserError } from '../../base/user-error.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { spaceIn, storedBy } from '../doctor/disk.js'
import type { Reporter } from '../reporter.js'

/**
 * A short run or a mere worker needs far less than the upper bound, so only a disk without room for one version
 * and the next is refused.
 *
 * @param room the bytes that the folder can grow to
 * @returns a warning if the disk may fill up later
 * @throws UserError
 */
export function judgeDisk(run: RunConfig, parameters: number, folder: string, room: number): string | null {
  const most = storedBy(run, parameters).reduce((sum, { bytes }) => sum + bytes, 0)
  if (most <= room) return null
  const least = 2 * Float32Array.BYTES_PER_ELEMENT * parameters
  const what = `${folder} has room for ${gigabytes(room)}, but this model takes between ${gigabytes(least)} and ${gigabytes(most)} there`
  const remedy = 'free some space, or choose a folder on a larger disk with --out'
  if (room < least) throw new UserError('storage', what, remedy)
  return `The disk may fill up: ${what}; ${remedy}.`
}

/** @throws UserError */
export async function checkCapacity(
  run: RunConfig,
  parameters: number,
  folder: string,
  reporter: Pick<Reporter, 'warn'>,
): Promise<void> {
  const warning = judgeDisk(run, parameters, folder, await roomIn(folder))
  if (warning !== null) reporter.warn(warning)
}

/** The bytes that a folder can grow to. @throws UserError if it cannot be written */
export async function roomIn(folder: string): Promise<number> {
  const space = await spaceIn(folder)
  if ('remedy' in space) throw new UserError('storage', space.what, space.remedy)
  // A resumed run has written much of what it needs already.
  return space.freeBytes + (await bytesIn(folder))
}

/** Other peers of this machine may remove files meanwhile. */
export async function bytesIn(folder: string): Promise<number> {
  let bytes = 0
  for (const name of await readdir(folder, { recursive: true }).catch(() => []))
    bytes += 512 * ((await stat(join(folder, name)).catch(() => null))?.blocks ?? 0)
  return bytes
}

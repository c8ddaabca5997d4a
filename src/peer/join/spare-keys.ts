// Lets a machine try a ticket with limited uses again, if its first attempt ended before it had joined.
//
// A use belongs to a key, and is taken before the first download. The next attempt usually has another folder and name,
// so the key waits beside the run folders. It is always moved, never copied, so two peers cannot both get it.

import { existsSync } from 'node:fs'
import { mkdir, readdir, rename, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { PeerId } from '../../base/ids.js'
import type { PeerOptions } from '../options/peer-options.js'
import type { PeerDisk } from '../state/peer-disk.js'
import { spareKeysBeside } from '../store/run-paths.js'

/** Where spare keys are kept; null if a new key would do as well. A machine that stays keeps its folder anyway. */
function spareKeysOf({ folder, invitation, checkedStage }: PeerOptions): string | null {
  const last = invitation?.chain.at(-1)
  return last?.limits?.uses === undefined || checkedStage !== undefined
    ? null
    : spareKeysBeside(folder, last.holder)
}

/** Gives a peer that has no key the one of an earlier attempt. Returns whether there was one. */
export async function takeSpareKey(options: PeerOptions, { paths }: PeerDisk): Promise<boolean> {
  const folder = spareKeysOf(options)
  if (folder === null) return false
  for (const name of existsSync(paths.key) ? [] : await readdir(folder).catch(() => [])) {
    // Another peer may be faster.
    await rename(join(folder, name), paths.key).catch(() => {})
    if (!existsSync(paths.key)) continue
    // This fails if there are more keys.
    await rmdir(folder).catch(() => {})
    return true
  }
  return false
}

/** Sets a peer's key aside for the next attempt, unless the peer has joined and can be resumed. */
export async function leaveSpareKey(options: PeerOptions, disk: PeerDisk, self: PeerId): Promise<void> {
  const folder = spareKeysOf(options)
  if (folder === null || existsSync(disk.run.genesis) || (await disk.owner()) !== null) return
  await mkdir(folder, { recursive: true })
  await rename(disk.paths.key, join(folder, self))
}

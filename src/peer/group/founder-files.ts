// What a founder stores about its group. Between runs nobody can write to a ledger, so revocations wait in a file.

import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import * as z from 'zod'
import type { PeerId } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { whyNoGroup } from '../../protocol/swarmfile/stages.js'
import { peerIdSchema, text } from '../../protocol/wire/fields.js'
import { createFileOnce, writeFileAtomically } from '../store/atomic.js'
import { waitForLock } from '../store/folder-lock.js'
import { groupPaths } from '../store/run-paths.js'
import { StoreError } from '../store/store-error.js'

type Revoked = LedgerState['revoked']

const fileSchema = z.object({ revoked: z.record(peerIdSchema, text) })
const fileOf = (revoked: Revoked): Uint8Array => new TextEncoder().encode(JSON.stringify({ revoked }))

/** Whether a group ticket was issued in this folder. */
export const hasGroup = (folder: string): boolean => existsSync(groupPaths(folder).revoked)

export async function markGroup(folder: string): Promise<void> {
  await createFileOnce(groupPaths(folder).revoked, fileOf({}))
}

/** The reasons, by peer or invitation. @throws StoreError */
export async function revokedBetweenRuns(folder: string): Promise<Revoked> {
  if (!hasGroup(folder)) return {}
  const path = groupPaths(folder).revoked
  try {
    return fileSchema.parse(JSON.parse(await readFile(path, 'utf8'))).revoked
  } catch {
    throw new StoreError(
      path,
      `${path} cannot be read, so it is unknown who was revoked since the last run`,
      'restore it from a backup, or replace its content with {"revoked":{}} and revoke them again',
    )
  }
}

export async function revokeBetweenRuns(folder: string, who: PeerId, reason: string): Promise<void> {
  if (!text.safeParse(reason).success)
    throw new UserError('usage', '--reason is too long for the ledger', 'give a shorter one')
  const path = groupPaths(folder).revoked
  const release = await waitForLock(`${path}.lock`)
  try {
    await writeFileAtomically(path, [fileOf({ ...(await revokedBetweenRuns(folder)), [who]: reason })])
  } finally {
    await release()
  }
}

/** @throws UserError if a group cannot take part in the run */
export function checkGroupRun(run: RunConfig, option: '--group' | '--offer'): void {
  const why = whyNoGroup(run)
  if (why === null) return
  throw new UserError(
    'usage',
    `${option}: a group cannot take part in this run, because ${why}`,
    `leave out ${option}, and give your friends an ordinary ticket`,
  )
}

// Keeps revocations in a peer's folder, so that they hold from the first connection after a restart, even without a leader.

import * as z from 'zod'
import { keysOf } from '../../base/records.js'
import { type Revocation, revocationSchema } from '../../protocol/wire/fields.js'
import { revokedBetweenRuns } from '../group/founder-files.js'
import type { PeerDisk } from '../state/peer-disk.js'
import { replaceFile } from '../status/replace-file.js'
import { loadContacts } from './contacts.js'
import { Revocations } from './revocations.js'
import { readIfThere } from './stored-membership.js'

/** @param continues whether the folder's files belong to the run that this peer is about to enter */
export async function openRevocations(
  { paths, run }: PeerDisk,
  continues: boolean,
  warn: (message: string) => void,
): Promise<Revocations> {
  const revocations = new Revocations((all) => replaceFile(paths.revoked, JSON.stringify(all)))
  if (!continues) return revocations
  // These are not in the ledger yet. A replica among them is left to the leader, whose election may need its vote.
  const replicas = (await loadContacts(paths.contacts)).map(({ peer }) => peer)
  const byFounder = keysOf(await revokedBetweenRuns(run.root)).flatMap((who) =>
    replicas.includes(who) ? [] : { who },
  )
  revocations.add([...(await load(paths.revoked, warn)), ...byFounder])
  return revocations
}

async function load(path: string, warn: (message: string) => void): Promise<readonly Revocation[]> {
  const bytes = await readIfThere(path)
  try {
    return bytes === null ? [] : z.array(revocationSchema).parse(JSON.parse(new TextDecoder().decode(bytes)))
  } catch {
    warn(`${path} is damaged, so this peer may not know who was revoked until it hears from the leader.`)
    return []
  }
}

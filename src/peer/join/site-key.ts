// The key with which the machines of a site hash their dataset. The leader can compare such hashes, but cannot test a
// guess of the data against them.

import { createHash } from 'node:crypto'
import type { PeerId } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import type { Limits } from '../../protocol/core/ledger/entries.js'
import { type Invitation, limitsOf } from '../../protocol/wire/certificates.js'
import { writeFileAtomically } from '../store/atomic.js'
import type { PeerPaths } from '../store/run-paths.js'
import { readIfThere } from './stored-membership.js'

/**
 * A site's first machine derives the key from its identity.
 *
 * @param limits those of this peer's ticket
 */
export async function loadSiteKey(
  paths: PeerPaths,
  identity: Uint8Array,
  limits?: Limits,
): Promise<Uint8Array> {
  if (limits?.site === undefined) return createHash('sha256').update(identity).digest()
  const key = await readIfThere(paths.siteKey)
  if (key !== null) return key
  throw new UserError(
    'storage',
    `${paths.siteKey} is missing, so this machine cannot show that it has the dataset of its site`,
    'run `skein ticket RUN-FOLDER --site` on another machine of the site, and join with that ticket and a new folder (--out)',
  )
}

export const saveSiteKey = (paths: PeerPaths, key: Uint8Array): Promise<void> =>
  writeFileAtomically(paths.siteKey, [key])

/**
 * Stores the key from a ticket for a site, so that the peer can resume without it.
 *
 * @param ownSite null unless the peer is a member already
 */
export async function acceptSiteTicket(
  paths: PeerPaths,
  { chain, siteKey }: Invitation,
  ownSite: PeerId | null,
): Promise<void> {
  if (siteKey === undefined) return
  if (ownSite !== null && ownSite !== limitsOf(chain)?.site)
    throw new UserError(
      'usage',
      `the ticket is for another site than that of the peer in ${paths.root}, and a member cannot change its site`,
      'join with this ticket and a new folder (--out), without --resume',
    )
  await saveSiteKey(paths, siteKey)
}

// Decides which peer a process is: the one in its folder, unless that peer's record of its votes is lost.

import type { PeerId } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import { generateIdentity, identityOf } from '../../network/identity.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import type { PeerDisk, ReplicaDisk } from '../state/peer-disk.js'
import type { LoadedSnapshot } from '../state/restore.js'
import { loadOrCreateKey } from '../store/identity.js'
import { loadSnapshot } from '../store/snapshot.js'
import { StoreError } from '../store/store-error.js'
import { saveSiteKey } from './site-key.js'
import { certifyNewKey, loadChain, readIfThere, saveChain } from './stored-membership.js'

export interface Identity {
  readonly key: Uint8Array
  readonly replica: ReplicaDisk
  /** The snapshot from which a replica continues, cleared after use because it is large; else null. */
  snapshot: LoadedSnapshot | null
}

/**
 * The identity of a peer that starts, and what its disk holds of a replica.
 *
 * @param kept the genesis of the run to continue; null for a new one
 * @param canAsk whether it knows another peer that might hold the run
 * @throws UserError if the run is lost along with the log, or the key does not match the log
 */
export async function resolveIdentity(
  disk: PeerDisk,
  kept: Genesis | null,
  { resume, canAsk }: Record<'resume' | 'canAsk', boolean>,
  warn: (message: string) => void,
): Promise<Identity> {
  if (kept === null) return asNewPeer(disk, resume, warn)
  const owner = await disk.owner()
  const { key, replica } = await openIdentity(disk, warn)
  const self = identityOf(key)
  const begun = owner !== null || !replica.isEmpty
  if (begun) checkOwner(disk, owner ?? self, self)
  // The founder writes its log before the run's genesis exists, so for any other peer an empty log is normal.
  if (!begun && kept.founder !== self) return { key, replica, snapshot: null }
  const found = await lookAt(disk, replica)
  if (typeof found !== 'string') return { key, replica, snapshot: found }
  if (!canAsk) throw runLost(disk, found)
  const chain = kept.founder === self ? [] : await loadChain(disk.paths.membership)
  const siteKey = await readIfThere(disk.paths.siteKey)
  const aside = await disk.setAside()
  warn(
    `${found}. It must not vote again without a full record of its earlier votes, so it joins the run as a new peer. What is left of the old one is in ${aside ?? disk.paths.root}.`,
  )
  const identity = await openIdentity(disk, warn)
  const handed = chain === null ? null : certifyNewKey(kept, key, chain, identity.key)
  if (handed !== null) await saveChain(disk.paths.membership, handed)
  if (siteKey !== null) await saveSiteKey(disk.paths, siteKey)
  return identity
}

/** There is no run to continue, so a log in the folder belongs to a different peer. */
async function asNewPeer(
  disk: PeerDisk,
  resume: boolean,
  warn: (message: string) => void,
): Promise<Identity> {
  const aside = (await disk.owner()) === null ? null : await disk.setAside()
  if (aside !== null)
    warn(`This peer starts afresh; files that another peer left in its folder have been moved to ${aside}.`)
  if (!resume) await disk.forgetRounds()
  return openIdentity(disk, warn)
}

async function openIdentity(disk: PeerDisk, warn: (message: string) => void): Promise<Identity> {
  const key = await loadOrCreateKey(disk.paths.key, generateIdentity)
  return { key, replica: await disk.replica(identityOf(key), warn), snapshot: null }
}

/** The snapshot that belongs to the log, or a description of what is wrong with either. */
async function lookAt(disk: PeerDisk, { held, isEmpty }: ReplicaDisk): Promise<LoadedSnapshot | string> {
  if (isEmpty) return "This peer's log is lost"
  let loaded: LoadedSnapshot | null
  try {
    loaded = await loadSnapshot(disk.paths.snapshots)
  } catch (error) {
    if (!(error instanceof StoreError)) throw error
    return `This peer's log has no usable snapshot: ${error.message}`
  }
  if (loaded === null) return "This peer's log has no snapshot"
  const { index } = loaded.snapshot.ledger
  if (index >= held.base.index) return loaded
  return `This peer's log starts at entry ${held.base.index + 1}, but its newest snapshot ends at entry ${index}`
}

function checkOwner({ paths }: PeerDisk, owner: PeerId, self: PeerId): void {
  if (owner === self) return
  throw new UserError(
    'storage',
    `the key ${paths.key} does not match the log beside it, which belongs to ${owner}`,
    `restore the key from a backup, or remove the folder ${paths.root} to let the peer join as a new one`,
  )
}

const runLost = ({ paths }: PeerDisk, what: string): UserError =>
  new UserError(
    'storage',
    `the run cannot be continued from ${paths.root}. ${what}, and this peer knows no other peer that has the run`,
    'restore the folder from a backup, or start a new run from the latest checkpoint (run.warmStart); if another peer still has the run, give its address with --bootstrap',
  )

/** @param ip where the other process is; null if it is behind a relay */
export const alreadyRunning = (
  { name, folder }: Record<'name' | 'folder', string>,
  ip: string | null,
): UserError =>
  new UserError(
    'refused',
    `this peer, ${name}, already runs ${ip === null ? 'on another machine' : `at ${ip}`}, with a copy of the folder ${folder}`,
    'to add this machine, join as a new peer: skein join TICKET --name NEW-NAME --out NEW-FOLDER; to move the peer here, stop it there and copy its folder again',
  )

// The first phase of a peer's start: it locks its folder, and reads who it is and which run it has been in.

import type { Address } from '../../protocol/core/messages.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { loadContacts } from '../join/contacts.js'
import { checkHoldsRun, loadGenesis, ticketForFounder } from '../join/founding.js'
import { type Identity, resolveIdentity } from '../join/identity.js'
import { joinRequestOf } from '../join/join-request.js'
import type { Revocations } from '../join/revocations.js'
import { takeSpareKey } from '../join/spare-keys.js'
import { openRevocations } from '../join/stored-revocations.js'
import type { PeerOptions } from '../options/peer-options.js'
import { Reporter } from '../reporter.js'
import { PeerDisk } from '../state/peer-disk.js'
import { awakeSwitch } from './stay-awake.js'

/** Functions that close what the phases have opened. They are called in reverse order when the peer ends. */
export type Cleanups = (() => Promise<void> | void)[]

/** A peer that holds the lock of its folder. */
export interface OpenedPeer {
  readonly options: PeerOptions
  readonly cleanups: Cleanups
  readonly disk: PeerDisk
  /** Aborted if another process takes over the folder. */
  readonly lockLost: AbortSignal
  readonly reporter: Reporter
  readonly warn: (message: string) => void
  /** Keeps the machine from sleeping, or lets it sleep again. */
  readonly keepAwake: (isOn: boolean) => void
  /** The genesis of the run that this peer resumes; null if it has none stored. */
  readonly kept: Genesis | null
  /** The members that it last knew, with their addresses. */
  readonly contacts: readonly Address[]
  /** Whether it uses the key of an earlier attempt to join, which a ticket may already have admitted. */
  readonly hasSpareKey: boolean
  readonly identity: Identity
  readonly revocations: Revocations
}

export async function openFolder(
  options: PeerOptions,
  watch: (record: EventRecord) => void,
  cleanups: Cleanups,
): Promise<OpenedPeer> {
  const { founder, resume, bootstrap } = options
  if (founder && !resume && options.run !== null) throw ticketForFounder(options.name)
  const disk = new PeerDisk(options.folder, options.name)
  cleanups.push(() => (disk.isProvisional ? disk.discard() : disk.close()))
  if (founder && resume) await checkHoldsRun(disk.run)
  const lockLost = await disk.lock(options.swarm === null ? joinRequestOf(options) : undefined)
  // Until there is a run, nothing is worth keeping. But a peer started from a swarm file may share its
  // folder with an existing run.
  disk.isProvisional = (founder || options.swarm === null) && !resume
  const events = await disk.events((error) =>
    reporter.warn(`${error.message}; events will no longer be recorded`),
  )
  const reporter: Reporter = new Reporter(options.name, [
    // A ticket admits anyone who has it, so it is displayed but never logged.
    (record) =>
      record.isPrivate || events.write(record.type === 'listening' ? withoutTickets(record) : record),
    watch,
  ])
  const warn = (message: string) => reporter.warn(message)
  const keepAwake = options.allowSleep ? () => {} : awakeSwitch(warn)
  keepAwake(true)
  cleanups.push(() => keepAwake(false))
  const kept = resume ? await loadGenesis(disk.run.genesis) : null
  const contacts = kept === null ? [] : await loadContacts(disk.paths.contacts)
  const canAsk = contacts.length > 0 || bootstrap.length > 0
  const hasSpareKey = kept === null && (await takeSpareKey(options, disk))
  const identity = await resolveIdentity(disk, kept, { resume, canAsk }, warn)
  const revocations = await openRevocations(disk, kept !== null, warn)
  const stored = { kept, contacts, hasSpareKey, identity, revocations }
  return { options, cleanups, disk, lockLost, reporter, warn, keepAwake, ...stored }
}

const withoutTickets = <Record extends { ticket: string | null; link?: string }>({
  link: _,
  ...record
}: Record) => ({
  ...record,
  ticket: null,
})

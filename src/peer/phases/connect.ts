// The second phase of a peer's start: it loads its certificates, and starts its network.

import type { PeerId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { UserError } from '../../base/user-error.js'
import { keyPairOfIdentity } from '../../network/admission/signatures.js'
import { identityOf } from '../../network/identity.js'
import { createMesh } from '../../network/mesh.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import type { Cause } from '../../protocol/ports/probe.js'
import { type Genesis, originOf } from '../../protocol/swarmfile/genesis.js'
import { type Chain, siteInChain } from '../../protocol/wire/certificates.js'
import { alreadyRunning } from '../join/identity.js'
import { Membership, type MembershipParts } from '../join/membership.js'
import { keptAddresses, saveAddresses, withPreviousPorts } from '../join/previous-ports.js'
import { acceptSiteTicket } from '../join/site-key.js'
import { leaveSpareKey } from '../join/spare-keys.js'
import { chainFromFolder, loadChain, saveChain } from '../join/stored-membership.js'
import { reasonOf } from '../runtime/reason.js'
import { previousStage } from '../stages/stage-folders.js'
import { DialReports } from '../status/dial-reports.js'
import { attemptLine, internetFor, internetNotice, reachOptionsOf } from '../status/reachability.js'
import { Inbox } from './inbox.js'
import type { OpenedPeer } from './open-folder.js'

/** A peer that listens, and dials those that it knows. */
export interface ConnectedPeer extends OpenedPeer {
  readonly mesh: Mesh
  /** Holds what arrives until the core has started. */
  readonly inbox: Inbox
  /** This peer's certificates, and the checks of others'; null if the run is open to everyone. */
  readonly membership: Membership | null
}

/**
 * @param superseded called if the others are in a later stage of the run
 * @param duplicate aborted if the same peer is running elsewhere
 */
export async function connect(
  peer: OpenedPeer,
  superseded: (next: Genesis) => void,
  duplicate: AbortController,
): Promise<ConnectedPeer> {
  const { options, cleanups, disk, reporter, warn, contacts, hasSpareKey, identity } = peer
  const { resume, bootstrap } = options
  const calls = new DialReports(reporter.report, () => performance.now())
  const inbox = new Inbox(reporter)
  const membership = await membershipOf(peer, superseded)
  if (membership !== null) {
    inbox.invitationOf = (peer) => membership.invitationOf(peer)
    membership.checks.stored = identity.snapshot?.snapshot.ledger ?? null
    membership.checks.contacts = contacts.map(({ peer }) => peer)
    cleanups.push(async () => {
      if (!hasSpareKey && !membership.wasAdmitted) return
      await leaveSpareKey(options, disk, identityOf(identity.key)).catch((error) =>
        warn(
          `Could not keep this peer's key (${reasonOf(error)}), so another attempt may need a new ticket.`,
        ),
      )
    })
  }
  const log = options.verbose
    ? (line: string) => void process.stderr.write(`${options.name}: ${line}\n`)
    : () => {}
  const isBack = resume || previousStage(options.folder) !== null
  const internet =
    options.internet || options.internetBootstrap.length > 0
      ? { bootstrap: options.internetBootstrap }
      : internetFor([...bootstrap, ...(isBack ? keptAddresses(disk.paths.listening) : [])])
  if (internet !== undefined) reporter.note(internetNotice(internet))
  const cutOff = (cause: Cause | null) =>
    cause === null
      ? reporter.note('Other networks can reach this peer again.')
      : warn(`Other networks cannot reach this peer, as ${cause.what}. It keeps trying; ${cause.remedy}.`)
  const reach = reachOptionsOf(
    options,
    internet && { ...internet, ...((options.founder || resume) && { cutOff }) },
  )
  const mesh = await createMesh({
    privateKey: identity.key,
    listen: isBack ? await withPreviousPorts(disk.paths.listening, options.listen) : options.listen,
    announce: options.announce,
    // The search for the run dials these too; the mesh keeps trying them for as long as the peer runs.
    bootstrap,
    onBootstrap: options.onBootstrap,
    mdns: options.mdns,
    handlers: inbox,
    admissionPolicy: membership,
    psk: options.psk,
    links: options.swarm?.links ?? [],
    sharedLine: options.sharedLine,
    cluster: options.cluster ?? '',
    caps: { uploadBytesPerSecond: options.maxUpload, downloadBytesPerSecond: options.maxDownload },
    partial: disk.paths.partial,
    reach: reach && { ...reach, warn },
    attempted: (attempt) => {
      log(attemptLine(attempt))
      calls.heard(attempt)
    },
    alreadyRunning: (ip) => duplicate.abort(alreadyRunning(options, ip)),
    log,
  })
  cleanups.push(() => mesh.close())
  // Tickets get the secrets of relays from here.
  const relayed = (reach?.relays ?? []).map((relay) => `${relay}/p2p-circuit`)
  saveAddresses(disk.paths.listening, [...mesh.addresses(), ...relayed])
  if (options.run !== null) mesh.seek(options.run)
  return { ...peer, inbox, membership, mesh }
}

/**
 * The peer's membership; null if the run is open to everyone.
 *
 * @throws UserError if no member could admit this peer
 */
async function membershipOf(
  { options, kept, identity, disk, warn, revocations }: OpenedPeer,
  superseded: MembershipParts['superseded'],
): Promise<Membership | null> {
  const { founder, swarm, folder, run, invitation, checkedStage } = options
  const { paths } = disk
  // A machine that stays enters each run with the certificates that it has.
  const brought = checkedStage === undefined ? null : await loadChain(paths.membership)
  const decided = (kept ?? swarm)?.run.membership ?? ((invitation ?? brought) === null ? 'open' : 'ticket')
  if (decided === 'open') return null
  const self = keyPairOfIdentity(identity.key)
  const path = paths.membership
  const chain =
    kept === null || kept.founder === self.id ? brought : await chainOf(self.id, kept, folder, path)
  const begins = founder && kept === null
  if (!begins && kept?.founder !== self.id && invitation === null && chain === null) throw noTicket()
  const ownSite = kept?.founder === self.id ? self.id : chain && siteInChain(chain, self.id)
  if (invitation !== null) await acceptSiteTicket(paths, invitation, ownSite)
  return Membership.of({
    self,
    run: kept === null ? run : originOf(kept, sha256),
    invitation,
    chain,
    keep: (chain) =>
      void saveChain(path, chain).catch((error) =>
        warn(`${reasonOf(error)}; without that file, this peer will need a ticket the next time it starts`),
      ),
    stage: kept ?? undefined,
    only: checkedStage,
    superseded,
    revocations,
    now: Date.now,
  })
}

/** Certificates for a different key belong to an identity that this peer no longer has. */
async function chainOf(self: PeerId, kept: Genesis, folder: string, path: string): Promise<Chain | null> {
  const own = await loadChain(path)
  return own?.at(-1)?.holder === self ? own : chainFromFolder(folder, kept, self)
}

const noTicket = (): UserError =>
  new UserError(
    'usage',
    'this run only admits peers with a ticket (run.membership), and this peer has none',
    'pass a ticket with --ticket; a peer of the run prints one when it starts, and `skein ticket RUN-FOLDER` makes another there',
  )

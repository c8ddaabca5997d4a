// The third phase of a peer's start: it founds, continues or joins its run, and begins to answer others.

import type { PeerId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { keyPairOfIdentity } from '../../network/admission/signatures.js'
import { identityOf } from '../../network/identity.js'
import { isLanOnly, withSecret } from '../../protocol/ports/paths.js'
import { isLoop } from '../../protocol/swarmfile/external.js'
import { type Genesis, originOf } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { readTicket } from '../../protocol/wire/ticket.js'
import { answerHello, type KnownLeader } from '../join/founding.js'
import type { Identity } from '../join/identity.js'
import { continueRun, foundNewRun, type JoinedRun, joinRun } from '../join/join-run.js'
import { placementAnswers } from '../join/placement.js'
import { keptAddresses } from '../join/previous-ports.js'
import { linkFor, ticketFor } from '../join/startup-tickets.js'
import type { SwarmPeer } from '../runtime/swarm-peer.js'
import { ownAddresses } from '../setup.js'
import { watchForLaterStage } from '../stages/open-run.js'
import type { PeerDisk } from '../state/peer-disk.js'
import { readStatus } from '../status/last-status.js'
import { dialableMembers, forwarded } from '../status/reachability.js'
import type { StorableSnapshot } from '../store/snapshot.js'
import type { ConnectedPeer } from './connect.js'

const LOOK_MS = 1_000

export type RealPeer = SwarmPeer<StorableSnapshot>

export interface EnteredPeer extends ConnectedPeer {
  readonly entered: JoinedRun
  /** The last phase fills this in. Other peers ask about the run before that. */
  readonly core: { started: RealPeer | null }
}

/** @param superseded called if the others are in a later stage of the run */
export async function enterRun(
  connected: ConnectedPeer,
  superseded: (next: Genesis) => void,
  stop: AbortSignal,
): Promise<EnteredPeer> {
  const { options, cleanups, disk, identity, kept, inbox, mesh, membership, reporter, contacts } = connected
  const watchStages = (own: Genesis) =>
    membership ?? watchForLaterStage(own, { mesh, inbox, name: options.name }, superseded)
  if (kept !== null) watchStages(kept)
  const { sign } = keyPairOfIdentity(identity.key)
  const context = {
    mesh,
    membership,
    sign,
    reporter,
    before: kept && lastCluster(disk, identity),
    contacts,
    stop,
  }
  const entered = await (kept !== null
    ? continueRun(options, kept, context)
    : options.founder
      ? foundNewRun(options, context)
      : joinRun(options, inbox, context))
  cleanups.push(async () => entered.external?.program?.close())
  cleanups.push(async () => entered.dataset.stream?.close())
  if (kept === null) watchStages(entered.genesis)
  disk.isProvisional &&= entered.founds
  stop.throwIfAborted()
  const peer: EnteredPeer = { ...connected, entered, core: { started: null } }
  const state = () => peer.core.started?.driver.state
  mesh.tellPlacement(
    placementAnswers({ ...entered, mesh, name: options.name, state, leader: () => knownLeader(peer) }),
  )
  await introduce(peer, stop)
  for (const contact of contacts) mesh.call(contact.peer, contact.addresses, 'memory')
  return peer
}

function knownLeader({ mesh, core }: EnteredPeer): KnownLeader {
  const { leader = null, replica, replicas } = core.started?.driver.state ?? {}
  if (leader === null) return { leader, leaderAddresses: [] }
  const told = replicas?.find(({ peer }) => peer === leader)?.addresses
  const addresses = leader === mesh.self ? ownAddresses(mesh) : replica?.ledger.members.get(leader)?.addresses
  return { leader, leaderAddresses: addresses ?? told ?? [] }
}

/** From now on the peer represents the run, and answers peers that are looking for it. */
async function introduce(peer: EnteredPeer, stop: AbortSignal): Promise<void> {
  const { mesh, membership, inbox, cleanups } = peer
  const { run, genesis, effectiveGenesis, cluster } = peer.entered
  const { upnp: asksRouter, link } = peer.options
  const known = () => knownLeader(peer)
  membership?.enter(genesis, known)
  mesh.enter(run, cluster, originOf(genesis, sha256))
  // A site has fitted the run's settings to its own dataset.
  const inUse = isPrivate(genesis.run)
    ? { ...genesis.run, stop: effectiveGenesis.run.stop }
    : effectiveGenesis.run
  inbox.answer = (_, hello) => answerHello(genesis, inUse, known, hello)
  if (asksRouter) await forwarded(() => mesh.addresses(), link, stop)
  let invitations = await issueTickets(peer)
  // The terminal, the live page and the peers that are yet to start all pass these tickets on.
  const timer = setInterval(async () => {
    if (!invitations.some((one) => membership?.hasClosed(one))) return
    invitations = []
    invitations = await issueTickets(peer, true)
  }, LOOK_MS)
  cleanups.push(async () => clearInterval(timer))
}

/** Reports this peer's addresses with new tickets, and returns the ids of their invitations. */
async function issueTickets(peer: EnteredPeer, renewed?: true): Promise<readonly PeerId[]> {
  const { mesh, membership, reporter } = peer
  const { genesis, effectiveGenesis } = peer.entered
  const { psk, link } = peer.options
  const addresses = mesh.addresses()
  const known = keptAddresses(peer.disk.paths.listening)
  const reached = [...addresses, ...dialableMembers(mesh)]
  const shared = await ticketFor(
    genesis,
    reached.map((one) => withSecret(one, known)),
    membership,
  )
  const needsModel = effectiveGenesis.run.model.module !== undefined
  const needs = {
    ...(psk !== null && { needsKey: true as const }),
    ...(needsModel && { needsModel }),
    ...(isPrivate(genesis.run) && { needsText: true as const }),
    ...(isLoop(genesis.run) && { needsProgram: true as const }),
    ...(genesis.run.model.kind === 'transformers' && !genesis.warmStartFrom && { needsBase: true as const }),
  }
  const homeOnly = reached.length > 0 && reached.every(isLanOnly)
  const forBrowsers = link ? await linkFor(genesis, addresses, membership) : {}
  if (forBrowsers.missing !== undefined)
    reporter.warn(`Could not make a link for browsers: ${forBrowsers.missing}.`)
  reporter.report({
    type: 'listening',
    id: mesh.self,
    addresses,
    ...shared,
    ...(forBrowsers.link !== undefined && { link: forBrowsers.link }),
    ...needs,
    ...(homeOnly && { homeOnly }),
    ...(renewed && { renewed }),
  })
  return [shared.ticket, forBrowsers.link].flatMap(
    (one) => (one && readTicket(one).invitation?.chain.at(-1)?.holder) || [],
  )
}

/** The cluster that a peer was last in, from its ledger or else its last status; null if it has neither. */
function lastCluster({ paths }: PeerDisk, { key, snapshot }: Identity): string | null {
  return (
    snapshot?.snapshot.ledger.members.get(identityOf(key))?.cluster ??
    readStatus(paths.status)?.cluster ??
    null
  )
}

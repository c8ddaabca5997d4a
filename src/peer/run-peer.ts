// Runs one peer from start to end: its folder, its network, its run, its engine, and the core that decides.

import { once } from 'node:events'
import type { PeerId } from '../base/ids.js'
import { sha256 } from '../base/node/sha256.js'
import { quoted } from '../base/node/shell.js'
import { UserError } from '../base/user-error.js'
import { keyPairOfIdentity } from '../network/admission/signatures.js'
import { identityOf } from '../network/identity.js'
import { createMesh } from '../network/mesh.js'
import type { EventRecord } from '../protocol/core/reports.js'
import type { Mesh } from '../protocol/ports/mesh.js'
import { isLanOnly } from '../protocol/ports/paths.js'
import { isLoop } from '../protocol/swarmfile/external.js'
import { type Genesis, offerOf, originOf, stageOf } from '../protocol/swarmfile/genesis.js'
import { isPrivate } from '../protocol/swarmfile/private.js'
import { type Chain, siteInChain } from '../protocol/wire/certificates.js'
import { type OpenTrainer, openTrainer } from '../training/engine/threads/thread-trainer.js'
import { alarmAt } from './alarm.js'
import { Inbox } from './inbox.js'
import { loadContacts } from './join/contacts.js'
import {
  answerHello,
  checkHoldsRun,
  type KnownLeader,
  loadGenesis,
  ticketForFounder,
} from './join/founding.js'
import { alreadyRunning, type Identity, resolveIdentity } from './join/identity.js'
import { joinRequestOf } from './join/join-request.js'
import { continueRun, foundNewRun, type JoinContext, type JoinedRun, joinRun } from './join/join-run.js'
import { Membership, type MembershipParts } from './join/membership.js'
import { placementAnswers } from './join/placement.js'
import { saveAddresses, withPreviousPorts } from './join/previous-ports.js'
import { withOriginalConfig } from './join/resuming.js'
import { acceptSiteTicket } from './join/site-key.js'
import { leaveSpareKey, takeSpareKey } from './join/spare-keys.js'
import { adoptStage, previousStage } from './join/stage-folders.js'
import { linkFor, ticketFor } from './join/startup-tickets.js'
import { chainFromFolder, loadChain, saveChain } from './join/stored-membership.js'
import { openRevocations } from './join/stored-revocations.js'
import { requestedEnd } from './options/deadline.js'
import type { PeerOptions, PeerOutcome } from './options/peer-options.js'
import { PeerDisk } from './peer-disk.js'
import { PeerNode } from './peer-node.js'
import { Reporter } from './reporter.js'
import { reasonOf } from './runtime/reason.js'
import { DialReports } from './status/dial-reports.js'
import { readStatus } from './status/last-status.js'
import { attemptLine, dialableMembers, forwarded, reachOptionsOf } from './status/reachability.js'
import { awakeSwitch } from './stay-awake.js'
import { type PeerPaths, runPaths } from './store/run-paths.js'

/** @param open opens the trainer; a parameter so that tests need no engine */
export async function runPeer(
  given: PeerOptions,
  watch: (record: EventRecord) => void,
  stop: AbortSignal,
  open: OpenTrainer = openTrainer,
): Promise<PeerOutcome> {
  const end = given.swarm === null ? requestedEnd(given, Date.now()) : null
  if (end === null) return followStages(given, watch, stop, open)
  const alarm = alarmAt(Date.parse(end))
  const either = AbortSignal.any([stop, alarm.signal])
  const outcome = await followStages(given, watch, either, open).finally(alarm.cancel)
  const isOnTime = outcome.kind === 'stopped' && alarm.signal.aborted
  return isOnTime ? { kind: 'stopped', isOnTime } : outcome
}

/** A peer that finds the others in a later stage of the run stops, and starts again in that one. */
async function followStages(
  given: PeerOptions,
  watch: (record: EventRecord) => void,
  stop: AbortSignal,
  open: OpenTrainer,
): Promise<PeerOutcome> {
  const superseded = new AbortController()
  let next: Genesis | undefined
  const outcome = await takePart(
    given,
    watch,
    AbortSignal.any([stop, superseded.signal]),
    open,
    (genesis) => {
      next = genesis
      superseded.abort()
    },
  )
  if (next === undefined || stop.aborted || given.checkedStage !== undefined) return outcome
  if (offerOf(next) !== offerOf((await loadGenesis(runPaths(given.folder).genesis)) ?? next))
    throw new UserError(
      'refused',
      'the founder has moved on to another run, and this machine has not agreed to help with later ones',
      `to help with them: skein join --resume --out ${quoted(given.folder)} --stay`,
    )
  await adoptStage(given.folder, next, stop)
  new Reporter(given.name, [watch]).report({ type: 'stage', stage: stageOf(next) })
  const swarm = given.swarm && withOriginalConfig(next, given.swarm, []).swarm
  return followStages({ ...given, swarm, resume: true }, watch, stop, open)
}

async function takePart(
  given: PeerOptions,
  watch: (record: EventRecord) => void,
  stop: AbortSignal,
  open: OpenTrainer,
  superseded: (next: Genesis) => void,
): Promise<PeerOutcome> {
  const options = withOwnCorpus(given)
  const { founder, resume, bootstrap } = options
  if (founder && !resume && options.run !== null) throw ticketForFounder(options.name)
  const disk = new PeerDisk(options.folder, options.name)
  const closing: (() => Promise<void> | void)[] = [() => disk.close()]
  const duplicate = new AbortController()
  try {
    if (founder && resume) await checkHoldsRun(disk.run)
    const lockLost = await disk.lock(options.swarm === null ? joinRequestOf(options) : undefined)
    // Until there is a run, nothing is worth keeping. But a peer started from a swarm file may share its
    // folder with an existing run.
    if ((founder || options.swarm === null) && !resume) closing[0] = () => disk.discard()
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
    closing.push(() => keepAwake(false))
    const calls = new DialReports(reporter.report, () => performance.now())
    const inbox = new Inbox(reporter)
    const kept = resume ? await loadGenesis(disk.run.genesis) : null
    const contacts = kept === null ? [] : await loadContacts(disk.paths.contacts)
    const canAsk = contacts.length > 0 || bootstrap.length > 0
    const hasSpareKey = kept === null && (await takeSpareKey(options, disk))
    const identity = await resolveIdentity(
      disk,
      kept,
      { resume, canAsk, wasAdmitted: contacts.length > 0 },
      warn,
    )
    const revocations = await openRevocations(disk, kept !== null, warn)
    const membership = await membershipOf(options, kept, identity.key, disk.paths, warn, {
      superseded,
      revocations,
    })
    if (membership !== null) {
      inbox.invitationOf = (peer) => membership.invitationOf(peer)
      membership.checks.stored = identity.snapshot?.snapshot.ledger ?? null
      membership.checks.contacts = contacts.map(({ peer }) => peer)
      closing.push(async () => {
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
    const displaced = AbortSignal.any([lockLost, duplicate.signal])
    const mesh = await createMesh({
      privateKey: identity.key,
      listen:
        resume || previousStage(options.folder) !== null
          ? await withPreviousPorts(disk.paths.listening, options.listen)
          : options.listen,
      announce: options.announce,
      // The search for the run dials these too; the mesh keeps trying them for as long as the peer runs.
      bootstrap,
      mdns: options.mdns,
      handlers: inbox,
      admissionPolicy: membership,
      psk: options.psk,
      links: options.swarm?.links ?? [],
      sharedLine: options.sharedLine,
      cluster: options.cluster ?? '',
      caps: { uploadBytesPerSecond: options.maxUpload, downloadBytesPerSecond: options.maxDownload },
      partial: disk.paths.partial,
      reach: reachOptionsOf(options),
      attempted: (attempt) => {
        log(attemptLine(attempt))
        calls.heard(attempt)
      },
      alreadyRunning: (ip) => duplicate.abort(alreadyRunning(options, ip)),
      log,
    })
    closing.push(() => mesh.close())
    saveAddresses(disk.paths.listening, mesh.addresses())
    if (options.run !== null) mesh.seek(options.run)
    const before = kept === null ? null : lastCluster(disk, identity)
    const entered = await enterRun(options, kept, inbox, {
      mesh,
      membership,
      reporter,
      before,
      contacts,
      stop,
    })
    closing.push(async () => entered.external?.program?.close())
    if (!entered.founds) closing[0] = () => disk.close()
    stop.throwIfAborted()
    const place = entered.genesis.run.hierarchy === undefined ? {} : { cluster: entered.cluster }
    const leader = () => node?.leader() ?? nobodyKnown
    const known = () => ({ ...leader(), ...place })
    let node: PeerNode | null = null
    const states = () => node?.states() ?? []
    mesh.tellPlacement(placementAnswers({ ...entered, mesh, name: options.name, states, leader }))
    await introduce(mesh, membership, inbox, reporter, entered, known, options, stop)
    for (const { peer, addresses } of contacts) mesh.call(peer, addresses, 'memory')
    const started = await PeerNode.start(
      {
        options,
        disk,
        identity,
        mesh,
        inbox,
        reporter,
        entered,
        membership,
        revocations,
        openTrainer: open,
        keepAwake,
      },
      AbortSignal.any([stop, duplicate.signal]),
    )
    node = started
    closing.push(() => started.close())
    closing[0] = () => disk.close()
    displaced.throwIfAborted()
    // Unlike a stop, this does not announce that the peer leaves: the other process has the same identity.
    const replaced = once(displaced, 'abort').then(() => Promise.reject(displaced.reason))
    return await Promise.race([started.run(stop), replaced])
  } catch (error) {
    duplicate.signal.throwIfAborted()
    if (stop.aborted && (error as Error).name === 'AbortError')
      return { kind: 'stopped' } satisfies PeerOutcome
    throw error
  } finally {
    for (const close of closing.reverse()) await close()
  }
}

/**
 * The peer's membership; null if the run is open to everyone.
 *
 * @throws UserError if no member could admit this peer
 */
async function membershipOf(
  { founder, swarm, folder, run, invitation, checkedStage }: PeerOptions,
  kept: Genesis | null,
  key: Uint8Array,
  paths: PeerPaths,
  warn: (message: string) => void,
  parts: Pick<MembershipParts, 'superseded' | 'revocations'>,
): Promise<Membership | null> {
  // A machine that stays enters each run with the certificates that it has.
  const brought = checkedStage === undefined ? null : await loadChain(paths.membership)
  const decided = (kept ?? swarm)?.run.membership ?? ((invitation ?? brought) === null ? 'open' : 'ticket')
  if (decided === 'open') return null
  const self = keyPairOfIdentity(key)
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
    ...parts,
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

const withoutTickets = <Record extends { ticket: string | null; link?: string }>({
  link: _,
  ...record
}: Record) => ({
  ...record,
  ticket: null,
})

const nobodyKnown: KnownLeader = { leader: null, leaderAddresses: [] }

/** Copies `--corpus` into the configuration, which says what the run trains on or what this peer asks for. */
function withOwnCorpus(options: PeerOptions): PeerOptions {
  const { swarm, corpus } = options
  if (swarm === null || corpus === null) return options
  const run = { ...swarm.run, data: { ...swarm.run.data, corpus } }
  return { ...options, swarm: { ...swarm, run } }
}

function enterRun(
  options: PeerOptions,
  kept: Genesis | null,
  inbox: Inbox,
  entering: JoinContext,
): Promise<JoinedRun> {
  if (kept !== null) return continueRun(options, kept, entering)
  if (options.founder) return foundNewRun(options, entering)
  return joinRun(options, inbox, entering)
}

/** From now on the peer represents the run, and answers peers that are looking for it. */
async function introduce(
  mesh: Mesh,
  membership: Membership | null,
  inbox: Inbox,
  reporter: Reporter,
  { run, genesis, effectiveGenesis, cluster }: JoinedRun,
  known: () => KnownLeader,
  { psk, upnp: asksRouter, link }: PeerOptions,
  stop: AbortSignal,
): Promise<void> {
  membership?.enter(genesis, known)
  mesh.enter(run, cluster, originOf(genesis, sha256))
  // A site has fitted the run's settings to its own dataset.
  const inUse = isPrivate(genesis.run)
    ? { ...genesis.run, stop: effectiveGenesis.run.stop }
    : effectiveGenesis.run
  inbox.answer = (_, hello) => answerHello(genesis, inUse, known, hello)
  if (asksRouter) await forwarded(() => mesh.addresses(), link, stop)
  const addresses = mesh.addresses()
  const reached = [...addresses, ...dialableMembers(mesh)]
  const shared = await ticketFor(genesis, reached, membership)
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
  })
}

/**
 * The cluster that a peer was last in, whose state its disk holds. Taken from the ledger there, or else from its
 * last status; null if it has neither.
 */
function lastCluster({ paths }: PeerDisk, { key, snapshot }: Identity): string | null {
  return (
    snapshot?.snapshot.ledger.members.get(identityOf(key))?.cluster ??
    readStatus(paths.status)?.cluster ??
    null
  )
}

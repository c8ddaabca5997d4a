// Admission: who may join the run, and what the leader tells a peer that joins, returns or missed something.

import { indexOf, type PeerId } from '../../../base/ids.js'
import { keysOf } from '../../../base/records.js'
import { isPrivate, maxHomes } from '../../swarmfile/private.js'
import { name as nameSchema } from '../../swarmfile/values.js'
import { noteReturning, turnProblem } from '../apart/merge-turns.js'
import { withholdsSnapshots } from '../following/agreement.js'
import { type CatchingUp, chooseCatchUp } from '../following/catching-up.js'
import { announceFinalModel } from '../following/newest.js'
import { workerOnEntry } from '../following/worker.js'
import { findSite, homesIn } from '../homes/standing.js'
import { allVoters } from '../ledger/configuration.js'
import { clustersInUse, maxClusters, maxMembers, ungrouped } from '../ledger/crowd.js'
import type { Assignment, Entry } from '../ledger/entries.js'
import {
  type LedgerState,
  type Member,
  openAssignmentsOf,
  presentMembers,
  presentReplicas,
  siteOf,
} from '../ledger/ledger.js'
import type { Address, Join, LogPoint } from '../messages.js'
import type { PeerSetup } from '../state.js'
import { changeEnding, changeLead, refuse, report, type StepContext, send } from '../step-context.js'
import { isStillReplica } from '../terms.js'
import { isNeededToValidate } from '../validation/delegating.js'
import { resendVerdict } from './arrivals.js'
import { addIdleWorker } from './assigning.js'
import { evict } from './evicting.js'
import { hasReplicaSlotFor, proposeAdmission } from './promoting.js'
import { holdsLease, nameOf, sendEntries } from './proposals.js'
import { joinsQuickly } from './quick-join.js'
import { changeProgress, followers, progressOf, unknownProgress } from './replication.js'
import { revocationOf } from './revoking.js'

/** Most revocations listed in a welcome. */
const maxRevoked = 256
/** Most peers that may fetch the model of a finished run at the same time. */
const maxGuests = 64

/** Admits a peer, or brings an existing member up to date. */
export function onJoin(ctx: StepContext, from: PeerId, asked: Join): void {
  const { lead } = ctx.state
  if (lead === null) return redirect(ctx, from)
  const join = { ...asked, role: asked.through?.limits?.role ?? asked.role }
  // This needs no lease: at the end of a run, the voters leave first.
  if (lead.head.finished !== null)
    return lead.head.members.get(from) === undefined ? admitGuest(ctx, from, join) : sendFinish(ctx, from)
  // The leader's own worker is admitted right after the no-op entry, so that it can start training first.
  if (from !== ctx.state.setup.self.id && (!lead.ready || !holdsLease(ctx))) return
  if (isBeingRevoked(ctx, from, asked)) return
  const problem = admissionProblem(ctx, lead.head, from, asked)
  // A leader that was itself revoked keeps leading until another voter can take over. Otherwise its
  // revocation might never be committed.
  if (problem !== null && from === ctx.state.setup.self.id) return
  if (problem !== null) return turnAway(ctx, from, join.name, problem)
  const namesake = namesakeOf(lead.head, from, join.name)
  if (namesake !== undefined) evict(ctx, namesake.id, false, 'another peer took its name')
  const member = lead.head.members.get(from)
  const asBefore = member?.present === true && isUnchanged(member, join)
  if (join.log === null) forgetProgress(ctx, from)
  if (asBefore) welcome(ctx, from, join.log)
  else admit(ctx, from, join)
  noteHeardFrom(ctx, from)
  if (join.apart) onReturn(ctx, from, join.name)
  const open = openAssignmentsOf(lead.head, from)
  if (open.length === 0) addIdleWorker(ctx, from)
  for (const assignment of open)
    if (!join.holding.includes(assignment.id)) resendAssignment(ctx, from, assignment)
  // Must come before any new round: what the worker keeps of the old round depends on its outcome.
  for (const id of join.holding) if (lead.head.open.get(id) === undefined) resendVerdict(ctx, from, id)
}

function onReturn(ctx: StepContext, from: PeerId, name: string): void {
  const { lead, setup } = ctx.state
  const problem = lead === null ? null : turnProblem(from, lead.head, setup)
  if (problem === null) noteReturning(ctx, from)
  else refuse(ctx, 'merge', name, problem)
}

function admissionProblem(
  ctx: StepContext,
  head: LedgerState,
  from: PeerId,
  { cluster, name, role, through, home }: Join,
): string | null {
  const { run } = ctx.state.setup
  const uses = through?.limits?.uses
  const hasUsedIt = (member: Member) =>
    member.id !== from && member.through?.invitation === through?.invitation
  if (uses !== undefined && head.members.count(hasUsedIt) >= uses)
    return `its ticket admits only ${uses} ${uses === 1 ? 'machine' : 'machines'} and has been used up`
  if (role === 'holder' && through?.limits?.role === 'worker')
    return 'its ticket only admits peers that train, but this one would only hold the model (--role holder)'
  const revoked = revocationOf(head, from, through)
  if (revoked !== undefined) return `it was revoked: ${revoked}`
  const ofCluster = clusterProblem(cluster, head, ctx.state.setup)
  if (ofCluster !== null) return ofCluster
  if (head.finished === null && (home !== undefined) !== (isPrivate(run) && role !== 'holder'))
    return home === undefined
      ? 'every site of this run trains on its own dataset, and this one has none'
      : 'it brings its own dataset, which this run has no use for'
  const ofSite = siteProblem(head, from, { through, home })
  if (ofSite !== null) return ofSite
  if (isFull(head, from))
    return `it is full, with ${maxMembers} peers under one leader; try again when some have left`
  const namesake = namesakeOf(head, from, name)
  // A peer that lost its disk returns with a new id, and the old one is no longer connected.
  const isThere = (peer: PeerId) => peer === ctx.state.setup.self.id || ctx.state.connected.includes(peer)
  if (namesake === undefined || !isThere(namesake.id)) return null
  return `another peer in this run is already named '${name}'; choose a different --name`
}

function siteProblem(
  head: LedgerState,
  from: PeerId,
  { through, home }: Pick<Join, 'through' | 'home'>,
): string | null {
  const [id, known] = [siteOf({ id: from, through }), head.members.get(from)]
  if (known !== undefined && siteOf(known) !== id)
    return 'a member cannot change its site; use a new folder (--out)'
  if (home === undefined) return null
  if (homesIn(head).filter((site) => site.present && site.id !== id).length >= maxHomes)
    return `a federated run has at most ${maxHomes} sites at a time`
  const site = findSite(head, id)
  // A machine that has had the site's dataset may change it.
  if (site === undefined || known?.home !== undefined || site.home.text.revision === home.revision)
    return null
  return `its dataset (${home.tokens} tokens) differs from that of its site, ${site.name} (${site.home.text.tokens} tokens); give --corpus a copy of that site's files, or use an ordinary ticket to be a site of its own`
}

/** A new name makes a cluster, except in a hierarchy, which has dealt its shards to the clusters of its genesis. */
function clusterProblem(cluster: string, head: LedgerState, setup: PeerSetup): string | null {
  const known = clustersInUse(setup, head)
  if (known.includes(cluster)) return null
  const choice = `choose one of: ${known.join(', ')}`
  if (setup.isUpper || setup.run.hierarchy !== undefined || !nameSchema.safeParse(cluster).success)
    return `this run has no cluster '${cluster}'; ${choice}`
  return known.length < maxClusters || cluster === ungrouped
    ? null
    : `a run has at most ${maxClusters} clusters; with --cluster, ${choice}`
}

/** A voter is always let back in, as the run may need it. */
const isFull = (head: LedgerState, peer: PeerId): boolean =>
  head.finished === null &&
  head.members.get(peer)?.present !== true &&
  presentMembers(head).length >= maxMembers &&
  !allVoters(head.configuration).includes(peer)

/** A peer that is turned away ends, whereas a revocation may still be lost until it is committed. */
function isBeingRevoked({ state: { lead, replica } }: StepContext, peer: PeerId, { through }: Join): boolean {
  if (lead === null || replica === null) return false
  const isIn = (ledger: LedgerState) => revocationOf(ledger, peer, through) !== undefined
  return isIn(lead.head) && !isIn(replica.ledger)
}

const namesakeOf = (head: LedgerState, from: PeerId, called: string): Member | undefined =>
  presentMembers(head).find(({ id, name }) => name === called && id !== from)

const isUnchanged = (member: Member, { name, cluster, role, addresses, home }: Join): boolean =>
  member.home?.text.revision === home?.revision &&
  member.name === name &&
  member.cluster === cluster &&
  member.role === role &&
  member.addresses.join() === addresses.join()

/** A peer that is not the leader answers with the leader it knows. */
function redirect(ctx: StepContext, to: PeerId): void {
  const { setup, epoch, term, leader, replica, replicas } = ctx.state
  if (to === setup.self.id) return
  // After a restart the ledger is as old as the snapshot, and the other peer trusts whoever is named.
  const known =
    replica === null
      ? replicas
      : replicasOf(replica.ledger).filter(({ peer }) => isStillReplica(replica, peer))
  // In a swarm that is just starting, everyone asks everyone, so an empty answer would be noise.
  if (leader === null && known.length === 0) return
  send(ctx, to, { type: 'redirect', epoch, term, leader, replicas: known })
}

/** The peers that hold the outer state: all voters, and every replica that is present. */
export function replicasOf(ledger: LedgerState): readonly Address[] {
  const { members, configuration } = ledger
  const all = new Set([...allVoters(configuration), ...presentReplicas(ledger).map(({ id }) => id)])
  return [...all].map((peer) => ({ peer, addresses: members.get(peer)?.addresses ?? [] }))
}

function turnAway(ctx: StepContext, from: PeerId, name: string, reason: string): void {
  const { epoch, term } = ctx.state
  refuse(ctx, 'join', name, reason)
  send(ctx, from, { type: 'turned-away', epoch, term, reason })
}

/** The peer no longer has a log, so it gets a snapshot whatever its earlier progress was. */
function forgetProgress(ctx: StepContext, peer: PeerId): void {
  if (!followers(ctx).includes(peer)) return
  const { catchingUp } = progressOf(ctx, peer)
  changeProgress(ctx, peer, { ...unknownProgress(ctx), next: 0, catchingUp })
}

/** Answers peers that ask to join after the end is committed: they get the model, then leave. */
export function sendFinish(ctx: StepContext, to: PeerId): void {
  const { lead, replica } = ctx.state
  if (lead === null || replica === null || replica.ledger.finished === null) return
  const finish = replica.log.findLast((entry) => entry.kind === 'finish')
  if (finish !== undefined) sendEntries(ctx, to, [finish])
  announceFinalModel(ctx, to)
}

/** Admits a peer that was not part of the run as a guest. The leader stays until the guest has the model. */
function admitGuest(ctx: StepContext, guest: PeerId, join: Join): void {
  const { lead } = ctx.state
  if (lead === null) return
  const problem = admissionProblem(ctx, lead.head, guest, join)
  if (problem !== null) return turnAway(ctx, guest, join.name, problem)
  if (!lead.ending.guests.includes(guest)) {
    if (lead.ending.guests.length >= maxGuests)
      return turnAway(
        ctx,
        guest,
        join.name,
        'the run is over, and too many peers are fetching its model; try again later',
      )
    changeEnding(ctx, { guests: [...lead.ending.guests, guest] })
  }
  sendFinish(ctx, guest)
}

/**
 * Resends an assignment that never arrived or was lost in a restart. It keeps its data interval. It must be
 * committed, but its entry may be gone from the log: the assignment has everything that the worker needs.
 */
export function resendAssignment(ctx: StepContext, worker: PeerId, { id }: Assignment): void {
  const { replica, setup } = ctx.state
  const assignment = replica?.ledger.open.get(id)
  if (replica === null || assignment === undefined) return
  const { term, window } = replica.ledger
  const entry: Entry = {
    kind: 'assign',
    assignment,
    speed: null,
    fastest: null,
    window,
    index: indexOf(id),
    term,
  }
  if (worker === setup.self.id) workerOnEntry(ctx, entry)
  else sendEntries(ctx, worker, [entry])
}

function admit(ctx: StepContext, peer: PeerId, join: Join): void {
  const { name, cluster, role, through } = join
  const { lead, setup } = ctx.state
  if (lead === null) return
  const replicas = presentReplicas(lead.head).filter(({ id }) => id !== peer)
  const votes = allVoters(lead.head.configuration).includes(peer)
  // A voter remains a replica until the voters change, and the validator needs the outer state.
  const isTrusted = through?.limits?.role !== 'worker'
  const isNeeded = votes || (name === setup.run.validation.by && isTrusted)
  // Holding the outer state is the only job of a holder.
  const onlyHolds = role === 'holder' && !setup.isUpper
  const trainsFirst = joinsQuickly(setup) && lead.head.members.get(peer)?.replica !== true
  const replica =
    isNeeded ||
    onlyHolds ||
    (role !== 'worker' && isNeededToValidate(setup, lead.head, join.speed)) ||
    (role !== 'worker' &&
      !trainsFirst &&
      hasReplicaSlotFor(ctx, { id: peer, cluster, replica: false }, replicas))
  proposeAdmission(ctx, peer, join, replica)
}

/**
 * Tells a peer where to start. A replica whose log is a prefix of the leader's gets entries, unless a
 * snapshot takes fewer bytes.
 */
export function welcome(
  ctx: StepContext,
  peer: PeerId,
  log: LogPoint | null = null,
  isRepeated = false,
): void {
  const { lead, replica, setup, epoch } = ctx.state
  if (lead === null || replica === null || peer === setup.self.id) return
  // If the admission is not committed yet, the welcome follows once it is. A voter gets it at once, as it is
  // needed for that commit.
  const member = replica.ledger.members.get(peer)
  const votes = allVoters(replica.configuration).includes(peer)
  if (member === undefined || !(member.present || votes)) return
  const holds = member.replica || votes
  const way = chooseCatchUp(ctx, log?.index ?? null)
  const needsSnapshot = holds && way.by === 'snapshot'
  if (needsSnapshot && withholdsSnapshots(ctx)) return
  const { applied: version, stateDigest } = replica
  const snapshot = needsSnapshot ? { version, stateDigest } : null
  if (holds) reportCatchingUp(ctx, peer, way)
  send(ctx, peer, {
    type: 'welcome',
    epoch,
    term: lead.term,
    replica: holds,
    replicas: replicasOf(replica.ledger),
    replicasAt: replica.ledger.replicasAt,
    revoked: keysOf(replica.ledger.revoked).reverse().slice(0, maxRevoked),
    snapshot,
    through: setup.self.through ?? null,
    ...(isRepeated && { logBase: replica.base.index }),
  })
}

/** Reported once, however often the peer is told: one that is gone does not answer. */
function reportCatchingUp(ctx: StepContext, peer: PeerId, way: CatchingUp): void {
  if (progressOf(ctx, peer).catchingUp === way.by) return
  changeProgress(ctx, peer, { catchingUp: way.by })
  report(ctx, { type: 'catching-up', member: nameOf(ctx, peer), ...way })
}

/** A member that is heard counts as having answered the latest heartbeat. */
export function noteHeardFrom(ctx: StepContext, peer: PeerId): void {
  const { lead } = ctx.state
  if (lead !== null) changeLead(ctx, { heardAt: lead.heardAt.set(peer, lead.beatAt) })
}

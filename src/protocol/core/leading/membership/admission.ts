// Admission: who may join the run, and what the leader tells a peer that joins, returns or has missed something.
//
// A peer repeats its join request until it is welcomed or turned away, so the handlers are idempotent, and a leader
// that cannot decide yet does not answer. A new or changed member gets an `admit` entry, and is welcomed once that
// entry is committed. The welcome says whether the peer is a replica, and whether it needs a snapshot. A peer that is
// turned away exits.

import { indexOf, type PeerId } from '../../../../base/ids.js'
import { isPrivate, maxSites } from '../../../swarmfile/private.js'
import { name as nameSchema } from '../../../swarmfile/values.js'
import { MAX_REVOKED } from '../../../wire/fields.js'
import { queueMergeTurn, turnProblem } from '../../apart/merge-turns.js'
import { withholdsSnapshots } from '../../following/agreement.js'
import { type CatchingUp, chooseCatchUp } from '../../following/catching-up.js'
import { announceFinalModel } from '../../following/newest.js'
import { workerOnEntry } from '../../following/worker.js'
import { allVoters } from '../../ledger/configuration.js'
import { clustersInUse, maxClusters, maxMembers, ungrouped } from '../../ledger/crowd.js'
import type { Assignment, Entry } from '../../ledger/entries.js'
import {
  type LedgerState,
  type Member,
  openAssignmentsOf,
  presentMembers,
  presentReplicas,
  revocationOf,
  siteOf,
} from '../../ledger/ledger.js'
import { isUsedUp, revocationsIn } from '../../ledger/tickets.js'
import type { Address, Join, LogPoint } from '../../messages.js'
import { findSite, sitesIn } from '../../sites/progress.js'
import type { PeerSetup } from '../../state.js'
import { changeEnding, changeLead, refuse, report, type StepContext, send } from '../../step-context.js'
import { isStillReplica } from '../../terms.js'
import { isNeededToValidate } from '../../validation/delegating.js'
import { resendVerdict } from '../arrivals.js'
import { holdsLease, nameOf, sendEntries } from '../raft/proposals.js'
import { changeProgress, followers, initialProgress, progressOf } from '../raft/replication.js'
import { addIdleWorker } from '../scheduling/assigning.js'
import { evict } from './evicting.js'
import { forgetFormerMembers } from './forgetting.js'
import { hasReplicaSlotFor, proposeAdmission } from './promoting.js'
import { joinsQuickly } from './quick-join.js'

/** The maximum number of guests, which are peers that join a finished run to fetch its model. */
const maxGuests = 64

/** Admits a peer, or brings an existing member up to date. */
export function onJoin(ctx: StepContext, from: PeerId, asked: Join): void {
  const { lead } = ctx.state
  if (lead === null) return redirect(ctx, from)
  const join = { ...asked, role: asked.through?.limits?.role ?? asked.role }
  // This needs no lease: at the end of a run, the voters leave first.
  if (lead.proposed.finished !== null)
    return lead.proposed.members.get(from) === undefined ? admitGuest(ctx, from, join) : sendFinish(ctx, from)
  // The leader's own worker is admitted right after the no-op entry, so that it can start training first.
  if (from !== ctx.state.setup.self.id && (!lead.ready || !holdsLease(ctx))) return
  if (isBeingRevoked(ctx, from, asked)) return
  const problem = admissionProblem(ctx, lead.proposed, from, asked)
  // A leader that was itself revoked keeps leading until another voter can take over. Otherwise its
  // revocation might never be committed.
  if (problem !== null && from === ctx.state.setup.self.id) return
  if (problem !== null) return turnAway(ctx, from, join.name, problem)
  const namesake = namesakeOf(lead.proposed, from, join.name)
  if (namesake !== undefined) evict(ctx, namesake.id, false, 'another peer took its name')
  const member = lead.proposed.members.get(from)
  const isAlreadyAdmitted = member?.present === true && isUnchanged(member, join)
  if (join.log === null) forgetProgress(ctx, from)
  if (isAlreadyAdmitted) welcome(ctx, from, join.log)
  else admit(ctx, from, join)
  noteHeardFrom(ctx, from)
  if (join.apart) onMergeRequest(ctx, from, join.name)
  const open = openAssignmentsOf(lead.proposed, from)
  if (open.length === 0) addIdleWorker(ctx, from)
  for (const assignment of open)
    if (!join.holding.includes(assignment.id)) resendAssignment(ctx, from, assignment)
  // The worker needs these verdicts before a new round, because what it keeps of an old round depends on the outcome.
  for (const id of join.holding) if (lead.proposed.open.get(id) === undefined) resendVerdict(ctx, from, id)
}

/** Queues a worker for a turn to merge what it trained without a leader, if the run and its ticket allow that. */
function onMergeRequest(ctx: StepContext, from: PeerId, name: string): void {
  const { lead, setup } = ctx.state
  const problem = lead === null ? null : turnProblem(from, lead.proposed, setup)
  if (problem === null) queueMergeTurn(ctx, from)
  else refuse(ctx, 'merge', name, problem)
}

/** Returns why a peer may not join, or null if it may. */
function admissionProblem(
  ctx: StepContext,
  proposed: LedgerState,
  from: PeerId,
  { cluster, name, role, through, home }: Join,
): string | null {
  const { run } = ctx.state.setup
  const uses = through?.limits?.uses
  if (isUsedUp(proposed, { id: from, through }))
    return `its ticket admits only ${uses} ${uses === 1 ? 'machine' : 'machines'} and has been used up`
  if (role === 'holder' && through?.limits?.role === 'worker')
    return 'its ticket only admits peers that train, but this one would only hold the model (--role holder)'
  const revoked = revocationOf(proposed, from, through)
  if (revoked !== undefined) return `it was revoked: ${revoked}`
  const ofCluster = clusterProblem(cluster, proposed, ctx.state.setup)
  if (ofCluster !== null) return ofCluster
  if (proposed.finished === null && (home !== undefined) !== (isPrivate(run) && role !== 'holder'))
    return home === undefined
      ? 'every site of this run trains on its own dataset, and this one has none'
      : 'it brings its own dataset, which this run has no use for'
  const ofSite = siteProblem(proposed, from, { through, home })
  if (ofSite !== null) return ofSite
  if (isFull(proposed, from))
    return `it is full, with ${maxMembers} peers under one leader; try again when some have left`
  const namesake = namesakeOf(proposed, from, name)
  // A peer that lost its disk returns with a new id, and the old one is no longer connected.
  const isConnected = (peer: PeerId) => peer === ctx.state.setup.self.id || ctx.state.connected.includes(peer)
  if (namesake === undefined || !isConnected(namesake.id)) return null
  return `another peer in this run is already named '${name}'; choose a different --name`
}

/** Returns why a peer may not join with this site and dataset, or null if it may. */
function siteProblem(
  proposed: LedgerState,
  from: PeerId,
  { through, home }: Pick<Join, 'through' | 'home'>,
): string | null {
  const [id, known] = [siteOf({ id: from, through }), proposed.members.get(from)]
  if (known !== undefined && siteOf(known) !== id)
    return 'a member cannot change its site; use a new folder (--out)'
  if (home === undefined) return null
  if (sitesIn(proposed).filter((site) => site.present && site.id !== id).length >= maxSites)
    return `a federated run has at most ${maxSites} sites at a time`
  const site = findSite(proposed, id)
  // Only a new machine has to match its site's dataset. A machine that is already known may bring a changed one.
  if (site === undefined || known?.home !== undefined || site.home.text.revision === home.revision)
    return null
  return `its dataset (${home.tokens} tokens) differs from that of its site, ${site.name} (${site.home.text.tokens} tokens); give --corpus a copy of that site's files, or use an ordinary ticket to be a site of its own`
}

/** Returns why a peer may not join this cluster, or null if it may. An unknown name creates a cluster. */
function clusterProblem(cluster: string, proposed: LedgerState, setup: PeerSetup): string | null {
  const known = clustersInUse(setup, proposed)
  if (known.includes(cluster)) return null
  const choice = `choose one of: ${known.join(', ')}`
  if (!nameSchema.safeParse(cluster).success) return `this run has no cluster '${cluster}'; ${choice}`
  return known.length < maxClusters || cluster === ungrouped
    ? null
    : `a run has at most ${maxClusters} clusters; with --cluster, ${choice}`
}

/** Whether the swarm has no room for this peer. A voter is always readmitted, as a majority may depend on it. */
const isFull = (proposed: LedgerState, peer: PeerId): boolean =>
  proposed.finished === null &&
  proposed.members.get(peer)?.present !== true &&
  presentMembers(proposed).length >= maxMembers &&
  !allVoters(proposed.configuration).includes(peer)

/**
 * Whether a peer's revocation is proposed but not yet committed. Such a peer gets no answer: it would exit if it were
 * turned away, although the entry may still be lost.
 */
function isBeingRevoked({ state: { lead, replica } }: StepContext, peer: PeerId, { through }: Join): boolean {
  if (lead === null || replica === null) return false
  const isRevokedIn = (ledger: LedgerState) => revocationOf(ledger, peer, through) !== undefined
  return isRevokedIn(lead.proposed) && !isRevokedIn(replica.ledger)
}

/** Finds another present member with this name. */
const namesakeOf = (proposed: LedgerState, from: PeerId, called: string): Member | undefined =>
  presentMembers(proposed).find(({ id, name }) => name === called && id !== from)

const isUnchanged = (member: Member, { name, cluster, role, addresses, home, owner }: Join): boolean =>
  member.owner === owner &&
  member.home?.text.revision === home?.revision &&
  member.name === name &&
  member.cluster === cluster &&
  member.role === role &&
  member.addresses.join() === addresses.join()

/** Answers a join request on a peer that does not lead, by naming the leader and the replicas that it knows. */
function redirect(ctx: StepContext, to: PeerId): void {
  const { setup, generation, term, leader, replica, replicas, finishedBefore: finished } = ctx.state
  if (to === setup.self.id) return
  // The recipient trusts every replica in this list. After a restart, the committed ledger is only as new as the
  // snapshot, so replicas that the log has removed since then are left out.
  const known =
    replica === null
      ? replicas
      : replicasOf(replica.ledger).filter(({ peer }) => isStillReplica(replica, peer))
  // In a swarm that is just starting, everyone asks everyone, so an empty answer would be noise.
  if (leader === null && known.length === 0) return
  send(ctx, to, {
    type: 'redirect',
    epoch: generation,
    term,
    leader,
    replicas: known,
    ...(finished && { finished }),
  })
}

/** The peers that hold the outer state: all voters, and every replica that is present. */
export function replicasOf(ledger: LedgerState): readonly Address[] {
  const { members, configuration } = ledger
  const all = new Set([...allVoters(configuration), ...presentReplicas(ledger).map(({ id }) => id)])
  return [...all].map((peer) => ({ peer, addresses: members.get(peer)?.addresses ?? [] }))
}

function turnAway(ctx: StepContext, from: PeerId, name: string, reason: string): void {
  const { generation, term } = ctx.state
  refuse(ctx, 'join', name, reason)
  send(ctx, from, { type: 'turned-away', epoch: generation, term, reason })
}

/** Resets the progress of a follower that no longer has a log, so that it gets a snapshot. */
function forgetProgress(ctx: StepContext, peer: PeerId): void {
  if (!followers(ctx).includes(peer)) return
  const { catchingUp } = progressOf(ctx, peer)
  changeProgress(ctx, peer, { ...initialProgress(ctx), next: 0, catchingUp })
}

/** Sends a peer the `finish` entry and announces the final model to it, once that entry is committed. */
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
  const { guests } = lead.ending
  const isNew = !guests.includes(guest)
  let problem = admissionProblem(ctx, lead.proposed, guest, join)
  if (isNew && guests.length >= maxGuests)
    problem ??= 'the run is over, and too many peers are fetching its model; try again later'
  if (problem !== null) return turnAway(ctx, guest, join.name, problem)
  if (isNew) changeEnding(ctx, { guests: [...guests, guest] })
  sendFinish(ctx, guest)
}

/**
 * Resends a committed assignment that never arrived or was lost in a restart. The entry is rebuilt from the ledger
 * state, because the log may have been compacted. Its speeds are lost, but the worker does not need them.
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

/** Decides whether a joining peer becomes a replica, and proposes its admission. */
function admit(ctx: StepContext, peer: PeerId, join: Join): void {
  const { name, cluster, role, through } = join
  const { lead, setup } = ctx.state
  if (lead === null) return
  const replicas = presentReplicas(lead.proposed).filter(({ id }) => id !== peer)
  const votes = allVoters(lead.proposed.configuration).includes(peer)
  // A voter remains a replica until the voters change, and the validator needs the outer state.
  const isTrusted = through?.limits?.role !== 'worker'
  const isNeeded = votes || (name === setup.run.validation.by && isTrusted)
  // Holding the outer state is the only job of a holder.
  const onlyHolds = role === 'holder'
  const trainsFirst = joinsQuickly(setup) && lead.proposed.members.get(peer)?.replica !== true
  const replica =
    isNeeded ||
    onlyHolds ||
    (role !== 'worker' && isNeededToValidate(setup, lead.proposed, join.speed)) ||
    (role !== 'worker' &&
      !trainsFirst &&
      hasReplicaSlotFor(ctx, { id: peer, cluster, replica: false }, replicas))
  proposeAdmission(ctx, peer, join, replica)
  if (!lead.proposed.members.has(peer)) forgetFormerMembers(ctx)
}

/**
 * Tells a member its role and how to catch up. A replica gets the entries that it lacks, unless they are no longer in
 * the log or a snapshot takes fewer bytes.
 *
 * @param log the last entry of the member's log; null if it has none or the leader does not know
 * @param isRepeated whether the leader offers a snapshot unasked, which the member may no longer need
 */
export function welcome(
  ctx: StepContext,
  peer: PeerId,
  log: LogPoint | null = null,
  isRepeated = false,
): void {
  const { lead, replica, setup, generation } = ctx.state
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
    epoch: generation,
    term: lead.term,
    replica: holds,
    replicas: replicasOf(replica.ledger),
    replicasAt: replica.ledger.replicasAt,
    revoked: revocationsIn(replica.ledger).slice(-MAX_REVOKED),
    snapshot,
    through: setup.self.through ?? null,
    ...(isRepeated && { logBase: replica.base.index }),
  })
}

/** Reports that a replica is catching up. It does so only once, although the welcome may be repeated many times. */
function reportCatchingUp(ctx: StepContext, peer: PeerId, way: CatchingUp): void {
  if (progressOf(ctx, peer).catchingUp === way.by) return
  changeProgress(ctx, peer, { catchingUp: way.by })
  report(ctx, { type: 'catching-up', member: nameOf(ctx, peer), ...way })
}

/** Records a sign of life from a member, which counts as an answer to the latest heartbeat. */
export function noteHeardFrom(ctx: StepContext, peer: PeerId): void {
  const { lead } = ctx.state
  if (lead !== null) changeLead(ctx, { heardAt: lead.heardAt.set(peer, lead.beatAt) })
}

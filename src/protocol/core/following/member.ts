// A member's relation to its leader: it finds the leader, joins, answers heartbeats and catches up.
//
// A peer repeats `join` until the leader answers with `welcome`, which says whether it is a replica and whether it
// needs a snapshot. Other peers answer with `redirect`. Joining again is harmless, so it is also how a peer recovers
// from an eviction, a silent leader or a corrupt state.
//
// A peer that was away for long may know none of the current replicas, and then refuses the real leader. If it has no
// vote, it starts over after a timeout. A voter's log may be needed, so it requires evidence first: a second member
// that confirms the leader or, as a last resort, the leader's certificates.

import type { PeerId, Version } from '../../../base/ids.js'
import { turnRequest } from '../apart/returning.js'
import { onRunFinished, resetApartIfUnused, trainApartIfDue } from '../apart/training.js'
import { beatsPerCrowdBeat, heartbeatMs, silenceMs } from '../deadlines.js'
import type { EventOf } from '../events.js'
import { beginFinish, concludeIfReady } from '../leading/conclusion.js'
import { requestRevocation } from '../leading/membership/revoking.js'
import { reportConnections } from '../leading/raft/connectivity.js'
import { nameOf } from '../leading/raft/proposals.js'
import { dropRequestedStopRule, requestStopRule } from '../leading/stop.js'
import { applyEntry } from '../ledger/apply-entry.js'
import { isMajority, isVoter } from '../ledger/configuration.js'
import type { Entry } from '../ledger/entries.js'
import { type LedgerState, revocationOf } from '../ledger/ledger.js'
import { entriesFrom, lastPoint } from '../ledger/log.js'
import { revocationsIn } from '../ledger/tickets.js'
import type { Address, Append, Entries, Heartbeat, Join, Redirect, Welcome } from '../messages.js'
import type { PeerState, Replica } from '../state.js'
import { change, emit, refuse, type StepContext, send, sendToLeader, warn } from '../step-context.js'
import { forgetTerm, mayLead, persistTerm, restartElectionTimer } from '../terms.js'
import { validateIfDue } from '../validation/measuring.js'
import { dialReplicas } from './dialing.js'
import { commitUpTo, onAppend } from './following.js'
import { assignmentsOf, pulse } from './pulse.js'
import { fetchSnapshot, installSnapshot, logEnd, startNextOuterStep } from './replica.js'
import { shutOut } from './shutting-out.js'
import { getBaseVersion, rejoinIfEvicted, workerOnEntry } from './worker.js'

/** The maximum number of replicas that a peer remembers from redirects. */
const maxReplicas = 64
/** How long a voter waits for a known leader or a witness before it trusts an unknown leader's certificates. */
export const unwitnessedMs = 3 * silenceMs

/**
 * Asks the leader for admission, or other peers who the leader is, and repeats this until admitted.
 *
 * @param others peers to ask if no leader is known
 */
export function askToJoin(ctx: StepContext, others = peersToAsk(ctx)): void {
  const { joined, ready, leader, setup, connected, finishing, leaving, lead } = ctx.state
  if (!ready || joined || finishing !== null || leaving) return
  const join = joinMessage(ctx.state)
  const known = leader !== null && (connected.includes(leader) || leader === setup.self.id)
  if (known) send(ctx, leader, join)
  else for (const peer of others) send(ctx, peer, join)
  if (lead === null) emit(ctx, { type: 'set-timer', name: 'rejoin', afterMs: joinRetryMs(ctx.state) })
}

const joinRetryMs = ({ worker, replica }: PeerState): number =>
  worker.inCrowd && replica === null ? beatsPerCrowdBeat * heartbeatMs : heartbeatMs

/**
 * The peers to ask who leads. In a crowd, a peer asks one at a time, or the voters would be too busy to elect anyone.
 */
function peersToAsk({ state, at }: StepContext): readonly PeerId[] {
  const { connected, worker } = state
  if (!worker.inCrowd) return connected
  const turn = Math.floor(at / joinRetryMs(state)) % connected.length
  return connected.slice(turn, turn + 1)
}

/** Joins again after this peer's addresses have changed, because other peers learn addresses from `admit` entries. */
export function onAddressesChanged(ctx: StepContext, addresses: readonly string[]): void {
  const { setup } = ctx.state
  change(ctx, { setup: { ...setup, self: { ...setup.self, addresses } }, joined: false })
  askToJoin(ctx)
}

function joinMessage(state: PeerState): Join {
  const { setup, worker, replica } = state
  const { name, cluster, role, addresses, siteDataset, through = null } = setup.self
  const holding = assignmentsOf(state)
  // A replica with unusable vectors reports no log, so that the leader offers it a snapshot.
  const log = replica?.healing == null ? logEnd(state) : null
  const { speed } = worker
  return {
    type: 'join',
    name,
    cluster,
    role,
    speed,
    holding,
    log,
    addresses,
    through,
    ...(siteDataset && { home: siteDataset }),
    ...(state.setup.self.owner && { owner: state.setup.self.owner }),
    ...turnRequest(state),
  }
}

/**
 * Handles the rejoin timer. A leader that has been silent for `silenceMs` is gone or has evicted this peer, so the peer
 * asks to join again, and may begin to train without a leader.
 */
export function onRejoinTimer(ctx: StepContext): void {
  const { joined, lead, leader, heardLeaderAt } = ctx.state
  if (lead !== null) return
  change(ctx, { referredTo: null })
  // A voter that has learned of a later term has no leader but is still `joined`, and has to time out too.
  if ((joined || leader !== null) && ctx.at - heardLeaderAt > silenceMs) {
    const message = `No sign of life from the leader for ${silenceMs / 1000} s; asking other peers who leads now.`
    if (joined) warn(ctx, message)
    change(ctx, { joined: false, leader: null })
    forgetTerm(ctx)
  }
  if (ctx.state.joined) return emit(ctx, { type: 'set-timer', name: 'rejoin', afterMs: silenceMs })
  const { unverifiedLeader } = ctx.state
  if (unverifiedLeader !== null && isOutdated(ctx)) joinFromScratch(ctx, unverifiedLeader)
  askToJoin(ctx)
  trainApartIfDue(ctx)
}

/**
 * Whether this peer should assume that all replicas it knows were replaced, because none of them has led for a while. A
 * voter never assumes that, as the run may need its vote and its log (see `isVouchedFor` and `trustIfCertified`).
 */
function isOutdated({ state, at }: StepContext): boolean {
  const { heardLeaderAt, replica, setup } = state
  if (at - heardLeaderAt <= silenceMs) return false
  return replica === null || !isVoter(replica.configuration, setup.self.id)
}

/** Starts over like a peer that was never in the run. The data on its disk is kept. */
function joinFromScratch(ctx: StepContext, stranger: PeerId): void {
  const message = `None of the known leaders of this run can be reached, but ${nameOf(ctx, stranger)} says that it leads now. Joining the run again from scratch.`
  warn(ctx, message)
  if (ctx.state.replica !== null)
    refuse(ctx, 'own ledger', null, 'it names no current leader; joining the run again from scratch', {
      isSuperseded: true,
    })
  change(ctx, {
    replica: null,
    installing: false,
    replicas: [],
    replicasAt: 0,
    unverifiedLeader: null,
    leader: null,
  })
  forgetTerm(ctx)
}

/** Handles another peer's hint about who leads. The named leader is followed only once it has answered itself. */
export function onRedirect(
  ctx: StepContext,
  from: PeerId,
  { epoch: generation, term, leader, replicas, finished }: Redirect,
): void {
  const { state } = ctx
  if (state.joined || state.lead !== null || generation < state.generation) return
  dialReplicas(ctx, replicas)
  if (finished !== undefined && mayLead(ctx, from)) onRunFinished(ctx, finished)
  const knowsSomebody = state.replica !== null || state.replicas.length > 0
  if (knowsSomebody && mayLead(ctx, from)) learnReplicas(ctx, replicas, leader !== null && term >= state.term)
  else if (leader !== null && isVouchedFor(ctx, leader, from)) learnReplicas(ctx, only(leader, replicas))
  const isNewLeader = leader !== null && leader !== state.leader && term >= state.term
  if (!isNewLeader || leader === state.setup.self.id || leader === from) return
  // Many peers may name the same leader, which is asked only once until the rejoin timer runs again.
  if (!state.connected.includes(leader) || leader === state.referredTo) return
  change(ctx, { referredTo: leader })
  send(ctx, leader, joinMessage(state))
}

/**
 * Whether a voter may believe an unknown leader because a second member, the witness, confirms its claim. Both must
 * have the right to become replicas, so that peers with tickets for workers cannot mislead a voter even if they
 * collude.
 */
function isVouchedFor({ state, at }: StepContext, claimant: PeerId, witness: PeerId): boolean {
  const { replica, unverifiedLeader, heardLeaderAt } = state
  if (replica === null || claimant !== unverifiedLeader || claimant === witness) return false
  if (at - heardLeaderAt <= silenceMs) return false
  const ledger = ledgerWithUncommitted(replica)
  return [claimant, witness].every((id) => {
    const member = ledger.members.get(id)
    return member !== undefined && member.role !== 'worker' && revocationOf(ledger, id, null) === undefined
  })
}

/**
 * The last resort of a voter that knows nobody who is still in the run: it believes a peer that claims to lead a
 * later term, if that peer's certificates allow it to be a replica. Such a peer gains nothing by lying, as it could
 * join as a holder and be trusted at once. A voter that could still help to elect a leader believes nobody.
 */
export function trustIfCertified(
  ctx: StepContext,
  from: PeerId,
  { epoch: generation, term, through, replicas }: Welcome,
): void {
  const { replica, lead, heardLeaderAt, connected, setup } = ctx.state
  if (replica === null || lead !== null || ctx.at - heardLeaderAt <= unwitnessedMs || mayLead(ctx, from))
    return
  if (through === undefined || through?.limits?.role === 'worker') return
  if (isMajority(replica.configuration, [...connected, setup.self.id])) return
  const ledger = ledgerWithUncommitted(replica)
  const isLater = generation === ctx.state.generation ? term > ledger.term : generation > ctx.state.generation
  if (
    !isLater ||
    ledger.members.get(from)?.role === 'worker' ||
    revocationOf(ledger, from, through) !== undefined
  )
    return
  learnReplicas(ctx, only(from, replicas))
}

const only = (id: PeerId, replicas: readonly Address[]) => replicas.filter(({ peer }) => peer === id)

/** The ledger state after the whole log, including entries that are not known to be committed, as after a restart. */
export const ledgerWithUncommitted = (replica: Replica): LedgerState =>
  entriesFrom(replica, replica.ledger.index + 1).reduce(applyEntry, replica.ledger)

/**
 * Records replicas that a trusted peer has named. They may have become voters while this peer was away, and so may
 * lead.
 *
 * @param isCurrent whether that peer has a leader, so that its list overrides what others have said
 */
function learnReplicas(ctx: StepContext, replicas: readonly Address[], isCurrent = false): void {
  const { state } = ctx
  const { replica } = state
  // Anything heard before the newest change in this peer's own ledger is out of date: a replica named then
  // may be a plain worker by now.
  const told =
    replica === null || (!isCurrent && state.replicasAt > replica.ledger.replicasAt) ? state.replicas : []
  const before = told.filter(({ peer }) => !replicas.some((other) => other.peer === peer))
  // On a replica, the list is valid until its own ledger records the next change of replicas.
  const replicasAt = replica === null ? state.replicasAt : replica.ledger.index + 1
  change(ctx, { replicas: [...replicas, ...before].slice(0, maxReplicas), replicasAt })
}

/** Handles this peer's admission: takes the role that the leader has given it, and fetches a snapshot if necessary. */
export function onWelcome(ctx: StepContext, welcome: Welcome): void {
  const { setup, joined, installing } = ctx.state
  const { replicas, replicasAt, revoked, snapshot } = welcome
  // This welcome answers a request from before the vectors were found unusable, so it lacks the snapshot they need.
  if (welcome.replica && snapshot === null && ctx.state.replica?.healing != null) return
  change(ctx, { joined: true, replicas, replicasAt })
  dialReplicas(ctx, replicas)
  shutOut(ctx, revoked)
  emit(ctx, { type: 'set-timer', name: 'rejoin', afterMs: silenceMs })
  if (!welcome.replica) {
    // With aggregation, a replica is routinely demoted to make room for one in another cluster, so there is no warning.
    if (joined && setup.run.outer.aggregate && ctx.state.replica !== null) giveUpReplica(ctx)
    else continueAsWorker(ctx)
    return getBaseVersion(ctx)
  }
  // A worker may become a replica long after it joined.
  if (!joined || (ctx.state.replica === null && !installing))
    emit(ctx, { type: 'subscribe', topic: { kind: 'ledger' } })
  if (installing) return
  if (snapshot !== null && !needsNoSnapshot(ctx, snapshot.version, welcome.logBase))
    return fetchSnapshot(ctx, snapshot.version, snapshot.stateDigest)
  // This replica already has what the snapshot offers, so it asks for the entries that follow its log instead.
  if (snapshot !== null) reportLogEnd(ctx)
  getBaseVersion(ctx)
}

/** A returning replica whose place was taken continues as a plain worker. */
export function continueAsWorker(ctx: StepContext): void {
  if (ctx.state.replica === null && !ctx.state.installing) return
  const message = 'Other peers have taken over holding the outer state, so this peer continues as a worker.'
  warn(ctx, message)
  giveUpReplica(ctx)
}

/** Stops acting as a replica. The log stays on disk: a voter that abstains is safe, but one that forgets is not. */
export function giveUpReplica(ctx: StepContext): void {
  change(ctx, { replica: null, installing: false })
  dropRequestedStopRule(ctx)
}

/** Whether this replica's state is usable, and either has reached `version` or can catch up from the leader's log. */
const needsNoSnapshot = (
  { state: { replica } }: StepContext,
  version: Version,
  logBase = Infinity,
): boolean =>
  replica !== null &&
  replica.healing === null &&
  (replica.applied >= version || replica.ledger.index >= logBase)

/** Tells the leader where this log ends, so that it sends what follows. */
function reportLogEnd(ctx: StepContext): void {
  const { replica, generation, term } = ctx.state
  if (replica === null) return
  sendToLeader(ctx, { type: 'appended', epoch: generation, term, ok: false, index: lastPoint(replica).index })
}

export function onHeartbeat(ctx: StepContext, from: PeerId, heartbeat: Heartbeat): void {
  change(ctx, { beganAt: ctx.at - heartbeat.elapsedMs, runSteps: heartbeat.steps ?? ctx.state.runSteps })
  const { joined, replica, replicasAt } = ctx.state
  if (replica !== null) handleCommittedEntries(ctx, commitUpTo(ctx, heartbeat.index))
  // A worker that does not know all replicas asks for them, as one of them may be the next leader.
  if (joined && replica === null && replicasAt < heartbeat.replicasAt) {
    change(ctx, { joined: false })
    askToJoin(ctx)
  }
  if (joined || replica !== null || ctx.state.finishing !== null)
    send(ctx, from, pulse(ctx.state, heartbeat.beat))
  resetApartIfUnused(ctx)
  requestRevocation(ctx)
  requestStopRule(ctx)
  reportConnections(ctx)
}

/** Handles entries for this replica's log, and acts on those that became committed. */
export function onEntriesAppended(ctx: StepContext, from: PeerId, append: Append): void {
  handleCommittedEntries(ctx, onAppend(ctx, from, append))
}

export function onSnapshotInstalled(ctx: StepContext, snapshot: EventOf<'snapshot-installed'>): void {
  const { ledger } = snapshot
  if (!ctx.state.installing) return
  installSnapshot(ctx, snapshot)
  shutOut(ctx, revocationsIn(ledger))
  reportLogEnd(ctx)
  persistTerm(ctx)
  restartElectionTimer(ctx)
  rejoinIfEvicted(ctx, ledger)
  getBaseVersion(ctx)
  validateIfDue(ctx)
  concludeIfReady(ctx)
}

export function onSnapshotFailed(ctx: StepContext, reason: string): void {
  warn(ctx, `Could not fetch the leader's snapshot: ${reason}. Trying again.`)
  change(ctx, { installing: false, joined: false })
  startNextOuterStep(ctx)
  emit(ctx, { type: 'set-timer', name: 'rejoin', afterMs: heartbeatMs })
  concludeIfReady(ctx)
}

/** Handles committed entries that were sent to this peer's worker. A replica also gets them through its log. */
export function onEntries(ctx: StepContext, { term, entries }: Entries): void {
  for (const entry of entries) handleCommitted(ctx, entry, term)
  concludeIfReady(ctx)
}

function handleCommittedEntries(ctx: StepContext, committed: readonly Entry[]): void {
  if (committed.length === 0) return
  for (const entry of committed) handleCommitted(ctx, entry, ctx.state.term)
  validateIfDue(ctx)
  concludeIfReady(ctx)
}

/** Acts on a committed entry. A `finish` entry of an earlier term is ignored, as the run has been resumed since. */
function handleCommitted(ctx: StepContext, entry: Entry, term: number): void {
  workerOnEntry(ctx, entry)
  if (entry.kind === 'finish' && entry.term === term) beginFinish(ctx, entry)
}

// One peer as a pure function: `step(state, event) -> [state, effects]`.
//
// This is the entry point of the core. It routes each event to its handlers, which replace the state and collect
// effects in a `StepContext`. The core reads no clock and does no I/O, so the same code runs in real peers and in the
// simulator. A crash loses the whole state; the peer then starts again from what its effects had made durable.

import type { PeerId } from '../../base/ids.js'
import { type RoundCosts, withMeasurement } from '../outer/round-costs.js'
import { onCopyFetched } from './apart/branch.js'
import { onApartFailed, onTrainedApart, restoreApart } from './apart/training.js'
import { onMessage } from './dispatch.js'
import { campaignSoon, onElectionDue } from './election.js'
import type { Effect, HardState, Outgoing, PeerEvent, TimerName } from './events.js'
import { reportDigestMismatch } from './following/agreement.js'
import { dialKnownReplicas } from './following/dialing.js'
import { onPayloadFailed, onPayloadHeld } from './following/following.js'
import { leave, leaveIfFree, leaveIfNoSuccessor, onStopRequested } from './following/leaving.js'
import {
  askToJoin,
  onAddressesChanged,
  onRejoinTimer,
  onSnapshotFailed,
  onSnapshotInstalled,
} from './following/member.js'
import { onModelFetched } from './following/newest.js'
import { addPending, forgetApplied, offerSoon, onPublished, onReofferDue } from './following/offering.js'
import { onPauseRequested } from './following/pausing.js'
import { dropAbandonedPayloads, dropPayloads, dropReplacedPayloads } from './following/payloads.js'
import {
  createReplica,
  onOuterApplied,
  onOuterFailed,
  onSnapshotSaved,
  reportStopRule,
  startNextOuterStep,
} from './following/replica.js'
import { onBestStored, saveIfBest } from './following/saving-best.js'
import { shutOut } from './following/shutting-out.js'
import { stopWithRun } from './following/stopping-run.js'
import { updateSubscriptions } from './following/subscriptions.js'
import { reportTuned } from './following/tuned.js'
import {
  onMergeDeclined,
  onStepped,
  onTeammateLost,
  onTeamTimer,
  onThetaFailed,
  onThetaReady,
  onTrained,
  onTrainingFailed,
  startIfHeld,
} from './following/worker.js'
import { onContribution, onOffer, onPullEnded, orderArrived } from './leading/arrivals.js'
import {
  afterSavingBest,
  afterValidation,
  concludeIfReady,
  onFinishTimeout,
  onVersionBroken,
} from './leading/conclusion.js'
import { advanceCommit, announceVersion, replicateEntries } from './leading/leader.js'
import { onTicketShown } from './leading/membership/redeeming.js'
import { onRevokeRequested } from './leading/membership/revoking.js'
import { onHeartbeatTimer } from './leading/raft/heartbeats.js'
import { noteDurable } from './leading/raft/replication.js'
import { assignIfDue, onGatherOver, onGraceOver, resplit } from './leading/scheduling/assigning.js'
import { onBroadcastMade } from './leading/scheduling/broadcasting.js'
import { onUploadTimed } from './leading/scheduling/remeasuring.js'
import { stopIfDue } from './leading/stop.js'
import { onProbed } from './leading/watching.js'
import { revocationsIn } from './ledger/tickets.js'
import type { PeerSetup, PeerState } from './state.js'
import { change, changeWorker, emit, report, type StepContext, sendToLeader } from './step-context.js'
import { onAggregated } from './teams/head.js'
import { onValidated, onValidationFailed, reportLatestLoss, validateIfDue } from './validation/measuring.js'

export function createPeer(setup: PeerSetup): PeerState {
  const { held } = setup
  const hard = held?.hard ?? { term: 0, vote: null, epoch: 0 }
  return {
    setup,
    generation: hard.epoch,
    term: hard.term,
    vote: hard.vote,
    hard,
    leader: null,
    campaign: null,
    ready: false,
    connected: [],
    joined: false,
    heardLeaderAt: 0,
    heartbeatGaps: [],
    beganAt: 0,
    runSteps: 0,
    replicas: [],
    replicasAt: 0,
    unverifiedLeader: null,
    referredTo: null,
    restored: [],
    replica: held === null ? null : createReplica(held),
    installing: false,
    costs: {},
    worker: {
      now: { phase: 'idle' },
      base: 0,
      inCrowd: false,
      pending: [],
      reofferCount: 0,
      queued: [],
      completed: [],
      gaveUp: [],
      codec: null,
      transfers: [],
      speed: null,
      apart: null,
      rejoined: null,
    },
    lead: null,
    announced: [],
    validation: { first: null, measured: null, running: null, failed: null },
    reportedConnections: '',
    refusals: {},
    finishing: null,
    sentFinalStats: false,
    dismissed: false,
    newest: null,
    result: null,
    pendingRevocations: {},
    requestedStop: setup.requestedStop ?? (wasFinished(held) ? setup.stop : null),
    leaving: false,
    paused: false,
    finishedBefore: setup.finishedBefore ?? null,
    ended: false,
  }
}

/**
 * Whether the stored ledger says that the run has finished. Restarting such a run continues it, under the stop rule of
 * its swarm file unless the user gives another.
 */
const wasFinished = (held: PeerSetup['held']): boolean => {
  const last = held?.log.findLast(({ kind }) => kind === 'finish' || kind === 'no-op')
  return last === undefined ? held?.ledger.finished != null : last.kind === 'finish'
}

/**
 * Processes one event. The same state and event always give the same new state and effects. Messages from a peer to
 * itself are delivered within the same call.
 */
export function step(state: PeerState, event: PeerEvent): [PeerState, readonly Effect[]] {
  const ctx: StepContext = { state, effects: [], at: event.at, date: event.date }
  const committed = state.replica?.ledger.index ?? 0
  const outward: Effect[] = []
  if (!state.ended) handleEvent(ctx, event)
  deliverToSelf(ctx, outward)
  if (ctx.state.lead !== null && state.lead === null) {
    askToJoin(ctx)
    validateIfDue(ctx)
  }
  deliverToSelf(ctx, outward)
  if (ctx.state.finishedBefore !== null && ctx.state.leader !== null) change(ctx, { finishedBefore: null })
  replicateEntries(ctx, committed)
  dropAbandonedPayloads(ctx, state.replica?.waiting ?? null)
  updateSubscriptions(ctx, state)
  outward.push(...ctx.effects)
  return [ctx.state, mergeWrites(outward)]
}

/** Handles the messages that this peer has sent to itself, and moves all other effects to `outward`. */
function deliverToSelf(ctx: StepContext, outward: Effect[]): void {
  const self = ctx.state.setup.self.id
  for (let next = ctx.effects.shift(); next !== undefined; next = ctx.effects.shift()) {
    if (next.type === 'send' && next.to === self) onMessage(ctx, self, next.message)
    else outward.push(next)
  }
}

/** Combines everything that one event makes durable into a single write and flush. */
function mergeWrites(effects: readonly Effect[]): readonly Effect[] {
  const all = effects.filter((effect) => effect.type === 'persist')
  if (all.length < 2) return effects
  const hard: HardState | null = all.findLast((effect) => effect.hard !== null)?.hard ?? null
  const entries = all.flatMap((effect) => effect.entries)
  const thenSend: Outgoing[] = all.flatMap((effect) => effect.thenSend)
  return effects.flatMap((effect): Effect[] => {
    if (effect.type !== 'persist') return [effect]
    return effect === all[0] ? [{ type: 'persist', hard, entries, thenSend }] : []
  })
}

function handleEvent(ctx: StepContext, event: PeerEvent): void {
  switch (event.type) {
    case 'started':
      return onStarted(ctx, event)
    case 'message':
      return onMessage(ctx, event.from, event.message)
    case 'connected':
      return onConnected(ctx, event.peer)
    case 'disconnected':
      return onDisconnected(ctx, event.peer)
    case 'timer':
      return onTimer(ctx, event.name)
    case 'persisted':
      noteDurable(ctx, event.index, event.term)
      dropReplacedPayloads(ctx, event)
      return advanceCommit(ctx)
    case 'payload-held':
      onPayloadHeld(ctx, event.payload)
      // The entry that named the payload may have been discarded during the download.
      return dropPayloads(ctx, [event.payload])
    case 'payload-failed':
      return onPayloadFailed(ctx, event.payload)
    case 'snapshot-saved':
      return onSnapshotSaved(ctx, { index: event.index, term: event.term })
    case 'contribution':
      return onContribution(ctx, event)
    case 'probed':
      onProbed(ctx, event)
      return orderArrived(ctx)
    case 'contribution-incomplete':
      return onOffer(ctx, event.from, event.manifest)
    case 'pull-failed':
      return onPullEnded(ctx, event.manifest)
    case 'outer-applied':
      noteCost(ctx, 'outerStepMs', event.outerStepMs)
      if (!onOuterApplied(ctx, event.version, event.digest, event.stateDigest)) return
      announceVersion(ctx, event.version)
      reportDigestMismatch(ctx, event.version)
      forgetApplied(ctx, event.version)
      saveIfBest(ctx, event.version)
      startIfHeld(ctx)
      validateIfDue(ctx)
      return concludeIfReady(ctx)
    case 'outer-failed':
      if (event.lasting) return onVersionBroken(ctx, event.version, event.reason)
      return onOuterFailed(ctx, event.version, event.reason)
    case 'snapshot-installed':
      return onSnapshotInstalled(ctx, event.ledger, event.digest, event.stateDigest)
    case 'snapshot-failed':
      return onSnapshotFailed(ctx, event.reason)
    case 'broadcast-made':
      onBroadcastMade(ctx, event)
      return assignIfDue(ctx)
    case 'theta-ready':
      return onThetaReady(ctx, event.version)
    case 'theta-failed':
      return onThetaFailed(ctx, event.version, event.reason)
    case 'model-ready':
      onModelFetched(ctx, event.version, null)
      return finishIfReady(ctx)
    case 'model-failed':
      onModelFetched(ctx, event.version, event.reason)
      return finishIfReady(ctx)
    case 'best-kept':
      onBestStored(ctx, event.version, event.problem)
      return afterSavingBest(ctx)
    case 'stepped':
      return onStepped(ctx, event)
    case 'steps-timed':
      return sendToLeader(ctx, { type: 'benchmarked', of: 'steps', ms: event.ms })
    case 'download-timed':
      if (event.from === ctx.state.leader)
        return sendToLeader(ctx, { type: 'benchmarked', of: 'link', ms: event.ms })
      onUploadTimed(ctx, event.from, event.ms)
      return resplit(ctx)
    case 'trained':
      noteCost(ctx, 'contributingMs', event.contributingMs)
      return onTrained(ctx, event.manifest)
    case 'aggregated':
      return onAggregated(ctx, event.manifest)
    case 'contribution-published':
      return onPublished(ctx, event.assignment)
    case 'training-failed':
      return onTrainingFailed(ctx, event.assignment, event.reason)
    case 'trained-apart':
      return onTrainedApart(ctx, event)
    case 'copy-fetched':
      return onCopyFetched(ctx, event.hash, event.problem)
    case 'merge-declined':
      return onMergeDeclined(ctx, event.assignment, event.measured)
    case 'apart-failed':
      return onApartFailed(ctx, event.reason)
    case 'validated':
      onValidated(ctx, event)
      return afterValidation(ctx)
    case 'validation-failed':
      onValidationFailed(ctx, event.version, event.reason)
      return afterValidation(ctx)
    case 'moved':
      return onAddressesChanged(ctx, event.addresses)
    case 'pause-requested':
      return onPauseRequested(ctx, event.paused)
    case 'stop-requested':
      return onStopRequested(ctx, event.together, event.reason)
    case 'run-stop-requested':
      return stopWithRun(ctx, event.by)
    case 'ticket-shown':
      return onTicketShown(ctx, event.applicant)
    case 'shut-out-requested':
      return onRevokeRequested(ctx, event.who, event.reason)
    default:
      return event satisfies never
  }
}

/** Resumes whatever waited for the download of the newest version, which has now succeeded or failed. */
function finishIfReady(ctx: StepContext): void {
  validateIfDue(ctx)
  concludeIfReady(ctx)
  leaveIfFree(ctx)
}

/** A replica resumes from its disk and waits for a leader or starts an election. Every peer asks to join. */
function onStarted(
  ctx: StepContext,
  { speed, holding, apart }: Extract<PeerEvent, { type: 'started' }>,
): void {
  const { setup, replica } = ctx.state
  changeWorker(ctx, { speed })
  const beganAt = ctx.at - (replica?.ledger.elapsedMs ?? 0)
  change(ctx, { ready: true, heardLeaderAt: ctx.at, beganAt, restored: holding })
  addPending(ctx, holding, null)
  if (apart != null) restoreApart(ctx, apart)
  shutOut(ctx, setup.revokedBefore ?? [])
  emit(ctx, { type: 'subscribe', topic: { kind: 'assignments', cluster: setup.self.cluster } })
  if (replica !== null) {
    emit(ctx, { type: 'subscribe', topic: { kind: 'ledger' } })
    const { applied: version, digest, stateDigest } = replica
    report(ctx, { type: 'digest', version, digest, stateDigest })
    reportStopRule(ctx, replica.ledger)
    reportTuned(ctx)
    dialKnownReplicas(ctx, replica)
    // Payloads that arrived just as the process ended were never reported, and no entry names them.
    dropPayloads(ctx, replica.payloads)
    shutOut(ctx, revocationsIn(replica.ledger))
    if (replica.configuration.voters.length === 1) onElectionDue(ctx)
    else campaignSoon(ctx)
  }
  askToJoin(ctx)
}

function onConnected(ctx: StepContext, peer: PeerId): void {
  const { connected, leader, joined } = ctx.state
  if (!connected.includes(peer)) change(ctx, { connected: [...connected, peer] })
  // The leader may have evicted this peer while they were disconnected. If it has not, joining again is harmless.
  if (peer === leader) change(ctx, { joined: false })
  if (peer !== leader && (leader !== null || joined)) return
  askToJoin(ctx, [peer])
  offerSoon(ctx)
}

/** Losing the connection does not prove that the leader is gone, so a voter starts a pre-vote to ask the others. */
function onDisconnected(ctx: StepContext, peer: PeerId): void {
  change(ctx, { connected: ctx.state.connected.filter((other) => other !== peer) })
  onTeammateLost(ctx, peer)
  if (peer !== ctx.state.leader) return leaveIfNoSuccessor(ctx)
  if (ctx.state.leaving) return leave(ctx)
  campaignSoon(ctx)
}

function onTimer(ctx: StepContext, name: TimerName): void {
  switch (name) {
    case 'heartbeat':
      reportLatestLoss(ctx)
      return onHeartbeatTimer(ctx)
    case 'election':
      return onElectionDue(ctx)
    case 'grace':
      return onGraceOver(ctx)
    case 'gather':
      return onGatherOver(ctx)
    case 'rejoin':
      return onRejoinTimer(ctx)
    case 'reoffer':
      return onReofferDue(ctx)
    case 'team':
      return onTeamTimer(ctx)
    case 'retry-apply':
      return startNextOuterStep(ctx)
    case 'time-limit':
      return stopIfDue(ctx)
    case 'farewell':
      return onFinishTimeout(ctx)
    case 'leaving':
      return leave(ctx)
    default:
      return name satisfies never
  }
}

function noteCost(ctx: StepContext, cost: keyof RoundCosts, ms: number | undefined): void {
  if (ms !== undefined) change(ctx, { costs: withMeasurement(ctx.state.costs, cost, ms) })
}

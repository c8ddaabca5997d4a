// One peer as a pure function: `step(state, event) -> [state, effects]`.
//
// This is the entry point of the core. It routes each event to its handlers, which replace the state and collect
// effects in a `StepContext`. The core reads no clock and does no I/O, so the same code runs in real peers and in the
// simulator. A crash loses the whole state; the peer then starts again from what its effects had made durable.

import type { PeerId, Version } from '../../base/ids.js'
import { type RoundCosts, withMeasurement } from '../outer/round-costs.js'
import { onCopyFetched } from './apart/branch.js'
import { onApartFailed, onTrainedApart, restoreApart } from './apart/training.js'
import { onMessage } from './dispatch.js'
import { campaignSoon, onElectionDue } from './election.js'
import type { Effect, EventOf, HardState, Outgoing, PeerEvent, TimerName } from './events.js'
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
import { onRefusedAsRevoked, shutOut } from './following/shutting-out.js'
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
  if (!state.ended) (eventHandlers[event.type] as Handler<PeerEvent>)(ctx, event)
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

type Handler<Event> = (ctx: StepContext, event: Event) => void

const eventHandlers: { readonly [Type in PeerEvent['type']]: Handler<EventOf<Type>> } = {
  started: onStarted,
  message: (ctx, { from, message }) => onMessage(ctx, from, message),
  connected: (ctx, { peer }) => onConnected(ctx, peer),
  disconnected: (ctx, { peer }) => onDisconnected(ctx, peer),
  'refused-as-revoked': (ctx, { by, reason }) => onRefusedAsRevoked(ctx, by, reason),
  timer: (ctx, { name }) => timerHandlers[name](ctx),
  persisted(ctx, durable) {
    noteDurable(ctx, durable.index, durable.term)
    dropReplacedPayloads(ctx, durable)
    advanceCommit(ctx)
  },
  'payload-held'(ctx, { payload }) {
    onPayloadHeld(ctx, payload)
    // The entry that named the payload may have been discarded during the download.
    dropPayloads(ctx, [payload])
  },
  'payload-failed': (ctx, { payload }) => onPayloadFailed(ctx, payload),
  'snapshot-saved': (ctx, { index, term }) => onSnapshotSaved(ctx, { index, term }),
  contribution: onContribution,
  probed(ctx, event) {
    onProbed(ctx, event)
    orderArrived(ctx)
  },
  'contribution-incomplete': (ctx, { from, manifest }) => onOffer(ctx, from, manifest),
  'pull-failed': (ctx, { manifest }) => onPullEnded(ctx, manifest),
  'outer-applied'(ctx, { version, digest, stateDigest, outerStepMs }) {
    noteCost(ctx, 'outerStepMs', outerStepMs)
    if (!onOuterApplied(ctx, version, digest, stateDigest)) return
    announceVersion(ctx)
    reportDigestMismatch(ctx, version)
    forgetApplied(ctx, version)
    saveIfBest(ctx, version)
    startIfHeld(ctx)
    validateIfDue(ctx)
    concludeIfReady(ctx)
  },
  'outer-failed': (ctx, { version, reason, lasting }) =>
    lasting ? onVersionBroken(ctx, version, reason) : onOuterFailed(ctx, version, reason),
  'snapshot-installed': onSnapshotInstalled,
  'snapshot-failed': (ctx, { reason }) => onSnapshotFailed(ctx, reason),
  'broadcast-made'(ctx, event) {
    onBroadcastMade(ctx, event)
    assignIfDue(ctx)
  },
  'theta-ready': (ctx, { version }) => onThetaReady(ctx, version),
  'theta-failed': (ctx, { version, reason }) => onThetaFailed(ctx, version, reason),
  'model-ready': (ctx, { version }) => onModelDownloadEnded(ctx, version, null),
  'model-failed': (ctx, { version, reason }) => onModelDownloadEnded(ctx, version, reason),
  'best-kept'(ctx, { version, problem }) {
    onBestStored(ctx, version, problem)
    afterSavingBest(ctx)
  },
  stepped: onStepped,
  'steps-timed': (ctx, { ms }) => sendToLeader(ctx, { type: 'benchmarked', of: 'steps', ms }),
  'download-timed'(ctx, { from, ms }) {
    if (from === ctx.state.leader) return sendToLeader(ctx, { type: 'benchmarked', of: 'link', ms })
    onUploadTimed(ctx, from, ms)
    resplit(ctx)
  },
  trained(ctx, { manifest, contributingMs }) {
    noteCost(ctx, 'contributingMs', contributingMs)
    onTrained(ctx, manifest)
  },
  aggregated: (ctx, { manifest }) => onAggregated(ctx, manifest),
  'contribution-published': (ctx, { assignment }) => onPublished(ctx, assignment),
  'training-failed': (ctx, { assignment, reason }) => onTrainingFailed(ctx, assignment, reason),
  'trained-apart': onTrainedApart,
  'copy-fetched': (ctx, { hash, problem }) => onCopyFetched(ctx, hash, problem),
  'merge-declined': (ctx, { assignment, measured }) => onMergeDeclined(ctx, assignment, measured),
  'apart-failed': (ctx, { reason }) => onApartFailed(ctx, reason),
  validated(ctx, event) {
    onValidated(ctx, event)
    afterValidation(ctx)
  },
  'validation-failed'(ctx, { version, reason }) {
    onValidationFailed(ctx, version, reason)
    afterValidation(ctx)
  },
  moved: (ctx, { addresses }) => onAddressesChanged(ctx, addresses),
  'pause-requested': (ctx, { paused }) => onPauseRequested(ctx, paused),
  'stop-requested': (ctx, { together, reason }) => onStopRequested(ctx, together, reason),
  'run-stop-requested': (ctx, { by }) => stopWithRun(ctx, by),
  'ticket-shown': (ctx, { applicant }) => onTicketShown(ctx, applicant),
  'shut-out-requested': (ctx, { who, reason }) => onRevokeRequested(ctx, who, reason),
}

const timerHandlers: Readonly<Record<TimerName, (ctx: StepContext) => void>> = {
  heartbeat(ctx) {
    reportLatestLoss(ctx)
    onHeartbeatTimer(ctx)
  },
  election: onElectionDue,
  grace: onGraceOver,
  gather: onGatherOver,
  rejoin: onRejoinTimer,
  reoffer: onReofferDue,
  team: onTeamTimer,
  'retry-apply': startNextOuterStep,
  'time-limit': stopIfDue,
  farewell: onFinishTimeout,
  leaving: leave,
}

/** Resumes whatever waited for the download of the newest version, which has now succeeded or failed. */
function onModelDownloadEnded(ctx: StepContext, version: Version, problem: string | null): void {
  onModelFetched(ctx, version, problem)
  validateIfDue(ctx)
  concludeIfReady(ctx)
  leaveIfFree(ctx)
}

/** A replica resumes from its disk and waits for a leader or starts an election. Every peer asks to join. */
function onStarted(ctx: StepContext, { speed, holding, apart }: EventOf<'started'>): void {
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

function noteCost(ctx: StepContext, cost: keyof RoundCosts, ms: number | undefined): void {
  if (ms !== undefined) change(ctx, { costs: withMeasurement(ctx.state.costs, cost, ms) })
}

// Dispatches each message to its handler. A message that only a leader may send is first checked for its sender.

import type { PeerId } from '../../base/ids.js'
import { onBranching } from './apart/branch.js'
import { onAskVote, onNewerTerm, onTakeOver, onVote } from './election.js'
import { onDigestOf, onHeal, onVersionAnnounced, onWantDigest } from './following/agreement.js'
import { startBenchmark } from './following/benchmarking.js'
import { acceptFromLeader } from './following/leader-claims.js'
import { fetchModelBeforeLeaving, leave, leaveIfFree, leaveIfNoSuccessor } from './following/leaving.js'
import { onEntries, onEntriesAppended, onHeartbeat, onRedirect, onWelcome } from './following/member.js'
import { isUnsettled, publish } from './following/offering.js'
import { onBestNamed } from './following/saving-best.js'
import { onTurnedAway } from './following/shutting-out.js'
import { onStopRun } from './following/stopping-run.js'
import { getBaseVersion, onVerdict } from './following/worker.js'
import { onGiveUp, onOffer } from './leading/arrivals.js'
import { afterValidation, onBestSaved, onDismissed, onFinalStats } from './leading/conclusion.js'
import { advanceCommit, onLeave, onPulse } from './leading/leader.js'
import { onJoin } from './leading/membership/admission.js'
import { onRevokeRequest } from './leading/membership/revoking.js'
import { onReplicaConnections } from './leading/raft/connectivity.js'
import { onAppended } from './leading/raft/replication.js'
import { resplit } from './leading/scheduling/assigning.js'
import { onBenchmarked } from './leading/scheduling/remeasuring.js'
import { onAskLimit } from './leading/stop.js'
import type { LeaderMessage, MemberMessage, Message } from './messages.js'
import { acceptTeamHead } from './sites/parts.js'
import { onSitesTable } from './sites/table.js'
import { change, changeWorker, type StepContext } from './step-context.js'
import { onPartReady } from './teams/head.js'
import { onRemoteValidation } from './validation/collecting.js'

export function onMessage(ctx: StepContext, from: PeerId, message: Message): void {
  if (isLeaderMessage(message) && !acceptFromLeader(ctx, from, message)) return
  const handle = handlers[message.type] as Handler<Message>
  handle(ctx, from, message)
}

const isLeaderMessage = (message: Message): message is LeaderMessage => message.type in fromLeader

type Handler<One> = (ctx: StepContext, from: PeerId, message: One) => void
type Handlers<Some extends Message> = { readonly [One in Some as One['type']]: Handler<One> }

const fromLeader: Handlers<LeaderMessage> = {
  heartbeat(ctx, from, message) {
    onHeartbeat(ctx, from, message)
    leaveIfFree(ctx)
  },
  welcome(ctx, _, message) {
    onWelcome(ctx, message)
    publishRestored(ctx)
  },
  'turned-away': (ctx, _, { reason }) => onTurnedAway(ctx, reason),
  append(ctx, from, message) {
    onEntriesAppended(ctx, from, message)
    leaveIfFree(ctx)
  },
  // If this peer is stopping too, it cannot take over from the leader.
  'take-over': (ctx, from) => (ctx.state.leaving ? leave(ctx) : onTakeOver(ctx, from)),
  entries: (ctx, _, message) => onEntries(ctx, message),
  settled: (ctx, _, { assignment, outcome, version }) => onVerdict(ctx, assignment, outcome, version),
  version(ctx, _, message) {
    onVersionAnnounced(ctx, message)
    fetchModelBeforeLeaving(ctx, message)
  },
  best: (ctx, _, message) => onBestNamed(ctx, message),
  homes: (ctx, _, message) => onSitesTable(ctx, message),
  dismiss: onDismissed,
  benchmark: (ctx, from, { of }) => startBenchmark(ctx, from, of),
  'want-digest': (ctx, from, { version }) => onWantDigest(ctx, from, version),
  heal: (ctx, _, { version, stateDigest }) => onHeal(ctx, version, stateDigest),
}

const toLeader: Handlers<MemberMessage> = {
  join: onJoin,
  pulse: onPulse,
  appended(ctx, from, message) {
    if (message.epoch !== ctx.state.generation) return
    if (message.term > ctx.state.term) return onNewerTerm(ctx, from, message.term)
    if (message.term === ctx.state.term && onAppended(ctx, from, message)) advanceCommit(ctx)
  },
  'digest-of': onDigestOf,
  benchmarked(ctx, from, message) {
    onBenchmarked(ctx, from, message)
    resplit(ctx)
  },
  offer: (ctx, from, { manifest }) => onOffer(ctx, from, manifest),
  'give-up': onGiveUp,
  validated(ctx, from, message) {
    onRemoteValidation(ctx, from, message)
    afterValidation(ctx)
  },
  leave(ctx, from, { reason }) {
    onLeave(ctx, from, reason)
    leaveIfNoSuccessor(ctx)
  },
  'shut-out': onRevokeRequest,
  'ask-limit': onAskLimit,
  reaches: (ctx, from, { peers }) => onReplicaConnections(ctx, from, peers),
  kept: (ctx, from, { version }) => onBestSaved(ctx, from, version),
  farewell: onFinalStats,
}

const handlers: Handlers<Message> = {
  ...fromLeader,
  ...toLeader,
  'ask-vote': onAskVote,
  vote: onVote,
  redirect: onRedirect,
  'base-ready'(ctx, from, message) {
    changeWorker(ctx, { baseAtHead: { ...ctx.state.worker.baseAtHead, [from]: message.assignment } })
    acceptTeamHead(ctx, from, message)
    getBaseVersion(ctx)
  },
  'part-ready': (ctx, from, { manifest }) => onPartReady(ctx, from, manifest),
  'stop-run': onStopRun,
  // The core of the peer that waits for this confirmation has already ended, so it is counted outside the core.
  stopping() {},
  branching: onBranching,
}

/** Publishes contributions that survived a restart, as soon as a leader has readmitted the worker. */
function publishRestored(ctx: StepContext): void {
  const { restored } = ctx.state
  change(ctx, { restored: [] })
  for (const manifest of restored) if (isUnsettled(ctx.state, manifest.assignment)) publish(ctx, manifest)
}

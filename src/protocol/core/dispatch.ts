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
import { change, changeWorker, emit, type StepContext } from './step-context.js'
import { onPartReady } from './teams/head.js'
import { onRemoteValidation } from './validation/collecting.js'

export function onMessage(ctx: StepContext, from: PeerId, message: Message): void {
  switch (message.type) {
    case 'heartbeat':
    case 'welcome':
    case 'turned-away':
    case 'append':
    case 'take-over':
    case 'entries':
    case 'settled':
    case 'version':
    case 'best':
    case 'homes':
    case 'dismiss':
    case 'benchmark':
    case 'want-digest':
    case 'heal':
      if (acceptFromLeader(ctx, from, message)) onLeaderMessage(ctx, from, message)
      return
    case 'ask-vote':
      return onAskVote(ctx, from, message)
    case 'vote':
      return onVote(ctx, from, message)
    case 'redirect':
      return onRedirect(ctx, from, message)
    case 'base-ready':
      changeWorker(ctx, { baseAtHead: { ...ctx.state.worker.baseAtHead, [from]: message.assignment } })
      acceptTeamHead(ctx, from, message)
      return getBaseVersion(ctx)
    case 'part-ready':
      return onPartReady(ctx, from, message.manifest)
    case 'stop-run':
      return onStopRun(ctx, from, message)
    case 'stopping':
      // The core of the peer that waits for this confirmation has already ended, so it is counted outside the core.
      return
    case 'branching':
      return onBranching(ctx, from, message)
    default:
      return onMemberMessage(ctx, from, message)
  }
}

function onLeaderMessage(ctx: StepContext, from: PeerId, message: LeaderMessage): void {
  switch (message.type) {
    case 'heartbeat':
      onHeartbeat(ctx, from, message)
      break
    case 'welcome':
      onWelcome(ctx, message)
      return publishRestored(ctx)
    case 'turned-away':
      change(ctx, { ended: true })
      return emit(ctx, { type: 'end', outcome: 'turned-away', reason: message.reason })
    case 'append':
      onEntriesAppended(ctx, from, message)
      break
    case 'take-over':
      // If this peer is stopping too, it cannot take over from the leader.
      return ctx.state.leaving ? leave(ctx) : onTakeOver(ctx, from)
    case 'entries':
      return onEntries(ctx, message)
    case 'settled':
      return onVerdict(ctx, message.assignment, message.outcome, message.version)
    case 'version':
      onVersionAnnounced(ctx, message)
      return fetchModelBeforeLeaving(ctx, message)
    case 'best':
      return onBestNamed(ctx, message)
    case 'homes':
      return onSitesTable(ctx, message)
    case 'dismiss':
      return onDismissed(ctx)
    case 'benchmark':
      return startBenchmark(ctx, from, message.of)
    case 'want-digest':
      return onWantDigest(ctx, from, message.version)
    case 'heal':
      return onHeal(ctx, message.version, message.stateDigest)
    default:
      return message satisfies never
  }
  leaveIfFree(ctx)
}

function onMemberMessage(ctx: StepContext, from: PeerId, message: MemberMessage): void {
  switch (message.type) {
    case 'join':
      return onJoin(ctx, from, message)
    case 'pulse':
      return onPulse(ctx, from, message)
    case 'appended':
      if (message.epoch !== ctx.state.generation) return
      if (message.term > ctx.state.term) return onNewerTerm(ctx, from, message.term)
      if (message.term === ctx.state.term && onAppended(ctx, from, message)) advanceCommit(ctx)
      return
    case 'digest-of':
      return onDigestOf(ctx, from, message)
    case 'benchmarked':
      onBenchmarked(ctx, from, message)
      return resplit(ctx)
    case 'offer':
      return onOffer(ctx, from, message.manifest)
    case 'give-up':
      return onGiveUp(ctx, from, message)
    case 'validated':
      onRemoteValidation(ctx, from, message)
      return afterValidation(ctx)
    case 'leave':
      onLeave(ctx, from, message.reason)
      return leaveIfNoSuccessor(ctx)
    case 'shut-out':
      return onRevokeRequest(ctx, from, message)
    case 'ask-limit':
      return onAskLimit(ctx, from, message)
    case 'reaches':
      return onReplicaConnections(ctx, from, message.peers)
    case 'kept':
      return onBestSaved(ctx, from, message.version)
    case 'farewell':
      return onFinalStats(ctx, from, message)
    default:
      return message satisfies never
  }
}

/** Publishes contributions that survived a restart, as soon as a leader has readmitted the worker. */
function publishRestored(ctx: StepContext): void {
  const { restored } = ctx.state
  change(ctx, { restored: [] })
  for (const manifest of restored) if (isUnsettled(ctx.state, manifest.assignment)) publish(ctx, manifest)
}

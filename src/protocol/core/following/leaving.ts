// Graceful shutdown: a peer that is stopped hands over its duties before it leaves.
//
// A leader transfers its leadership, a voter waits for its removal, and a plain worker fetches the newest model. The
// `leaving` timer bounds each of these waits, and a second request to stop ends the peer at once.

import { leavingMs, silenceMs } from '../deadlines.js'
import { configureIfDue } from '../leading/raft/configuring.js'
import { successorOf, transferLeadership } from '../leading/raft/leadership-transfer.js'
import { isIndispensable, isMajority, isVoter } from '../ledger/configuration.js'
import { presentReplicas } from '../ledger/ledger.js'
import type { VersionReady } from '../messages.js'
import { stoppedByUser } from '../reasons.js'
import { change, emit, type StepContext, sendToLeader } from '../step-context.js'
import { isElectable } from '../terms.js'
import { fetchNewestModel, hasNewestModel } from './newest.js'
import { stopWork } from './worker.js'

/**
 * Begins the shutdown, as after Ctrl-C. The round in progress is dropped, and everything durable is kept. If all peers
 * stop `together`, nothing is handed over, because the voters would remove each other until only one was left.
 */
export function onStopRequested(ctx: StepContext, together: boolean, reason = stoppedByUser): void {
  if (ctx.state.leaving) return leave(ctx)
  stopWork(ctx)
  if (together) return leave(ctx)
  const successor = successorOf(ctx)
  if (ctx.state.lead !== null && successor === null && canHandOver(ctx)) {
    // No other voter can take over, so a replica gets the vote as soon as it has caught up.
    change(ctx, { leaving: reason })
    emit(ctx, { type: 'set-timer', name: 'leaving', afterMs: silenceMs })
    return configureIfDue(ctx)
  }
  const hasDuties = isElectable(ctx.state) || !hasNewestModel(ctx.state)
  const mustWait = ctx.state.lead === null ? hasDuties && hasLeader(ctx) : successor !== null
  change(ctx, { leaving: reason })
  if (ctx.state.lead === null) sendToLeader(ctx, { type: 'leave', reason })
  else if (successor !== null) transferLeadership(ctx, successor, reason)
  if (!mustWait) return leave(ctx)
  emit(ctx, { type: 'set-timer', name: 'leaving', afterMs: isVoteNeeded(ctx) ? silenceMs : leavingMs })
}

/** Whether the other connected voters lack a quorum without this peer, so that they need it to commit its removal. */
const isVoteNeeded = ({ state: { replica, setup, connected } }: StepContext): boolean =>
  replica !== null && isIndispensable(replica.configuration, setup.self.id, connected)

/** Whether another replica is connected, and so are enough voters to let it take over. */
function canHandOver({ state: { replica, lead, connected, setup, finishing } }: StepContext): boolean {
  if (replica === null || finishing !== null) return false
  if (!isMajority(replica.configuration, [...connected, setup.self.id])) return false
  return presentReplicas(lead?.proposed ?? replica.ledger).some(({ id }) => connected.includes(id))
}

/** Ends a leaving peer that has neither a leader to wait for nor a replica to hand over to. */
export function leaveIfNoSuccessor(ctx: StepContext): void {
  if (ctx.state.leaving && !hasLeader(ctx) && !canHandOver(ctx)) leave(ctx)
}

const hasLeader = ({ state: { leader, connected } }: StepContext): boolean =>
  leader !== null && connected.includes(leader)

/** Fetches an announced version if this peer needs it. A leaving peer waits up to `leavingMs` for the download. */
export function fetchModelBeforeLeaving(ctx: StepContext, message: VersionReady): void {
  if (!fetchNewestModel(ctx, message) || !ctx.state.leaving) return
  emit(ctx, { type: 'set-timer', name: 'leaving', afterMs: leavingMs })
}

/** Ends a leaving peer once it has the newest model and, if it is a replica, is evicted and not needed for a quorum. */
export function leaveIfFree(ctx: StepContext): void {
  const { leaving, replica, setup } = ctx.state
  if (!leaving || !hasNewestModel(ctx.state)) return
  const isMember = replica?.ledger.members.get(setup.self.id)?.present === true
  if (!isVoteNeeded(ctx)) return isMember ? undefined : leave(ctx)
  // Nobody tells a voter that its removal is committed; the leader just stops sending to it.
  if (replica?.configuration.next?.includes(setup.self.id) === false)
    emit(ctx, { type: 'set-timer', name: 'leaving', afterMs: leavingMs })
}

/** Tells a new leader that this peer is leaving. */
export function announceLeaving(ctx: StepContext): void {
  const { leaving, replica, setup } = ctx.state
  if (!leaving) return
  sendToLeader(ctx, { type: 'leave', reason: leaving })
  if (replica === null || isVoter(replica.configuration, setup.self.id)) return
  // This replica has no vote to hand over. Only voters are told of their eviction, so it does not wait for that.
  emit(ctx, { type: 'set-timer', name: 'leaving', afterMs: hasNewestModel(ctx.state) ? 0 : leavingMs })
}

export function leave(ctx: StepContext): void {
  if (ctx.state.ended) return
  change(ctx, { ended: true })
  emit(ctx, { type: 'end', outcome: 'stopped', reason: ctx.state.leaving || stoppedByUser })
}

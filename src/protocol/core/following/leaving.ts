// A peer stopped by its user hands over its duties before it leaves.
import { leavingMs, silenceMs } from '../deadlines.js'
import { configureIfDue } from '../leading/configuring.js'
import { successorOf, transferLeadership } from '../leading/leadership-transfer.js'
import { isIndispensable, isMajority, isVoter } from '../ledger/configuration.js'
import { presentReplicas } from '../ledger/ledger.js'
import type { ModelReady, VersionReady } from '../messages.js'
import { change, emit, type StepContext, toLeader } from '../step-context.js'
import { isElectable } from '../terms.js'
import { fetchNewestModel, hasNewestModel } from './newest.js'
import { stopWork } from './worker.js'

const stopped = 'stopped by its user'

/**
 * Ctrl-C: everything durable is kept, a round in progress is returned, and leadership is handed over. If all
 * peers stop together, no one can take over: the voters would remove each other until one votes alone.
 */
export function onStopRequested(ctx: StepContext, together: boolean, reason = stopped): void {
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
  const owes = isElectable(ctx.state) || !hasNewestModel(ctx.state)
  const mustWait = ctx.state.lead === null ? owes && hasLeader(ctx) : successor !== null
  change(ctx, { leaving: reason })
  if (ctx.state.lead === null) toLeader(ctx, { type: 'leave', reason })
  else if (successor !== null) transferLeadership(ctx, successor, reason)
  if (!mustWait) return leave(ctx)
  emit(ctx, { type: 'set-timer', name: 'leaving', afterMs: isVoteNeeded(ctx) ? silenceMs : leavingMs })
}

/** Whether the voters that stay need this one even to remove it, because others are absent. */
const isVoteNeeded = ({ state: { replica, setup, connected } }: StepContext): boolean =>
  replica !== null && isIndispensable(replica.configuration, setup.self.id, connected)

/** Whether another replica is connected, and so are enough voters to let it take over. */
function canHandOver({ state: { replica, lead, connected, setup, finishing } }: StepContext): boolean {
  if (replica === null || finishing !== null) return false
  if (!isMajority(replica.configuration, [...connected, setup.self.id])) return false
  return presentReplicas(lead?.head ?? replica.ledger).some(({ id }) => connected.includes(id))
}

/** A leader that is stopping does not wait for successors that have gone themselves. */
export function leaveIfNoSuccessor(ctx: StepContext): void {
  if (ctx.state.leaving && !hasLeader(ctx) && !canHandOver(ctx)) leave(ctx)
}

const hasLeader = ({ state: { leader, connected } }: StepContext): boolean =>
  leader !== null && connected.includes(leader)

/** Lets a leaving worker fetch the newest version, if that takes no longer than handing over its duties. */
export function fetchModelBeforeLeaving(ctx: StepContext, message: VersionReady | ModelReady): void {
  if (!fetchNewestModel(ctx, message) || !ctx.state.leaving) return
  emit(ctx, { type: 'set-timer', name: 'leaving', afterMs: leavingMs })
}

/** The leader has evicted this peer, or there is no leader to do so, so there is nothing left to wait for. */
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
  toLeader(ctx, { type: 'leave', reason: leaving })
  if (replica === null || isVoter(replica.configuration, setup.self.id)) return
  // The vote is handed over, and only voters are told of their eviction, so there is no point in waiting for that.
  emit(ctx, { type: 'set-timer', name: 'leaving', afterMs: hasNewestModel(ctx.state) ? 0 : leavingMs })
}

export function leave(ctx: StepContext): void {
  if (ctx.state.ended) return
  change(ctx, { ended: true })
  emit(ctx, { type: 'end', outcome: 'stopped', reason: ctx.state.leaving || stopped })
}

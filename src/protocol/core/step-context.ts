// The context of one call of `step`: handlers replace its state and add effects.

import type { PeerId } from '../../base/ids.js'
import type { WorkApart } from './apart/state.js'
import type { Effect } from './events.js'
import type { LeaderState } from './leader-state.js'
import type { Message } from './messages.js'
import type { Report } from './reports.js'
import type { PeerState, Replica, Worker } from './state.js'

/** One call of `step`. Handlers replace `state` and add effects, and modify nothing shared with the caller. */
export interface StepContext {
  state: PeerState
  readonly effects: Effect[]
  /** The time of the event, in ms of the peer's monotonic clock. */
  readonly at: number
  /** The calendar time in ms since 1970. It can jump, so only `run.stop.until` is compared with it. */
  readonly date: number
}

export function change(ctx: StepContext, changes: Partial<PeerState>): void {
  ctx.state = Object.assign(copyState(ctx.state), changes)
}
export function changeLead(ctx: StepContext, changes: Partial<LeaderState>): void {
  if (ctx.state.lead !== null) change(ctx, { lead: Object.assign({}, ctx.state.lead, changes) })
}

const leaderUpdater =
  <Group extends 'rounds' | 'times' | 'sites' | 'ending' | 'broadcast' | 'watch'>(group: Group) =>
  (ctx: StepContext, changes: Partial<LeaderState[Group]>): void =>
    changeLead(ctx, { [group]: { ...ctx.state.lead?.[group], ...changes } })

export const changeRounds = leaderUpdater('rounds')
export const changeTimes = leaderUpdater('times')
export const changeSites = leaderUpdater('sites')
export const changeEnding = leaderUpdater('ending')
export const changeBroadcast = leaderUpdater('broadcast')
export const changeWatch = leaderUpdater('watch')

export function changeReplica(ctx: StepContext, changes: Partial<Replica>): void {
  if (ctx.state.replica !== null) change(ctx, { replica: Object.assign({}, ctx.state.replica, changes) })
}
export function changeWorker(ctx: StepContext, changes: Partial<Worker>): void {
  change(ctx, { worker: { ...ctx.state.worker, ...changes } })
}
export function changeApart(ctx: StepContext, changes: Partial<WorkApart>): void {
  const { apart } = ctx.state.worker
  if (apart !== null) changeWorker(ctx, { apart: { ...apart, ...changes } })
}

export function emit(ctx: StepContext, ...effects: Effect[]): void {
  ctx.effects.push(...effects)
}
export function report(ctx: StepContext, record: Report): void {
  ctx.effects.push({ type: 'report', report: record })
}
export const warn = (ctx: StepContext, message: string): void => report(ctx, { type: 'warning', message })
/** Reports that something was refused, and counts it. */
export function refuse(
  ctx: StepContext,
  what: string,
  from: string | null,
  reason: string,
  more: { readonly isSuperseded?: true; readonly assignment?: string } = {},
): void {
  const { refusals } = ctx.state
  change(ctx, { refusals: { ...refusals, [what]: (refusals[what] ?? 0) + 1 } })
  report(ctx, { type: 'refused', what, from, reason, ...more })
}
export function send(ctx: StepContext, to: PeerId, message: Message): void {
  ctx.effects.push({ type: 'send', to, message })
}
/** Sends a message to the leader. It is dropped if no leader is known. */
export function sendToLeader(ctx: StepContext, message: Message): void {
  if (ctx.state.leader !== null) send(ctx, ctx.state.leader, message)
}

/**
 * Copies the state field by field. Almost every event copies it several times, and with this many fields a generic copy
 * would double a leader's processing time.
 */
const copyState = (from: PeerState): PeerState => ({
  setup: from.setup,
  generation: from.generation,
  term: from.term,
  vote: from.vote,
  hard: from.hard,
  leader: from.leader,
  campaign: from.campaign,
  ready: from.ready,
  connected: from.connected,
  joined: from.joined,
  heardLeaderAt: from.heardLeaderAt,
  heartbeatGaps: from.heartbeatGaps,
  beganAt: from.beganAt,
  runSteps: from.runSteps,
  replicas: from.replicas,
  replicasAt: from.replicasAt,
  unverifiedLeader: from.unverifiedLeader,
  referredTo: from.referredTo,
  restored: from.restored,
  replica: from.replica,
  installing: from.installing,
  costs: from.costs,
  worker: from.worker,
  lead: from.lead,
  announced: from.announced,
  validation: from.validation,
  reportedConnections: from.reportedConnections,
  refusals: from.refusals,
  finishing: from.finishing,
  sentFinalStats: from.sentFinalStats,
  dismissed: from.dismissed,
  newest: from.newest,
  result: from.result,
  pendingRevocations: from.pendingRevocations,
  requestedStop: from.requestedStop,
  leaving: from.leaving,
  paused: from.paused,
  finishedBefore: from.finishedBefore,
  ended: from.ended,
})

// The stop rule: a run ends as soon as it reaches the first of its limits. A change of the rule is a ledger entry, so
// every leader applies the same limits. The end waits for a partly applied synchronous round and for pending merges.

import type { PeerId } from '../../../base/ids.js'
import { pacingOf, waitsForAll } from '../../outer/pacing.js'
import { type EpochPlan, epochCount, epochsForWorkers, stepsOfEpochs } from '../../recipe/epochs.js'
import { canonicalJson } from '../../swarmfile/canonical-json.js'
import { isPrivate } from '../../swarmfile/private.js'
import { type TokenCount, tokensAfter } from '../../swarmfile/schedule.js'
import type { StopConfig } from '../../swarmfile/stop-schema.js'
import { awaitsMerges } from '../apart/merge-turns.js'
import type { LeaderState } from '../leader-state.js'
import { type LedgerState, presentWorkers, sequentialSteps } from '../ledger/ledger.js'
import type { AskLimit } from '../messages.js'
import { epochPlanOfSites, sitesProgress, tokenCountIn, unreachableSites } from '../sites/progress.js'
import type { PeerState } from '../state.js'
import { change, emit, refuse, type StepContext, sendToLeader, warn } from '../step-context.js'
import { mayPropose, nameOf, propose } from './raft/proposals.js'
import { overfitReason } from './result.js'
import { isInOvertime } from './scheduling/waiting.js'

/** Ends the run if one of its limits is reached. */
export function stopIfDue(ctx: StepContext): void {
  applyRequestedStopRule(ctx)
  const { lead, setup } = ctx.state
  if (lead === null || !mayPropose(ctx)) return
  // An earlier leader ended the run, but was lost before the summary. Each new term needs its own `finish` entry.
  const { finishing } = ctx.state
  if (finishing !== null) return propose(ctx, { kind: 'finish', reason: finishing.reason, ok: finishing.ok })
  if (waitsForAll(pacingOf(setup.run)) && isPartlyApplied(lead, ctx.at)) return
  const reason = limitReached(ctx)
  if (reason === null || awaitsMerges(ctx)) return
  const atElection = { ...ctx, at: lead.since, date: ctx.date - (ctx.at - lead.since) }
  if (timeLimitOf(atElection)?.leftMs === 0) warn(ctx, timeAlreadyUpWarning)
  propose(ctx, { kind: 'finish', reason, ok: true })
}

const timeAlreadyUpWarning =
  "The run's time is already up, so it ends without training further. To keep training, resume it with a new end, such as --for 2h or --until 07:00."

/** Whether the run has reached a limit, and only continues to merge what peers have trained without a leader. */
export const isWindingUp = (ctx: StepContext): boolean => limitReached(ctx) !== null && awaitsMerges(ctx)

/**
 * Returns why the run should end, or null. While an absent site has steps left, epochs and overfitting do not end it.
 */
function limitReached(ctx: StepContext): string | null {
  const { lead, setup, beganAt } = ctx.state
  if (lead === null) return null
  const awaitsSite =
    pacingOf(setup.run) === 'quotas' && unreachableSites(sitesProgress(lead.proposed, setup)).length > 0
  const reached = stopReason(currentStopRule(ctx), {
    ledger: lead.proposed,
    ...tokenCountIn(ctx.state),
    epochPlan: awaitsSite ? undefined : currentEpochPlan(ctx.state),
    loss: lead.proposed.validation.last?.loss ?? null,
    elapsedMs: ctx.at - beganAt,
    date: ctx.date,
  })
  return reached ?? (awaitsSite ? null : overfitReason(ctx.state))
}

/**
 * The steps that are added to each worker's count, so that the parallelism can be estimated before any contribution.
 */
const assumedSteps = 30

/**
 * The length of an epoch, and the number of epochs that `epochs: auto` stands for. That number grows with the workers
 * that train in parallel; if they split a batch, the recipe chooses the factor instead. A peer without a ledger assumes
 * a single worker.
 */
export function currentEpochPlan({ setup, lead, replica }: PeerState): EpochPlan | undefined {
  const { epochPlan, run } = setup
  const ledger = lead?.proposed ?? replica?.ledger
  if (isPrivate(run)) return ledger && epochPlanOfSites(ledger, setup)
  if (epochPlan === undefined || ledger === undefined) return epochPlan
  if (run.inner.split)
    return { ...epochPlan, auto: Math.round(epochPlan.auto * (ledger.tuned?.tuning.epochFactor ?? 1)) }
  const workers =
    (ledger.steps + assumedSteps * presentWorkers(ledger).length) / (sequentialSteps(ledger) + assumedSteps)
  return { ...epochPlan, auto: epochsForWorkers(epochPlan, Math.max(1, workers), run.adapter !== undefined) }
}

/**
 * The stop rule in force. The leader reads it from the proposed ledger, and other replicas from the committed one. A
 * peer without a leader prefers the rule that its user has requested.
 */
export const currentStopRule = ({
  state: { lead, leader, requestedStop, replica, setup },
}: StepContext): StopConfig =>
  (leader === null ? requestedStop : null) ?? (lead?.proposed ?? replica?.ledger)?.stop ?? setup.stop

const isInForce = (ctx: StepContext, stop: StopConfig): boolean =>
  canonicalJson(currentStopRule(ctx)) === canonicalJson(stop)

/** Proposes the stop rule that the leader's own user has requested, before the old rule can end the run. */
function applyRequestedStopRule(ctx: StepContext): void {
  const { requestedStop } = ctx.state
  if (requestedStop === null || !mayPropose(ctx)) return
  change(ctx, { requestedStop: null })
  changeRule(ctx, requestedStop)
}

/**
 * Asks the leader for the stop rule that this replica's user has requested, with every heartbeat until it is in force.
 * A replica that was resumed without one accepts the leader's, with which another user may have continued the run.
 */
export function requestStopRule(ctx: StepContext): void {
  const { requestedStop, replica, setup } = ctx.state
  if (requestedStop === null || replica === null) return
  if (setup.requestedStop === undefined || isInForce(ctx, requestedStop)) change(ctx, { requestedStop: null })
  else sendToLeader(ctx, { type: 'ask-limit', stop: requestedStop })
}

/** Discards a requested stop rule with a warning, because this peer is no longer a replica and may not ask for it. */
export function dropRequestedStopRule(ctx: StepContext): void {
  if (ctx.state.requestedStop === null) return
  const message =
    "The stop rule given to this peer did not take effect, because it no longer holds the run's state. Set the rule on a machine whose peer still does."
  warn(ctx, message)
  change(ctx, { requestedStop: null })
}

/**
 * Handles a request to change the stop rule. Only replicas are trusted to ask, as the rule can end the run for
 * everyone.
 */
export function onAskLimit(ctx: StepContext, from: PeerId, { stop }: AskLimit): void {
  const { lead, setup } = ctx.state
  if (lead === null) return
  if (lead.proposed.members.get(from)?.replica !== true)
    return refuse(ctx, 'stop rule', nameOf(ctx, from), 'it is not a replica')
  if (mayPropose(ctx)) changeRule(ctx, stop)
  // A new leader would end a resumed run under the old rule before the request is repeated.
  else if (!lead.ready && setup.requestedStop === undefined) change(ctx, { requestedStop: stop })
}

function changeRule(ctx: StepContext, stop: StopConfig): void {
  if (isInForce(ctx, stop)) return
  propose(ctx, { kind: 'limit', stop })
  setTimeLimit(ctx)
  stopIfDue(ctx)
}

/** Sets a timer so that the leader checks again when the time is up. */
export function setTimeLimit(ctx: StepContext): void {
  const limit = timeLimitOf(ctx)
  if (limit === null) return emit(ctx, { type: 'cancel-timer', name: 'time-limit' })
  emit(ctx, { type: 'set-timer', name: 'time-limit', afterMs: limit.leftMs })
}

/** The run's elapsed time, and the time left until its earliest time limit (at least 0); null without a time limit. */
export function timeLimitOf(ctx: StepContext): { elapsedMs: number; leftMs: number } | null {
  const { minutes, until } = currentStopRule(ctx)
  const elapsedMs = ctx.at - ctx.state.beganAt
  const left = [
    ...(minutes === undefined ? [] : [minutes * 60_000 - elapsedMs]),
    ...(until === undefined ? [] : [Date.parse(until) - ctx.date]),
  ]
  return left.length === 0 ? null : { elapsedMs, leftMs: Math.max(0, Math.min(...left)) }
}

/**
 * Whether a synchronous round is only partly applied. It counts as a whole: ending the run after its first
 * arrivals would waste the steps of the others.
 */
const isPartlyApplied = (lead: LeaderState, at: number): boolean =>
  lead.proposed.open.some((round) => round.base < lead.proposed.version && !isInOvertime(lead, round, at))

export interface RunProgress extends TokenCount {
  readonly ledger: Pick<LedgerState, 'version' | 'steps'>
  readonly epochPlan?: EpochPlan
  readonly loss: number | null
  readonly elapsedMs: number
  readonly date: number
}

/** Returns the reason to stop, or null to go on. */
export function stopReason(
  stop: StopConfig,
  { ledger, epochPlan, loss, elapsedMs, date, ...count }: RunProgress,
): string | null {
  if (stop.versions !== undefined && ledger.version >= stop.versions)
    return `${ledger.version} versions applied`
  if (stop.steps !== undefined && ledger.steps >= stop.steps) return `${ledger.steps} local steps taken`
  const tokens = Math.round(tokensAfter(ledger.steps, count))
  if (stop.tokens !== undefined && tokens >= stop.tokens) return `${tokens} tokens trained on`
  if (ledger.steps >= (stepsOfEpochs(stop, epochPlan) ?? Number.POSITIVE_INFINITY)) {
    const epochs = epochCount(stop, epochPlan)
    return `${epochs} ${epochs === 1 ? 'epoch' : 'epochs'} completed`
  }
  if (stop.loss !== undefined && loss !== null && loss <= stop.loss) {
    return `validation loss ${loss.toFixed(3)} reached ${stop.loss}`
  }
  if (stop.minutes !== undefined && elapsedMs >= stop.minutes * 60_000)
    return describeTimePassed(stop.minutes)
  if (stop.until !== undefined && date >= Date.parse(stop.until)) return 'the time set for its end has come'
  return null
}

function describeTimePassed(minutes: number): string {
  const [amount, unit] = minutes < 1 ? [60 * minutes, 'second'] : [minutes, 'minute']
  const rounded = Number(amount.toFixed(2))
  return rounded === 1 ? `1 ${unit} has passed` : `${rounded} ${unit}s have passed`
}

// When a run ends: as soon as the first of its limits is reached. The limits belong to the run and are in the
// ledger, so that every leader applies the same ones.

import type { PeerId } from '../../../base/ids.js'
import { type Pass, passesOf, passesTogether, stepsOfPasses } from '../../recipe/epochs.js'
import { pacingOf, waitsForAll } from '../../recipe/pacing.js'
import { canonicalJson } from '../../swarmfile/canonical-json.js'
import { isPrivate } from '../../swarmfile/private.js'
import type { StopConfig } from '../../swarmfile/stop-schema.js'
import { awaitsMerges } from '../apart/merge-turns.js'
import { passOfHomes, standingOf, tokensPerStepIn, unreachableSites } from '../homes/standing.js'
import { type LedgerState, presentWorkers, sequentialSteps } from '../ledger/ledger.js'
import type { AskLimit } from '../messages.js'
import type { PeerState } from '../state.js'
import { change, emit, refuse, type StepContext, toLeader, warn } from '../step-context.js'
import { mayPropose, nameOf, propose } from './proposals.js'
import { overfitReason } from './result.js'

/** Ends the run if one of its limits is reached. */
export function stopIfDue(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  if (lead === null || !mayPropose(ctx)) return
  // An earlier leader had ended the run, but was lost before it had summed it up.
  const { finishing } = ctx.state
  if (finishing !== null) return propose(ctx, { kind: 'finish', reason: finishing.reason, ok: finishing.ok })
  if (waitsForAll(pacingOf(setup.run)) && isHalfApplied(lead.head)) return
  const reason = limitReached(ctx)
  if (reason === null || awaitsMerges(ctx)) return
  const elected = { ...ctx, at: lead.since, date: ctx.date - (ctx.at - lead.since) }
  if (timeLimitOf(elected)?.leftMs === 0) warn(ctx, timeWasUp)
  propose(ctx, { kind: 'finish', reason, ok: true })
}

const timeWasUp =
  "The run's time is already up, so it ends without training further. To keep training, resume it with a new end, such as --for 2h or --until 07:00."

/** Whether the run only goes on to merge what peers have trained apart. */
export const isWindingUp = (ctx: StepContext): boolean => limitReached(ctx) !== null && awaitsMerges(ctx)

function limitReached(ctx: StepContext): string | null {
  const { lead, setup, beganAt } = ctx.state
  if (lead === null) return null
  const awaitsHome =
    pacingOf(setup.run) === 'quotas' && unreachableSites(standingOf(lead.head, setup)).length > 0
  const reached = stopReason(ruleOf(ctx), {
    ledger: lead.head,
    tokensPerStep: tokensPerStepIn(ctx.state),
    pass: awaitsHome ? undefined : passIn(ctx.state),
    loss: lead.head.validation.last?.loss ?? null,
    elapsedMs: ctx.at - beganAt,
    date: ctx.date,
  })
  return reached ?? (awaitsHome ? null : overfitReason(ctx.state))
}

/** Until workers have contributed, each counts as having taken this many steps. */
const assumedSteps = 30

/**
 * With workers side by side, `epochs: auto` stands for more epochs, unless they split a batch. A peer without a ledger
 * cannot tell, and counts one worker.
 */
export function passIn({ setup, lead, replica }: PeerState): Pass | undefined {
  const { pass, run } = setup
  const ledger = lead?.head ?? replica?.ledger
  if (isPrivate(run)) return ledger && passOfHomes(ledger, setup)
  if (pass === undefined || ledger === undefined) return pass
  if (run.inner.split)
    return { ...pass, auto: Math.round(pass.auto * (ledger.tuned?.tuning.epochFactor ?? 1)) }
  const workers =
    (ledger.steps + assumedSteps * presentWorkers(ledger).length) / (sequentialSteps(ledger) + assumedSteps)
  return { ...pass, auto: passesTogether(pass, Math.max(1, workers), run.adapter !== undefined) }
}

/** The stop rule in the newest entry, committed or not. Without a leader, a peer goes by what its user asks for. */
export const ruleOf = ({ state: { lead, leader, requestedStop, replica, setup } }: StepContext): StopConfig =>
  (leader === null ? requestedStop : null) ?? (lead?.head ?? replica?.ledger)?.stop ?? setup.stop

const isInForce = (ctx: StepContext, stop: StopConfig): boolean =>
  canonicalJson(ruleOf(ctx)) === canonicalJson(stop)

/** A leader applies its own user's change at once, before the old rule can end the run. */
export function changeRuleIfAsked(ctx: StepContext): void {
  const { requestedStop } = ctx.state
  if (requestedStop === null || !mayPropose(ctx)) return
  change(ctx, { requestedStop: null })
  changeRule(ctx, requestedStop)
}

/** Other replicas ask the leader with every heartbeat, until the ledger has the new rule. */
export function askForRule(ctx: StepContext): void {
  const { requestedStop, replica } = ctx.state
  if (requestedStop === null || replica === null) return
  if (isInForce(ctx, requestedStop)) change(ctx, { requestedStop: null })
  else toLeader(ctx, { type: 'ask-limit', stop: requestedStop })
}

/** A peer that no longer holds the outer state cannot ask for a rule. */
export function dropRule(ctx: StepContext): void {
  if (ctx.state.requestedStop === null) return
  const message =
    "The stop rule given to this peer did not take effect, because it no longer holds the run's state. Set the rule on a machine whose peer still does."
  warn(ctx, message)
  change(ctx, { requestedStop: null })
}

/** Only replicas may ask for this, as they are trusted. A worker could end the run for everyone. */
export function onAskLimit(ctx: StepContext, from: PeerId, { stop }: AskLimit): void {
  const { lead } = ctx.state
  if (lead === null || !mayPropose(ctx)) return
  if (lead.head.members.get(from)?.replica !== true)
    return refuse(ctx, 'stop rule', nameOf(ctx, from), 'it is not a replica')
  changeRule(ctx, stop)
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

/** How long the run has been going, and the time to its earliest time limit, at least 0; null if it has none. */
export function timeLimitOf(ctx: StepContext): { elapsedMs: number; leftMs: number } | null {
  const { minutes, until } = ruleOf(ctx)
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
const isHalfApplied = ({ open, version }: LedgerState): boolean => open.some(({ base }) => base < version)

export interface RunProgress {
  readonly ledger: Pick<LedgerState, 'version' | 'steps'>
  readonly tokensPerStep: number
  readonly pass?: Pass
  readonly loss: number | null
  readonly elapsedMs: number
  readonly date: number
}

/** Returns the reason to stop, or null to go on. */
export function stopReason(
  stop: StopConfig,
  { ledger, tokensPerStep, pass, loss, elapsedMs, date }: RunProgress,
): string | null {
  if (stop.versions !== undefined && ledger.version >= stop.versions)
    return `${ledger.version} versions applied`
  if (stop.steps !== undefined && ledger.steps >= stop.steps) return `${ledger.steps} local steps taken`
  const tokens = Math.round(ledger.steps * tokensPerStep)
  if (stop.tokens !== undefined && tokens >= stop.tokens) return `${tokens} tokens trained on`
  if (ledger.steps >= (stepsOfPasses(stop, pass) ?? Number.POSITIVE_INFINITY)) {
    const passes = passesOf(stop, pass)
    return `${passes} ${passes === 1 ? 'epoch' : 'epochs'} completed`
  }
  if (stop.loss !== undefined && loss !== null && loss <= stop.loss) {
    return `validation loss ${loss.toFixed(3)} reached ${stop.loss}`
  }
  if (stop.minutes !== undefined && elapsedMs >= stop.minutes * 60_000) return timePassed(stop.minutes)
  if (stop.until !== undefined && date >= Date.parse(stop.until)) return 'the time set for its end has come'
  return null
}

function timePassed(minutes: number): string {
  const [amount, unit] = minutes < 1 ? [60 * minutes, 'second'] : [minutes, 'minute']
  const rounded = Number(amount.toFixed(2))
  return rounded === 1 ? `1 ${unit} has passed` : `${rounded} ${unit}s have passed`
}

// The end of a run, on the leader and on every other peer.
//
// Once the `finish` entry is committed, each peer stops training, completes its outer steps, downloads and validation,
// and sends its totals to the leader. The leader chooses the best version, saves it, and announces it until every peer
// has acknowledged it. It then writes the final checkpoint, reports the summary and dismisses the peers. If the leader
// is lost meanwhile, the peers send their totals to its successor. A timeout ends the wait for peers that have
// disappeared.

import type { PeerId, Version } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import { tokensAfter } from '../../swarmfile/schedule.js'
import { MAX_TIME_ROWS } from '../../wire/time-spent.js'
import { finalStatsMs, heartbeatMs, leaseMs, slowestTransferMs } from '../deadlines.js'
import { announceFinalModel, hasNewestModel } from '../following/newest.js'
import { hasDecisiveValidation } from '../following/pulse.js'
import { isSavingResult, saveResult } from '../following/saving-best.js'
import { stopWork } from '../following/worker.js'
import type { LeaderState } from '../leader-state.js'
import { presentMembers } from '../ledger/ledger.js'
import type { FinalStats } from '../messages.js'
import { tokenCountIn } from '../sites/progress.js'
import { sendSitesTable, warnOfSmallSites } from '../sites/table.js'
import type { PeerState, Replica } from '../state.js'
import {
  change,
  changeEnding,
  changeReplica,
  emit,
  refuse,
  report,
  type StepContext,
  send,
  warn,
} from '../step-context.js'
import { finalValidations, recordMeanLoss } from '../validation/collecting.js'
import { delegateOf } from '../validation/delegating.js'
import {
  awaitsValidation,
  isValidator,
  latestLoss,
  validateIfDue,
  versionToValidate,
} from '../validation/measuring.js'
import { propose } from './raft/proposals.js'
import { announceResult, warnOfRisingLoss } from './result.js'
import { stopIfDue } from './stop.js'

type Ending = Pick<NonNullable<PeerState['finishing']>, 'reason' | 'ok'>

/** Stops training and begins this peer's part in the end of the run, after a `finish` entry. */
export function beginFinish(ctx: StepContext, { reason, ok }: Ending): void {
  if (ctx.state.finishing !== null) return
  change(ctx, { finishing: { reason, ok, since: ctx.at } })
  stopWork(ctx)
  emit(ctx, { type: 'set-timer', name: 'farewell', afterMs: finalStatsMs })
  validateIfDue(ctx)
  concludeIfReady(ctx)
}

/**
 * Takes the next step towards the end, if this peer's work is done. It is called after every event that may allow that.
 */
export function concludeIfReady(ctx: StepContext): void {
  const { state } = ctx
  if (state.finishing === null || state.ended || !hasFinishedWork(ctx)) return
  sendFinalStats(ctx)
  // Peers stay until they are dismissed, as a new leader may be needed.
  if (state.lead === null) return state.dismissed ? end(ctx) : undefined
  const { finalStats, acknowledgedResults } = state.lead.ending
  const delegate = delegateOf(state)
  if (delegate !== null && finalStats.has(delegate) && standInForDelegate(ctx)) return
  const peers = remainingPeers(state.lead)
  // A validator sends its totals last, so by then the final loss has arrived, or it never will.
  const haveAllReported = peers.every((id) => finalStats.get(id) !== undefined)
  recordMeanLoss(ctx)
  if (haveAllReported || latestLoss(ctx.state)?.version === state.replica?.applied) chooseResult(ctx)
  if (!haveAllReported || isSavingResult(ctx.state)) return
  const best = ctx.state.lead?.ending.result?.best.version
  if (peers.every((id) => id === state.setup.self.id || acknowledgedResults.get(id) === best)) conclude(ctx)
}

/** Makes the leader validate the final version if its delegate has not reported that loss. Returns whether it does. */
function standInForDelegate(ctx: StepContext): boolean {
  const { lead, replica, setup, validation } = ctx.state
  if (lead === null || setup.self.role === 'holder' || delegateOf(ctx.state) === null) return false
  if (replica?.broken !== null || latestLoss(ctx.state)?.version === replica.applied) return false
  warn(ctx, 'The machine that validates did not report the final loss, so this slower one computes it.')
  change(ctx, { validation: { ...validation, replacesDelegate: true } })
  validateIfDue(ctx)
  return true
}

/**
 * Chooses the best version as the result. The leader saves it before announcing it, so that the others can fetch it.
 */
function chooseResult(ctx: StepContext): void {
  const { lead, replica } = ctx.state
  const final = finalValidations(ctx.state)
  if (
    replica === null ||
    final?.best === undefined ||
    lead?.ending.result?.best.version === final.best.version
  )
    return
  const { version, loss, digest } = final.best
  const named = { best: { version, loss, digest }, firstLoss: final.initial ?? null }
  changeEnding(ctx, { result: named })
  warnOfRisingLoss(ctx, replica.ledger.validation, final)
  saveResult(ctx, named.best, named.firstLoss)
  announceResultToAll(ctx)
}

function announceResultToAll(ctx: StepContext): void {
  const { lead } = ctx.state
  for (const id of lead === null ? [] : remainingPeers(lead)) announceResult(ctx, id)
}

/** Continues after this peer has saved the best version, or has failed to get it. */
export function afterSavingBest(ctx: StepContext): void {
  const { lead, finishing } = ctx.state
  // If saving has used up the timeout, the other peers still need time to acknowledge the result.
  if (lead !== null && ctx.at - (finishing?.since ?? ctx.at) > finalStatsMs - leaseMs)
    emit(ctx, { type: 'set-timer', name: 'farewell', afterMs: leaseMs })
  announceResultToAll(ctx)
  concludeIfReady(ctx)
}

/** Records that another peer has acknowledged the best version. */
export function onBestSaved(ctx: StepContext, from: PeerId, version: Version): void {
  const { lead } = ctx.state
  if (lead?.ending.finalStats.get(from) === undefined || lead.ending.result === null) return
  changeEnding(ctx, { acknowledgedResults: lead.ending.acknowledgedResults.set(from, version) })
  concludeIfReady(ctx)
}

/** Continues after a validation. Its loss may end the run, and the next validation or the summary may be waiting. */
export function afterValidation(ctx: StepContext): void {
  stopIfDue(ctx)
  validateIfDue(ctx)
  concludeIfReady(ctx)
}

/** Handles the leader's notice that it has reported the summary, after which this peer may exit. */
export function onDismissed(ctx: StepContext): void {
  if (ctx.state.finishing === null) return
  change(ctx, { dismissed: true })
  concludeIfReady(ctx)
}

/** Makes this peer send its totals again, because the leader changed before it had reported the summary. */
export function restartConclusion(ctx: StepContext): void {
  if (ctx.state.finishing === null || ctx.state.dismissed) return
  change(ctx, { sentFinalStats: false })
  emit(ctx, { type: 'set-timer', name: 'farewell', afterMs: finalStatsMs })
  concludeIfReady(ctx)
}

/** Restarts the timeout while a member fetches the final version, for at most as long as the slowest link needs. */
export function extendFinish(ctx: StepContext): void {
  const { finishing, setup } = ctx.state
  if (
    finishing === null ||
    ctx.at - finishing.since > finalStatsMs + slowestTransferMs(setup.realParameters ?? setup.parameters)
  )
    return
  emit(ctx, { type: 'set-timer', name: 'farewell', afterMs: finalStatsMs })
}

/** Stops waiting for peers that have disappeared, unless the result is still being computed or saved. */
export function onFinishTimeout(ctx: StepContext): void {
  if (ctx.state.finishing === null || ctx.state.ended) return
  if (isComputingResult(ctx.state) || standInForDelegate(ctx))
    return emit(ctx, { type: 'set-timer', name: 'farewell', afterMs: finalStatsMs })
  recordMeanLoss(ctx, true)
  if (ctx.state.lead !== null) chooseResult(ctx)
  if (awaitsResult(ctx)) return emit(ctx, { type: 'set-timer', name: 'farewell', afterMs: heartbeatMs })
  sendFinalStats(ctx)
  const { lead } = ctx.state
  if (lead === null) return end(ctx)
  const message = remainingPeers(lead).some((id) => lead.ending.finalStats.get(id) === undefined)
    ? 'Some peers did not report their totals in time, so the summary does not include them.'
    : 'Some peers did not confirm in time that they have the best version.'
  warn(ctx, message)
  conclude(ctx)
}

/**
 * Whether the leader is busy with its last outer steps or validation, which may outlast the timeout for a large model.
 */
const isComputingResult = (state: PeerState): boolean =>
  state.lead !== null && (state.replica?.isApplying === true || awaitsValidation(state))

/**
 * Whether this peer should stay beyond the timeout, because it or a responsive leader may still be working on the
 * result. Validating and saving a large model can take longer than the wait for a silent peer.
 */
function awaitsResult({ state, at }: StepContext): boolean {
  if (hasDecisiveValidation(state) || isSavingResult(state)) return true
  const hasLeader = state.lead === null && !state.dismissed && at - state.heardLeaderAt < leaseMs
  return hasLeader && (state.setup.examples !== undefined || !state.sentFinalStats)
}

export function onFinalStats(ctx: StepContext, from: PeerId, stats: FinalStats): void {
  const { lead, finishing } = ctx.state
  if (lead === null || finishing === null) return
  if (lead.proposed.members.get(from) === undefined && !lead.ending.guests.includes(from)) return
  changeEnding(ctx, { finalStats: lead.ending.finalStats.set(from, stats) })
  announceResult(ctx, from)
  concludeIfReady(ctx)
}

/**
 * Ends the run as failed, because an outer step fails in the same way on every replica, so that its version can never
 * exist.
 */
export function onVersionBroken(ctx: StepContext, version: Version, reason: string): void {
  const { replica, lead, setup } = ctx.state
  if (replica === null || !replica.isApplying || version !== replica.applied + 1) return
  changeReplica(ctx, { isApplying: false, broken: reason })
  refuse(ctx, `version ${version}`, setup.self.name, reason)
  if (lead !== null && lead.proposed.finished === null) propose(ctx, { kind: 'finish', reason, ok: false })
  concludeIfReady(ctx)
}

/** The peers that the leader waits for and then dismisses: the present members and the guests. */
const remainingPeers = ({ proposed, ending: { guests } }: LeaderState): readonly PeerId[] => [
  ...presentMembers(proposed).map(({ id }) => id),
  ...guests,
]

/** Whether this peer has no outer step, download, validation or saving left to do. */
function hasFinishedWork({ state }: StepContext): boolean {
  const { replica, validation, installing } = state
  if (awaitsValidation(state) || installing || !hasNewestModel(state)) return false
  if (isSavingResult(state)) return false
  if (replica?.broken != null) return true
  if (versionToValidate(state) !== null) return false
  if (replica === null) return true
  if (replica.ledger.finished === null || replica.applied < replica.ledger.version) return false
  return !isValidator(state) || [latestLoss(state)?.version, validation.failed].includes(replica.applied)
}

function sendFinalStats(ctx: StepContext): void {
  if (ctx.state.sentFinalStats) return
  change(ctx, { sentFinalStats: true })
  const { leader, lead } = ctx.state
  if (leader !== null) emit(ctx, { type: 'say-farewell', to: leader })
  for (const id of lead === null ? [] : remainingPeers(lead)) announceFinalModel(ctx, id)
}

/** Writes the final checkpoint, reports the summary, dismisses the other peers and ends the leader. */
function conclude(ctx: StepContext): void {
  const { lead, replica } = ctx.state
  const ending = endingOf(ctx.state)
  if (lead === null || replica === null || ending === null) return
  const { applied: version } = replica
  const latest = latestLoss(ctx.state)
  emit(ctx, { type: 'checkpoint', version, loss: latest?.version === version ? latest.loss : null })
  sendSitesTable(ctx)
  warnOfSmallSites(ctx)
  reportSummary(ctx, lead, replica, ending)
  const { setup, generation } = ctx.state
  for (const id of remainingPeers(lead))
    if (id !== setup.self.id) send(ctx, id, { type: 'dismiss', epoch: generation, term: lead.term })
  end(ctx)
}

function end(ctx: StepContext): void {
  change(ctx, { ended: true })
  const ending = endingOf(ctx.state)
  if (ending === null) return
  emit(ctx, { type: 'end', outcome: ending.ok ? 'finished' : 'failed', reason: ending.reason })
}

/**
 * How the run ended; null while it is in progress. If a version could not be computed, the run has failed, even if that
 * version met the stop rule.
 */
function endingOf({ finishing, replica }: PeerState): Ending | null {
  const broken = replica?.broken ?? null
  return finishing === null || broken === null ? finishing : { reason: broken, ok: false }
}

function reportSummary(
  ctx: StepContext,
  lead: LeaderState,
  { ledger, applied }: Replica,
  { reason, ok }: Ending,
): void {
  const { beganAt } = ctx.state
  const loss = latestLoss(ctx.state)?.loss ?? null
  const finalStats = [...lead.ending.finalStats.entries()].filter(([id]) => !lead.ending.guests.includes(id))
  const totals = finalStats.map(([, stats]) => stats)
  const named = finalStats.map(([id, stats]) => [ledger.members.get(id)?.name ?? id, stats] as const)
  const byPeer = (of: (stats: FinalStats) => number) =>
    Object.fromEntries(named.map(([name, stats]) => [name, of(stats)]))
  const machines = named.flatMap(([name, { timeSpent }]) => (timeSpent ? { name, ...timeSpent } : []))
  if (machines.length > 0) report(ctx, { type: 'time-spent', machines: machines.slice(0, MAX_TIME_ROWS) })
  const { steps } = ledger
  report(ctx, {
    type: 'run-finished',
    reason,
    ok,
    versions: applied,
    steps,
    tokens: Math.round(tokensAfter(steps, tokenCountIn(ctx.state))),
    lossBefore: ctx.state.validation.initial ?? ledger.validation.first ?? ctx.state.validation.first,
    loss,
    perplexity: loss === null ? null : Math.exp(loss),
    seconds: (ctx.at - beganAt) / 1000,
    meanStaleness: ledger.version === 0 ? 0 : ledger.staleness.sum / ledger.version,
    maxStaleness: ledger.staleness.max,
    utilisation: byPeer(({ utilisation }) => utilisation),
    bytes: bytesOf(totals),
    sentBy: byPeer(({ bytesSent }) => sum(Object.values(bytesSent))),
    interClusterBytes: sum(totals.map(({ interClusterBytes }) => interClusterBytes)),
  })
}

function bytesOf(totals: readonly FinalStats[]): Record<string, number> {
  const bytes: Record<string, number> = {}
  for (const { bytesSent } of totals)
    for (const [purpose, count] of Object.entries(bytesSent)) bytes[purpose] = (bytes[purpose] ?? 0) + count
  return bytes
}

// A cluster as a worker of the upper swarm: its leader starts the rounds assigned there, reports what the
// cluster has moved, and merges theta. Everything that the next leader needs to continue is in the ledger.

import type { AssignmentId, Hash } from '../../../base/ids.js'
import type { UpperOffer } from '../events.js'
import { donorsOf } from '../following/donors.js'
import type { LeaderState } from '../leader-state.js'
import { mayPropose, propose } from '../leading/proposals.js'
import type { MergeEntry } from '../ledger/entries.js'
import { type LedgerState, presentMembers } from '../ledger/ledger.js'
import type { Manifest } from '../messages.js'
import type { Replica } from '../state.js'
import { changeUpper, emit, refuse, type StepContext, warn } from '../step-context.js'

/** A cluster's speed is measured over a period with this many contributions per member on average. */
const contributionsPerMember = 4

/** The upper swarm assigned a round to this cluster. Its theta has arrived and is durable under its digest. */
export function onUpperRound(ctx: StepContext, offer: UpperOffer): void {
  changeUpper(ctx, { offer })
  advanceUpperRound(ctx)
}

/** The upper swarm has ended, so there is nowhere to report to any more. */
export function onUpperFinished(
  ctx: StepContext,
  { reason, ok, model }: NonNullable<LeaderState['upper']['over']>,
): void {
  changeUpper(ctx, { over: { reason, ok, model } })
  advanceUpperRound(ctx)
}

/** Does whatever is due now. Without a lease, the next heartbeat tries again. */
export function advanceUpperRound(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  if (setup.run.hierarchy === undefined || !mayPropose(ctx)) return
  if (lead?.upper.over != null)
    return propose(ctx, { kind: 'finish', reason: lead.upper.over.reason, ok: lead.upper.over.ok })
  startUpperRound(ctx)
  reportIfDue(ctx)
}

function startUpperRound(ctx: StepContext): void {
  const { lead, replica } = ctx.state
  const offer = lead?.upper.offer ?? null
  if (lead === null || replica === null || offer === null) return
  const { round, digest, verdict } = offer
  const { parent } = lead.head
  const afresh = lacksEarlierReports(lead.head)
  // A swarm recovered by force may reuse the name of a lost round, so the base version has to match too.
  if (parent?.round?.id === round.id && parent.version === round.base && !afresh)
    return changeUpper(ctx, { offer: null })
  const sent = afresh ? null : appliedReport(lead.head, verdict)
  // Every cluster starts from the upper swarm's first theta. A forced recovery can go back to an older one.
  const isNews = round.base !== (parent?.version ?? 0) || sent !== null || afresh
  // A leader that started from a snapshot may lack the payload of an earlier report, and an entry must never
  // be proposed without its payloads.
  if (isNews && !holdsAll(ctx, replica, sent === null ? [digest] : [digest, sent.payload])) return
  const version = lead.head.version + (isNews ? 1 : 0)
  propose(ctx, { kind: 'merge', round, payload: isNews ? digest : null, sent, afresh, version })
  const reported = parent === null ? [{ at: ctx.at, contributions: 0 }] : lead.upper.reported
  changeUpper(ctx, { offer: null, reporting: null, reported })
  if (!afresh) return
  const message = `After its forced recovery, this cluster restarts from version ${round.base} of the upper swarm. Progress that it had not reported is lost.`
  warn(ctx, message)
}

/**
 * Whether the cluster was recovered by force since it last merged a theta. It may then have lost the record
 * of which reports were applied, and even their bytes. Reporting that progress again could count it twice.
 */
const lacksEarlierReports = ({ parent, configuration }: LedgerState): boolean =>
  parent !== null && parent.epoch < configuration.epoch

function holdsAll(ctx: StepContext, { payloads }: Replica, named: readonly Hash[]): boolean {
  const missing = named.filter((payload) => !payloads.includes(payload))
  for (const payload of missing) emit(ctx, { type: 'hold-payload', payload, donors: donorsOf(ctx, null) })
  return missing.length === 0
}

/** A report counts as delivered only if it was applied. Otherwise the next report includes its content. */
function appliedReport({ parent }: LedgerState, verdict: UpperOffer['verdict']): MergeEntry['sent'] {
  const report = parent?.report ?? null
  if (report === null || verdict?.outcome !== 'apply') return null
  const { assignment, payload, codec } = report
  return verdict.assignment === assignment ? { payload, codec } : null
}

/** Requests a report once enough contributions are in and their outer steps are done. */
function reportIfDue(ctx: StepContext): void {
  const { lead, replica, setup } = ctx.state
  const parent = lead?.head.parent ?? null
  if (lead === null || replica === null || parent?.round == null) return
  const { round, report, contributions, losses } = parent
  if (report !== null || contributions < round.steps || lead.upper.reporting === round.id) return
  if (lacksEarlierReports(lead.head)) return
  if (replica.applied < lead.head.version || replica.busy) return
  changeUpper(ctx, { reporting: round.id })
  emit(ctx, {
    type: 'make-report',
    round,
    codec: setup.run.hierarchy?.codec ?? 'fp32',
    speed: speedOf(lead, ctx.at, contributions),
    loss: losses / contributions,
  })
}

/**
 * The cluster's speed in contributions per second. Workers that train in parallel contribute in bursts, so a
 * single report would make a cluster look several times faster than it is, and the others slow in comparison.
 */
function speedOf(lead: LeaderState, now: number, collected: number): number {
  const contributions = collected + (lead.upper.reported.at(-1)?.contributions ?? 0)
  const [since = { at: lead.since, contributions: 0 }] = milestonesOf(lead, contributions)
  return (contributions - since.contributions) / (Math.max(1, now - since.at) / 1000)
}

/** The milestones since each member has contributed several times, or all of them until that has happened. */
function milestonesOf(
  { head, upper: { reported } }: LeaderState,
  contributions: number,
): LeaderState['upper']['reported'] {
  const enough = contributionsPerMember * presentMembers(head).length
  const first = reported.findLastIndex((one) => contributions - one.contributions >= enough)
  return reported.slice(Math.max(0, first))
}

/** The report's bytes are durable. Once an entry names them, any later leader sends the same report. */
export function onReportMade(ctx: StepContext, manifest: Manifest): void {
  const { lead, replica } = ctx.state
  const parent = lead?.head.parent ?? null
  if (lead === null || replica === null || lead.upper.reporting !== manifest.assignment) return
  changeUpper(ctx, { reporting: null })
  if (parent?.round?.id !== manifest.assignment || parent.report !== null || !mayPropose(ctx)) return
  propose(ctx, { kind: 'report', manifest })
  const contributions = parent.contributions + (lead.upper.reported.at(-1)?.contributions ?? 0)
  const reported = [...milestonesOf(lead, contributions), { at: ctx.at, contributions }]
  changeUpper(ctx, { reported })
}

/** The next heartbeat tries again. */
export function onReportFailed(ctx: StepContext, round: AssignmentId, reason: string): void {
  refuse(ctx, 'own report', ctx.state.setup.self.name, `${round}: ${reason}`)
  if (ctx.state.lead?.upper.reporting === round) changeUpper(ctx, { reporting: null })
}

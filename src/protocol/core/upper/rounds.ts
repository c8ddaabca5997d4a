// A cluster's rounds as a worker of the upper swarm, in a hierarchical run.
//
// When the upper swarm assigns a round, the cluster's leader proposes a `merge` entry, which mixes the upper theta into
// the cluster's. After the assigned number of contributions, it proposes a `report` entry with the cluster's progress.
// Both are in the cluster's ledger, so a new leader continues the same round and sends the same report.

import type { AssignmentId, Hash } from '../../../base/ids.js'
import type { UpperOffer } from '../events.js'
import { donorsOf } from '../following/donors.js'
import type { LeaderState } from '../leader-state.js'
import { mayPropose, propose } from '../leading/raft/proposals.js'
import type { MergeEntry } from '../ledger/entries.js'
import { type LedgerState, presentMembers } from '../ledger/ledger.js'
import type { Manifest } from '../messages.js'
import type { Replica } from '../state.js'
import { changeUpper, emit, refuse, type StepContext, warn } from '../step-context.js'

/** A cluster's speed is measured over a period with this many contributions per member on average. */
const contributionsPerMember = 4

/** Handles a round that the upper swarm has assigned to this cluster. Its theta is already durable here. */
export function onUpperRound(ctx: StepContext, offer: UpperOffer): void {
  changeUpper(ctx, { offer })
  advanceUpperRound(ctx)
}

/** Finishes the cluster's run, because the upper swarm has ended. */
export function onUpperFinished(
  ctx: StepContext,
  { reason, ok, model }: NonNullable<LeaderState['upper']['over']>,
): void {
  changeUpper(ctx, { over: { reason, ok, model } })
  advanceUpperRound(ctx)
}

/**
 * Proceeds with the finish, merge or report that is due. If the leader has no lease, the next heartbeat tries again.
 */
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
  const { parent } = lead.proposed
  const afresh = lacksEarlierReports(lead.proposed)
  // After a forced recovery, the upper swarm may reuse the id of a lost round, so the base version has to match too.
  if (parent?.round?.id === round.id && parent.version === round.base && !afresh)
    return changeUpper(ctx, { offer: null })
  const sent = afresh ? null : appliedReport(lead.proposed, verdict)
  // Every cluster starts from upper version 0. Any other base is new, even an older one after a forced recovery.
  const needsMerge = round.base !== (parent?.version ?? 0) || sent !== null || afresh
  // A leader that started from a snapshot may lack the payload of an earlier report, and an entry must never
  // be proposed without its payloads.
  if (needsMerge && !ensurePayloads(ctx, replica, sent === null ? [digest] : [digest, sent.payload])) return
  const version = lead.proposed.version + (needsMerge ? 1 : 0)
  propose(ctx, { kind: 'merge', round, payload: needsMerge ? digest : null, sent, afresh, version })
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

/** Returns whether all these payloads are durable here, and requests those that are not. */
function ensurePayloads(ctx: StepContext, { payloads }: Replica, named: readonly Hash[]): boolean {
  const missing = named.filter((payload) => !payloads.includes(payload))
  for (const payload of missing) emit(ctx, { type: 'hold-payload', payload, donors: donorsOf(ctx, null) })
  return missing.length === 0
}

/**
 * The pending report if the upper swarm has applied it. Otherwise this is null, and the next report makes up for it.
 */
function appliedReport({ parent }: LedgerState, verdict: UpperOffer['verdict']): MergeEntry['sent'] {
  const report = parent?.report ?? null
  if (report === null || verdict?.outcome !== 'apply') return null
  const { assignment, payload, codec } = report
  return verdict.assignment === assignment ? { payload, codec } : null
}

/** Requests a report once enough contributions are in and their outer steps are done. */
function reportIfDue(ctx: StepContext): void {
  const { lead, replica, setup } = ctx.state
  const parent = lead?.proposed.parent ?? null
  if (lead === null || replica === null || parent?.round == null) return
  const { round, report, contributions, losses } = parent
  if (report !== null || contributions < round.steps || lead.upper.reporting === round.id) return
  if (lacksEarlierReports(lead.proposed)) return
  if (replica.applied < lead.proposed.version || replica.isApplying) return
  changeUpper(ctx, { reporting: round.id })
  emit(ctx, {
    type: 'make-report',
    round,
    codec: setup.run.hierarchy?.codec ?? 'fp32',
    speed: clusterSpeed(lead, ctx.at, contributions),
    loss: losses / contributions,
  })
}

/**
 * The cluster's speed in contributions per second. Workers that train in parallel contribute in bursts, so a
 * single report would make a cluster look several times faster than it is, and the others slow in comparison.
 */
function clusterSpeed(lead: LeaderState, now: number, collected: number): number {
  const contributions = collected + (lead.upper.reported.at(-1)?.contributions ?? 0)
  const [since = { at: lead.since, contributions: 0 }] = recentReports(lead, contributions)
  return (contributions - since.contributions) / (Math.max(1, now - since.at) / 1000)
}

/** The recent reports over which speed is measured: enough to span `contributionsPerMember`, or else all of them. */
function recentReports(
  { proposed, upper: { reported } }: LeaderState,
  contributions: number,
): LeaderState['upper']['reported'] {
  const enough = contributionsPerMember * presentMembers(proposed).length
  const first = reported.findLastIndex((one) => contributions - one.contributions >= enough)
  return reported.slice(Math.max(0, first))
}

/** Proposes a report whose payload is durable. Once the entry is committed, any later leader sends the same report. */
export function onReportMade(ctx: StepContext, manifest: Manifest): void {
  const { lead, replica } = ctx.state
  const parent = lead?.proposed.parent ?? null
  if (lead === null || replica === null || lead.upper.reporting !== manifest.assignment) return
  changeUpper(ctx, { reporting: null })
  if (parent?.round?.id !== manifest.assignment || parent.report !== null || !mayPropose(ctx)) return
  propose(ctx, { kind: 'report', manifest })
  const contributions = parent.contributions + (lead.upper.reported.at(-1)?.contributions ?? 0)
  const reported = [...recentReports(lead, contributions), { at: ctx.at, contributions }]
  changeUpper(ctx, { reported })
}

/** Handles a report that could not be encoded. The next heartbeat tries again. */
export function onReportFailed(ctx: StepContext, round: AssignmentId, reason: string): void {
  refuse(ctx, 'own report', ctx.state.setup.self.name, `${round}: ${reason}`)
  if (ctx.state.lead?.upper.reporting === round) changeUpper(ctx, { reporting: null })
}

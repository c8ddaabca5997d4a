// Settles the rounds that fail or miss their deadline, which returns their data to the shards.
//
// A worker whose rounds keep failing backs off exponentially, and the run ends if all workers keep failing.

import type { AssignmentId, PeerId } from '../../../../base/ids.js'
import { entriesOf } from '../../../../base/records.js'
import type { RunConfig } from '../../../swarmfile/run-schema.js'
import { failureBackoffMs, maxConsecutiveFailures, unresponsiveMs } from '../../deadlines.js'
import type { Assignment } from '../../ledger/entries.js'
import { type LedgerState, memberOf, presentWorkers } from '../../ledger/ledger.js'
import type { UpdateSize } from '../../ledger/manifest.js'
import type { PeerState } from '../../state.js'
import { changeRounds, type StepContext } from '../../step-context.js'
import { restMs } from '../../teams/leader/stragglers.js'
import { propose } from '../raft/proposals.js'
import { addIdleWorker, assignIfDue, resplit } from './assigning.js'
import { assignmentTime } from './round-times.js'

/**
 * The consecutive failures allowed while an absent worker may return. With the backoff, they take about ten minutes.
 */
const maxFailuresWhileWaiting = 16

/**
 * Whether every active worker has failed so often in a row that the run should end. The limit is higher while a worker
 * is paused or has fallen silent, because that worker may come back. Without active workers, the result is false, as a
 * worker on standby may still be recalled.
 */
function haveAllFailed(proposed: LedgerState, { roundsAhead }: RunConfig): boolean {
  const mayReturn = proposed.members.some(
    ({ id, present, paused, left, role }) =>
      (present ? paused === true : !left) && role !== 'holder' && !(id in proposed.revoked),
  )
  const limit = mayReturn ? maxFailuresWhileWaiting * (1 + roundsAhead) : maxConsecutiveFailures
  const active = presentWorkers(proposed)
  return active.length > 0 && active.every(({ failures }) => failures >= limit)
}

/**
 * Settles a round as failed. After repeated failures the worker backs off before its next round, as it would otherwise
 * fill the ledger. If all workers keep failing, the run ends.
 */
export function failRound(
  ctx: StepContext,
  worker: PeerId,
  kind: 'expire' | 'refuse',
  assignment: AssignmentId,
  reason: string,
  moved?: UpdateSize,
): void {
  propose(ctx, { kind, assignment, worker, reason, ...(moved !== undefined && { moved }) })
  const { lead } = ctx.state
  if (lead === null) return
  // A paused worker can only have failed a merge, which says nothing about the workers that train.
  if (!memberOf(lead.proposed, worker).paused && haveAllFailed(lead.proposed, ctx.state.setup.run)) {
    return propose(ctx, { kind: 'finish', reason: `all workers failed: ${reason}`, ok: false })
  }
  // If a round fails, the rounds assigned in advance after it fail too. All of them count as one failure.
  const { roundsAhead } = ctx.state.setup.run
  const forMs = failureBackoffMs(Math.ceil(memberOf(lead.proposed, worker).failures / (1 + roundsAhead)))
  if (forMs === 0) return addIdleWorker(ctx, worker)
  changeRounds(ctx, { backoffUntil: { ...lead.rounds.backoffUntil, [worker]: ctx.at + forMs } })
  assignIfDue(ctx)
}

/**
 * Gives rounds to the workers whose backoff or rest is over, and recalls workers from standby if no active one is left. It runs
 * with every heartbeat.
 */
export function resumeAfterBackoff(ctx: StepContext): void {
  const { lead } = ctx.state
  if (lead === null) return
  if (presentWorkers(lead.proposed).length === 0) resplit(ctx)
  for (const [worker, until] of entriesOf(ctx.state.lead?.rounds.backoffUntil ?? {})) {
    // A rest ends early if the faster machines of its cluster are gone.
    const hasFailed = lead.proposed.members.get(worker)?.failures !== 0
    if (until > ctx.at && (hasFailed || restMs(lead, ctx.state.setup, worker) > 0)) continue
    const { [worker]: _, ...backoffUntil } = ctx.state.lead?.rounds.backoffUntil ?? {}
    changeRounds(ctx, { backoffUntil })
    addIdleWorker(ctx, worker)
  }
}

/**
 * Whether a round was assigned by an earlier leader with a corrupt state, so that its base digest differs from this
 * leader's undisputed one. Its worker would wait for that version in vain.
 */
const hasWrongBase = ({ lead, replica }: PeerState, { base, baseDigest }: Assignment): boolean =>
  lead?.inquiry === null && replica?.applied === base && replica.digest !== baseDigest

/**
 * Expires the rounds that are past their deadline or have a wrong base, which returns their data to the shards. A
 * worker that is still responsive gets another round.
 */
export function expireOverdue(ctx: StepContext): void {
  const { lead } = ctx.state
  if (lead === null || lead.proposed.finished !== null) return
  for (const assignment of lead.proposed.open.values()) {
    const { id, worker, base, deadlineMs: allowedMs } = assignment
    const elapsed = ctx.at - assignmentTime(lead, id)
    const isBaseWrong = hasWrongBase(ctx.state, assignment)
    if (elapsed <= allowedMs && !isBaseWrong) continue
    const reason = isBaseWrong
      ? `most voters have a different version ${base} from the one it was to start from`
      : `no contribution after ${Math.round(elapsed / 1000)} s`
    propose(ctx, { kind: 'expire', assignment: id, worker, reason })
    const silentMs = ctx.at - (lead.heardAt.get(worker) ?? lead.since)
    if (silentMs < unresponsiveMs || worker === ctx.state.setup.self.id) addIdleWorker(ctx, worker)
  }
}

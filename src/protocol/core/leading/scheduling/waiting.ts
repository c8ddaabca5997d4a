// Limits how long workers wait for each other.
//
// A late worker's deadline is no such limit. It follows from that worker's own speed, which may be low or outdated, and
// it doubles with every failure. So a worker waits only for as long as a round of its own may take. The exception is a
// run whose user has asked to wait for the rounds of all workers.

import type { PeerId } from '../../../../base/ids.js'
import { pacingOf, waitsForAll } from '../../../outer/pacing.js'
import { deadlineFactor, deadlineMs, firstTransferMs, type RoundExpectation } from '../../deadlines.js'
import type { LeaderState } from '../../leader-state.js'
import type { Assignment } from '../../ledger/entries.js'
import { type Member, memberOf } from '../../ledger/ledger.js'
import type { PeerSetup } from '../../state.js'
import type { StepContext } from '../../step-context.js'
import { assignmentTime, overheadsOf, speedOf, speedsMeasured } from './round-times.js'

/** What the leader expects of a worker's round with this many steps, regardless of its failures. */
export function expectationOf(
  lead: LeaderState,
  setup: PeerSetup,
  worker: PeerId,
  steps: number,
): RoundExpectation {
  const isLinkMeasured = lead.times.overheadsByWorker.has(worker)
  return {
    steps,
    speeds: speedsMeasured(memberOf(lead.proposed, worker)),
    overheads: overheadsOf(lead, worker),
    transferMs: isLinkMeasured ? 0 : firstTransferMs(setup.realParameters ?? setup.parameters),
    longestStep: setup.longestStep,
    failures: 0,
  }
}

/** How long the transfers of a round may take on a member's link. */
export const transferDeadlineMs = (lead: LeaderState, setup: PeerSetup, member: PeerId): number =>
  deadlineMs({ ...expectationOf(lead, setup, member, 0), speeds: [Number.POSITIVE_INFINITY] })

/**
 * The overhead to assume for a member whose latest round has expired; null for any other. Such a round measures no link.
 * Short rounds of the others may be filling it, so it counts as slow until it delivers.
 */
export const missedOverheadMs = (
  lead: LeaderState,
  setup: PeerSetup,
  { id, failures, refusals }: Member,
): number | null =>
  failures > refusals ? transferDeadlineMs(lead, setup, id) * deadlineFactor(failures) : null

/** Whether the idle workers have waited for as long as a round of the fastest of them may take. */
export function haveWaitedEnough({ state: { lead, setup }, at }: StepContext): boolean {
  const { run } = setup
  if (lead?.rounds.waitingSince == null) return false
  const isAwaited = (round: Assignment) => round.merge === undefined && !isInOvertime(lead, round, at)
  if (waitsForAll(pacingOf(run)) && lead.proposed.open.some(isAwaited)) return false
  const {
    proposed,
    rounds: { idle, waitingSince },
  } = lead
  const waitedMs = at - waitingSince
  if (idle.length === 0 || (typeof run.grace === 'number' && waitedMs < 1000 * run.grace)) return false
  const speed = (id: PeerId) => speedOf(memberOf(proposed, id)) ?? 0
  const fastest = idle.reduce((a, b) => (speed(b) > speed(a) ? b : a))
  const { localSteps } = proposed.tuned?.tuning ?? run
  return waitedMs > deadlineMs(expectationOf(lead, setup, fastest, localSteps))
}

/** Whether a round is still open only because its worker's failures have extended its deadline. Nobody waits for it. */
export function isInOvertime(
  lead: LeaderState,
  { id, worker, merge, deadlineMs }: Assignment,
  at: number,
): boolean {
  const factor = merge === undefined ? deadlineFactor(memberOf(lead.proposed, worker).failures) : 1
  return at - assignmentTime(lead, id) > deadlineMs / factor
}

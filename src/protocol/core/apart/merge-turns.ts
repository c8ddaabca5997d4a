// The leader lets workers merge what they trained without a leader, one at a time.
//
// A merge turn is an assignment without steps. The worker answers with the difference between the run's model and the
// merged model. Two such differences from the same version would together overshoot, so only one turn is open at a
// time, and it starts from the newest version.

import { assignmentId, type PeerId } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import { scheduledRate } from '../../inner/learning-rate.js'
import { mergeBatches, mergeChoices } from '../../outer/apart.js'
import { deadlineMs, silenceMs, slowestTransferMs, steadyMs } from '../deadlines.js'
import { normProblem } from '../leading/plausible.js'
import { propose } from '../leading/raft/proposals.js'
import { removeIdleWorker } from '../leading/scheduling/idle-workers.js'
import { overheadsOf, speedsMeasured } from '../leading/scheduling/round-times.js'
import type { ApplyEntry, Assignment } from '../ledger/entries.js'
import { type LedgerState, memberOf, openAssignmentsOf } from '../ledger/ledger.js'
import type { Manifest } from '../ledger/manifest.js'
import { stepsBeyond, stintsOf } from '../ledger/stints.js'
import type { PeerSetup } from '../state.js'
import { changeRounds, changeTimes, type StepContext } from '../step-context.js'

/** Returns why a worker may not merge, or null if it may. It has to be trusted, as its model may replace the run's. */
export function turnProblem(worker: PeerId, { members }: LedgerState, { run }: PeerSetup): string | null {
  if (run.apart !== 'train') return 'peers of this run may not train without a leader (run.apart)'
  if (members.get(worker)?.through?.limits?.role !== 'worker') return null
  return 'its ticket is for workers, whose training without a leader is not trusted'
}

/** Queues a worker that asks for a merge turn. It gets no rounds before that, unless an earlier turn takes long. */
export function queueMergeTurn(ctx: StepContext, worker: PeerId): void {
  const { lead, setup } = ctx.state
  if (
    lead === null ||
    lead.rounds.mergeQueue.includes(worker) ||
    turnProblem(worker, lead.proposed, setup) !== null
  )
    return
  changeRounds(ctx, { mergeQueue: [...lead.rounds.mergeQueue, worker], mergeRequestedAt: ctx.at })
}

export function endTurn(ctx: StepContext, worker: PeerId): void {
  changeRounds(ctx, {
    mergeQueue: ctx.state.lead?.rounds.mergeQueue.filter((other) => other !== worker) ?? [],
  })
}

const isTurnOpen = ({ open }: LedgerState): boolean => open.some(({ merge }) => merge !== undefined)

/**
 * Whether the run has to wait for merges before it ends. If one peer has just returned, others are likely to follow.
 */
export function awaitsMerges({ state: { lead }, at }: StepContext): boolean {
  if (lead === null) return false
  const { proposed } = lead
  const { mergeQueue, mergeRequestedAt } = lead.rounds
  if (mergeRequestedAt !== null && at - mergeRequestedAt < steadyMs) return true
  return isTurnOpen(proposed) || mergeQueue.some((worker) => proposed.members.get(worker)?.present)
}

/** Gives the next waiting worker its turn, unless a turn is open. The caller makes sure that this leader may assign. */
export function giveTurnIfDue(ctx: StepContext): void {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null) return
  const { proposed } = lead
  if (isTurnOpen(proposed) || replica.applied < proposed.version) return
  const worker = lead.rounds.mergeQueue.find(
    (id) => proposed.members.get(id)?.present && openAssignmentsOf(proposed, id).length === 0,
  )
  if (worker === undefined) return
  const expected = {
    // Each validation batch is budgeted as a training step, which takes at least as long.
    steps: mergeChoices.length * mergeBatches(setup.run),
    speeds: speedsMeasured(memberOf(proposed, worker)),
    overheads: overheadsOf(lead, worker),
    transferMs: silenceMs + 2 * slowestTransferMs(setup.parameters),
    failures: 0,
  }
  const id = assignmentId(proposed.index + 1)
  const assignment: Assignment = {
    ...{ id, worker, after: null, base: replica.applied, baseDigest: replica.digest },
    ...{ shard: 0, position: 0, steps: 0, deadlineMs: deadlineMs(expected) },
    merge: { ran: proposed.steps, merged: proposed.merged ?? [] },
  }
  propose(ctx, { kind: 'assign', assignment, speed: null, fastest: null, window: proposed.window })
  changeTimes(ctx, { assignedAt: lead.times.assignedAt.set(id, ctx.at) })
  changeRounds(ctx, { waitingSince: null })
  removeIdleWorker(ctx, worker)
}

/** Returns why a merge must be refused, or null to apply it. */
export function mergeProblem(
  { norm, apart }: Manifest,
  assignment: Assignment,
  proposed: LedgerState,
  setup: PeerSetup,
): string | null {
  if (assignment.merge === undefined) return 'it merges a model, but a round was assigned'
  if (apart === undefined) return 'it is a round, but a merge was assigned'
  const all = stepsBeyond(stintsOf(assignment.worker, apart)) + Math.max(0, proposed.steps - apart.ran)
  const rate =
    proposed.tuned?.tuning.innerRate ?? highestRate(assignment, [apart.ran, apart.ran + all], setup)
  const reach = all * rate
  return normProblem({ norm, reach }, { ...assignment, steps: all }, proposed, setup)
}

/** What the ledger records of a merge. */
export function mergeRecord(
  worker: PeerId,
  apart: NonNullable<Manifest['apart']>,
  { merged }: LedgerState,
): ApplyEntry['apart'] {
  const { since, measured } = apart
  const stints = stintsOf(worker, apart)
  return {
    since,
    steps: stepsBeyond(stints, merged),
    stints,
    ...(measured?.before !== undefined && { lossBefore: measured.before }),
  }
}

/**
 * The highest learning rate between two step counts of the run. During warm-up, the rate of the first round
 * says nothing about later ones.
 */
function highestRate(
  { shard }: Assignment,
  between: readonly [number, number],
  { run: { inner }, scheduleSteps }: PeerSetup,
): number {
  const share = scheduleSteps[shard] / sum(scheduleSteps)
  const [from, to] = between.map((steps) => steps * share)
  const position = Math.min(Math.max(inner.warmupSteps, from), to)
  return scheduledRate({ inner, scheduleSteps }, { shard, position })
}

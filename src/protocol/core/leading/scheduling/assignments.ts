// Proposes the assignment of a worker or team: its shard (Eq. 2), number of steps (Eq. 6), fragment and deadline.

import { assignmentId, type PeerId } from '../../../../base/ids.js'
import { stream, uniform } from '../../../../base/random.js'
import { sum } from '../../../../base/statistics.js'
import { fragmentCount } from '../../../outer/fragments.js'
import { pacingOf, waitsForAll } from '../../../outer/pacing.js'
import { draw, probabilities } from '../../../outer/shard-sampling.js'
import { isExternal } from '../../../swarmfile/external.js'
import type { RunConfig } from '../../../swarmfile/run-schema.js'
import { deadlineMs, externalPauseMs } from '../../deadlines.js'
import { isCrowd } from '../../ledger/crowd.js'
import type { Assignment } from '../../ledger/entries.js'
import {
  consumedSteps,
  type LedgerState,
  memberOf,
  openAssignmentsOf,
  type Shard,
  shardsFor,
} from '../../ledger/ledger.js'
import { changeTimes, type StepContext } from '../../step-context.js'
import { servedByReplica, teamRoundOf, teamWaitMs } from '../../teams/leader/forming.js'
import { planSharedRound } from '../../teams/leader/sharing.js'
import { delegateOf } from '../../validation/delegating.js'
import { propose } from '../raft/proposals.js'
import { keepBaseIfSuspect } from '../watching.js'
import { msLeft } from './applying-recipe.js'
import { broadcastFor } from './broadcasting.js'
import { dataReserveFactor, planRound, type RoundConditions } from './planning.js'
import { speedOf } from './round-times.js'
import { shardToStream, streamOrder } from './streams.js'
import { expectationOf, transferDeadlineMs } from './waiting.js'

/**
 * With overlap, a worker draws a new shard only once in this many rounds, because a change of shard discards the steps
 * that it has taken between its rounds.
 */
const roundsPerShardDraw = 8

/**
 * Assigns the rounds of a team. The team head is first in `workers`, but is assigned last, as its round lists the
 * others.
 */
export function assignTeam(ctx: StepContext, workers: readonly PeerId[], conditions: RoundConditions): void {
  const { lead, setup } = ctx.state
  const [head, ...others] = workers
  if (lead === null || head === undefined) return
  if (others.length === 0) return void assign(ctx, head, null, conditions)
  const together = {
    ...conditions,
    team: workers,
    shared: planSharedRound(lead, setup, workers, conditions.stepsByMachine),
  }
  const waitMs = teamWaitMs(lead, setup.run, workers, conditions)
  const { replica, addresses } = memberOf(lead.proposed, head)
  const asMember = (round: Assignment): Assignment => ({
    ...round,
    head,
    headWaitMs: transferDeadlineMs(lead, setup, head),
    ...(round.inCrowd && !replica && { headAddresses: addresses }),
    // If the team head's round expires, the member still has time to send its contribution itself.
    deadlineMs: 2 * (round.deadlineMs + waitMs),
  })
  const rounds = others.flatMap((worker) => assign(ctx, worker, null, together, asMember) ?? [])
  assign(ctx, head, null, together, (round) => ({
    ...round,
    team: { rounds: [round, ...rounds].map(teamRoundOf), waitMs },
    deadlineMs: round.deadlineMs + waitMs,
  }))
}

/**
 * Plans one round and proposes its assignment.
 *
 * @param after the worker's newest open round, which this one continues; null to start afresh
 * @param inTeam adds the fields for the worker's role in its team
 */
export function assign(
  ctx: StepContext,
  worker: PeerId,
  after: Assignment | null,
  conditions: RoundConditions,
  inTeam = (round: Assignment) => round,
): Assignment | undefined {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null) return undefined
  const { proposed } = lead
  const { run } = setup
  const index = proposed.index + 1
  const { ahead, contributions } = memberOf(proposed, worker)
  const begun = contributions % roundsPerShardDraw === 0 ? undefined : ahead?.shard
  const shard = setup.isStreamed
    ? shardToStream(proposed, worker, Math.ceil(dataReserveFactor * conditions.localSteps))
    : (begun ?? drawShard(shardsFor(proposed, worker), run))
  const { window, fastest, team = [worker] } = conditions
  const round = planRound(ctx, lead, worker, shard, conditions)
  const { failures } = memberOf(proposed, worker)
  const isDelegate = worker === delegateOf(ctx.state)
  // A delegate may validate during its round. If everyone waits for it, it gets just a step's time for each batch.
  const isAwaited = waitsForAll(pacingOf(run))
  const steps = round.steps + (isDelegate && isAwaited ? run.validation.batches : 0)
  const expected = { ...expectationOf(lead, setup, worker, steps), failures }
  const mayPause =
    isExternal(run) ||
    (isDelegate && !isAwaited) ||
    (worker === setup.self.id && setup.validatesBetweenRounds)
  const id = assignmentId(index)
  const assignment = inTeam({
    id,
    worker,
    after: after?.id ?? null,
    base: replica.applied,
    baseDigest: replica.digest,
    ...(servedByReplica(proposed, team).includes(worker) ? {} : broadcastFor(ctx, worker, window)),
    ...(isCrowd(proposed) && { inCrowd: true }),
    shard,
    ...round,
    ...(setup.isStreamed && {
      stream: streamOrder(proposed, { worker, shard, ...round }, msLeft(ctx, lead)),
    }),
    ...fragmentOf(ctx, proposed, worker, window),
    deadlineMs: (after?.deadlineMs ?? 0) + deadlineMs(expected) + (mayPause ? externalPauseMs : 0),
  })
  const speed = speedOf(memberOf(proposed, worker))
  propose(ctx, { kind: 'assign', assignment, speed, fastest, window })
  changeTimes(ctx, { assignedAt: ctx.state.lead?.times.assignedAt.set(id, ctx.at) })
  keepBaseIfSuspect(ctx, worker, assignment.base)
  return assignment
}

/**
 * Picks the fragment for a round. Each worker cycles through the fragments, starting at a different one, so
 * that contributions for every fragment arrive all the time. After a failed round, the same fragment is due
 * again. In a synchronous run, all workers send the same fragment (Streaming DiLoCo).
 */
function fragmentOf(
  ctx: StepContext,
  proposed: LedgerState,
  worker: PeerId,
  window: number,
): Pick<Assignment, 'fragment'> {
  const { run } = ctx.state.setup
  const count = fragmentCount(run)
  if (count === 1) return {}
  if (run.grace === 'all') return { fragment: window % count }
  const offset = [...proposed.members.keys()].indexOf(worker)
  const begun = memberOf(proposed, worker).contributions + openAssignmentsOf(proposed, worker).length
  return { fragment: (offset + begun) % count }
}

/**
 * Draws a shard by Eq. 2. It counts assigned rather than completed steps, or else two idle workers would draw the same
 * shard. The random number depends on the steps assigned so far and not on time, so that a single peer draws the same
 * shards for the same seed.
 */
function drawShard(shards: readonly Shard[], { seed, data }: RunConfig): number {
  const sizes = shards.map(({ size }) => size)
  const consumed = shards.map((shard) => (data.sampling === 'size' ? 0 : consumedSteps(shard)))
  const reserved = sum(shards.map((shard) => shard.reserved))
  const returned = reserved - sum(shards.map(consumedSteps))
  return draw(probabilities(sizes, consumed), uniform(seed, stream.shardDraw, reserved, returned))
}

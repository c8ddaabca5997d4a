// Benchmarks the machines that get no rounds.
//
// Speeds and links are normally measured in rounds, so a machine that was judged too slow could never show that it has
// recovered. The leader asks such a machine for benchmarks instead, which reserve no data and do not hold up the other
// workers. A changed speed becomes a `speed` entry, and a faster link replaces the leader's own timings.

import type { PeerId } from '../../../../base/ids.js'
import { isLarge } from '../../../outer/memory.js'
import { pacingOf } from '../../../outer/pacing.js'
import { minRelativeSpeed } from '../../../recipe/global-batch.js'
import { isLoop } from '../../../swarmfile/external.js'
import { unresponsiveMs } from '../../deadlines.js'
import { benchmarkBatch, startBenchmark } from '../../following/benchmarking.js'
import type { BenchmarkState, LeaderState } from '../../leader-state.js'
import {
  type Member,
  machinesOf,
  openAssignmentsOf,
  presentMembers,
  presentWorkers,
  siteOf,
  standsBy,
} from '../../ledger/ledger.js'
import type { Benchmarked, BenchmarkKind } from '../../messages.js'
import type { PeerSetup } from '../../state.js'
import { changeTimes, type StepContext, send } from '../../step-context.js'
import { mayPropose, propose } from '../raft/proposals.js'
import { msLeft } from './applying-recipe.js'
import {
  medianOverheadMs,
  minOverheadMs,
  recentSpeedOf,
  shortestTransferMs,
  speedTolerance,
  typicalTransferMs,
} from './round-times.js'

/** The first interval between speed benchmarks. A machine is benchmarked at once, and each later interval doubles. */
const firstIntervalMs = 2_000

/** The longest interval between benchmarks. It lets a recovered machine return within two minutes or five rounds. */
const longestIntervalMs = ({ rounds }: LeaderState): number =>
  Math.max(45_000, 2 * (rounds.cadence?.everyMs ?? 0))

/** A result that is better by this factor is clearly better, even if both measurements are off by the tolerance. */
const clearFactor = speedTolerance ** 2

/** Requests the benchmarks that are due, with every heartbeat. A machine ignores a request for one that is running. */
export function benchmarkIfDue(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  if (lead === null || !hasBenchmarks(setup) || !mayPropose(ctx)) return
  const leftOut = presentMembers(lead.proposed).filter((member) => isLeftOut(lead, member))
  if (leftOut.length === 0) return
  const fastest = topWorkerSpeed(lead)
  const slowestLinkMs = Math.max(
    0,
    ...presentWorkers(lead.proposed).map(({ id }) => typicalTransferMs(lead, id) ?? 0),
  )
  const leftMs = msLeft(ctx, lead)
  for (const member of leftOut) {
    const { id } = member
    const speed = recentSpeedOf(member)
    const {
      stepsDueAt = 0,
      intervalMs = firstIntervalMs / 2,
      linkAskedAt = -Infinity,
    } = benchmarksOf(lead, id)
    // A step cannot be interrupted, so one that outlasts the run would keep its peer from exiting.
    const stepMs = (1000 * (benchmarkBatch(setup)?.cost ?? 1)) / speed
    if (ctx.at >= stepsDueAt && 2 * stepMs < leftMs) {
      const nextMs = Math.min(2 * intervalMs, longestIntervalMs(lead))
      changeBenchmarks(ctx, id, { stepsDueAt: ctx.at + nextMs, intervalMs: nextMs, isStepsPending: true })
      requestBenchmark(ctx, lead, id, 'steps')
    }
    const isLinkAtFault =
      speed >= minRelativeSpeed * fastest && (typicalTransferMs(lead, id) ?? 0) > slowestLinkMs
    if (isLinkAtFault && id !== setup.self.id && ctx.at >= linkAskedAt + longestIntervalMs(lead))
      requestBenchmark(ctx, lead, id, 'link')
  }
}

/**
 * Whether the run benchmarks machines, which it does with a split batch or site quotas. Sites have two exceptions: a
 * user's loop cannot discard steps, and a large model without adapters has no memory for a copy of its moments.
 */
const hasBenchmarks = ({ splitting, run, parameters }: PeerSetup): boolean =>
  splitting !== undefined ||
  (pacingOf(run) === 'quotas' && !isLoop(run) && (run.adapter !== undefined || !isLarge(parameters)))

/** Whether a member is on standby, or is idle while a faster machine takes the steps of its site. */
function isLeftOut({ proposed }: LeaderState, member: Member): boolean {
  const hasRound = ({ id }: Member) => openAssignmentsOf(proposed, id).length > 0
  if (member.paused || hasRound(member)) return false
  if (member.home === undefined) return standsBy(member)
  return machinesOf(proposed, siteOf(member)).some(
    (mate) => hasRound(mate) && recentSpeedOf(mate) > speedTolerance * recentSpeedOf(member),
  )
}

/**
 * Requests a benchmark of a link that was slow in a round, unless there was a recent one. Returns whether the result is
 * pending. If the benchmark takes longer than the round's transfers did, the wait ends and the link counts as slow.
 */
export function awaitsLinkBenchmark(ctx: StepContext, worker: PeerId): boolean {
  const { lead, setup } = ctx.state
  const transferMs = lead && typicalTransferMs(lead, worker)
  if (lead === null || !transferMs || worker === setup.self.id) return false
  const { linkAskedAt = -Infinity, isLinkPending = false } = benchmarksOf(lead, worker)
  const timeoutAt = linkAskedAt + transferMs + unresponsiveMs
  if (ctx.at < timeoutAt + longestIntervalMs(lead)) return isLinkPending && ctx.at < timeoutAt
  requestBenchmark(ctx, lead, worker, 'link')
  return true
}

function requestBenchmark(ctx: StepContext, { term }: LeaderState, peer: PeerId, of: BenchmarkKind): void {
  const { setup, generation } = ctx.state
  if (of === 'link') changeBenchmarks(ctx, peer, { linkAskedAt: ctx.at, isLinkPending: true })
  if (peer === setup.self.id) startBenchmark(ctx, peer, of)
  else send(ctx, peer, { type: 'benchmark', epoch: generation, term, of })
}

/** Handles a member's benchmark result. After a download, the leader also times the upload, which is often slower. */
export function onBenchmarked(ctx: StepContext, from: PeerId, { of, ms }: Benchmarked): void {
  const { lead } = ctx.state
  const member = lead?.proposed.members.get(from)
  if (lead === null || !member?.present || !mayPropose(ctx)) return
  const { intervalMs, isLinkPending, isStepsPending } = benchmarksOf(lead, from)
  if (of === 'link' && isLinkPending) {
    changeBenchmarks(ctx, from, { downloadMs: ms })
    startBenchmark(ctx, from, 'link')
  }
  if (of !== 'steps' || !isStepsPending) return
  changeBenchmarks(ctx, from, { isStepsPending: false, stepsDueAt: ctx.at + (intervalMs ?? 0) })
  const known = recentSpeedOf(member)
  // The result cannot be verified, so it is capped. It may bring a machine back, but not put all others on standby.
  const speed = Math.min(1000 / ms, Math.max(known, clearFactor * topWorkerSpeed(lead)))
  const hasChanged = Math.max(speed, known) > speedTolerance * Math.min(speed, known)
  if (hasChanged && openAssignmentsOf(lead.proposed, from).length === 0)
    propose(ctx, { kind: 'speed', peer: from, speed })
}

/**
 * Completes a link benchmark. If the link is clearly faster than in the worker's rounds, the result replaces those
 * times.
 */
export function onUploadTimed(ctx: StepContext, worker: PeerId, uploadMs: number): void {
  const { lead } = ctx.state
  if (lead === null) return
  const { downloadMs, retry } = benchmarksOf(lead, worker)
  if (downloadMs === undefined) return
  changeBenchmarks(ctx, worker, { isLinkPending: false, downloadMs: undefined })
  const linkMs = downloadMs + uploadMs
  if (clearFactor * linkMs >= (typicalTransferMs(lead, worker) ?? 0))
    return changeBenchmarks(ctx, worker, { retry: undefined })
  // A link may be fast alone but slow in every round, when others share it. It is then retried less and less often.
  if (retry !== undefined && ctx.at < retry.at) return
  const intervalMs = longestIntervalMs(lead)
  const hasFailedAgain =
    retry !== undefined && ctx.at < retry.at + 2 * (intervalMs + medianOverheadMs(lead, worker))
  const backoffMs = hasFailedAgain ? 2 * retry.backoffMs : intervalMs
  changeBenchmarks(ctx, worker, { retry: { at: ctx.at + backoffMs, backoffMs } })
  changeTimes(ctx, {
    overheadsByWorker: lead.times.overheadsByWorker.set(worker, [minOverheadMs(lead) + linkMs]),
    transfers: lead.times.transfers.set(worker, [Math.max(shortestTransferMs(lead), linkMs)]),
    timings: [],
  })
}

const topWorkerSpeed = ({ proposed }: LeaderState): number =>
  Math.max(0, ...presentWorkers(proposed).map(recentSpeedOf))

const benchmarksOf = ({ times }: LeaderState, peer: PeerId): BenchmarkState =>
  times.benchmarks.get(peer) ?? {}

function changeBenchmarks(ctx: StepContext, peer: PeerId, changes: BenchmarkState): void {
  const { lead } = ctx.state
  if (lead !== null)
    changeTimes(ctx, {
      benchmarks: lead.times.benchmarks.update(peer, (before) => ({ ...before, ...changes })),
    })
}

// Estimates how long rounds take from the leader's measurements: when they end, how many steps they get (Eq.
// 6), and how long the grace window should be.

import type { AssignmentId, PeerId } from '../../../../base/ids.js'
import { memoized } from '../../../../base/memoized.js'
import { median, spread, sum } from '../../../../base/statistics.js'
import { alignedSteps, type Ends, fastestSpeed, localSteps, robustSpeed } from '../../../outer/dylu.js'
import { graceMs } from '../../../outer/grace.js'
import { pacingOf } from '../../../outer/pacing.js'
import type { RunConfig } from '../../../swarmfile/run-schema.js'
import { maxStretch } from '../../deadlines.js'
import type { LeaderState, Timing } from '../../leader-state.js'
import type { Assignment } from '../../ledger/entries.js'
import {
  type LedgerState,
  type Member,
  memberList,
  memberOf,
  presentWorkers,
  trains,
} from '../../ledger/ledger.js'

/** Common settings for rounds that start together. */
export interface Pace {
  /** Speed of the fastest worker in steps per second; null if unknown. */
  readonly fastest: number | null
  /** The end times of other rounds, with which these rounds are aligned; null if there is nothing to align with. */
  readonly ends: Ends | null
}

/** The pace for rounds that these workers start now. */
export function paceOf(lead: LeaderState, run: RunConfig, workers: readonly PeerId[], at: number): Pace {
  const fastest = (pacingOf(run) === 'counted' ? fastestOnTime(lead, at) : null) ?? fastestOf(lead.proposed)
  return { fastest, ends: run.align ? endsToAlignWith(lead, run, fastest, workers, at) : null }
}

/**
 * The highest speed among the workers that deliver on time; null if none does. A fast worker whose contributions do not
 * arrive must not shorten the others' rounds: their many updates would fill the link that it needs.
 */
function fastestOnTime(lead: LeaderState, at: number): number | null {
  const late = new Set<PeerId>()
  for (const round of lead.proposed.open.values()) {
    const elapsedMs = at - assignmentTime(lead, round.id)
    const expectedMs = (expectedEnd(lead, round, at) ?? Infinity) - (at - elapsedMs)
    if (round.merge === undefined && elapsedMs > maxStretch * expectedMs) late.add(round.worker)
  }
  const onTime = presentWorkers(lead.proposed).filter(({ id, failures }) => failures === 0 && !late.has(id))
  return fastestSpeed(speedsOf(onTime))
}

/**
 * Steps of a worker's next round, in proportion to its speed. If the run aligns rounds, they are adjusted so
 * that it ends together with others.
 */
export function stepsFor(lead: LeaderState, run: RunConfig, worker: PeerId, { fastest, ends }: Pace): number {
  const speed = speedOf(memberOf(lead.proposed, worker))
  const due = dyluSteps(run, speed, fastest)
  if (ends === null || speed === null) return due
  const usualMs = roundMs(lead, worker, due, speed)
  const aligned = alignedSteps(due, speed, usualMs, ends)
  return roundMs(lead, worker, aligned, speed) > maxStretch * usualMs ? due : aligned
}

/**
 * The end of the next round in progress that is not overdue. If there is none, the end of the shortest round
 * among those starting together. Null if no worker's speed is known.
 */
function endsToAlignWith(
  lead: LeaderState,
  run: RunConfig,
  fastest: number | null,
  workers: readonly PeerId[],
  at: number,
): Ends | null {
  const underWay = [...lead.proposed.open.values()].flatMap((round) => {
    const endsAt = expectedEnd(lead, round, at)
    const everyMs = usualRoundMs(lead, run, round.worker, fastest)
    return endsAt === null || everyMs === null || endsAt <= at ? [] : [{ firstMs: endsAt - at, everyMs }]
  })
  const beginning = workers.flatMap((worker) => {
    const everyMs = usualRoundMs(lead, run, worker, fastest)
    return everyMs === null ? [] : [{ firstMs: everyMs, everyMs }]
  })
  const ends = underWay.length > 0 ? underWay : beginning
  return ends.sort((a, b) => a.firstMs - b.firstMs)[0] ?? null
}

/** Duration of a worker's usual round; null if its speed is unknown. */
function usualRoundMs(
  lead: LeaderState,
  run: RunConfig,
  worker: PeerId,
  fastest: number | null,
): number | null {
  const speed = speedOf(memberOf(lead.proposed, worker))
  return speed === null ? null : roundMs(lead, worker, dyluSteps(run, speed, fastest), speed)
}

const dyluSteps = (
  { dylu, localSteps: most }: RunConfig,
  speed: number | null,
  fastest: number | null,
): number => (dylu && speed !== null && fastest !== null ? localSteps(speed, fastest, most) : most)

/** When a round was assigned. Rounds of earlier leaders count from the start of this term, plus any stalls. */
export const assignmentTime = ({ times }: LeaderState, id: AssignmentId): number =>
  times.assignedAt.get(id) ?? times.inheritedAt

/** When a round's contribution is expected to arrive; null if its worker's speed is unknown. */
export function expectedEnd(lead: LeaderState, { id, worker, steps }: Assignment, at: number): number | null {
  const speed = speedOf(memberOf(lead.proposed, worker))
  return speed === null ? null : (lead.times.assignedAt.get(id) ?? at) + roundMs(lead, worker, steps, speed)
}

/** Time from assignment to arrival. */
const roundMs = (lead: LeaderState, worker: PeerId, steps: number, speed: number): number =>
  (steps / speed) * 1000 + median(overheadsOf(lead, worker))

/** A worker's recent overheads. Links differ, so the overheads of all workers are used only until it has its own. */
export const overheadsOf = (
  { times: { overheadsByWorker, overheads } }: LeaderState,
  worker: PeerId,
): readonly number[] => overheadsByWorker.get(worker) ?? overheads

/** Length of the grace window based on measurements so far; 0 before there are any. */
export function graceWindowMs(lead: LeaderState, run: RunConfig): number {
  const speeds = speedsOf(presentWorkers(lead.proposed))
  if (run.grace === 'auto' && speeds.length === 0) return 0
  return graceMs({
    setting: run.grace,
    aligned: run.align,
    slowestStepMs: 1000 / Math.min(...speeds),
    transferSpreadMs: spread(lead.times.overheads),
    roundMs: (run.localSteps / Math.max(...speeds)) * 1000 + median(lead.times.overheads),
  })
}

/**
 * A worker's steps per second in its latest rounds, or else in its calibration, converted to its share of the batch.
 * The list is empty if the worker was never measured.
 */
export function speedsMeasured({ speeds, rehearsed, batch }: Member): readonly number[] {
  const measured = speeds.filter((speed) => speed > 0)
  const known = measured.length > 0 || rehearsed === null || rehearsed <= 0 ? measured : [rehearsed]
  return known.map((speed) => speed / (batch?.cost ?? 1))
}

/** A worker's speed in full batches per second: the median of its rounds, or else its calibration; null if unknown. */
export function fullBatchSpeed({ speeds, rehearsed }: Member): number | null {
  const speed = robustSpeed(speeds) ?? rehearsed
  return speed !== null && speed > 0 ? speed : null
}

/** The higher of a worker's two latest speeds, in full batches per second, so that one slow round does not count. */
export const recentSpeedOf = ({ speeds, rehearsed }: Member): number =>
  Math.max(...[rehearsed ?? 0, ...speeds].slice(-2))

/** Measured speeds are noisy, so changes within this factor are ignored. */
export const speedTolerance = 1.25

/** Steps per second with the worker's share of a batch. */
export const speedOf = memoized((member: Member): number | null => {
  const speed = fullBatchSpeed(member)
  return speed === null ? null : speed / (member.batch?.cost ?? 1)
})

const speedsOf = (workers: readonly Member[]): number[] =>
  workers.map(speedOf).filter((speed) => speed !== null)
const fastestAmong = memoized((workers: readonly Member[]) => fastestSpeed(speedsOf(workers)))

/** The highest speed among the active workers, or a high percentile if there are many (Eq. 6); null if unknown. */
export const fastestOf = (ledger: LedgerState): number | null => fastestAmong(presentWorkers(ledger))

/** The share of all workers' speed that these have. */
export const shareOfSpeed = (ledger: LedgerState, workers: readonly PeerId[]): number =>
  sum(speedsOf(workers.map((id) => memberOf(ledger, id)))) / (sum(speedsOf(presentWorkers(ledger))) || 1)

export const medianOverheadMs = (lead: LeaderState, worker: PeerId): number =>
  median(overheadsOf(lead, worker))

/** The median of some durations. That of two would be their mean, which a single stall dominates, so it is the shorter. */
export const typicalOf = (ms: readonly number[]): number => (ms.length === 2 ? Math.min(...ms) : median(ms))

/** A busy machine's scheduler and disk can delay a round by this much, so shorter transfers say nothing about a link. */
const noiseMs = 500

/**
 * A worker's typical transfer time per round, in ms; 0 if it is within the noise. It is null until it is measured,
 * which happens only if the batch is split.
 */
export function typicalTransferMs({ times }: LeaderState, worker: PeerId): number | null {
  const recent = times.transfers.get(worker)
  if (recent === undefined) return null
  const ms = typicalOf(recent)
  return ms > noiseMs ? ms : 0
}

/** The shortest transfer time among the active workers; 0 until one is measured. */
export function shortestTransferMs(lead: LeaderState): number {
  const known = presentWorkers(lead.proposed).flatMap(({ id }) => typicalTransferMs(lead, id) ?? [])
  return known.length === 0 ? 0 : Math.min(...known)
}

/**
 * The timings of all members. A cached timing is reused until the member's record in the ledger changes, so code that
 * changes overheads without a ledger entry has to clear the cache.
 */
export const timingsOf = (lead: LeaderState): readonly Timing[] =>
  memberList(lead.proposed.members).map((member, i) => {
    if (lead.times.timings[i]?.member === member) return lead.times.timings[i]
    const own = lead.times.overheadsByWorker.get(member.id)
    return {
      member,
      trains: trains(member),
      speed: speedOf(member),
      overheadMs: own === undefined ? null : median(own),
    }
  })

/** The smallest overhead among the active workers, in ms. Every round takes at least this long besides its steps. */
export function minOverheadMs(
  lead: LeaderState,
  timings = timingsOf(lead).filter((one) => one.trains),
): number {
  const usualMs = median(lead.times.overheads)
  return timings.length === 0 ? 0 : Math.min(...timings.map(({ overheadMs }) => overheadMs ?? usualMs))
}

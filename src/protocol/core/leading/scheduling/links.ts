// Gives the recipe the leader's measurements of the links between clusters, and carries out its choices for them.

import { sum } from '../../../../base/statistics.js'
import { costsOf } from '../../../outer/round-costs.js'
import { recipeChooses } from '../../../recipe/choices.js'
import { type LinkedCluster, type Links, overheadWith } from '../../../recipe/exchange.js'
import type { Tuning } from '../../../recipe/tuning.js'
import { allows } from '../../../swarmfile/combinations.js'
import type { RunConfig } from '../../../swarmfile/run-schema.js'
import type { LeaderState } from '../../leader-state.js'
import { isCrowd } from '../../ledger/crowd.js'
import {
  keepsFailing,
  type LedgerState,
  type Member,
  memberOf,
  openAssignmentsOf,
  presentMembers,
  presentReplicas,
  standsBy,
  trains,
} from '../../ledger/ledger.js'
import { changeRounds, changeTimes, type StepContext } from '../../step-context.js'
import { spansClusters } from '../../teams/leader/grouping.js'
import { propose } from '../raft/proposals.js'
import { fastestOf, fullBatchSpeed, typicalOf } from './round-times.js'
import { missedOverheadMs } from './waiting.js'

/** With more clusters than this, a first round with a dense codec could take much of a short run. */
const fewClusters = 3
/** The latest rounds that tell the state of a link. */
const roundsJudged = 5
/** The first clusters may go on standby in these grace windows, and later ones this many after the last change. */
const settling = { first: [2, 3, 4], later: 8 }
/** A cluster on standby is tried again after the time of this many steps, and twice as late after each further trial. */
const retrySteps = { usual: 1_000, withSnapshot: 16_000 }
/** Saving and checking a contribution may take this long even if it has no bytes. */
const handlingMs = 50
/** A cluster of n machines learns as much as n to this power. */
const clusterPower = 0.8

const willTrain = ({ role, paused }: Member): boolean => role !== 'holder' && !paused

/** Whether the recipe fits the codec and the training clusters to the links between them. */
export const fitsLinks = (ledger: LedgerState, run: RunConfig): boolean =>
  recipeChooses(run, 'localSteps') &&
  run.compression.codec === 'auto' &&
  run.outer.aggregate === true &&
  run.adapter === undefined &&
  (run.inner.overlap ?? allows(run, 'overlap')) &&
  !isCrowd(ledger) &&
  spansClusters(presentMembers(ledger).filter(willTrain))

/**
 * @param upkeepMs the processor time for a round's contribution and outer steps
 * @param stepsPerMs those of the fastest worker
 */
export function measureLinks(
  ctx: StepContext,
  lead: LeaderState,
  upkeepMs: number,
  stepsPerMs: number,
): Links | undefined {
  const { proposed, times, progress } = lead
  if (!fitsLinks(proposed, ctx.state.setup.run)) return undefined
  const { tuned, window } = proposed
  const byCluster = [...Map.groupBy(presentMembers(proposed).filter(willTrain), ({ cluster }) => cluster)]
  const overheads = byCluster.map(([, members]) => members.flatMap((one) => overheadOf(ctx, lead, one) ?? []))
  const usualMs = Math.max(0, ...overheads.filter((_, i) => byCluster[i][1].some(trains)).flat())
  const clusters = byCluster.map(([name, members], i): LinkedCluster => {
    const speeds = members.map((one) => (keepsFailing(one) ? 0 : (fullBatchSpeed(one) ?? 0)))
    const fastest = Math.max(...speeds, Number.EPSILON)
    return {
      name,
      speed: fastest * Math.max(1, sum(speeds) / fastest) ** clusterPower,
      overhead: stepsPerMs * (overheads[i].length > 0 ? Math.min(...overheads[i]) : usualMs),
      hasReplica: presentReplicas(proposed).some(({ cluster }) => cluster === name),
      isLeading: members.some(({ id }) => id === proposed.leader),
      isOnStandby: tuned?.tuning.standby?.includes(name) === true,
    }
  })
  const beginsSparse = clusters.length > fewClusters && clusters.every(({ hasReplica }) => hasReplica)
  const { codec = beginsSparse ? 'sparse' : 'int2' } = tuned?.tuning ?? {}
  const roundTripMs = Math.max(0, ...Object.values(progress).map((one) => one.roundTripMs ?? 0))
  const { contributingMs, outerStepMs } = costsOf(ctx.state)
  const isMeasured = times.overheads.length >= clusters.length
  const isJudged = (one: Member) =>
    !trains(one) || keepsFailing(one) || (times.overheadsByWorker.get(one.id)?.length ?? 0) >= roundsJudged
  const isSettled =
    (settling.first.includes(window) && tuned?.tuning.standby === undefined) ||
    (window - (tuned?.since ?? 0) >= settling.later &&
      byCluster.every(([, members]) => members.some(isJudged)))
  return {
    clusters,
    codec,
    denseOverhead: times.denseOverheadMs && stepsPerMs * times.denseOverheadMs,
    // A contribution has to be encoded, make one round trip and be applied. Its commit may need another round trip.
    latency: {
      least: stepsPerMs * (roundTripMs + contributingMs + outerStepMs),
      most: stepsPerMs * (2 * roundTripMs + upkeepMs + handlingMs),
    },
    allow: {
      sparser: isMeasured,
      denser: isMeasured && window - (tuned?.window ?? 0) >= roundsJudged - 1,
      otherClusters: isMeasured && isSettled,
    },
  }
}

/** A member's overhead in ms, unless nothing reliable is known about it. */
function overheadOf(
  { state: { setup }, at }: StepContext,
  lead: LeaderState,
  member: Member,
): number | undefined {
  const { window, tuned } = lead.proposed
  const known = lead.times.overheadsByWorker.get(member.id)
  const typical = known && typicalOf(known.slice(-roundsJudged))
  if (standsBy(member))
    return at < (lead.times.benchmarks.get(member.id)?.retry?.at ?? 0) ? typical : undefined
  // If a replica gets the updates in time, its link is not why its round has expired.
  const isUpToDate =
    (lead.progress[member.id]?.versionsBehind ?? Infinity) <= 2 * (tuned?.tuning.bufferSize ?? 1)
  const missedMs = isUpToDate || member.id === setup.self.id ? null : missedOverheadMs(lead, setup, member)
  // A joiner's first round has waited for the model.
  return missedMs ?? (member.contributions < 2 && window > 2 ? undefined : typical)
}

/** Converts the measured overheads to a new codec, and drops all but the latest. */
export function convertOverheads(
  ctx: StepContext,
  { codec }: Tuning,
  links: Links,
  stepsPerMs: number,
): void {
  const { lead } = ctx.state
  if (lead === null || codec === undefined || stepsPerMs === 0 || codec === links.codec) return
  const converted = (known: readonly number[]) =>
    known.map((ms) => overheadWith(codec, ms * stepsPerMs, links) / stepsPerMs)
  changeTimes(ctx, {
    denseOverheadMs:
      codec === 'sparse'
        ? Math.max(...links.clusters.map(({ overhead }) => overhead)) / stepsPerMs
        : undefined,
    overheads: converted(lead.times.overheads),
    overheadsByWorker: lead.times.overheadsByWorker.map((known) => converted(known.slice(-2))),
    timings: [],
  })
}

/** Puts the machines of the recipe's standby clusters on standby, and recalls all others. */
export function applyStandby(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  if (lead === null || setup.splitting !== undefined) return
  const { standby = [] } = lead.proposed.tuned?.tuning ?? {}
  const changed = presentMembers(lead.proposed).filter(
    ({ cluster, batch, role }) => role !== 'holder' && standby.includes(cluster) !== (batch?.share === 0),
  )
  if (changed.length === 0) return
  for (const { id, cluster } of changed)
    propose(ctx, { kind: 'split', worker: id, batch: { share: standby.includes(cluster) ? 0 : 1, cost: 1 } })
  const recalled = changed.filter(({ cluster }) => !standby.includes(cluster)).map(({ id }) => id)
  changeTimes(ctx, { overheadsByWorker: lead.times.overheadsByWorker.deleteAll(recalled), timings: [] })
  for (const member of changed.filter(trains)) scheduleRetry(ctx, lead, member)
  const { proposed } = ctx.state.lead ?? lead
  const free = recalled.filter((id) => openAssignmentsOf(proposed, id).length === 0)
  const idle = new Set([...lead.rounds.idle, ...free])
  changeRounds(ctx, { idle: [...idle].filter((id) => !standsBy(memberOf(proposed, id))) })
}

/** Until the retry, the member keeps the overhead that has put it on standby, although its expired rounds are forgiven. */
function scheduleRetry(ctx: StepContext, lead: LeaderState, member: Member): void {
  const { overheadsByWorker, benchmarks } = (ctx.state.lead ?? lead).times
  const { id } = member
  const needsSnapshot = presentReplicas(lead.proposed).length > ctx.state.setup.run.replicas
  const firstMs =
    (1000 * retrySteps[needsSnapshot ? 'withSnapshot' : 'usual']) / (fastestOf(lead.proposed) ?? 1)
  const backoffMs = Math.max(firstMs, 2 * (benchmarks.get(id)?.retry?.backoffMs ?? 0))
  const ms = overheadOf(ctx, lead, member)
  changeTimes(ctx, {
    overheadsByWorker: ms === undefined ? overheadsByWorker : overheadsByWorker.set(id, [ms]),
    benchmarks: benchmarks.set(id, { retry: { at: ctx.at + backoffMs, backoffMs } }),
  })
}

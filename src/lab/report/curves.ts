// The curves of one run, as they are exported: its metrics at each validation.

import { sum } from '../../base/statistics.js'
import { sourceMetrics } from '../../peer/history/tensorboard-format.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import {
  batchesIn,
  changesIn,
  type RecordOf,
  recordsOf,
  timeOf,
  trainingLossOf,
} from '../../protocol/records.js'
import type { Change } from '../../protocol/swarmfile/genesis.js'
import type { Measures, Point } from '../experiments/measures.js'
import { minimum } from '../experiments/statistics.js'

export const metricNames = ['validation_loss', 'accuracy', 'training_loss'] as const

export interface CurvePoint extends Omit<Point, 'loss'> {
  /** Those of `metricNames` that the run has, and the losses of its sources. */
  readonly metrics: Readonly<Record<string, number | undefined>>
}

export interface Curves {
  /** The time of the first assignment, in ms since 1970. */
  readonly beganAt: number
  readonly points: readonly CurvePoint[]
  /** The names of the sources, if the run has trained on a mixture. */
  readonly sources: readonly string[]
  /** What the founder has changed, each with the last point before it. */
  readonly changes: readonly (Change & { readonly point: CurvePoint })[]
}

/** @param isTrainingLoss whether training losses stand in for validations */
export function curvesOf(
  records: readonly EventRecord[],
  { curve }: Measures,
  isTrainingLoss = false,
): Curves {
  const byVersion = <One extends { readonly version: number }>(some: readonly One[]) =>
    new Map(some.map((record) => [record.version, record]))
  const validated = byVersion(recordsOf(records, 'validated'))
  const applied = byVersion(recordsOf(records, 'applied'))
  const points = curve.map(({ loss, ...point }, at): CurvePoint => {
    if (isTrainingLoss) return { ...point, metrics: { training_loss: loss } }
    const length = point.version - (curve[at - 1]?.version ?? 0)
    const rounds = Array.from({ length }, (_, back) => applied.get(point.version - back) ?? []).flat()
    const { accuracy, exact, sources } = validated.get(point.version) ?? {}
    const metrics = {
      validation_loss: loss,
      accuracy: exact ? exact.right / exact.of : accuracy,
      training_loss: meanLoss(rounds),
      ...sourceMetrics(sources),
    }
    return { ...point, metrics }
  })
  const assigned = recordsOf(records, 'assigned')
  const sources = new Set([...validated.values()].flatMap((record) => Object.keys(record.sources ?? {})))
  return {
    beganAt: minimum((assigned.length > 0 ? assigned : records).map(timeOf)),
    points,
    sources: [...sources],
    changes: changesIn(records).flatMap((change) => {
      const point = points.findLast(({ version }) => version <= change.version)
      return point === undefined ? [] : { ...change, point }
    }),
  }
}

/** Weighted by steps. A merge has no loss. */
function meanLoss(applied: readonly RecordOf<'applied'>[]): number | undefined {
  const rounds = applied.filter((round) => trainingLossOf(round) > 0)
  const steps = sum(rounds.map(batchesIn))
  return steps > 0 ? sum(rounds.map((round) => trainingLossOf(round) * batchesIn(round))) / steps : undefined
}

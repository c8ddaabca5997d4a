// The curves of the live page: accuracy, learning rate, and the loss of each site or cluster.

import { type RunRecord, trainingLossOf } from '../../protocol/records.js'
import { thinned } from '../state/loss-curve.js'
import { peerOf } from '../state/swarm-state.js'
import type { Curve, History, Reading } from './history.js'

/** Of each kind. More could not be told apart. */
export const maxCurves = 12
const maxReadings = 500

export function noteCurves(history: History, record: RunRecord, ms: number): void {
  const { state } = history
  // The history is some seconds behind this machine's ledger.
  const counted = 'fromHistory' in record && {
    steps: state.countedSteps,
    version: state.counted.at(-1)?.[1] ?? 0,
  }
  const now = { ms, steps: state.steps, version: state.version, ...counted }
  const ofRun = (metric: Curve['metric'], value: number, version = now.version, exact?: Reading['exact']) =>
    addReading(history, { metric, of: 'run', name: '' }, { ...now, version, value, ...(exact && { exact }) })
  if (record.type === 'validated')
    for (const [name, value] of Object.entries(record.sources ?? {})) {
      const { version, steps = now.steps } = record
      addReading(history, { metric: 'validation loss', of: 'source', name }, { ms, steps, version, value })
    }
  switch (record.type) {
    case 'validated':
    case 'answers':
      if (record.type === 'validated' && record.accuracy !== undefined)
        return ofRun('accuracy', record.accuracy, record.version)
      return (
        record.exact &&
        ofRun('exact match', record.exact.right / record.exact.of, record.version, record.exact)
      )
    case 'assigned':
      // A user's loop has a schedule of its own.
      if (state.config?.model.kind === 'loop') return
      return ofRun('learning rate', record.learningRate)
    case 'applied': {
      const name = peerOf(state, record.worker).cluster
      if (name === null || record.loss === 0) return
      const reading = { ...now, version: record.version, value: trainingLossOf(record) }
      return addReading(history, { metric: 'training loss', of: 'cluster', name }, reading)
    }
    case 'contributed':
      if (record.loss === 0) return
      return addReading(
        history,
        { metric: 'training loss', of: 'machine', name: record.peer },
        { ...now, value: record.loss },
      )
    case 'homes':
      for (const [at, site] of record.homes.slice(0, maxCurves).entries()) {
        const isNamesake = record.homes.findIndex(({ name }) => name === site.name) < at
        const id = {
          metric: 'validation loss',
          of: 'site',
          name: isNamesake ? `${site.name} (${at + 1})` : site.name,
        } as const
        const value = site.loss ?? site.before
        // The table also arrives when only its other columns have changed.
        if (value !== null && value !== curveOf(history, id)?.points.at(-1)?.value)
          addReading(history, id, { ...now, value })
      }
  }
}

type CurveId = Omit<Curve, 'points'>

const curveOf = ({ curves }: History, { metric, of, name }: CurveId): Curve | undefined =>
  curves.find((one) => one.metric === metric && one.of === of && one.name === name)

/** Replaces an earlier reading of the same version. */
function addReading(history: History, id: CurveId, reading: Reading): void {
  const { curves } = history
  const known = curveOf(history, id)
  if (!Number.isFinite(reading.value)) return
  if (known === undefined && curves.filter(({ of }) => of === id.of).length >= maxCurves) return
  const others = (known?.points ?? []).filter(({ version }) => version !== reading.version)
  const curve = {
    ...id,
    points: thinned(
      [...others, reading].sort((a, b) => a.version - b.version),
      maxReadings,
    ),
  }
  history.curves = known === undefined ? [...curves, curve] : curves.with(curves.indexOf(known), curve)
}

/** With the run's losses first. */
export function allCurves({ plots, curves }: History): readonly Curve[] {
  const losses = (['validation', 'training'] as const).map(
    (kind): Curve => ({
      metric: `${kind} loss`,
      of: 'run',
      name: '',
      points: plots[kind]
        .map(({ loss, ...at }) => ({ ...at, value: loss }))
        .sort((a, b) => a.version - b.version),
    }),
  )
  // Answers come some time after their version's validation, and those of the base may come last.
  const whenValidated = (point: Reading): Reading => {
    const { ms, steps } = plots.validation.find(({ version }) => version === point.version) ?? point
    return { ...point, ms, steps }
  }
  return [
    ...losses,
    ...curves.map((curve) =>
      curve.metric === 'exact match' ? { ...curve, points: curve.points.map(whenValidated) } : curve,
    ),
  ]
}

/** An exponential moving average with bias correction, as in TensorBoard. @param weight of the past, below 1 */
export function smoothed(values: readonly number[], weight: number): number[] {
  let mean = 0
  return values.map((value, at) => {
    mean = weight * mean + (1 - weight) * value
    return mean / (1 - weight ** (at + 1))
  })
}

/** A name never begins a cell, where a spreadsheet could take it for a formula. */
export function curvesAsCsv(curves: readonly Curve[]): string {
  const rows = curves.flatMap(({ metric, of, name, points }) => {
    const whose = of === 'run' ? of : `"${of} ${name.replaceAll('"', '""')}"`
    return points.map(({ version, ms, steps, value }) =>
      [metric, whose, version, ms / 1_000, Math.round(steps), value].join(),
    )
  })
  return `${['metric,of,version,seconds,steps,value', ...rows].join('\n')}\n`
}

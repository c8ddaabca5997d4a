// The plots of a run, and the controls that they share.
import { useState } from 'preact/hooks'
import { loss, lossUnit, percent } from '../../format/numbers.js'
import { takesPart } from '../../state/peer-view.js'
import { allCurves, curvesAsCsv, maxCurves } from '../curves.js'
import type { Curve, History } from '../history.js'
import { Part } from './part.js'
import { type AxisName, axes, Plot } from './plot.js'

const rate = (value: number): string => (value === 0 ? '0' : Number(value.toPrecision(3)).toExponential())

export function Plots({ history }: { readonly history: History }) {
  const [axis, setAxis] = useState<AxisName>('time')
  const [smoothing, setSmoothing] = useState(0)
  const { state } = history
  const all = allCurves(history)
  if (all.every(({ points }) => points.length === 0))
    return (
      <Part title="Loss">
        <p class="none tall">
          {state.peers.some(takesPart)
            ? 'The first loss appears after the first validation or the first applied round.'
            : 'The peers are starting.'}
        </p>
      </Part>
    )
  const [sources, sites, clusters, machines] = ['source', 'site', 'cluster', 'machine'].map((kind) =>
    all.filter(({ of }) => of === kind),
  )
  const [validation, training] = all
  // A worker in a crowd knows only its own rounds.
  const losses = [
    validation,
    ...(training.points.length === 0 && machines.length > 0 ? machines : [training]),
  ]
  const measuring = (...metrics: Curve['metric'][]) => all.filter(({ metric }) => metrics.includes(metric))
  const others = [
    { title: 'Accuracy', curves: measuring('accuracy', 'exact match'), words: percent, marks: percent },
    { title: 'Validation loss by source', curves: sources, words: loss },
    { title: 'Validation loss by site', curves: sites, words: loss },
    {
      title: 'Training loss by cluster',
      curves: sites.length === 0 && clusters.length > 1 ? clusters : [],
      words: loss,
    },
    { title: 'Learning rate', curves: measuring('learning rate'), words: rate, marks: rate },
  ].filter(({ curves }) => curves.length > 0)
  return (
    <>
      <Part title="Loss">
        <div class="controls">
          <fieldset>
            <legend>over</legend>
            {(Object.keys(axes) as AxisName[]).map((name) => (
              <label key={name}>
                <input type="radio" name="axis" checked={axis === name} onChange={() => setAxis(name)} />{' '}
                {name}
              </label>
            ))}
          </fieldset>
          <label title="exponential moving average of the training loss">
            smoothing{' '}
            <input
              type="range"
              min={0}
              max={0.99}
              step={0.01}
              value={smoothing}
              onInput={({ currentTarget }) => setSmoothing(currentTarget.valueAsNumber)}
            />{' '}
            {smoothing.toFixed(2)}
          </label>
          <button
            type="button"
            class="action"
            onClick={() => download(curvesAsCsv(all), `${state.name}-curves.csv`)}
          >
            Download CSV
          </button>
        </div>
        <Plot
          curves={losses}
          axis={axis}
          smoothing={smoothing}
          words={loss}
          unit={lossUnit(state.validation[0])}
          height={220}
        />
      </Part>
      {others.length > 0 && (
        <div class="small-plots">
          {others.map(({ title, ...plot }) => (
            <Part key={title} title={title}>
              <Plot {...plot} axis={axis} smoothing={smoothing} height={150} />
              {plot.curves.length === maxCurves && <p>Only the first {maxCurves} are drawn.</p>}
            </Part>
          ))}
        </div>
      )}
    </>
  )
}

/** Needs no server, so it also works after the run has ended. */
function download(csv: string, name: string): void {
  const href = URL.createObjectURL(new Blob([csv], { type: 'text/csv' }))
  Object.assign(document.createElement('a'), { href, download: name }).click()
  URL.revokeObjectURL(href)
}

// Plots training and validation loss, over time or over local steps.
import { useEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { count, duration, loss, lossUnit } from '../../format/numbers.js'
import { takesPart } from '../../state/peer-state.js'
import type { History, PlotPoint } from '../history.js'
import { timeSteps } from '../ticks.js'
import { colour, useScheme } from './colours.js'

interface Axis {
  readonly of: (point: PlotPoint) => number
  readonly words: (value: number) => string
  /** Allowed distances between marks, if not every number is suitable. */
  readonly steps?: readonly number[]
}

const axes = {
  time: { of: ({ ms }) => ms / 1_000, words: (seconds) => duration(1_000 * seconds), steps: timeSteps },
  'local steps': { of: ({ steps }) => steps, words: count },
} satisfies Record<string, Axis>
type AxisName = keyof typeof axes

const height = 280

export const Losses = ({ history }: { readonly history: History }) =>
  history.plots.training.length + history.plots.validation.length === 0 ? (
    <p class="none tall">
      {!history.state.peers.some(takesPart)
        ? 'The peers are starting.'
        : 'The first loss appears after the first validation or the first applied round.'}
    </p>
  ) : (
    <Curves history={history} />
  )

function Curves({ history: { plots, state } }: { readonly history: History }) {
  const [axis, setAxis] = useState<AxisName>('time')
  /** Index of the point under the mouse. */
  const [at, setAt] = useState<number | null>(null)
  const box = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | null>(null)
  const isDark = useScheme()
  const data = joined(plots, axes[axis].of)
  const unit = lossUnit(state.validation[0])
  useEffect(() => {
    const element = box.current as HTMLDivElement
    const made = new uPlot(optionsFor(axes[axis], unit, element.clientWidth, setAt), data, element)
    plot.current = made
    const watch = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height }))
    watch.observe(element)
    return () => {
      watch.disconnect()
      made.destroy()
    }
  }, [axis, unit, isDark])
  useEffect(() => plot.current?.setData(data))
  const [places, ...curves] = data
  const end = at ?? places.length - 1
  const [trained, heldOut] = curves.map((curve) => valueAt(curve, end))
  return (
    <>
      <fieldset>
        <legend>over</legend>
        {(Object.keys(axes) as AxisName[]).map((name) => (
          <label key={name}>
            <input type="radio" name="axis" checked={axis === name} onChange={() => setAxis(name)} /> {name}
          </label>
        ))}
      </fieldset>
      <div
        ref={box}
        class="plot"
        role="img"
        aria-label={`loss over ${axis}: validation ${heldOut}, training ${trained}`}
      />
      <p class="key">
        <span>
          <i class="held-out" /> validation <b>{heldOut}</b>
        </span>
        <span>
          <i class="training" /> training <b>{trained}</b>
        </span>
        {at !== null && <span>at {axes[axis].words(places[at])}</span>}
      </p>
    </>
  )
}

function joined(
  { training, validation }: History['plots'],
  x: (point: PlotPoint) => number,
): uPlot.AlignedData {
  const series = [training, validation].map(
    (points): uPlot.AlignedData => [points.map(x), points.map(({ loss }) => loss)],
  )
  return uPlot.join(series)
}

/** The two curves have different points. If this one has none here, the previous value still holds. */
function valueAt(curve: uPlot.AlignedData[number], end: number): string {
  const value = Array.from(curve)
    .slice(0, end + 1)
    .findLast((one) => one != null)
  return value == null ? 'none yet' : loss(value)
}

/** Validations are shown as dots, unless there are too many. */
const hasDots = ({ data }: uPlot, curve: number): boolean =>
  Array.from(data[curve]).filter((value) => value != null).length <= 50

function optionsFor(
  { words, steps }: Axis,
  unit: string,
  width: number,
  pointAt: (index: number | null) => void,
): uPlot.Options {
  const common = {
    stroke: colour('dim'),
    grid: { stroke: colour('line'), width: 1 },
    ticks: { show: false },
    font: '12px system-ui, sans-serif',
    labelFont: '12px system-ui, sans-serif',
    labelSize: 18,
  }
  return {
    width,
    height,
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    hooks: { setCursor: [({ cursor }) => pointAt(cursor.idx ?? null)] },
    scales: { x: { time: false, range: (_, __, last) => [0, last || 1] } },
    axes: [
      {
        ...common,
        size: 30,
        space: 60,
        ...(steps && { incrs: [...steps] }),
        values: (_, marks) => marks.map(words),
      },
      { ...common, label: unit, size: 40 },
    ],
    series: [
      {},
      { stroke: colour('training'), width: 1.5, spanGaps: true, points: { show: false } },
      { stroke: colour('accent'), width: 2.5, spanGaps: true, points: { show: hasDots, size: 7 } },
    ],
  }
}

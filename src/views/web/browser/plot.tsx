// Plots curves over time or over local steps, with their values under the mouse.
import { useEffect, useRef, useState } from 'preact/hooks'
import uPlot from 'uplot'
import { count, duration } from '../../format/numbers.js'
import { smoothed } from '../curves.js'
import type { Curve, Reading } from '../history.js'
import { timeSteps } from '../ticks.js'
import { colour, useScheme } from './colours.js'

interface Axis {
  readonly of: (point: Reading) => number
  readonly words: (value: number) => string
  /** Allowed distances between marks. */
  readonly steps: readonly number[]
}

const wholeSteps = Array.from({ length: 12 }, (_, power) => [1, 2, 5].map((one) => one * 10 ** power)).flat()

export const axes = {
  time: { of: ({ ms }) => ms / 1_000, words: (seconds) => duration(1_000 * seconds), steps: timeSteps },
  'local steps': { of: ({ steps }) => steps, words: count, steps: wholeSteps },
} satisfies Record<string, Axis>
export type AxisName = keyof typeof axes

interface PlotOptions {
  readonly curves: readonly Curve[]
  readonly axis: AxisName
  /** Applies to training losses, whose noise hides their trend. */
  readonly smoothing: number
  readonly words: (value: number) => string
  /** For the vertical axis, if plain numbers will not do. */
  readonly marks?: (value: number) => string
  readonly unit?: string
  readonly height: number
}

const palette = ['accent', 'training', 'green', 'magenta', 'text', 'way']
const colourAt = (at: number): string => palette[at % palette.length]
const labelOf = ({ name, metric }: Curve): string => name || metric.replace(' loss', '')

export function Plot(options: PlotOptions) {
  const { curves, axis, smoothing, words, unit, height } = options
  /** Index of the point under the mouse. */
  const [at, setAt] = useState<number | null>(null)
  const box = useRef<HTMLDivElement>(null)
  const plot = useRef<uPlot | null>(null)
  const isDark = useScheme()
  const data = uPlot.join(
    curves.map(({ metric, points }) => [
      points.map(axes[axis].of),
      smoothed(
        points.map(({ value }) => value),
        metric === 'training loss' ? smoothing : 0,
      ),
    ]),
  )
  useEffect(() => {
    const element = box.current as HTMLDivElement
    const made = new uPlot(drawingOf(options, element.clientWidth, setAt), data, element)
    plot.current = made
    const watch = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height }))
    watch.observe(element)
    return () => {
      watch.disconnect()
      made.destroy()
    }
  }, [axis, unit, isDark, curves.length])
  useEffect(() => plot.current?.setData(data))
  const [places, ...columns] = data
  // The curves have different points. If one has none here, its previous value still holds.
  const values = columns.map((column) => {
    const value = Array.from(column).findLast((one, index) => one != null && index <= (at ?? index))
    return value == null ? 'none yet' : words(value)
  })
  const described = curves.map((curve, index) => `${labelOf(curve)} ${values[index]}`)
  return (
    <>
      <div ref={box} class="plot" role="img" aria-label={`over ${axis}: ${described.join(', ')}`} />
      <p class="key">
        {curves.map((curve, index) => (
          <span key={labelOf(curve)}>
            <i
              class={index < palette.length ? 'curve' : 'curve dashed'}
              style={{ color: `var(--${colourAt(index)})` }}
            />{' '}
            {labelOf(curve)} <b>{values[index]}</b>
          </span>
        ))}
        {at !== null && <span>at {axes[axis].words(places[at])}</span>}
      </p>
    </>
  )
}

const pointsIn = ({ data }: uPlot, curve: number): number =>
  Array.from(data[curve]).filter((value) => value != null).length

/** Validations are drawn strong, and as dots unless there are too many. */
function seriesOf({ metric }: Curve, at: number): uPlot.Series {
  const isDense = metric === 'training loss' || metric === 'learning rate'
  return {
    stroke: colour(colourAt(at)),
    dash: at < palette.length ? [] : [6, 4],
    width: isDense ? 1.5 : 2.5,
    spanGaps: true,
    points: { show: (plot, curve) => pointsIn(plot, curve) <= (isDense ? 1 : 50), size: 7 },
  }
}

function drawingOf(
  { curves, axis, unit, marks, height }: PlotOptions,
  width: number,
  pointAt: (index: number | null) => void,
): uPlot.Options {
  const { words, steps } = axes[axis]
  const common = {
    stroke: colour('dim'),
    grid: { stroke: colour('line'), width: 1 },
    ticks: { show: false },
    font: '12px system-ui, sans-serif',
    labelFont: '12px system-ui, sans-serif',
    labelSize: 18,
  }
  const isShare = ['accuracy', 'exact match'].includes(curves[0].metric)
  return {
    width,
    height,
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    hooks: { setCursor: [({ cursor }) => pointAt(cursor.idx ?? null)] },
    scales: {
      x: { time: false, range: (_, __, last) => [0, last || 1] },
      y: isShare ? { range: [0, 1] } : {},
    },
    axes: [
      { ...common, size: 30, space: 60, incrs: [...steps], values: (_, all) => all.map(words) },
      {
        ...common,
        label: unit,
        size: 44,
        space: 24,
        ...(marks && { size: 56, values: (_, all) => all.map(marks) }),
      },
    ],
    series: [{}, ...curves.map(seriesOf)],
  }
}

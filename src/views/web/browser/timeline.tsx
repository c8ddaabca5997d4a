// Shows who trained what and when: a row for each peer, a bar for each round. Mouse and arrow keys show details.

import { useEffect, useRef, useState } from 'preact/hooks'
import { duration } from '../../format/numbers.js'
import { knowsRounds } from '../../state/swarm-state.js'
import { type Bar, barsOf, neighbour, placeOf, rowsOf, type Scale } from '../bars.js'
import type { History, Round } from '../history.js'
import { ticksOf } from '../ticks.js'
import { useScheme } from './colours.js'
import { drawRounds, namesWidth, rowHeight } from './draw-rounds.js'
import { useWidth } from './sizes.js'

const spans = { '1 min': 1, '5 min': 5, '30 min': 30, all: Number.POSITIVE_INFINITY } as const
type SpanName = keyof typeof spans
/** Minimum px per mark on the time axis. */
const markWidth = 55
const tipWidth = 250
/** Maximum height of the visible rows, in px; the rest scrolls. */
const maxHeight = 360
const arrows = ['ArrowLeft', 'ArrowRight', 'ArrowUp', 'ArrowDown']

export const Timeline = ({ history }: { readonly history: History }) =>
  history.rounds.length === 0 ? (
    <p class="none">No rounds yet. The run is waiting for peers, or peers are still downloading.</p>
  ) : (
    <Rounds history={history} />
  )

function Rounds({ history }: { readonly history: History }) {
  const [spanName, setSpan] = useState<SpanName>('5 min')
  const [picked, setPicked] = useState<Round | null>(null)
  const [top, setTop] = useState(0)
  const [box, width] = useWidth<HTMLDivElement>()
  const canvas = useRef<HTMLCanvasElement>(null)
  useScheme()
  const { nowMs, rounds } = history
  const rows = rowsOf(history)
  // A run that has just begun fills the whole width, too.
  const fromMs = Math.max(rounds[0].beganMs, nowMs - spans[spanName] * 60_000)
  const scale: Scale = { fromMs, toMs: Math.max(nowMs, fromMs + 1_000), left: namesWidth(rows), right: width }
  const bars = barsOf(history, rows, scale)
  const bar = bars.find(({ round }) => picked !== null && isSame(round, picked)) ?? null
  const shown = Math.min(maxHeight, rowHeight * rows.length)
  useEffect(() => {
    if (canvas.current !== null)
      drawRounds(canvas.current, rows, bars, { picked: bar, scale, top, height: shown })
  })
  const pickAt = ({ clientX, clientY }: MouseEvent): void => {
    const corner = (box.current as HTMLDivElement).getBoundingClientRect()
    const [x, row] = [clientX - corner.left, Math.floor((clientY - corner.top) / rowHeight)]
    const hit = bars.findLast((one) => one.row === row && one.left <= x && x <= one.right)
    setPicked(hit?.round ?? null)
  }
  const pickBy = (event: KeyboardEvent): void => {
    if (!arrows.includes(event.key)) return
    event.preventDefault()
    setPicked(neighbour(bars, bar, event.key)?.round ?? null)
  }
  const marks = ticksOf(fromMs, scale.toMs, Math.max(1, Math.floor((width - scale.left) / markWidth))).filter(
    (ms) => placeOf(ms, scale) < width - markWidth,
  )
  return (
    <>
      <fieldset>
        <legend>last</legend>
        {(Object.keys(spans) as SpanName[]).map((name) => (
          <label key={name}>
            <input type="radio" name="span" checked={spanName === name} onChange={() => setSpan(name)} />{' '}
            {name}
          </label>
        ))}
      </fieldset>
      <div class="rounds">
        <div class="marks" aria-hidden="true">
          {marks.map((ms) => (
            <time key={ms} style={{ left: `${placeOf(ms, scale)}px` }}>
              {duration(ms)}
            </time>
          ))}
        </div>
        <div
          class="scroll"
          style={{ maxHeight: `${maxHeight}px` }}
          onScroll={({ currentTarget }) => setTop(currentTarget.scrollTop)}
        >
          <div
            ref={box}
            style={{ height: `${rowHeight * rows.length}px` }}
            // biome-ignore lint/a11y/noNoninteractiveTabindex: arrow keys move between rounds
            tabIndex={0}
            role="application"
            aria-label={`rounds of ${rows.length} workers; arrow keys move between rounds`}
            onPointerMove={pickAt}
            onPointerDown={pickAt}
            onPointerLeave={() => setPicked(null)}
            onBlur={() => setPicked(null)}
            onKeyDown={pickBy}
          >
            <canvas ref={canvas} style={{ height: `${shown}px` }} />
            {bar !== null && (
              <output
                class="tip"
                style={{
                  left: `${Math.max(0, Math.min(bar.left, width - tipWidth))}px`,
                  top: `${(bar.row + 1) * rowHeight + 2}px`,
                  width: `${tipWidth}px`,
                }}
              >
                {wordsOf(bar, history).map((line) => (
                  <span key={line}>{line}</span>
                ))}
              </output>
            )}
          </div>
        </div>
      </div>
      <p class="key">
        <span>numbers: local steps assigned</span>
        <span>
          <i class="open" />{' '}
          {history.state.isLedElsewhere && !knowsRounds(history.state)
            ? "in progress or sent; the leader's page shows what came of it"
            : 'in progress'}
        </span>
        <span>
          <i class="applied" /> applied; paler if staler
        </span>
        <span>
          <i class="expired" /> expired
        </span>
      </p>
    </>
  )
}

const isSame = (a: Round, b: Round): boolean => a.assignment === b.assignment && a.worker === b.worker

function outcomeOf({ outcome, endedMs, staleness }: Round, isLedElsewhere: boolean): string {
  if (outcome === 'open')
    return endedMs === null ? 'in progress' : isLedElsewhere ? 'sent' : 'not applied yet'
  return outcome === 'applied' ? `applied, staleness ${staleness}` : 'expired; its data is assigned again'
}

function wordsOf({ round }: Bar, { nowMs, state }: History): readonly string[] {
  const { worker, steps, version, shard, beganMs, endedMs } = round
  return [
    `${worker}: ${steps} steps from version ${version}`,
    ...(shard === null ? [] : [`on shard ${shard} of the dataset`]),
    `${duration(beganMs)} to ${endedMs === null ? 'now' : duration(endedMs)}, ${Math.round(((endedMs ?? nowMs) - beganMs) / 1_000)} s`,
    outcomeOf(round, state.isLedElsewhere),
  ]
}

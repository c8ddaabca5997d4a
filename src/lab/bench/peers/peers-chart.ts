// The picture of `skein bench peers`: loss over time, with a panel for each line.
import type { Chart } from '../../report/charts.js'
import { contestantNames, contestantTitles, lines } from './names.js'
import { linesOf, type PeersResult, type PeersRow, roundsOf } from './peers-row.js'

/** The first seconds would flatten the rest, so only losses this close to the target are shown. */
const SHOWN_NATS = 0.8

/** Shows each contestant's median round, up to the target. */
export function peersChart({ rows, loss: target }: PeersResult): Chart {
  const names = contestantNames.filter((name) => rows.some(({ contestant }) => contestant === name))
  const values = linesOf(rows).flatMap((line) =>
    names.flatMap((name) =>
      curveOf(roundsOf(rows, name, line), target).map(([seconds, loss]) => ({
        seconds,
        loss,
        panel: lines[line].title,
        contestant: contestantTitles[name],
      })),
    ),
  )
  const domain = names.map((name) => contestantTitles[name])
  const legend = { orient: 'bottom', columns: 3, title: null, labelLimit: 0, symbolType: 'stroke' }
  const by = (range: readonly unknown[]) => ({
    field: 'contestant',
    type: 'nominal',
    scale: { domain, range },
    legend,
  })
  const spec = {
    data: { values },
    facet: { column: { field: 'panel', title: null, sort: linesOf(rows).map((line) => lines[line].title) } },
    resolve: { scale: { x: 'independent' } },
    spec: {
      width: 250,
      height: 210,
      mark: { type: 'line', clip: true },
      encoding: {
        x: { field: 'seconds', type: 'quantitative', axis: { tickCount: 5 } },
        y: {
          field: 'loss',
          type: 'quantitative',
          title: 'validation loss, nats per byte',
          scale: { domain: [target, target + SHOWN_NATS], nice: false },
          axis: { tickCount: 5 },
        },
        color: by(names.map((name) => colors[name])),
        strokeDash: by(names.map((name) => (name === 'alone' ? [4, 3] : [1, 0]))),
      },
    },
  }
  return {
    name: 'peers',
    title: `Unequal workers train to a loss of ${target}`,
    spec: spec as Chart['spec'],
  }
}

const colors = {
  skein: '#d62728',
  torchft: '#4c78a8',
  opendiloco: '#f58518',
  alone: '#777',
}

function curveOf(rounds: readonly PeersRow[], target: number): PeersRow['curve'] {
  const time = ({ seconds }: PeersRow) => seconds ?? Number.MAX_VALUE
  const sorted = rounds.toSorted((a, b) => time(a) - time(b) || b.curve.length - a.curve.length)
  const middle = sorted[rounds.length >> 1]
  if (middle === undefined) return []
  const { curve, seconds } = middle
  return seconds === null ? curve : [...curve.slice(0, -1), [seconds, target]]
}

// Speedup against the number of machines, for a lab in which they do the work of a single one.
import { hasAll } from '../../protocol/swarmfile/sweep.js'
import type { Row } from '../experiments/row.js'
import type { Chart } from './charts.js'

export interface SpeedupPoint {
  readonly name: string
  readonly machines: number
  readonly speedup: number
}

/** Rounds that are under way when a run ends make its tokens differ by up to this share. */
const tolerance = 0.1

/** The rows that train on the baseline's tokens, or on more in less time. Empty unless that is one row with one machine. */
export function speedupsOf(rows: readonly Row[]): SpeedupPoint[] {
  const baselines = rows.filter(({ settings, baseline }) => baseline !== null && hasAll(settings, baseline))
  const [alone] = baselines
  if (baselines.length !== 1 || alone.peers !== 1) return []
  return rows.flatMap(({ settings, peers: machines, seconds, tokens }) => {
    if (machines === 1 || !seconds || !tokens || !alone.seconds || !alone.tokens) return []
    const [work, speedup] = [tokens.mean / alone.tokens.mean, alone.seconds.mean / seconds.mean]
    if (work < 1 - tolerance || (work > 1 + tolerance && speedup < 1 + tolerance)) return []
    return { name: Object.values(settings).join(', '), machines, speedup }
  })
}

export function speedupChart(points: readonly SpeedupPoint[]): Chart {
  const most = Math.max(...points.map(({ machines }) => machines))
  const along = (field: string) => ({ field, type: 'quantitative', axis: { tickMinStep: 1 } }) as const
  const ideal = (...counts: number[]) => ({
    values: counts.map((machines) => ({ machines, speedup: machines })),
  })
  const byName = {
    field: 'name',
    type: 'nominal',
    title: null,
    sort: null,
    legend: { labelLimit: 0 },
  } as const
  return {
    name: 'speedup',
    title: 'Speedup in training time',
    spec: {
      width: 380,
      height: 280,
      encoding: { x: along('machines'), y: along('speedup') },
      layer: [
        { data: ideal(1, most), mark: { type: 'line', color: 'gray', strokeDash: [4, 3] } },
        { data: ideal(0.85 * most), mark: { type: 'text', text: 'ideal', align: 'right', dx: -12 } },
        {
          data: { values: [...points] },
          mark: { type: 'point', size: 90, opacity: 1 },
          encoding: { color: byName, shape: byName },
        },
      ],
    },
  }
}

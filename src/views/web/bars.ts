// Positions of the bars in the live page's timeline: a row for each worker, a bar for each round.
import type { History, Round } from './history.js'
import { byCluster } from './order.js'

/** The time range of a row, and the px between which it is drawn. */
export interface Scale {
  readonly fromMs: number
  readonly toMs: number
  readonly left: number
  readonly right: number
}

export interface Bar {
  readonly round: Round
  readonly row: number
  readonly left: number
  readonly right: number
}

/** The names of the peers, by cluster. */
export const rowsOf = ({ state }: History): readonly string[] =>
  byCluster(state.peers).map(({ name }) => name)

export function barsOf({ rounds, nowMs }: History, rows: readonly string[], scale: Scale): readonly Bar[] {
  const places = new Map(rows.map((name, row) => [name, row]))
  return rounds.flatMap((round) => {
    const row = places.get(round.worker)
    const endedMs = round.endedMs ?? nowMs
    if (row === undefined || endedMs <= scale.fromMs) return []
    const left = Math.max(scale.left, placeOf(round.beganMs, scale))
    return [{ round, row, left, right: Math.max(left + 1, placeOf(endedMs, scale)) }]
  })
}

export const placeOf = (ms: number, { fromMs, toMs, left, right }: Scale): number =>
  left + ((ms - fromMs) / (toMs - fromMs)) * (right - left)

const strength = { open: 0.18, expired: 0.12, freshest: 0.5, stalest: 0.08 }

/** Opacity of a bar, from 0 to 1. Staler rounds are paler. */
export function strengthOf({ outcome, staleness }: Pick<Round, 'outcome' | 'staleness'>): number {
  if (outcome !== 'applied') return strength[outcome]
  return Math.max(strength.stalest, strength.freshest / (1 + (staleness ?? 0) / 2))
}

/** The bar that an arrow key moves to: the worker's previous or next round, or another worker's round at that time. */
export function neighbour(bars: readonly Bar[], from: Bar | null, key: string): Bar | null {
  if (from === null) return bars.at(-1) ?? null
  const own = bars.filter(({ row }) => row === from.row)
  const at = own.indexOf(from)
  if (key === 'ArrowLeft') return own[at - 1] ?? from
  if (key === 'ArrowRight') return own[at + 1] ?? from
  const others = bars.filter(({ row }) => (key === 'ArrowUp' ? row < from.row : row > from.row))
  const next =
    key === 'ArrowUp' ? Math.max(...others.map(({ row }) => row)) : Math.min(...others.map(({ row }) => row))
  const far = ({ left }: Bar) => Math.abs(left - from.left)
  return others.filter(({ row }) => row === next).sort((a, b) => far(a) - far(b))[0] ?? from
}

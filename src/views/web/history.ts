// What the live page shows: the state of the swarm, and what happened when. Its size is bounded however long the run is.
// The server keeps one copy, to send to new browsers, and each browser continues its own.

import type { LossPoint } from '../state/loss-curve.js'
import { noStretches, type Stretch } from '../state/run-time.js'
import { type SwarmState, unseenSwarm } from '../state/swarm-state.js'

/** A loss, with its time and the local steps of all workers up to then. */
export interface PlotPoint extends LossPoint {
  readonly ms: number
  readonly steps: number
}

/** A point of any curve. */
export interface Reading extends Omit<PlotPoint, 'loss' | 'accuracy'> {
  readonly value: number
}

export interface Curve {
  readonly metric: 'validation loss' | 'training loss' | 'accuracy' | 'exact match' | 'learning rate'
  readonly of: 'run' | 'source' | 'site' | 'cluster' | 'machine'
  /** Empty for the run. */
  readonly name: string
  readonly points: readonly Reading[]
}

/** A worker's round, from its assignment to its outcome. */
export interface Round {
  readonly assignment: string
  readonly worker: string
  readonly version: number
  readonly steps: number
  readonly shard: number | null
  readonly beganMs: number
  readonly endedMs: number | null
  readonly outcome: 'open' | 'applied' | 'expired'
  readonly staleness: number | null
}

/** A line of text on the page. */
export interface Line {
  readonly ms: number
  readonly text: string
  /** Whether to highlight it as a problem. */
  readonly isProblem?: boolean
  /** The peer whose return to the run ends the problem. */
  readonly until?: string
}

export interface Digest {
  readonly version: number
  /** Peers by the digest they reported. More than one digest means that something is wrong. */
  readonly peers: Readonly<Record<string, readonly string[]>>
}

/** Times are those of `runMs`. Lists have the newest entry last. */
export interface History {
  state: SwarmState
  /** Tickets for browsers by the peers that have issued them, if the user asked for any. */
  readonly links: Record<string, string>
  /** When the run was resumed here, in ms since 1970; 0 if it was not. */
  resumedMs: number
  ownStretches: readonly Stretch[]
  nowMs: number
  /** Names of peers by id. */
  readonly names: Record<string, string>
  readonly plots: Record<'training' | 'validation', readonly PlotPoint[]>
  /** All but the run's losses. */
  curves: readonly Curve[]
  /** What this machine knows about a dataset that is not private. */
  dataset: { readonly source?: string; readonly conversations?: number; readonly tokens?: number }
  rounds: readonly Round[]
  /** Leaders so far, with the reason for each change. */
  leaders: readonly Line[]
  ledger: readonly Line[]
  /** Faults, refusals, warnings, and peers that joined or left. */
  events: readonly Line[]
  digests: readonly Digest[]
}

/** The peer's name, or the end of its id if the name is unknown. That is enough to find the id elsewhere. */
export const nameOf = ({ names }: Pick<History, 'names'>, id: string): string =>
  names[id] ?? `…${id.slice(-6)}`

export const emptyHistory = (): History => ({
  state: unseenSwarm(),
  links: {},
  resumedMs: 0,
  ownStretches: noStretches,
  nowMs: 0,
  names: {},
  plots: { training: [], validation: [] },
  curves: [],
  dataset: {},
  rounds: [],
  leaders: [],
  ledger: [],
  events: [],
  digests: [],
})

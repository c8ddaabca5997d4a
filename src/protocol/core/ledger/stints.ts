// Counts the steps that peers took without a leader.
//
// The peers of a branch average their models, so the same steps may reach the run through several peers. Each model
// therefore carries a list of stints, which works like a vector clock: it says how many steps of each peer the model
// includes. Comparing two lists shows which steps are new, so that each step counts once.
import type { PeerId, Version } from '../../../base/ids.js'

/** The first `steps` local steps that a peer took after it lost its leader at version `since`. */
export interface Stint {
  readonly peer: PeerId
  readonly since: Version
  readonly steps: number
}

/** Describes what a worker trained while there was no leader. */
export interface Apart {
  /** The version that it started from. */
  readonly since: Version
  /** Local steps that the run had taken by then, as far as the worker knows. */
  readonly ran: number
  /** Number of local steps that it took without a leader. */
  readonly steps: number
  /** The steps of other peers in its branch that its model includes; absent if there are none. */
  readonly others?: readonly Stint[]
}

/** The maximum length of a list of stints, which has one per peer. Two such lists fit in a message. */
export const maxStints = 256

/** All stints that a peer's model includes. The peer's own stint comes last. */
export const stintsOf = (peer: PeerId, { since, steps, others = [] }: Apart): readonly Stint[] => [
  ...others.filter((other) => other.peer !== peer).slice(1 - maxStints),
  { peer, since, steps },
]

/** The number of steps in `stints` that `known` lacks. A peer's later stint supersedes its earlier ones. */
export function stepsBeyond(stints: readonly Stint[], known: readonly Stint[] = []): number {
  let total = 0
  for (const { peer, since, steps } of stints) {
    const same = known.find((one) => one.peer === peer)
    if (same === undefined || same.since < since) total += steps
    else if (same.since === since) total += Math.max(0, steps - same.steps)
  }
  return total
}

export function unionOfStints(known: readonly Stint[], more: readonly Stint[]): readonly Stint[] {
  const newer = more.filter((stint) => stepsBeyond([stint], known) > 0)
  const rest = known.filter(({ peer }) => !newer.some((stint) => stint.peer === peer))
  return [...rest, ...newer].slice(-maxStints)
}

/** The weight of a model in an average with another: its share of the steps that only one of them includes. */
export const averagingWeight = (own: number, other: number): number =>
  own + other === 0 ? 0.5 : own / (own + other)

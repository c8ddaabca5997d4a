// The time that a round takes in addition to its steps. A peer measures it, and until then assumes that of the machine
// in docs/measurements.md.

import { isLarge } from './memory.js'

export interface RoundCosts {
  /** For a worker to encode and save its contribution. */
  readonly contributingMs: number
  /** For a replica to apply one contribution. */
  readonly outerStepMs: number
}

/** A peer's latest measurements. */
export type MeasuredCosts = Partial<Record<keyof RoundCosts, readonly number[]>>
const measurementsKept = 5

/** A replica's cost includes receiving the contribution and a share of the snapshots, which it does not measure. */
export const usualCosts = (parameters: number): RoundCosts => ({
  contributingMs: 6e-6 * parameters,
  outerStepMs: 12e-6 * parameters,
})

/** The processor time for converting, encrypting and averaging a member's gradient in a shared step. */
export const averagingMs = (parameters: number): number => 8e-6 * parameters

export const withMeasurement = (known: MeasuredCosts, cost: keyof RoundCosts, ms: number): MeasuredCosts => ({
  ...known,
  [cost]: [...(known[cost] ?? []), ms].slice(-measurementsKept),
})

interface Sizes {
  readonly parameters: number
  readonly realParameters?: number
}

/** The shortest measurement counts, as the first rounds and a busy machine only add to it. */
export function costsOf({
  setup,
  costs,
}: {
  readonly setup: Sizes
  readonly costs: MeasuredCosts
}): RoundCosts {
  const usual = usualCosts(setup.realParameters ?? setup.parameters)
  const of = (cost: keyof RoundCosts) => Math.min(...(costs[cost] ?? [usual[cost]]))
  return { contributingMs: of('contributingMs'), outerStepMs: of('outerStepMs') }
}

/** Whether a peer trains so many parameters on a GPU that copying and encoding them takes as long as several steps. */
export const hasSlowHost = (peer: Sizes & { readonly isOnGpu?: boolean }): boolean =>
  peer.isOnGpu === true && isLarge(peer.realParameters ?? peer.parameters)

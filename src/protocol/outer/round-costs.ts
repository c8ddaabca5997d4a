// Estimates the CPU time that a round takes in addition to its steps. docs/measurements.md describes the machine on
// which the constants were measured.

import { isLarge } from './memory.js'

/** The costs in milliseconds per million parameters. */
const perMillion = { contributing: 80, outerStep: 45 }

/** Estimates how long a worker takes to encode and save its contribution, and to load the next version. */
export const contributingMs = (parameters: number): number => (perMillion.contributing * parameters) / 1e6

/** Estimates how long a replica takes to check, store and apply one contribution. */
export const outerStepMs = (parameters: number): number => (perMillion.outerStep * parameters) / 1e6

/** Whether a peer trains so many parameters on a GPU that copying and encoding them takes as long as several steps. */
export const hasSlowHost = (peer: {
  readonly isOnGpu?: boolean
  readonly parameters: number
  readonly realParameters?: number
}): boolean => peer.isOnGpu === true && isLarge(peer.realParameters ?? peer.parameters)

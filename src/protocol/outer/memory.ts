// Estimates a peer's memory for vectors as long as the parameters, for a round and for the run's state.
import type { RunConfig } from '../swarmfile/run-schema.js'
import { fragmentCount } from './fragments.js'
import { type OptimizerChoice, optimizerIn } from './optimizer.js'

/** Most versions whose parameters are kept, for workers that start from them. */
export const thetasKept = 6
/**
 * Most versions whose full state is kept, for replicas that join at them. One window may apply several
 * versions in a row.
 */
export const statesKept = 4

/** From this many parameters on, the state is kept in files, which then takes less memory. */
export const minParametersOnDisk = 2 ** 22
/** Whether vectors of this length are kept in files, passed by handle, and copied as little as possible. */
export const isLarge = (parameters: number): boolean => parameters >= minParametersOnDisk
/** Vectors read whole from those files: one for the engine that validates. */
const READ = 1
/** Slices on their way between threads and files, until they are collected: measured 100 to 350 MB. */
const SLICE_BYTES = 150e6
/** But those of a short vector add up to no more than a few copies of it. */
const SLICED = 3

/** Vectors for outer steps: the newest theta, the next one, a spare one, and theta in the validating engine. */
const OTHERS = 4

/** Size in bytes of the run's state, at most. A peer that is alone holds fewer versions. */
export function stateBytes(parameters: number, outer: OptimizerChoice): number {
  const held = thetasKept + statesKept * optimizerIn(outer).slots.length + OTHERS
  const vector = Float32Array.BYTES_PER_ELEMENT * parameters
  return isLarge(parameters) ? READ * vector + Math.min(SLICE_BYTES, SLICED * vector) : held * vector
}

/** Vectors of a peer without a leader: where it began and where it is, two copies to offer, a companion's, and their average. */
const APART = 6

/** Additional bytes while a peer trains without a leader. */
export const apartBytes = (parameters: number): number => APART * Float32Array.BYTES_PER_ELEMENT * parameters

/**
 * Vectors needed for a round on a CPU. Parameters: as received, at the start of the round, and as trained.
 * Optimizer: two moments as trained, and as the previous round left them. Gradient: the gradient itself, and
 * the residual before and after. A large model has the received parameters and the residuals in files, and
 * one vector counts for its encoded contributions.
 *
 * @param isInPlace whether the engine keeps the only copy of a large model's parameters and moments
 */
export function roundVectors(
  parameters: number,
  isInPlace: boolean,
): Readonly<Record<'parameters' | 'optimizer' | 'gradient', number>> {
  if (!isLarge(parameters)) return { parameters: 3, optimizer: 4, gradient: 3 }
  return isInPlace
    ? { parameters: 1, optimizer: 2, gradient: 2 }
    : { parameters: 2, optimizer: 4, gradient: 2 }
}

/** Size in bytes of a round on the usual engine, without activations. */
export function roundBytes(parameters: number): number {
  const { parameters: own, optimizer, gradient } = roundVectors(parameters, true)
  return (own + optimizer + gradient) * Float32Array.BYTES_PER_ELEMENT * parameters
}

/** The copies of a large model's parameters that each option keeps in memory, beyond `roundVectors`. */
const COPIES = { fragmentsOrRoundsAhead: 2, uncompressed: 2 }

/** Additional bytes for exchanging updates with other peers. They matter only for a large model. */
export function exchangeBytes(parameters: number, run: RunConfig): number {
  const copies =
    (fragmentCount(run) > 1 || run.roundsAhead > 0 ? COPIES.fragmentsOrRoundsAhead : 0) +
    (run.compression.codec === 'fp32' ? COPIES.uncompressed : 0)
  return isLarge(parameters) ? copies * Float32Array.BYTES_PER_ELEMENT * parameters : 0
}

/** Additional bytes in shared steps: the gradient outside the engine, and the pieces of two steps in transit. */
export const sharingBytes = (parameters: number): number => 2 * Float32Array.BYTES_PER_ELEMENT * parameters

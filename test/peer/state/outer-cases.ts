// Generators of outer optimizers, states and vectors, and tools to take steps with them.

import * as fc from 'fast-check'
import type { OuterSteps } from '../../../src/peer/state/outer-steps.js'
import { emptyLedger, type LedgerState } from '../../../src/protocol/core/ledger/ledger.js'
import { wholeOf } from '../../../src/protocol/outer/fragments.js'
import { initialState, optimizerIn, outerOptimizerNames } from '../../../src/protocol/outer/optimizer.js'
import type { nextSnapshot } from '../../../src/protocol/outer/snapshot.js'
import type { OuterConfig } from '../../../src/protocol/swarmfile/run-schema.js'
import { codecs } from '../../../src/protocol/vectors/codec.js'
import { outerOptions } from '../../protocol/paper/made.js'
import { alice } from '../fakes.js'

const smallest = 2 ** -149
export const largest = 2 ** 128 - 2 ** 104

/** As much of the ledger as an outer step uses. */
export const ledgerAt = (version: number): LedgerState => ({ ...emptyLedger([1], alice), version })
export const applied = (weight: number, learningRate?: number) =>
  ({ kind: 'apply', weight, learningRate }) as Parameters<typeof nextSnapshot>[1]

/** Ordinary values, and those at the limits of fp32. */
export const finite = fc.oneof(
  { weight: 3, arbitrary: fc.float({ min: -1, max: 1, noNaN: true }) },
  fc.constantFrom(0, -0, smallest, -smallest, 3 * smallest, 2 ** -126, -(2 ** -126) + smallest, 2 ** -140),
  fc.float({ min: Math.fround(-1e-37), max: Math.fround(1e-37), noNaN: true }),
)
export const huge = fc.constantFrom(largest, -largest, 2 ** 127, -(2 ** 120))
export const anything = fc.constantFrom(Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY)

export const vectorOf = (length: number, ...values: readonly fc.Arbitrary<number>[]) =>
  fc
    .array(fc.oneof({ weight: 9 + length, arbitrary: values[0] }, ...values.slice(1)), {
      minLength: length,
      maxLength: length,
    })
    .map((numbers) => Float32Array.from(numbers))

export const configs: fc.Arbitrary<OuterConfig> = fc
  .record({
    method: fc.constantFrom(...outerOptimizerNames),
    bufferSize: fc.integer({ min: 1, max: 5 }),
    share: fc.double({ min: 0, max: 1, noNaN: true }),
    momentum: fc.double({ min: 0, max: 0.99, noNaN: true }),
    learningRate: fc.oneof(fc.double({ min: 0.01, max: 2, noNaN: true }), fc.constant(smallest)),
  })
  .map(({ share, ...rest }) => outerOptions({ ...rest, activation: share / rest.bufferSize }))

/** The initial state of a run. */
export const firstState = (theta: Float32Array, outer: OuterConfig, count = 1) =>
  wholeOf(initialState(theta, optimizerIn(outer)), count)

/** The result of a step, or the reason why it fails. */
export function outcomeOf(take: () => { readonly stateDigest: string }): string {
  try {
    return take().stateDigest
  } catch (error) {
    return (error as Error).message
  }
}

export const exactly = (g: Float32Array) => ({ codec: 'fp32', bytes: codecs.fp32.encode(g) }) as const

export function applyTo(
  steps: OuterSteps,
  version: number,
  g: Float32Array,
  weight: number,
  learningRate?: number,
) {
  return steps.apply({ version, coded: exactly(g), weight, learningRate, spare: null })
}

// Splits a slow property test into parts. Each part is a test of its own, with its own random cases.
import * as fc from 'fast-check'
import { seed } from '../../support/seeds.js'

/** The integers from `first` to `last`, inclusive. */
export const parts = (first: number, last: number): readonly number[] =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i)

/**
 * Declares one test for each part number, which checks the property on `numRuns` random cases.
 *
 * @param numRuns of each part
 */
export function itHoldsInParts(
  what: string,
  partNumbers: readonly number[],
  numRuns: number,
  law: fc.Property<unknown>,
): void {
  for (const part of partNumbers)
    it(`${what} (part ${part}, ${numRuns} runs)`, () =>
      fc.assert(law, { numRuns, seed: 1_000 * seed + part }))
}

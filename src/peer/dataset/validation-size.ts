// Counts how much of the validation set each validation of a run measures.
import { openSplit } from '../../base/node/token-file.js'
import { sum } from '../../base/statistics.js'
import { createDataLoader } from '../../protocol/inner/reading.js'
import { recordCount } from '../../protocol/inner/sample-records.js'
import type { ValidationSize } from '../../protocol/ports/corpus-summary.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { Dataset } from './dataset.js'

/** The size of the validation set; undefined if this peer has no validation set. */
export function validationSize(
  { inner, validation }: Pick<RunConfig, 'inner' | 'validation'>,
  { tokens, isUnread }: Dataset,
  rowLength: number,
): ValidationSize | undefined {
  const { heldOut, packing, sample } = tokens
  if (isUnread || heldOut.length === 0) return undefined
  const batches = () =>
    createDataLoader(openSplit(tokens), rowLength).heldOut(inner.batch, validation.batches)
  if (packing !== undefined) {
    const { count, conversationsAt } = batches()
    const counts = Array.from({ length: count }, (_, at) => conversationsAt!(at).flat().length)
    return { measured: sum(counts), of: packing.heldOut, unit: 'conversations' }
  }
  const isOfSamples = sample !== undefined && heldOut instanceof Uint16Array
  const of = isOfSamples
    ? recordCount(heldOut, rowLength)
    : Math.floor((heldOut.length - 1) / (rowLength - 1))
  if (of === 0) return undefined
  const { count, at } = batches()
  const measured = sum(Array.from({ length: count }, (_, index) => at(index).length / rowLength))
  return { measured, of, unit: isOfSamples ? 'samples' : 'sequences' }
}

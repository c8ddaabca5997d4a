// Creates the data loader for a run's dataset, which consists of conversations, plain text or labelled samples.

import { hash32, permute, stream } from '../../base/random.js'
import type { Tokens } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import type { TokenSplit } from '../ports/trainer.js'
import {
  batchesBySource,
  batchOf,
  type DataLoader,
  heldOutBatches,
  heldOutRows,
  shardAt,
  shardSizes,
} from './batches.js'
import { readConversations } from './conversation-reading.js'
import { recordAt, recordCount } from './sample-records.js'
import type { StreamedRows } from './streamed-rows.js'

type Parts<Kind> = Readonly<Record<'train' | 'heldOut', Kind>>
/** A corpus that is open for reading. */
export type ReadableSplit = Parts<Tokens> & Pick<TokenSplit, 'sample' | 'packing' | 'skipped' | 'sources'>

/**
 * Chooses the data loader that suits the dataset.
 *
 * @param rowLength the number of integers in a row: its tokens for text, or a sample's values plus its class
 */
export function createDataLoader(
  { sample, packing, ...parts }: ReadableSplit,
  rowLength: number,
  promptDropout?: number,
  streamedRow?: StreamedRows['row'],
): DataLoader {
  if (packing !== undefined)
    return readConversations(parts.train, parts.heldOut, packing, promptDropout, streamedRow)
  if (sample === undefined) return readText(parts, rowLength - 1)
  const { train, heldOut } = parts
  // Sample records are views of memory, so they cannot come from a file.
  if (train instanceof Uint16Array && heldOut instanceof Uint16Array)
    return readSamples({ train, heldOut }, rowLength)
  throw new Error('Samples must be in memory.')
}

/** Reads plain text in rows of `context + 1` tokens, of which all but the first are targets. */
function readText({ train, heldOut, skipped = [], sources }: ReadableSplit, context: number): DataLoader {
  return {
    shardSizes: (shards) => shardSizes(train.length, shards, context),
    batch: (rows, shard, shards, position, seed) => {
      return batchOf(train, shard, shards, rows, context, position, seed, (skipped[shard] ?? 0) / context)
    },
    heldOut: (rows, batches) =>
      sources === undefined
        ? heldOutBatches(heldOut, rows, context, batches)
        : batchesBySource(heldOut, sources, rows, context, batches),
  }
}

/** Every epoch visits each sample of a shard once, in a different order. */
function readSamples({ train, heldOut }: Parts<Uint16Array>, rowLength: number): DataLoader {
  const samples = recordCount(train, rowLength)
  return {
    shardSizes: (shards) => {
      if (samples < shards) throw tooFewSamplesError(samples, shards)
      return Array.from({ length: shards }, (_, index) => shardAt(samples, index, shards).length)
    },
    batch: (rows, index, shards, position, seed) => {
      const { start, length } = shardAt(samples, index, shards)
      return batchOfRecords(train, rowLength, rows, (row) => {
        const sampleIndex = position * rows + row
        const order = hash32(seed, stream.dataOrder, index, Math.floor(sampleIndex / length))
        return start + permute(sampleIndex % length, length, order)
      })
    },
    heldOut: (maxRows, batches) => {
      const { count, rowsIn, place } = heldOutRows(recordCount(heldOut, rowLength), maxRows, batches)
      const at = (batch: number) =>
        batchOfRecords(heldOut, rowLength, rowsIn(batch), (row) => place(batch, row))
      return { count, at }
    },
  }
}

function batchOfRecords(
  tokens: Uint16Array,
  rowLength: number,
  rows: number,
  indexOf: (row: number) => number,
): Int32Array {
  const batch = new Int32Array(rows * rowLength)
  for (let row = 0; row < rows; row++) batch.set(recordAt(tokens, indexOf(row), rowLength), row * rowLength)
  return batch
}

function tooFewSamplesError(samples: number, shards: number): UserError {
  return new UserError(
    'data',
    `${samples} samples are too few for ${shards} shards`,
    `use at most ${samples} shards (run.data.shards), or more data`,
  )
}

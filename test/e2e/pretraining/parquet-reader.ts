// Streams a dataset for parquet.bench.ts, in a process of its own, so that the hub's memory does not count. Needs Linux.
import { readFileSync } from 'node:fs'
import { loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

export interface Reading {
  /** The number of blocks that have been read. */
  readonly blocks: number
  readonly validationTokens: number
  /** The peak of the resident memory above that of the idle process, in bytes. */
  readonly memory: number
}

const bytesOf = (field: string) =>
  1_024 * Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync('/proc/self/status', 'utf8'))![1])

const idle = bytesOf('VmRSS')
const run = runSchema.parse({ data: { tokenizer: 'gpt2' } })
const { stream, tokens } = await loadDataset(run, process.argv[2], undefined, { mayStream: true })
for (const blocks of [1, 48]) {
  await stream!.feed.tokensOf(0, blocks - 1)
  const reading: Reading = {
    blocks,
    validationTokens: tokens.heldOut.length,
    memory: bytesOf('VmHWM') - idle,
  }
  await new Promise((resolve) => process.send!(reading, undefined, {}, resolve))
}
await stream!.close()

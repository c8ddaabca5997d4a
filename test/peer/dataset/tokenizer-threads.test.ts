// A stream tokenizes in as many threads as training needs.
import assert from 'node:assert/strict'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { TokenizerThreads } from '../../../src/peer/dataset/stream/tokenizer-threads.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

const passage = [{ bytes: Buffer.from('Geese fly south.').subarray(6), continues: false, ends: true }]

describe('The threads that tokenize a stream', () => {
  /** Reads six blocks, for each of which tokenizing and the files take these times. */
  async function afterBlocks(tokenizingMs: number, filesMs: number, wasAwaited: boolean) {
    let [ms, tick] = [0, 0]
    const now = () => {
      ms += tick
      return ms
    }
    const threads = new TokenizerThreads(runSchema.parse({}).data, byteTokenizer, false, 8, now)
    for (let block = 0; block < 6; block++) {
      tick = tokenizingMs
      await threads.tokenize(passage)
      ;[ms, tick] = [ms + filesMs - tokenizingMs, 0]
      threads.adapt(wasAwaited)
    }
    return threads
  }

  it('double while training waits for them, and give the same tokens', async () => {
    const threads = await afterBlocks(500, 10, true)
    assert.equal(threads.count, 2)
    await threads.loaded
    const read = await Promise.all(Array.from({ length: 5 }, () => threads.tokenize(passage)))
    assert.deepEqual(read.map(byteTokenizer.decode), Array(5).fill('fly south.'))
  })

  it('stay one if training does not wait, or waits for the files', async () => {
    assert.equal((await afterBlocks(500, 10, false)).count, 1)
    assert.equal((await afterBlocks(10, 500, true)).count, 1)
  })
})

// From blocks to batches: reading ahead, the cache on disk, and the rows of a step.
import assert from 'node:assert/strict'
import { appendFileSync, existsSync, readdirSync, rmSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { BackgroundWrites } from '../../../src/peer/dataset/stream/background-writes.js'
import { cachedBlocks } from '../../../src/peer/dataset/stream/block-cache.js'
import { ownCursors } from '../../../src/peer/dataset/stream/own-cursors.js'
import { type ReadBlock, TokenFeed } from '../../../src/protocol/inner/token-feed.js'
import { StreamedBatches } from '../../../src/protocol/inner/token-stream.js'
import { corpusOf, sourcesOf } from '../../../src/protocol/swarmfile/mixture.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { datasetFolder } from './streams.js'

const blockTokens = 40
const cursorAt = (block: number) => ({ block, places: block === 0 ? [] : [block] })

/** A shard whose tokens count up, and repeat after ten blocks. */
function countingFeed(isDown = () => false) {
  const reads: number[] = []
  const clock = { now: 0 }
  const read: ReadBlock = async (_, { block }) => {
    while (isDown()) await setImmediate()
    reads.push(block)
    const tokens = Uint16Array.from({ length: blockTokens }, (_, i) => block * blockTokens + i)
    return { tokens, next: cursorAt(block + 1), hasRepeated: block >= 10 }
  }
  const feed = new TokenFeed({ read, blockTokens, maxAheadTokens: 20 * blockTokens, now: () => clock.now })
  feed.useFor(12)
  return { feed, read, reads, clock }
}

describe("A site's own cursors", () => {
  const folder = datasetFolder()

  it('spare it the blocks before, except for a line that is cut short or of another dataset', async () => {
    const path = join(folder(), 'cursors.txt')
    const { add } = await ownCursors(path, 'a')
    for (const block of [1, 2, 1, 3]) await add(cursorAt(block))
    appendFileSync(path, '\na 4 [4')
    await (await ownCursors(path, 'b')).add(cursorAt(5))
    const { known } = await ownCursors(path, 'a')
    assert.deepEqual(known, [1, 2, 3].map(cursorAt))
    const { feed, reads } = countingFeed()
    feed.restore(known)
    await feed.tokensOf(0, 5)
    assert.deepEqual(reads, [3, 4, 5])
    assert.equal(feed.continued({ shard: 0, position: 0, steps: 5 }, 0).position, 10)
  })
})

describe('The feed of a streamed dataset', () => {
  const round = { shard: 0, position: 20, steps: 5 }

  it('makes every token a target once, in rows of random order', async () => {
    const batches = new StreamedBatches(countingFeed().feed, { batch: 3, context: 4 }, 1)
    const rowsOf = (step: number) => [0, 1, 2].map((row) => 3 * step + row)
    const targets: number[] = []
    for (let step = 0; step < 10; step++)
      targets.push(...(await batches.read(0, rowsOf(step), rowsOf(step + 1))).filter((_, i) => i % 5 > 0))
    const all = Array.from({ length: 120 }, (_, i) => i)
    assert.deepEqual(
      targets.toSorted((a, b) => a - b),
      all,
    )
    assert.notDeepEqual(targets, all)
  })

  it("reads ahead from the ledger's cursor, and reports where a round has ended", async () => {
    const { feed, reads } = countingFeed()
    feed.begin(round, { cursor: cursorAt(5), readAheadTo: 40, scheduled: 0 }, 1_000)
    await setImmediate()
    assert.deepEqual(reads, [5, 6, 7, 8, 9, 10, 11])
    assert.deepEqual(feed.finish(round, 5), { cursor: cursorAt(7), position: 24, epochSteps: 33 })
  })

  it('reads no further ahead than its cache can hold', async () => {
    const { feed, reads } = countingFeed()
    feed.begin(round, { cursor: cursorAt(6), readAheadTo: 1e9, scheduled: 0 }, 1_000)
    await setImmediate()
    assert.equal(reads.length, 20)
  })

  it('is starved from the end of its patience until the block arrives', async () => {
    let isDown = true
    const { feed, clock } = countingFeed(() => isDown)
    feed.begin(round, { cursor: cursorAt(6), readAheadTo: 0, scheduled: 0 }, 1_000)
    const tokens = feed.tokensOf(0, 6)
    const atFirst = feed.isStarved()
    clock.now = 1_001
    const later = feed.isStarved()
    isDown = false
    await tokens
    assert.deepEqual([atFirst, later, feed.isStarved()], [false, true, false])
  })

  it('goes on in its own shard without a leader, if it has had one', () => {
    const { feed } = countingFeed()
    const apart = { shard: 3, position: 7, steps: 5 }
    assert.throws(() => feed.continued(apart, 0), /only a leader/)
    assert.equal(feed.continued(apart, 10, { shard: 1, position: 50, cursor: cursorAt(15) }).position, 60)
    feed.finish(round, 5)
    assert.deepEqual(feed.continued(apart, 10), { shard: 0, position: 35, steps: 5, scheduled: 7 })
  })
})

describe('The cache of blocks', () => {
  const folder = datasetFolder()
  const options = {
    blockTokens,
    isWide: false,
    dataset: 'geese',
    maxBytes: 500,
    writes: new BackgroundWrites(),
  }

  it('keeps the latest within its limit, also across a restart, and replaces a damaged one', async () => {
    const { read, reads } = countingFeed()
    const first = cachedBlocks(folder(), read, options)
    for (const block of [1, 2, 3, 1, 4])
      await Promise.all([first(0, cursorAt(block)), first(0, cursorAt(block))])
    const kept = readdirSync(folder()).sort()
    assert.deepEqual(
      kept.map((name) => name.slice(0, 3)),
      ['0-1', '0-3', '0-4'],
    )
    truncateSync(join(folder(), kept[1]), 100)
    const second = cachedBlocks(folder(), read, options)
    for (const block of [1, 3, 4])
      assert.equal((await second(0, cursorAt(block))).tokens[39], 40 * block + 39)
    assert.deepEqual(reads, [1, 2, 3, 4, 3])
  })

  it('goes on if its folder is deleted', async () => {
    const { read, reads } = countingFeed()
    const blocks = join(folder(), 'blocks')
    const cached = cachedBlocks(blocks, read, options)
    await cached(0, cursorAt(1))
    rmSync(blocks, { recursive: true })
    for (const block of [1, 2, 1, 2]) assert.equal((await cached(0, cursorAt(block))).tokens[0], 40 * block)
    assert.deepEqual(reads, [1, 1, 2])
  })

  it('finishes the block that it is writing when its peer stops, and writes no other', async () => {
    const { read } = countingFeed()
    const [blocks, writes] = [join(folder(), 'stopping'), new BackgroundWrites()]
    const cached = cachedBlocks(blocks, read, { ...options, writes })
    const names = () => readdirSync(blocks)
    const first = cached(0, cursorAt(1))
    while (!existsSync(blocks)) await setImmediate()
    await writes.close()
    assert.match(names().join(), /^0-1-\w+$/)
    await Promise.all([first, cached(0, cursorAt(2))])
    assert.match(names().join(), /^0-1-\w+$/)
  })
})

describe('A mixture of sources', () => {
  it('is written as a list or with equals signs', () => {
    const corpus = [
      { path: 'hf://allenai/c4/en', weight: 0.7 },
      { path: 'books/*.{txt,md}', weight: 3e-7 },
    ]
    const written = runSchema.parse({ data: { corpus } }).data.corpus
    assert.deepEqual(
      sourcesOf(written),
      corpus.map(({ path, weight }) => ({ corpus: path, weight })),
    )
    assert.equal(corpusOf(sourcesOf('web=7, books=.3')), 'web=7,books=0.3')
  })

  it('is not seen in an ordinary path', () => {
    for (const corpus of ['data/year=2024', 'a=1,b', '{a,b}.txt'])
      assert.deepEqual(sourcesOf(corpus), [{ corpus, weight: 1 }])
  })
})

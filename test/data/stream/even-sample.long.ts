// A stream of any shape gives what simply reading the whole dataset would.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { HubServer } from '../hub/hub-server.js'
import { documentsIn, webDataset } from '../hub/web-dataset.js'
import { measureStream, type Shape, shapes } from './datasets.js'
import { cacheFolder, datasetFolder, openStream } from './streams.js'

const isEven = (ratios: readonly number[]) => ratios.every((ratio) => ratio >= 0.5 && ratio <= 2)

const drawn = await fc.sample<Shape>(shapes, { numRuns: 16, plugins: [fc.unbiased()] })

describe('A streamed dataset', () => {
  const write = datasetFolder()
  async function check(shape: Shape, bytes: number) {
    const found = await measureStream(shape, bytes, write)
    const shown = JSON.stringify(found)
    assert.ok(Math.abs(found.estimate - 1) < 0.15, shown)
    assert.ok(found.size > 0.97 && found.size < 1.05 && found.trained > 0.85, shown)
    assert.equal(found.onBothSides, 0)
    if (shape.order === 'sorted') assert.ok(isEven(found.validation) && isEven(found.run), shown)
    return found
  }

  // Each case takes some seconds, and so is a test of its own.
  for (const shape of drawn)
    it(`is estimated, sampled and held out rightly: ${JSON.stringify(shape)}`, async () => {
      await check(shape, shape.length === 'short' ? 1e6 : 6e6)
    })

  for (const [format, length, bytes] of [
    ['jsonl', 'web', 12e6],
    ['txt', 'web', 24e6],
    ['parquet', 'short', 3e6],
  ] as const)
    it(`is sampled as evenly where it lies, as a large ${format} file is`, async () => {
      const shape = { format, length, compression: '', order: 'sorted', copies: 1, files: 1 } as const
      assert.equal((await check({ ...shape, shards: 8, seed: 1 }, bytes)).access, 'bytes')
    })
})

describe('Many large compressed files on the hub', () => {
  datasetFolder()
  const given = process.env
  let hub: HubServer
  afterEach(async () => {
    process.env = given
    await hub.close()
  })
  const sentences = Array.from({ length: 50 }, (_, i) => `Goose ${i} flies south.`).join(' ')

  for (const files of [40, 1_000])
    it(`give a single worker an even sample from the beginnings of ${files}`, async () => {
      hub = new HubServer(webDataset(sentences, { files, fileBytes: 2e8 }))
      process.env = { ...given, HF_ENDPOINT: await hub.open(), XDG_CACHE_HOME: cacheFolder }
      const stream = await openStream('hf://allenai/c4/en', { heldOut: 0.05, blockTokens: 2 ** 18 })
      const read = documentsIn(stream.textOf(await stream.blocksOf(3, 1)))
      const tenths = read.map((number) => Math.floor((10 * Number.parseInt(number, 10)) / files))
      const ratios = Array.from(
        { length: 10 },
        (_, i) => (10 * tenths.filter((one) => one === i).length) / read.length,
      )
      assert.ok(isEven(ratios), String(ratios))
      assert.equal(byteTokenizer.decode(stream.heldOut).length, 2 ** 19)
      assert.ok(hub.sent < 1e8, `${hub.sent} bytes`)
    })
})

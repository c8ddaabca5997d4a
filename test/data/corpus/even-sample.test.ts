// A corpus beyond the limit is sampled from its start to its end.
import assert from 'node:assert/strict'
import { isUtf8 } from 'node:buffer'
import { gzipSync } from 'node:zlib'
import { openTestText, readCorpus } from '../../../src/data/corpus/corpus.js'
import { thinned } from '../../../src/data/corpus/even-sample.js'
import { corpusSource, silentListener } from '../../../src/data/corpus/source.js'
import type { CollectedText } from '../../../src/data/corpus/text-builder.js'
import { datasetFolder, jsonLines } from '../stream/streams.js'

const count = 8_000
const rows = (from: number, to: number) =>
  jsonLines(Array.from({ length: to - from }, (_, i) => `#${from + i}`.padEnd(50, '.')))
const bytes = rows(0, count).length
const inFiles = (starts: readonly number[]) =>
  Object.fromEntries(starts.map((from, i) => [`${1_000 + i}.jsonl`, rows(from, starts[i + 1] ?? count)]))
const evenly = (files: number, length = count) =>
  Array.from({ length: files }, (_, i) => (i * length) / files)

function assertEven({ text }: CollectedText, share: number): void {
  const found = Buffer.from(text.subarray(0, text.length)).toString().match(/\d+/g)!.map(Number)
  for (let tenth = 0; tenth < 10; tenth++) {
    const inTenth = found.filter((number) => Math.floor((10 * number) / count) === tenth).length
    const ratio = inTenth / ((share * count) / 10)
    assert.ok(ratio > 0.5 && ratio < 2, `tenth ${tenth} has ${inTenth} documents`)
  }
}

describe('A very large corpus', () => {
  const write = datasetFolder()

  for (const [layout, files] of Object.entries({
    'one file': inFiles([0]),
    'three files': inFiles([0, 1_000, 5_000]),
    'many files': inFiles(evenly(100)),
    'small files before a large one': inFiles([...evenly(100, 2_000), 2_000]),
  }))
    it(`of ${layout} is sampled evenly for a tokenizer and for an evaluation`, async () => {
      const named = { corpus: write(files), heldOut: 0 }
      const warnings: string[] = []
      const listener = { ...silentListener, warn: (message: string) => warnings.push(message) }
      assertEven(await readCorpus(await corpusSource(named, listener), named, listener, bytes / 20), 1 / 20)
      assertEven(await openTestText(named, listener, undefined, {}, bytes / 20), 1 / 20)
      const warning = `${named.corpus} is very large: an even sample of about 5 % is used.`
      assert.deepEqual(warnings, [warning, warning])
    })

  it('has an even sample of its validation file', async () => {
    const test = gzipSync(rows(0, count), { level: 0 })
    const named = { corpus: write({ 'train.jsonl': rows(0, 9), 'test.jsonl.gz': test }), heldOut: 0.1 }
    const read = await readCorpus(await corpusSource(named, silentListener), named, silentListener, bytes / 2)
    assert.equal(read.documentStarts.length, 9)
    assertEven(read.heldOut!, 1 / 16)
  })

  it('has a long document cut only between characters', async () => {
    const text = Buffer.from('雁'.repeat(10_000))
    async function* parts() {
      for (let at = 0; at < text.length; at += 100)
        yield { starts: at === 0, bytes: text.subarray(at, at + 100) }
    }
    const kept: Uint8Array[] = []
    for await (const part of thinned(parts(), 1 / 4, 0)) kept.push(part.bytes)
    const sample = Buffer.concat(kept)
    assert.ok(
      isUtf8(sample) && Math.abs(sample.length / text.length - 1 / 4) < 0.08,
      `${sample.length} bytes`,
    )
  })
})

// Streaming a dataset: what its shards contain, in which order, and what becomes of damaged files.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { parquetWriteBuffer } from 'hyparquet-writer'
import iconv from 'iconv-lite'
import { sum } from '../../../src/base/statistics.js'
import { isTooLarge } from '../../../src/data/corpus/corpus.js'
import { sectionsOf } from '../../../src/data/stream/sections.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { gpt2 } from '../../../src/data/tokenizers/gpt2.js'
import { firstCursor } from '../../../src/protocol/inner/token-stream.js'
import { datasetFolder, documents, jsonLines, namesIn, openStream } from './streams.js'

const texts = documents('web', 1_500)
const names = namesIn(texts.join(''))
const shareOf = (kind: string, all: readonly string[]) =>
  all.filter((name) => name.startsWith(`<${kind} `)).length / all.length

describe('A streamed dataset', () => {
  const write = datasetFolder()

  const formats = {
    'a.jsonl': jsonLines(texts),
    'windows.jsonl': `\ufeff${jsonLines(texts).replaceAll('\n', '\r\n')}`,
    'a.json.gz': gzipSync(jsonLines(texts)),
    'unmarked-gzip.jsonl': gzipSync(jsonLines(texts)),
    'utf16.jsonl': Buffer.from(`\ufeff${jsonLines(texts)}`, 'utf16le'),
    'a.json': JSON.stringify(texts.map((text) => ({ text }))),
    'a.txt': texts.join('\n'),
    'a.txt.gz': gzipSync(texts.join('\n')),
    'a.csv': `text,id\n${texts.map((text, i) => `${text},${i}`).join('\n')}`,
    'a.parquet': new Uint8Array(
      parquetWriteBuffer({ columnData: [{ name: 'text', data: texts, type: 'STRING' }], rowGroupSize: 200 }),
    ),
  }
  for (const [name, content] of Object.entries(formats))
    it(`has every document of ${name} in exactly one section`, async () => {
      const stream = await openStream(join(write({ [name]: content }), name), { shards: 2 })
      assert.ok(stream.sources[0].sections.every((shard) => shard.flat().length > 1))
      assert.deepEqual(namesIn(byteTokenizer.decode(await stream.allTokens())), names)
    })

  it('finds an old encoding in each of its sections', async () => {
    const text = texts.map((one) => `${one} Гуси летят на юг, а весной возвращаются домой.\n`).join('')
    const stream = await openStream(write({ 'a.txt': iconv.encode(text, 'windows-1251') }), { shards: 1 })
    assert.equal(byteTokenizer.decode(await stream.allTokens()), text)
    assert.ok(stream.sources[0].sections[0].flat().length > 10)
  })

  it('divides a text without line breaks, but not within a character', async () => {
    const text = 'Gänse ziehen südwärts 🪿 '.repeat(12_000)
    const stream = await openStream(write({ 'a.txt': text }), { shards: 1 })
    assert.equal(byteTokenizer.decode(await stream.allTokens()), text)
    assert.ok(stream.sources[0].sections[0].flat().length > 10)
  })

  it('gives every token once before any shard repeats itself, and none of the validation set', async () => {
    const files = {
      'a.jsonl': jsonLines(texts.slice(0, 900)),
      'b.json.gz': gzipSync(jsonLines(texts.slice(900))),
    }
    const stream = await openStream(write(files), { heldOut: 0.05, blockTokens: 512 })
    const held = namesIn(byteTokenizer.decode(stream.heldOut))
    const read: string[] = []
    for (const shard of [0, 1, 2, 3]) {
      const blocks = await stream.blocksOf(shard)
      const { length } = await stream.tokensIn(stream.sources[0].sections[shard].flat())
      assert.equal(blocks.length, Math.floor(length / 512) + 1)
      read.push(...namesIn(stream.textOf(blocks).slice(0, length)))
    }
    assert.ok(held.length > 20)
    assert.deepEqual([...read, ...held].sort(), names.toSorted())
  })

  it('gives the same block from its cursor on any machine', async () => {
    const long = texts.join(' ').repeat(3)
    const folder = write({ 'web/a.json.gz': gzipSync(jsonLines([...texts, long])), 'books/a.txt': long })
    const stream = await openStream(`${folder}/web=3,${folder}/books=1`, { shards: 1, blockTokens: 30_000 })
    const blocks = await stream.blocksOf(0, 20)
    for (const [i, block] of blocks.entries())
      assert.deepEqual(await stream.newReader().read(0, blocks[i - 1]?.next ?? firstCursor), block)
  })

  it('reads on from any cursor that a worker may have made up', async () => {
    const stream = await openStream(write({ 'a.jsonl': jsonLines(texts) }), { blockTokens: 64 })
    const places = fc.array(fc.oneof(fc.nat(40), fc.maxSafeNat()), { maxLength: 40 })
    await fc.assert(
      fc.property(places, async (made) => {
        const { tokens } = await stream.newReader().read(1, { block: 3, places: made })
        assert.ok(tokens.every((token) => token > 0))
      }),
      { numRuns: 30 },
    )
  })

  for (const [ending, pack] of [
    ['jsonl', (text: string) => text],
    ['json.gz', gzipSync],
  ] as const)
    it(`samples a tenth of a mixed folder of ${ending} files in proportion, even for a single worker`, async () => {
      const kinds = Object.entries({ books: 1, code: 5, web: 54, wiki: 4 }).flatMap(([kind, count]) =>
        Array<string>(count).fill(kind),
      )
      const files = kinds.map((kind, i) => [
        `${kind}-${i}.${ending}`,
        pack(jsonLines(documents(kind, 1_200))),
      ])
      const stream = await openStream(write(Object.fromEntries(files)), {
        shards: 8,
        heldOut: 0.05,
        blockTokens: 64_000,
      })
      const [{ tokens, parts }] = stream.shares
      const read = namesIn(stream.textOf(await stream.blocksOf(0, tokens / 10 / 64_000)))
      const held = namesIn(byteTokenizer.decode(stream.heldOut))
      for (const [kind, count] of Object.entries({ books: 1, code: 5, web: 54, wiki: 4 })) {
        const share = count / 64
        assert.ok(
          Math.abs(shareOf(kind, read) - share) < 0.02 && shareOf(kind, read) > 0,
          `${kind}: ${shareOf(kind, read)}`,
        )
        assert.ok(Math.abs(parts.find(({ name }) => name === `${kind}-*.${ending}`)!.share - share) < 0.01)
        assert.ok(count === 1 || shareOf(kind, held) > 0)
      }
    })

  it('has another order with another seed', async () => {
    const folder = write({ 'a.jsonl': jsonLines(texts) })
    const [one, other] = await Promise.all(
      [1, 2].map(async (seed) => (await openStream(folder, { seed })).blocksOf(0, 1)),
    )
    assert.notDeepEqual(one[0].tokens, other[0].tokens)
  })

  it('gives each source its weight in every block, and reads all of a small one in a single shard', async () => {
    const folder = write({
      'web/a.txt': 'w\n'.repeat(400_000),
      'books/a.jsonl': jsonLines(documents('book', 100)),
    })
    const stream = await openStream(`${folder}/web=0.7,${folder}/books=0.3`, { blockTokens: 1_000 })
    const blocks = await stream.blocksOf(0, 30)
    for (const block of blocks) assert.equal(stream.textOf([block]).match(/w/g)?.length, 350)
    const books = blocks.map(({ tokens }) => byteTokenizer.decode(tokens.subarray(700))).join('')
    assert.equal(new Set(namesIn(books)).size, 100)
  })

  it('estimates its length within a few percent', async () => {
    const many = documents('web', 60_000)
    const stream = await openStream(write({ 'a.json.gz': gzipSync(jsonLines(many)) }))
    assert.ok(Math.abs(stream.shares[0].tokens / sum(many.map(({ length }) => length + 2)) - 1) < 0.05)
  })

  it('has a bounded number of sections, which skip little of compressed files', () => {
    const filesOf = (access: 'bytes' | 'compressed') =>
      Array.from({ length: 1_024 }, (_, i) => ({ path: `${i}`, bytes: 3e8, access }))
    const layout = { seed: 1, shards: 8 }
    assert.equal(sectionsOf({ files: filesOf('bytes'), growth: 1, grain: 1 }, layout).flat(2).length, 2 ** 15)
    const sections = sectionsOf(
      { files: filesOf('compressed'), growth: 2.6, grain: 1, address: 'hf://a/b' },
      layout,
    ).flat(2)
    assert.ok(sections.every(({ from, to }) => from <= to - from))
  })

  it('skips the damaged part of a file', async () => {
    const whole = gzipSync(jsonLines(documents('late', 9_000)))
    const folder = write({ 'a.jsonl': jsonLines(texts), 'b.json.gz': whole.subarray(0, whole.length / 2) })
    const stream = await openStream(folder, { shards: 1, blockTokens: 2 ** 14 })
    const before = new Set(namesIn(stream.textOf(await stream.blocksOf(0))))
    assert.match(stream.damage[0], /b\.json\.gz is not a complete gzip file/)
    assert.ok(names.every((name) => before.has(name)) && !before.has('<late 8999>'))
  })

  it('names the column if no document has the one that is asked for', async () => {
    const folder = write({ 'a.jsonl': jsonLines(texts).replaceAll('"text"', '"txt"') })
    await assert.rejects(openStream(folder), { remedy: /--column or run\.data\.column: txt$/ })
  })
})

describe('Files of token ids', () => {
  const write = datasetFolder()
  const tokenizer = gpt2()
  const ids = Array.from({ length: 60_000 }, (_, i) =>
    i % 500 === 499 ? 50_256 : (i * i) % (i % 3 === 0 ? 50_000 : 300),
  )
  const bytesOf = (...arrays: ArrayBufferView[]) =>
    Buffer.concat(arrays.map(({ buffer }) => new Uint8Array(buffer)))
  const llmc = (magic: number, version: number) =>
    Int32Array.from({ length: 256 }, (_, i) => [magic, version, ids.length][i] ?? 0)
  const npy = (type: string, values: ArrayBufferView) => {
    const header = `${`{'descr': '${type}', 'fortran_order': False, 'shape': (600, 100), }`.padEnd(117)}\n`
    return Buffer.concat([Buffer.from(`\x93NUMPY\x01\x00\x76\x00${header}`, 'latin1'), bytesOf(values)])
  }
  const rows = Array.from({ length: 600 }, (_, i) => ids.slice(100 * i, 100 * i + 100))
  const list = (name: string) =>
    [
      { name, repetition_type: 'OPTIONAL', converted_type: 'LIST', num_children: 1 },
      { name: 'list', repetition_type: 'REPEATED', num_children: 1 },
      { name: 'element', repetition_type: 'OPTIONAL', type: 'INT32' },
    ] as const
  const parquet = parquetWriteBuffer({
    columnData: [
      { name: 'input_ids', data: rows.map((row) => [...row, 0, 0]) },
      { name: 'attention_mask', data: rows.map((row) => [...row.map(() => 1), 0, 0]) },
    ],
    schema: [{ name: 'root', num_children: 2 }, ...list('input_ids'), ...list('attention_mask')],
  })

  const datasets = {
    'nanoGPT, beside its script': {
      'train.bin': bytesOf(Uint16Array.from(ids)),
      'prepare.py': 'import tiktoken',
    },
    'llm.c for GPT-2': { 'fineweb_train_000001.bin': bytesOf(llmc(20240520, 1), Uint16Array.from(ids)) },
    'llm.c for Llama 3': { 'fineweb_train_000001.bin': bytesOf(llmc(20240801, 7), Uint32Array.from(ids)) },
    'int32 without a header': { 'web_text_document.bin': bytesOf(Int32Array.from(ids)) },
    'NumPy with uint16': { 'a.npy': npy('<u2', Uint16Array.from(ids)) },
    'NumPy with int64': { 'a.npy': npy('<i8', BigInt64Array.from(ids, BigInt)) },
    'Parquet with padded input_ids': { 'a.parquet': new Uint8Array(parquet) },
  }
  for (const [what, files] of Object.entries(datasets))
    it(`are read as they are: ${what}`, async () => {
      assert.deepEqual(await (await openStream(write(files), { tokenizer })).allTokens(), ids)
    })

  it('are validated on the file that is named for it', async () => {
    const folder = write({
      'train.bin': bytesOf(Uint16Array.from(ids)),
      'val.bin': bytesOf(new Uint16Array(3_000).fill(70)),
    })
    const { heldOut, list: listed } = await openStream(folder, { tokenizer, heldOut: 0.05 })
    assert.deepEqual([new Set(heldOut), listed.sources[0].files.length], [new Set([70]), 1])
  })

  it('are left out beside a text that is as large', async () => {
    const folder = write({ 'input.txt': texts.join('\n'), 'train.bin': bytesOf(Uint16Array.from(ids)) })
    assert.equal((await openStream(folder)).list.sources[0].files[0].path, 'input.txt')
  })

  it('are refused if the tokenizer lacks their ids', async () => {
    await assert.rejects(openStream(write(datasets['nanoGPT, beside its script'])), {
      message: /train\.bin has the token id \d+, but the run's tokenizer has only 256 tokens/,
      remedy: /set run\.data\.tokenizer/,
    })
  })

  it('are refused if they hold other numbers', async () => {
    await assert.rejects(openStream(write({ 'a.npy': npy('<f4', Float32Array.from(ids)) })), {
      message: /not one of token ids/,
    })
  })
})

describe('A dataset', () => {
  it('is streamed if its decompressed text is too large for memory', () => {
    const of = (name: string, megabytes: number) => isTooLarge([{ name, bytes: megabytes * 1e6 }])
    assert.deepEqual([of('a.txt', 900), of('a.txt', 1100)], [false, true])
    assert.deepEqual([of('a.parquet', 500), of('a.parquet', 600), of('a.json.gz', 600)], [false, true, true])
  })
})

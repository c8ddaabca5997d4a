// Corpora of which a peer reads only the shards it needs: which parts of which files, and the tokens they give.
import assert from 'node:assert/strict'
import { gzipSync } from 'node:zlib'
import { isTooLarge } from '../../src/data/corpus.js'
import type { CorpusSource } from '../../src/data/corpus-source.js'
import type { DataFile } from '../../src/data/data-file.js'
import { documentsOf } from '../../src/data/formats/documents.js'
import { documentsIn, partOf } from '../../src/data/partitions.js'
import { openSharded, type ShardedOptions } from '../../src/data/sharded-corpus.js'
import { byteTokenizer } from '../../src/data/tokenizers/byte.js'
import { gpt2 } from '../../src/data/tokenizers/gpt2.js'
import { parquetOf } from './files.js'

/** A file in memory that counts what is read of it. */
class MadeFile implements DataFile {
  readonly bytes: number
  bytesRead = 0
  readonly #content: Uint8Array

  constructor(
    readonly name: string,
    content: string | Uint8Array,
  ) {
    this.#content = Buffer.from(content)
    this.bytes = this.#content.length
  }

  readonly read = async (start: number, end: number): Promise<Uint8Array> => {
    this.bytesRead += end - start
    return this.#content.subarray(start, end)
  }
}

const geese = (from: number, to: number) =>
  Array.from({ length: to - from }, (_, i) => ({ text: `goose ${from + i}` }))
const lines = (from: number, to: number): string =>
  geese(from, to)
    .map((goose) => `${JSON.stringify(goose)}\n`)
    .join('')

const textIn = async (files: readonly DataFile[], index: number, parts: number): Promise<string> => {
  const pieces: Uint8Array[] = []
  for await (const { bytes } of documentsIn(
    await partOf(files, index, parts, 'text'),
    { column: 'text' },
    documentsOf,
  ))
    pieces.push(bytes)
  return Buffer.concat(pieces).toString()
}

describe('The parts of a corpus', () => {
  const whole = Array.from({ length: 90 }, (_, i) => `goose ${i}\n\n`).join('')
  const rows = (from: number, to: number) =>
    parquetOf({ text: Array.from({ length: to - from }, (_, i) => `goose ${from + i}`) }, 7)
  const sources: Readonly<Record<string, readonly DataFile[]>> = {
    'more files than parts': [0, 1, 2, 3, 4, 5].map(
      (i) => new MadeFile(`${i}.jsonl`, lines(15 * i, 15 * (i + 1))),
    ),
    'two files of lines': [new MadeFile('a.jsonl', lines(0, 50)), new MadeFile('b.jsonl', lines(50, 90))],
    'a file that is one list': [new MadeFile('a.json', JSON.stringify(geese(0, 90)))],
    'two files of rows': [new MadeFile('a.parquet', rows(0, 50)), new MadeFile('b.parquet', rows(50, 90))],
  }
  for (const [what, files] of Object.entries(sources))
    it(`cover everything exactly once: ${what}`, async () => {
      const parts = await Promise.all([0, 1, 2, 3, 4].map((index) => textIn(files, index, 5)))
      assert.equal(parts.join(''), whole)
      assert(parts.every(({ length }) => length > 0))
    })

  it('are dealt out piece by piece if there are too few compressed files, each piece exactly once', async () => {
    const files = [new MadeFile('a.jsonl.gz', gzipSync(lines(0, 60))), new MadeFile('b.jsonl', lines(60, 90))]
    const parts = await Promise.all([0, 1, 2, 3, 4].map((index) => textIn(files, index, 5)))
    const names = (text: string) => text.split('\n\n').filter((goose) => goose !== '')
    assert.deepEqual(parts.flatMap(names).sort(), names(whole).sort())
    assert(
      parts.every((part) => names(part).length >= 12),
      'those of the packed file alone',
    )
  })

  it('of a long compressed text are groups of its lines', async () => {
    const text = Array.from({ length: 30_000 }, (_, i) => `goose ${i}\n`).join('')
    const files = [new MadeFile('a.txt.gz', gzipSync(text))]
    const parts = await Promise.all([0, 1].map((index) => textIn(files, index, 2)))
    assert.deepEqual(parts.join('').split('\n').sort(), text.split('\n').sort())
    assert(parts.every(({ length }) => length > text.length / 3))
  })
})

describe('A corpus', () => {
  it('is read by shards if its decompressed text is too large for memory', () => {
    const of = (name: string, megabytes: number) => isTooLarge([{ name, bytes: megabytes * 1e6 }])
    assert.deepEqual([of('a.txt', 900), of('a.txt', 1100)], [false, true])
    assert.deepEqual([of('a.parquet', 500), of('a.parquet', 600), of('a.json.gz', 600)], [false, true, true])
  })
})

describe('A corpus that is read by shards', () => {
  const files = Array.from(
    { length: 5 },
    (_, i) => new MadeFile(`${i}.jsonl`, lines(1000 * i, 1000 * (i + 1))),
  )
  const source: CorpusSource = {
    train: files,
    heldOut: [],
    revision: null,
    leftOut: [],
    documents: documentsOf,
  }
  const warnings: string[] = []
  const options: ShardedOptions = {
    tokens: 4000,
    heldOut: 0.05,
    shards: 4,
    column: 'text',
    warn: (message) => warnings.push(message),
  }

  it('reads a shard when it is needed, and no other file for it', async () => {
    const { tokens, ensureShard } = await openSharded(source, byteTokenizer, options)
    const shard = (index: number) =>
      byteTokenizer.decode(tokens.train.subarray(1000 * index, 1000 * (index + 1)))
    const before = files.map(({ bytesRead }) => bytesRead)
    await Promise.all([ensureShard(1), ensureShard(1)])
    assert.deepEqual(
      files.map(({ bytesRead }, i) => bytesRead > before[i]),
      [false, true, false, false, false],
    )
    assert.match(shard(1), /^goose 1000\n\ngoose 1001\n\n/)
    assert.match(shard(0), /^\0+$/)
    // The part that is held out is the last one.
    assert.match(byteTokenizer.decode(tokens.heldOut), /^goose 4000\n\ngoose 4001\n\n/)
    assert.equal(tokens.heldOut.length, 200)
  })

  it('warns if a shard has too little text, and repeats it', async () => {
    const small = { ...source, train: files.map(({ name }) => new MadeFile(name, lines(0, 9))) }
    const { tokens, ensureShard } = await openSharded(small, byteTokenizer, options)
    await ensureShard(3)
    assert.match(warnings.at(-1) ?? '', /Shard 3 has only 81 of the 1000 tokens it needs/)
    assert.deepEqual(tokens.train.subarray(3000 + 81, 3000 + 162), tokens.train.subarray(3000, 3000 + 81))
  })

  it('ends documents the same way as a corpus that is read as a whole', async () => {
    const tokenizer = gpt2()
    const { tokens, ensureShard } = await openSharded(source, tokenizer, options)
    await ensureShard(0)
    assert.match(
      tokenizer.decode(tokens.train.subarray(0, 12)),
      /^goose 0<\|endoftext\|>goose 1<\|endoftext\|>/,
    )
  })

  it('is identified by how its files begin', async () => {
    const other = { ...source, train: [...files.slice(0, 4), new MadeFile('4.jsonl', lines(0, 1000))] }
    const [one, same, another] = await Promise.all(
      [source, source, other].map((from) => openSharded(from, byteTokenizer, options)),
    )
    assert.equal(one.content, same.content)
    assert.notEqual(one.content, another.content)
  })
})

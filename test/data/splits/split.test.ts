// The validation set: disjoint from the training part, spread, cut at boundaries, the same every time.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { UserError } from '../../../src/base/user-error.js'
import { builtinCorpus, type Corpus } from '../../../src/data/corpus/corpus.js'
import { CorpusStats } from '../../../src/data/corpus/stats.js'
import { dataManifest, manifestDifference } from '../../../src/data/manifest.js'
import { splitCorpus } from '../../../src/data/splits/split.js'
import { byteTokenizer as tokenizer } from '../../../src/data/tokenizers/byte.js'
import type { SplitInMemory } from '../../../src/protocol/ports/trainer.js'
import type { DataManifest } from '../../../src/protocol/swarmfile/genesis.js'
import { anyCharacter } from '../../support/characters.js'
import { wholeText } from '../files.js'

function corpusOf(documents: readonly string[]): Corpus {
  const texts = documents.map((document) => new TextEncoder().encode(document))
  const text = Buffer.concat(texts)
  const starts = texts.map((_, i) => texts.slice(0, i).reduce((sum, { length }) => sum + length, 0))
  return {
    text,
    documentStarts: starts,
    source: 'books/geese.txt',
    heldOut: null,
    revision: null,
    found: new CorpusStats(),
  }
}

/** A text whose every line names itself. */
const lines = (count: number): string =>
  Array.from({ length: count }, (_, i) => `line ${i} of the text\n`).join('')
const numbersOf = (tokens: Iterable<number>): number[] =>
  [...tokenizer.decode(tokens).matchAll(/line (\d+) of the text\n/g)].map(([, number]) => Number(number))

describe('The validation set', () => {
  const options = { heldOut: 0.05, shards: 4, context: 64 }
  const corpus = corpusOf([lines(20_000)])
  let split: SplitInMemory
  before(async () => {
    split = await splitCorpus(corpus, tokenizer, options)
  })

  it('is disjoint from the training part, and both together are the corpus', () => {
    const all = [...numbersOf(split.train), ...numbersOf(split.heldOut)]
    assert.equal(all.length, 20_000)
    assert.equal(new Set(all).size, 20_000)
    assert.equal(split.train.length + split.heldOut.length, corpus.text.length)
  })

  it('has the size asked for', () => {
    const share = split.heldOut.length / corpus.text.length
    assert(Math.abs(share - 0.05) < 0.005, `${share}`)
  })

  it('is spread over the whole corpus', () => {
    const tenths = new Set(numbersOf(split.heldOut).map((number) => Math.floor(number / 2000)))
    assert.equal(tenths.size, 10)
  })

  it('is the same every time', async () => {
    assert.deepEqual((await splitCorpus(corpus, tokenizer, options)).heldOut, split.heldOut)
  })

  it('reports progress while it is made', async () => {
    const shares: number[] = []
    await splitCorpus(corpus, tokenizer, options, (share) => shares.push(share))
    assert.deepEqual(
      shares,
      shares.toSorted((a, b) => a - b),
    )
    assert(shares.length > 5 && shares[0] < 0.2 && (shares.at(-1) ?? 0) > 0.9, shares.join(' '))
    assert(shares.every((share) => share <= 1))
  })

  it('is in shared memory, like the training part', () => {
    assert(split.train.buffer instanceof SharedArrayBuffer)
    assert(split.heldOut.buffer instanceof SharedArrayBuffer)
    assert.equal(split.vocabulary, 256)
  })

  it('consists of whole documents if they are short', async () => {
    const documents = Array.from({ length: 3000 }, (_, i) => `<${i}>\nA line.\nAnother line.\n</${i}>\n`)
    const { heldOut } = await splitCorpus(corpusOf(documents), tokenizer, options)
    const text = tokenizer.decode(heldOut)
    assert.match(text, /^<\d+>\n/)
    assert.equal(
      [...text.matchAll(/<(\d+)>\nA line\.\nAnother line\.\n<\/\1>\n/g)].map(([all]) => all).join(''),
      text,
    )
  })

  it('does not cut characters in two if there are no lines', async () => {
    const { train, heldOut } = await splitCorpus(corpusOf(['€'.repeat(50_000)]), tokenizer, options)
    assert(![train, heldOut].some((tokens) => tokenizer.decode(tokens).includes('\uFFFD')))
  })

  it('neither loses nor repeats anything, whatever the corpus and the share', async () => {
    const anything = fc.array(fc.string({ unit: anyCharacter, minLength: 1, maxLength: 200 }), {
      minLength: 5,
      maxLength: 60,
    })
    await fc.assert(
      fc.property(anything, fc.double({ min: 0.05, max: 0.5, noNaN: true }), async (documents, heldOut) => {
        const made = corpusOf([...documents, lines(40)])
        const parts = await splitCorpus(made, tokenizer, { heldOut, shards: 1, context: 4 })
        const sorted = (tokens: Iterable<number>): Uint8Array => Uint8Array.from(tokens).sort()
        assert.deepEqual(sorted([...parts.train, ...parts.heldOut]), sorted(wholeText(made.text)))
      }),
    )
  })

  it('is refused if the corpus is shorter than a sequence or too short for its shards', async () => {
    const short = corpusOf([lines(20)])
    const cut = (shards: number, context: number) => () =>
      splitCorpus(short, tokenizer, { heldOut: 0.1, shards, context })
    const says = (words: RegExp) => (error: unknown) =>
      error instanceof UserError && words.test(error.message)
    await assert.rejects(cut(1, 512), says(/geese\.txt is too short/))
    await assert.rejects(cut(40, 30), says(/40 shards/))
  })
})

describe('A data manifest', () => {
  const options = { heldOut: 0.05, shards: 1, context: 16 }
  const of = async (text: string, heldOut = 0.05) =>
    dataManifest(await splitCorpus(corpusOf([text]), tokenizer, { ...options, heldOut }), tokenizer)
  let run: DataManifest
  before(async () => {
    run = await of(lines(1000))
  })

  it('is equal for equal data', async () => {
    assert.deepEqual(await of(lines(1000)), run)
    assert.equal(manifestDifference(await of(lines(1000)), 'a.txt', run, 'b.txt'), null)
  })

  it('describes the differences', async () => {
    const other = manifestDifference(await of(lines(1001)), 'a.txt', run, 'builtin')
    assert.match(
      other!,
      /this peer's corpus is a\.txt, but the run trains on the built-in corpus: .* tokens here/,
    )
    const sameLength = manifestDifference(
      await of(lines(1000).replaceAll('text', 'test')),
      'a.txt',
      run,
      'file',
    )
    assert.match(sameLength!, /its founder's own dataset: same length, but different text/)
    assert.match(manifestDifference(await of(lines(1000), 0.1), 'a.txt', run, 'file')!, /are held out here/)
    assert.match(
      manifestDifference({ ...run, vocabulary: 512 }, 'a', run, 'b')!,
      /tokenizer has 512 tokens here/,
    )
  })

  it('of the built-in corpus needs no file', async () => {
    const corpus = builtinCorpus()
    const split = await splitCorpus(corpus, tokenizer, { heldOut: 0.05, shards: 8, context: 64 })
    assert.equal(dataManifest(split, tokenizer).trainTokens + split.heldOut.length, corpus.text.length)
  })
})

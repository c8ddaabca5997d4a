// What a stream holds out, and what it says about its sources.
import assert from 'node:assert/strict'
import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { overrideTokenizer } from '../../../src/data/tokenizers/tokenizer.js'
import { cacheFolder, datasetFolder, documents, jsonLines, namesIn, openStream } from './streams.js'

const heldOut = 0.05
const [web, news] = ['web', 'news'].map((kind) => documents(kind, 1_000))

describe("A stream's validation set", () => {
  const write = datasetFolder()
  const heldNames = ({ heldOut: tokens }: { heldOut: ArrayLike<number> }) =>
    namesIn(byteTokenizer.decode(Array.from(tokens)))

  it('belongs to its source, whatever the weights, the seed, the shards and the other sources are', async () => {
    const folder = write({ 'web.jsonl': jsonLines(web), 'news.jsonl': jsonLines(news) })
    const alone = await openStream(`${folder}/web.jsonl`, { heldOut })
    const mixed = await openStream(`${folder}/news.jsonl=9,${folder}/web.jsonl=1`, {
      heldOut,
      seed: 7,
      shards: 2,
    })
    assert.deepEqual(mixed.list.sources[1].heldOut, alone.list.sources[0].heldOut)
    assert.ok(heldNames(alone).length > 30)
    assert.deepEqual(
      heldNames(mixed).filter((name) => name.startsWith('<web')),
      heldNames(alone),
    )
  })

  it('is skipped by every source that has a copy of it, even if it comes from a validation file', async () => {
    const folder = write({
      'web/train.jsonl': jsonLines(web),
      'web/validation.jsonl': jsonLines([...web.slice(0, 50), ...news.slice(0, 50)]),
      'news/train.jsonl': jsonLines(news),
    })
    const stream = await openStream(`${folder}/news=1,${folder}/web=1`, { heldOut, shards: 1 })
    const [held, read] = [heldNames(stream), namesIn(stream.textOf(await stream.blocksOf(0)))]
    assert.ok(held.includes('<web 49>') && held.includes('<news 0>') && read.includes('<web 50>'))
    assert.deepEqual(
      held.filter((name) => read.includes(name)),
      [],
    )
  })

  for (const seed of [1, 2, 3])
    it(`has its size if a few equal books are all there is, and says that they repeat: seed ${seed}`, async () => {
      const books = Array<string>(20).fill('A long book.'.repeat(3_000))
      const stream = await openStream(write({ 'a.jsonl': jsonLines(books) }), { heldOut, seed })
      assert.ok(Math.abs(stream.shares[0].tokens / 720_000 - 1) < 0.15, `${stream.shares[0].tokens} tokens`)
      assert.ok(Math.abs(stream.heldOut.length / 36_000 - 1) < 0.15, `${stream.heldOut.length} held out`)
      assert.match(
        stream.found.warnings.join(),
        /so little distinct text that its validation set is trained on/,
      )
      assert.match(stream.textOf(await stream.blocksOf(0, 1)), /long book/)
    })
})

describe('A streamed source', () => {
  const write = datasetFolder()

  it('has the end token of plain text only where its file ends', async () => {
    const tokenizer = overrideTokenizer(byteTokenizer, { endOfText: 0 })
    const text = documents('line', 4_000).join('\n')
    const tokens = await (await openStream(write({ 'a.txt': text }), { tokenizer })).allTokens()
    assert.equal(byteTokenizer.decode(tokens), `${text}\0`)
  })

  it('gives no share and no tokens to a file that is skipped', async () => {
    const folder = write({
      'a.jsonl': jsonLines(web),
      'b.jsonl': jsonLines(news),
      'c.jsonl': jsonLines(web).replaceAll('"text"', '"txt"'),
    })
    const stream = await openStream(folder)
    const [{ tokens, parts }] = stream.shares
    assert.deepEqual(parts.map(({ name }) => name).sort(), ['a.jsonl', 'b.jsonl'])
    assert.ok(Math.abs(tokens / [...web, ...news].join('\n\n').length - 1) < 0.05, `${tokens} tokens`)
  })

  it('is unpacked again if its cache is deleted, and if it has been edited', async () => {
    const folder = write({ 'a.json.gz': gzipSync(jsonLines(web), { level: 0 }) })
    const stream = await openStream(folder)
    const before = await stream.allTokens()
    rmSync(cacheFolder, { recursive: true })
    assert.deepEqual(await stream.allTokens(), before)
    assert.equal(readdirSync(cacheFolder).length, 1)
    write({ 'a.json.gz': gzipSync(jsonLines(web).replace('<web 7>', '<WEB 7>'), { level: 0 }) })
    const edited = await openStream(join(folder, 'a.json.gz'))
    assert.match(byteTokenizer.decode(await edited.allTokens()), /<WEB 7>/)
  })
})

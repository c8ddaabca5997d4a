// A large text is tokenized once per machine, and all peers read the result.

import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { appendFile, readdir, readFile, rm, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { hash, peerId } from '../../../src/base/ids.js'
import { openSplit, openTokens } from '../../../src/base/node/token-file.js'
import type { Corpus } from '../../../src/data/corpus/corpus.js'
import { corpusSource, silentListener } from '../../../src/data/corpus/source.js'
import { CorpusStats } from '../../../src/data/corpus/stats.js'
import { maxBytesInMemory } from '../../../src/data/corpus/text-builder.js'
import { nameOfTokens } from '../../../src/data/manifest.js'
import { splitCorpus } from '../../../src/data/splits/split.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { cachedText } from '../../../src/peer/dataset/cached-text.js'
import { CorpusCopy, corpusFromMembers } from '../../../src/peer/dataset/fetched-corpus.js'
import { loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import type { BulkContent } from '../../../src/protocol/ports/mesh.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { fakeMesh } from '../fakes.js'
import { withFolder } from '../store/folders.js'

const run = runSchema.parse({ model: { preset: 'nano', context: 16 }, data: { heldOut: 0.05, shards: 2 } })
const line = (i: number): string => `Goose ${i} flew south, über den See.\n`

/** A little more than may be kept in memory, with a character that spans every boundary between pieces. */
function longText(): Buffer {
  const lines: string[] = []
  for (let bytes = 0, i = 0; bytes <= maxBytesInMemory; i++) bytes += lines[lines.push(line(i)) - 1].length
  return Buffer.from(lines.join(''))
}

describe('A large text', () => {
  const text = longText()

  it('has the same tokens as in memory, which are stored beside the runs and reused', () =>
    withFolder(async (folder) => {
      const [path, texts] = [join(folder, 'long.txt'), join(folder, '.texts')]
      await writeFile(path, text)
      let read = 0
      const listener = {
        ...silentListener,
        reading: () => {
          read += 1
        },
      }
      const load = () => loadDataset(run, path, listener, { texts })
      // Two peers that start at once: one reads the text, the other waits.
      const [first, second] = await Promise.all([load(), load()])
      const readOnce = read
      assert.deepEqual(second.manifest, first.manifest)
      const corpus: Corpus = {
        ...{
          text,
          documentStarts: [0],
          source: path,
          heldOut: null,
          holdsOutByHash: true,
          revision: null,
          found: new CorpusStats(),
        },
      }
      const wanted = await splitCorpus(corpus, byteTokenizer, { heldOut: 0.05, shards: 2, context: 16 })
      const { train, heldOut } = openSplit(first.tokens)
      assert.deepEqual([train.length, heldOut.length], [wanted.train.length, wanted.heldOut.length])
      assert.equal(first.manifest.content, nameOfTokens([wanted.train, wanted.heldOut]))
      assert.deepEqual(train.subarray(999_990, 1_000_010), wanted.train.slice(999_990, 1_000_010))
      await load()
      assert.equal(read, readOnce, 'the text was read again')
      await appendFile(path, line(0))
      assert.notEqual((await load()).manifest.content, first.manifest.content)
      assert.equal((await readdir(texts)).filter((name) => name.endsWith('.tokens')).length, 2)
    }))

  it('is read again for other columns', () =>
    withFolder(async (folder) => {
      const corpus = join(folder, 'a.csv')
      await writeFile(corpus, `text,colour,size\n${'A goose,grey,large\n'.repeat(40)}`)
      const contentFor = async (answerColumn: string) => {
        const data = { corpus, heldOut: 0.1, promptColumn: 'text', answerColumn }
        const options = { data, tokenizer: byteTokenizer, heldOut: 0.1, shards: 1, context: 16 }
        return (await cachedText(await corpusSource(data, silentListener), options, silentListener, folder))
          .content
      }
      assert.notEqual(await contentFor('colour'), await contentFor('size'))
    }))

  const small = Array.from({ length: 200 }, (_, i) => line(i)).join('')
  async function tokensIn(folder: string, listener = silentListener) {
    const data = { corpus: join(folder, 'a.txt'), heldOut: 0 }
    const options = { data, tokenizer: byteTokenizer, heldOut: 0, shards: 1, context: 16 }
    const source = await corpusSource(data, silentListener)
    return (await cachedText(source, options, listener, join(folder, '.texts'))).tokens.train
  }
  const textOf = (tokens: Awaited<ReturnType<typeof tokensIn>>) =>
    byteTokenizer.decode(openTokens(tokens).subarray(0, tokens.length))

  it('is read again after an edit that keeps its size and its time', () =>
    withFolder(async (folder) => {
      for (const content of [small, small.replace('Goose 7', '*******')]) {
        await writeFile(join(folder, 'a.txt'), content)
        await utimes(join(folder, 'a.txt'), 1e9, 1e9)
        assert.equal(textOf(await tokensIn(folder)), content)
      }
    }))

  it('outlasts the deletion of its cache, while it is made and afterwards', () =>
    withFolder(async (folder) => {
      await writeFile(join(folder, 'a.txt'), small)
      let calls = 0
      const tokenizing = () => calls++ === 0 && rmSync(join(folder, '.texts'), { recursive: true })
      const [made, found] = [
        await tokensIn(folder, { ...silentListener, tokenizing }),
        await tokensIn(folder),
      ]
      await rm(join(folder, '.texts'), { recursive: true })
      assert.ok(calls > 1)
      for (const tokens of [made, found]) assert.equal(textOf(structuredClone(tokens)), small)
    }))

  it('is sent to members piece by piece, and they store it in a file as well', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'long.txt')
      await writeFile(path, text)
      const dataset = await loadDataset(run, path, silentListener, { texts: join(folder, '.texts') })
      const given = new CorpusCopy(dataset, 2).bytes() as BulkContent
      assert.equal(given.bytes, 2 * (dataset.tokens.train.length + dataset.tokens.heldOut.length))
      let fetched = 0
      const mesh = fakeMesh({
        peers: () => [peerId('id-anser')],
        fetchFile: async (_name, _donors, expected, to) => {
          fetched += 1
          assert.equal(expected, hash(dataset.manifest.content))
          await writeFile(to, '')
          for (let at = 0; at < given.bytes; at += 2 ** 20)
            await appendFile(to, await given.read(at, Math.min(given.bytes, at + 2 ** 20)))
        },
      })
      const paths = { corpus: join(folder, 'corpus.tokens'), tokenizer: '' }
      const reporter = { report: () => {}, note: () => {}, warn: () => {} }
      const stop = new AbortController().signal
      const wanted = { mesh, manifest: dataset.manifest, paths, reporter, stop }
      const tokens = await corpusFromMembers(wanted)
      const [here, there] = [tokens, dataset.tokens].map(({ heldOut }) => openTokens(heldOut))
      assert.deepEqual(here.subarray(0, 1_000), there.subarray(0, 1_000))
      assert.equal((await readFile(paths.corpus)).length, given.bytes)
      await corpusFromMembers(wanted)
      assert.equal(fetched, 1, 'what was already in the folder should not be fetched again')
    }))
})

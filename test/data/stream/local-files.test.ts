// A stream reads only the local files that its founder has listed.
import assert from 'node:assert/strict'
import { chmodSync, cpSync, mkdirSync, renameSync, rmSync, utimesSync } from 'node:fs'
import { join, relative } from 'node:path'
import { corpusSource, silentListener } from '../../../src/data/corpus/source.js'
import { Outage } from '../../../src/data/data-error.js'
import type { ListedFile } from '../../../src/data/stream/file-list.js'
import { compareCopy, digestsOf, localFiles, pathOf, timesOf } from '../../../src/data/stream/local-files.js'
import { xlsxOf, zipOf } from '../documents/written.js'
import { datasetFolder, documents, jsonLines } from './streams.js'

const text = jsonLines(documents('web', 2_000))
/** The edit is neither in the first piece of a sample nor in the last. */
const edited = text.replace('<web 700>', '<WEB 700>')
const small = { bytes: 1_000, pieces: 4 }

async function listed(corpus: string, limits?: typeof small) {
  const { train } = await corpusSource({ corpus, mayStream: true }, silentListener)
  const digests = await digestsOf(train, limits)
  const files = train.map((file, i): ListedFile => {
    const { bytes, member, sheet } = file
    return {
      path: relative(corpus, pathOf(file)),
      bytes,
      indexBytes: file.index?.bytes,
      member,
      sheet,
      access: 'bytes',
      digest: digests[i],
    }
  })
  const copy = { times: timesOf(train), newData: 'add --new-data' }
  const compare = (other = corpus) => compareCopy({ files }, other, copy)
  return { files, digests, copy, compare, open: localFiles(corpus, copy) }
}

const outage = (message: RegExp) => (error: Error) => error instanceof Outage && message.test(error.message)

describe('The local files of a stream', () => {
  const write = datasetFolder()
  /** Gives the file the same modification time, whenever it is written. */
  const put = (name: string, content: string | Uint8Array, seconds = 1e9) => {
    const path = join(write({ [name]: content }), name)
    utimesSync(path, seconds, seconds)
    return path
  }

  for (const [how, content] of Object.entries({ edited, shortened: text.slice(0, -9), grown: text + text }))
    it(`cannot be read while one is ${how}, although it keeps its time`, async () => {
      const { files, open, compare } = await listed(put('a.jsonl', text))
      const file = await open(files[0])
      put('a.jsonl', content)
      for (const attempt of [() => file.read(0, 9), () => open(files[0]), compare])
        await assert.rejects(attempt, outage(/a\.jsonl differs/))
      put('a.jsonl', text, 2e9)
      assert.equal(Buffer.from(await file.read(0, file.bytes)).toString(), text)
    })

  it('may be touched, or get other permissions', async () => {
    const path = put('a.jsonl', text)
    const { files, open, compare } = await listed(path)
    const file = await open(files[0])
    utimesSync(path, 2e9, 2e9)
    chmodSync(path, 0o400)
    assert.equal(Buffer.from(await file.read(0, 9)).toString(), text.slice(0, 9))
    assert.equal(await compare(), 'same')
  })

  it('are waited for if they are missing, unless the path has another dataset', async () => {
    const folder = join(write({ 'd/a.jsonl': text, 'd/b.jsonl': edited, 'e/c.jsonl': text }), 'd')
    const { files, open, compare } = await listed(folder)
    const file = await open(files[0])
    renameSync(file.name, join(write(), 'aside'))
    await assert.rejects(file.read(0, 9), outage(/a\.jsonl is missing/))
    assert.equal(await compare(), 'incomplete')
    renameSync(join(write(), 'aside'), file.name)
    assert.equal((await file.read(0, 9)).length, 9)
    for (const other of ['e', 'e/c.jsonl']) assert.equal(await compare(join(write(), other)), 'other')
    rmSync(folder, { recursive: true })
    assert.equal(await compare(), 'incomplete')
    mkdirSync(folder)
    assert.equal(await compare(), 'incomplete')
  })

  const sheet = (cell: string) =>
    ['text', cell].map((one) => `<row><c t="str"><v>${one}</v></c></row>`).join('')
  for (const [name, holding] of Object.entries({
    'a.zip': (word: string) => zipOf({ 'a.txt': `One ${word}.`, 'b.txt': 'Two ducks.' }),
    'a.xlsx': (word: string) => xlsxOf({ train: sheet(word), test: sheet('duck') }),
  }))
    it(`include what ${name} holds`, async () => {
      const original = holding('goose')
      const { files, digests, open, compare } = await listed(put(name, original))
      assert.equal(new Set(digests).size, files.length)
      const file = await open(files[0])
      put(name, holding('moose'))
      for (const attempt of [() => file.read(0, 4), () => open(files[0]), compare])
        await assert.rejects(attempt, outage(/differs/))
      put(name, original)
      assert.equal((await file.read(0, file.bytes)).length, file.bytes)
    })

  it('include the index of a token file', async () => {
    const index = put('a.idx', 'one index')
    const ids = Uint16Array.from({ length: 9_000 }, (_, i) => i)
    const { files, open, compare } = await listed(put('a.bin', new Uint8Array(ids.buffer)))
    const file = await open(files[0])
    put('a.idx', 'new index')
    for (const attempt of [() => file.index!.read(0, 9), compare])
      await assert.rejects(attempt, outage(/a\.idx differs/))
    rmSync(index)
    await assert.rejects(open(files[0]), outage(/a\.idx is missing/))
  })

  it('are only sampled if they are large, and have the same digests in any copy', async () => {
    const folder = join(write({ 'd/a.jsonl': text, 'd/b.jsonl': text + text }), 'd')
    const { train } = await corpusSource({ corpus: folder }, silentListener)
    let bytes = 0
    const counted = train.map((file) => ({
      ...file,
      read: (start: number, end: number) => {
        bytes += end - start
        return file.read(start, end)
      },
    }))
    const digests = await digestsOf(counted, small)
    assert.equal(bytes, 5 * 2 ** 12)
    const { compare } = await listed(folder, small)
    cpSync(folder, `${folder}2`, { recursive: true })
    assert.deepEqual((await listed(`${folder}2`, small)).digests, digests)
    assert.equal(await compare(`${folder}2`), 'same')
    write({ 'd2/a.jsonl': text.replace('<web 1999>', '<WEB 1999>') })
    await assert.rejects(compare(`${folder}2`), outage(/a\.jsonl differs/))
  })

  it('show an edit between the samples by their time, until that is put back or forgotten', async () => {
    const path = put('a.jsonl', text)
    const { files, open, copy, compare } = await listed(path, { ...small, pieces: 2 })
    const file = await open(files[0])
    put('a.jsonl', edited, 2e9)
    for (const attempt of [() => file.read(0, 9), compare])
      await assert.rejects(attempt, outage(/a\.jsonl has a new modification time/))
    assert.equal(await compareCopy({ files }, path, { ...copy, times: {} }), 'same')
    put('a.jsonl', text)
    assert.equal((await file.read(0, 9)).length, 9)
  })
})

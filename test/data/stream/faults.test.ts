// What a stream makes of damaged files, of old encodings, and of passing errors.

import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { gzipSync } from 'node:zlib'
import { UserError } from '../../../src/base/user-error.js'
import { type DataFile, localFile } from '../../../src/data/corpus/data-file.js'
import { documentReader } from '../../../src/data/corpus/source.js'
import { isDamage, Outage } from '../../../src/data/data-error.js'
import { decompressed, streamOf } from '../../../src/data/formats/bytes.js'
import { wholeFile } from '../../../src/data/formats/file-part.js'
import { pieceReader } from '../../../src/data/stream/file-pieces.js'
import { type Unpacked, unpacked } from '../../../src/data/stream/unpacked.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { pieceCache } from '../../../src/peer/dataset/stream/piece-cache.js'
import { waitForLock } from '../../../src/peer/store/folder-lock.js'
import { parquetOf } from '../files.js'
import { datasetFolder, documents, jsonLines, namesIn, openStream } from './streams.js'

const texts = documents('web', 4_000)
const names = namesIn(texts.join(''))
const read = pieceReader({
  tokenizer: byteTokenizer,
  reading: { column: 'text' },
  documents: documentReader({}, byteTokenizer),
})
const cacheIn = (folder: string) => pieceCache(join(folder, '.texts'), {}, byteTokenizer)
const unpack = (folder: string, file: DataFile, progress = (_: number) => {}) =>
  unpacked(file, read, cacheIn(folder), progress)

async function namesOf({ piecesOf }: Pick<Unpacked, 'piecesOf'>): Promise<string[]> {
  const pieces: Uint8Array[] = []
  for await (const { bytes } of piecesOf(wholeFile)) pieces.push(bytes)
  return namesIn(Buffer.concat(pieces).toString())
}

describe('A damaged file in a stream', () => {
  const write = datasetFolder()

  for (const [name, lineOf, apart] of [
    ['a.jsonl.gz', (text: string) => JSON.stringify({ text }), 100],
    ['a.txt.gz', String, 3_000],
  ] as const)
    it(`loses only the lines around each fault, and is read once: ${name}`, async () => {
      const all = texts.map((text) => text.padEnd(1_000, ' ok'))
      const lines = all.map((text, i) => (i % apart === 50 ? '\0' : lineOf(text)))
      const folder = write({ [name]: gzipSync(lines.join('\n'), { level: 1 }) })
      const file = await localFile(join(folder, name))
      let bytes = 0
      const counting: DataFile['read'] = (start, end) => {
        bytes += end - start
        return file.read(start, end)
      }
      const cached = await unpack(folder, { ...file, read: counting })
      const found = await namesOf(cached)
      assert.match(cached.damage!.message, /has a zero/)
      assert.equal(new Set(found).size, found.length)
      assert.ok(found.length > 0.6 * all.length && found.includes('<web 3990>'), `${found.length}`)
      assert.equal(bytes, file.bytes)
    })

  it('gives the same text to a slow reader as to a quick one, if it is cut short', async () => {
    const packed = gzipSync(jsonLines(texts))
    const lengthAt = async (pause: () => Promise<unknown>) => {
      let length = 0
      await assert.rejects(async () => {
        for await (const piece of decompressed('a.gz', streamOf(packed.subarray(0, -8)), 2 ** 12)) {
          length += piece.length
          await pause()
        }
      }, /not a complete gzip file/)
      return length
    }
    const slowly = async () => {
      for (let turn = 0; turn < 200; turn++) await setImmediate()
    }
    for (const pause of [async () => {}, slowly]) assert.equal(await lengthAt(pause), jsonLines(texts).length)
  })

  it('is one whose content is at fault, and not one that this machine fails at', () => {
    const kinds = ['data', 'engine', 'storage'] as const
    assert.deepEqual(
      kinds.filter((kind) => isDamage(new UserError(kind, 'it failed', 'try again'))),
      ['data'],
    )
  })
})

describe('A streamed text in an old encoding', () => {
  const write = datasetFolder()

  it('is never entered at its bytes, where its pieces would differ from those that are held out', async () => {
    const textOf = (count: number) => Buffer.from(texts.slice(0, count).join(' café crème\n'), 'latin1')
    const { list } = await openStream(write({ 'long.txt': textOf(4_000), 'short.txt': textOf(5) }))
    assert.deepEqual(
      list.sources[0].files.map(({ access }) => access),
      ['unpacked', 'whole'],
    )
  })
})

describe('The cache of unpacked files', () => {
  const write = datasetFolder()
  const rows = texts.map((text) => `${text} ${createHash('sha512').update(text).digest('hex')}`)
  const files = { 'a.parquet': parquetOf({ text: rows }, 1_000), 'a.csv': `text\n${rows.join('\n')}\n` }

  for (const name of Object.keys(files))
    it(`keeps nothing of a reading that was stopped or failed: ${name}`, async () => {
      const folder = write(files)
      const file = { ...(await localFile(join(folder, name))), isOptional: true }
      const stop = AbortSignal.abort()
      const stopped = unpack(folder, file, (share) => share > 0.6 && stop.throwIfAborted())
      await assert.rejects(stopped, (error) => error === stop.reason)
      const failing: DataFile['read'] = (start, end) =>
        start === 0 ? file.read(start, end) : Promise.reject(new UserError('data', 'the disk failed', 'wait'))
      await assert.rejects(unpack(folder, { ...file, read: failing }), Outage)
      assert.deepEqual(readdirSync(join(folder, '.texts')), [])
      const shares: number[] = []
      assert.deepEqual(await namesOf(await unpack(folder, file, (share) => shares.push(share))), names)
      assert.equal(shares.at(-1), 1)
    })

  it('is made again when it is deleted, and is an outage while it cannot be', async () => {
    const folder = write(files)
    const [cached, place] = [
      await unpack(folder, await localFile(join(folder, 'a.csv'))),
      join(folder, '.texts'),
    ]
    rmSync(place, { recursive: true })
    writeFileSync(place, '')
    await assert.rejects(namesOf(cached), Outage)
    rmSync(place)
    assert.deepEqual(await namesOf(cached), names)
  })

  it('has a lock that is not released by whoever held it before it was deleted', async () => {
    const folder = write()
    const first = await waitForLock(join(folder, 'lock'))
    rmSync(join(folder, 'lock'))
    const second = await waitForLock(join(folder, 'lock'))
    await first()
    assert.deepEqual(readdirSync(folder), ['lock'])
    await second()
  })

  it('tells of a document that gives no text', async () => {
    const folder = write({ 'a.csv': files['a.csv'], 'b.pdf': `%PDF-1.4\n${'0'.repeat(2_000)}` })
    const { found } = await openStream(folder)
    assert.deepEqual(
      found.skipped.map(({ path, inPart }) => [path, inPart]),
      [[join(folder, 'b.pdf'), undefined]],
    )
  })
})

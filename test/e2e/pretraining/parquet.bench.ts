// Streams 100 Parquet files with row groups of 100 MB and a page index from a hub on loopback.
// SKEIN_MAIN_CORPUS names the text whose sentences they are made of.
import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, fstatSync, openSync, readFileSync, readSync, renameSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ParquetWriter, schemaFromColumnData } from 'hyparquet-writer'
import { fileWriter } from 'hyparquet-writer/src/node.js'
import { hash32 } from '../../../src/base/random.js'
import { withFiles } from '../../data/files.js'
import { gitHash, HubServer } from '../../data/hub/hub-server.js'
import type { Reading } from './parquet-reader.js'

const [files, groups, groupRows, rowBytes] = [100, 5, 25_000, 4_000]

/** Writes the file, unless an earlier run has left it in the temporary folder. */
function parquetFrom(text: string): string {
  const path = join(tmpdir(), `skein-bench-${gitHash(text).slice(0, 12)}.parquet`)
  if (existsSync(path)) return path
  const sentences = text.split(/(?<=[.!?])\s+/).filter(({ length }) => length > 10 && length < 400)
  const documentOf = (group: number, row: number) => {
    let document = `[${group}-${row}]`
    while (document.length < rowBytes)
      document += ` ${sentences[hash32(group, row, document.length) % sentences.length]}`
    return document
  }
  const writer = new ParquetWriter({
    writer: fileWriter(`${path}.part`),
    schema: schemaFromColumnData({ columnData: [{ name: 'text', data: [], type: 'STRING' }] }),
  })
  for (let group = 0; group < groups; group++) {
    const data = Array.from({ length: groupRows }, (_, row) => documentOf(group, row))
    // pyarrow ends a page only after a batch of 1,024 rows.
    writer.write({
      columnData: [{ name: 'text', data, encoding: 'PLAIN' }],
      rowGroupSize: groupRows,
      pageSize: 1_024 * rowBytes,
    })
  }
  writer.finish()
  renameSync(`${path}.part`, path)
  return path
}

const megabytes = (bytes: number) => `${Math.round(bytes / 1e6)} MB`
const say = (text: string) => console.log(`      ${text}`)

describe('Parquet with large row groups', () => {
  it('costs at most 250 MB of downloads before the first step, and 600 MB of memory', async () => {
    const corpus = process.env.SKEIN_MAIN_CORPUS ?? assert.fail('set SKEIN_MAIN_CORPUS to a text file')
    const file = openSync(parquetFrom(readFileSync(corpus, 'utf8')), 'r')
    const read = (start: number, end: number) => {
      const bytes = Buffer.alloc(end - start)
      return bytes.subarray(0, readSync(file, bytes, 0, bytes.length, start))
    }
    const names = Array.from(
      { length: files },
      (_, i) => `data/train-${`${i}`.padStart(5, '0')}-of-00100.parquet`,
    )
    const generated = new Map(names.map((name) => [name, { bytes: fstatSync(file).size, read }]))
    const hub = new HubServer({
      name: 'geese/web',
      revisions: { main: 'ab'.repeat(20) },
      files: {},
      generated,
    })
    const endpoint = await hub.open()
    await withFiles({}, async (folder) => {
      const reader = fork(new URL('parquet-reader.js', import.meta.url), ['hf://geese/web'], {
        cwd: folder,
        env: { ...process.env, HF_ENDPOINT: endpoint, XDG_CACHE_HOME: folder },
      })
      const seen: (Reading & { sent: number })[] = []
      reader.on('message', (reading: Reading) => {
        const { blocks, validationTokens, memory } = reading
        seen.push({ ...reading, sent: hub.sent })
        if (blocks === 1) say(`${validationTokens} validation tokens`)
        say(
          `until block ${blocks}: ${megabytes(hub.sent)} in ${hub.requests} requests, and ${megabytes(memory)} of memory`,
        )
      })
      assert.deepEqual(await once(reader, 'close'), [0, null])
      assert.ok(seen[0].sent <= 250e6 && seen[1].memory <= 600e6)
    }).finally(async () => {
      await hub.close()
      closeSync(file)
    })
  })
})

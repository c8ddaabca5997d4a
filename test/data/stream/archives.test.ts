// The files of archives and the sheets of workbooks are streamed like any others.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { localFile } from '../../../src/data/corpus/data-file.js'
import { filesIn } from '../../../src/data/documents/read.js'
import { compareCopy } from '../../../src/data/stream/local-files.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { xlsxOf, zipOf } from '../documents/written.js'
import { datasetFolder, documents, jsonLines, namesIn, openStream } from './streams.js'

const sheetOf = (texts: readonly string[]) =>
  ['text', ...texts].map((text) => `<row><c t="str"><v>${text.replace('<', '&lt;')}</v></c></row>`).join('')

describe('A streamed archive', () => {
  const write = datasetFolder()
  const [large, small, rows] = [documents('web', 4_000), documents('note', 30), documents('row', 30)]
  const book = xlsxOf({ train: sheetOf(rows), test: sheetOf(documents('test', 5)) })
  const archive = zipOf({ './web/a.jsonl': jsonLines(large), 'b.txt': small.join('\n') })
  const namesRead = async (corpus: string) => {
    const { allTokens, list, damage } = await openStream(corpus)
    assert.equal(await compareCopy(list.sources[0], corpus, { times: {}, newData: '' }), 'same')
    assert.deepEqual(damage, [])
    return namesIn(byteTokenizer.decode(await allTokens())).sort()
  }

  it('gives each document once, alone or in a folder', async () => {
    const folder = write({ 'a.zip': archive })
    for (const corpus of [folder, join(folder, 'a.zip')])
      assert.deepEqual(await namesRead(corpus), namesIn([...large, ...small].join()).sort())
  })

  it('gives only the sheet to train on, as a workbook does', async () => {
    const folder = write({ 'a.xlsx': book, 'a.zip': zipOf({ 'in/a.xlsx': book }) })
    for (const name of ['a.xlsx', 'a.zip'])
      assert.deepEqual(await namesRead(join(folder, name)), namesIn(rows.join()).sort())
  })

  it('is unpacked only as far as it is read, and once from front to back', async () => {
    const content = Buffer.from(Array.from({ length: 400_000 }, (_, i) => (i * i) % 99_991).join())
    const file = await localFile(join(write({ 'a.zip': zipOf({ 'a.txt': content }) }), 'a.zip'))
    let read = 0
    const counted = (start: number, end: number) => {
      read += end - start
      return file.read(start, end)
    }
    const [member] = await filesIn({ ...file, read: counted })
    assert.deepEqual(Buffer.from(await member.read(70_000, 70_100)), content.subarray(70_000, 70_100))
    assert.ok(read < file.bytes / 2, `${read} of ${file.bytes}`)
    for (let at = 70_100; at < member.bytes; at += 100_000) {
      const end = Math.min(member.bytes, at + 100_000)
      assert.ok(content.subarray(at, end).equals(await member.read(at, end)))
    }
    assert.ok(read < 1.2 * file.bytes, `${read} of ${file.bytes}`)
  })
})

import assert from 'node:assert/strict'
import { join } from 'node:path'
import { silentListener } from '../../src/data/corpus-source.js'
import { currentReaderVersion } from '../../src/data/reader-versions.js'
import { openTestSet, type Question } from '../../src/data/test-set.js'
import type { DataLayout } from '../../src/protocol/swarmfile/data-layout.js'
import { assistant, jsonLines, user } from './chat/marked.js'
import { xlsxOf } from './documents/written.js'
import { parquetOf, withFiles } from './files.js'

async function read(
  name: string,
  content: string | Uint8Array,
  named: DataLayout = {},
  trained: DataLayout = {},
) {
  const questions: Question[] = []
  await withFiles({ [name]: content }, async (folder) => {
    const testSet = await openTestSet(
      { corpus: join(folder, name), ...named },
      trained,
      currentReaderVersion,
      silentListener,
    )
    for await (const question of testSet.questions()) questions.push(question)
  })
  const asked = questions.map(
    ({ messages, expected, problem }) =>
      problem ?? `${messages.map(({ content }) => content).join('|')} -> ${expected?.content ?? '?'}`,
  )
  return { asked, cells: questions.map(({ cells }) => cells) }
}

const trained = { promptColumn: 'mail', answerColumn: 'kind' }
const sheet = ['id mail', '7 Hi']
  .map((row) => `<row>${row.replace(/(\w+) ?/g, '<c t="inlineStr"><is><t>$1</t></is></c>')}</row>`)
  .join('')

describe('A test set', () => {
  for (const [name, content] of Object.entries({
    'new.csv': 'Mails of May\n\nid;mail\r\n7;Hi\r\n',
    'new.jsonl': jsonLines({ id: '7', mail: 'Hi' }),
    'list.json': '[{"id": "7", "mail": "Hi"}]',
    'pandas.json': '{"id": {"0": "7"}, "mail": {"0": "Hi"}}',
    'new.parquet': parquetOf({ id: ['7'], mail: ['Hi'] }),
    'new.xlsx': xlsxOf({ mails: sheet }),
  }))
    it(`without answers is read from ${name} by the run's column, and keeps its cells`, async () =>
      assert.deepEqual(await read(name, content, {}, trained), {
        asked: ['Hi -> ?'],
        cells: [Object.entries({ id: '7', mail: 'Hi' })],
      }))

  it('needs no option for usual names, whatever the run was trained on', async () => {
    for (const [name, content, asked] of [
      ['a.csv', 'text\nHi, you\n', 'Hi, you -> ?'],
      ['a.csv', 'system,Question\nBe brief,Hi\n', 'Be brief|Hi -> ?'],
      ['a.csv', 'prompt,response\nHi,Ho\n', 'Hi -> Ho'],
      ['a.jsonl', jsonLines({ messages: [user('a'), assistant('b'), user('c')] }), 'a|b|c -> ?'],
    ])
      for (const layout of [{}, trained])
        assert.deepEqual((await read(name, content, {}, layout)).asked, [asked])
  })

  it('asks for each answer of a conversation', async () => {
    const messages = [user('a'), assistant('b'), user('c'), assistant('d')]
    assert.deepEqual((await read('a.jsonl', jsonLines({ messages }))).asked, ['a -> b', 'a|b|c -> d'])
  })

  it('keeps rows with empty cells, the order of its columns, and long ids', async () => {
    const { asked, cells } = await read('a.csv', 'mail,2026,kind\na,1,x\nb,2,\n,3,\n', trained)
    assert.deepEqual(asked, ['a -> x', 'b -> ?', 'the question is empty'])
    assert.deepEqual(
      cells[2]?.map(([name]) => name),
      ['mail', '2026', 'kind'],
    )
    const {
      cells: [row],
    } = await read('a.jsonl', '{"id": 1234567890123456789, "n": 1.5, "text": "{ 1234567890123456789"}')
    assert.deepEqual(
      row?.map(([, value]) => value),
      ['1234567890123456789', 1.5, '{ 1234567890123456789'],
    )
  })

  it('takes one column option, or a template', async () => {
    const table = 'a,b,kind\n1,2,x\n'
    assert.deepEqual((await read('a.csv', table, { promptColumn: 'b' }, trained)).asked, ['2 -> x'])
    assert.deepEqual((await read('a.csv', table, { promptColumn: '{{ a }}+{{ b }}' })).asked, ['1+2 -> ?'])
    assert.deepEqual((await read('a.csv', table, { column: 'b' })).asked, ['2 -> ?'])
    await assert.rejects(read('a.csv', 'x,y\n1,2\n', {}, trained), /has no column `mail`; it has x, y/)
  })
})

import assert from 'node:assert/strict'
import { join } from 'node:path'
import {
  columnFromArray,
  decimal,
  TimeUnit,
  tableFromColumns,
  tableToIPC,
  timestamp,
  utf8,
} from '@uwdata/flechette'
import { parquetWriteBuffer } from 'hyparquet-writer'
import { silentListener } from '../../../src/data/corpus/source.js'
import { openTestSet, type Question } from '../../../src/data/corpus/test-set.js'
import { exactJson } from '../../../src/data/formats/kept-cells.js'
import type { DataLayout } from '../../../src/protocol/swarmfile/data-layout.js'
import { assistant, jsonLines, user } from '../chat/marked.js'
import { xlsxOf } from '../documents/written.js'
import { parquetOf, withFiles } from '../files.js'

async function read(
  name: string,
  content: string | Uint8Array,
  named: DataLayout = {},
  trained: DataLayout = {},
) {
  const questions: Question[] = []
  await withFiles({ [name]: content }, async (folder) => {
    const testSet = await openTestSet({ corpus: join(folder, name), ...named }, trained, silentListener)
    for await (const question of testSet.questions()) questions.push(question)
  })
  const asked = questions.map(
    ({ messages, expected, problem }) =>
      problem ?? `${messages.map(({ content }) => content).join('|')} -> ${expected?.content ?? '?'}`,
  )
  const cells = questions.map((one) => one.cells)
  const json = cells.map((row = []) => exactJson(Object.fromEntries(row)))
  return { asked, cells, json, accepted: questions.map(({ accepted }) => accepted) }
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
    it(`without answers is read from ${name} by the run's column, and keeps its cells`, async () => {
      const { asked, json } = await read(name, content, {}, trained)
      assert.deepEqual([asked, json], [['Hi -> ?'], ['{"id":"7","mail":"Hi"}']])
    })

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
    const line =
      '{"id":1234567890123456789,"n":1.50,"meta":{"user":[12345678901234567891]},"text":"{ 1234567890123456789"}'
    assert.equal((await read('a.jsonl', line)).json[0], line)
    assert.deepEqual((await read('a.jsonl', '{"question": 1234567890123456789, "answer": 2.0}')).asked, [
      '1234567890123456789 -> 2',
    ])
  })

  it('keeps the values of a workbook that its formats round, but asks what it shows', async () => {
    const names = ['mail', 'sum', 'share', 'zip', 'day', 'error'].map(
      (name) => `<c t="inlineStr"><is><t>${name}</t></is></c>`,
    )
    const values = [
      [1, 1234.567],
      [1, 1234.567],
      [2, 0.256],
      [3, 123],
      [4, 45_000.5],
    ].map(([style, value]) => `<c s="${style}"><v>${value}</v></c>`)
    const formats = [0, 3, 9, 200, 16].map((id) => `<xf numFmtId="${id}"/>`).join('')
    const styles = `<numFmts><numFmt numFmtId="200" formatCode="00000"/></numFmts><cellXfs>${formats}</cellXfs>`
    const rows = `<row>${names.join('')}</row><row>${values.join('')}<c t="e"><v>#N/A</v></c></row>`
    const { asked, json } = await read(
      'a.xlsx',
      xlsxOf({ mails: rows }, [], { 'xl/styles': styles }),
      {},
      trained,
    )
    assert.deepEqual(asked, ['1,235 -> ?'])
    assert.deepEqual(Object.values(JSON.parse(json[0])).slice(1), [
      '1234.567',
      '0.256',
      '00123',
      '2023-03-15 12:00:00',
      '#N/A',
    ])
  })

  it('keeps the decimals and times of Parquet and Arrow', async () => {
    const values = { mail: ['Hi'], sum: [-123456789012345678901n], at: [1_700_000_000_000_001n] }
    const parquet = parquetWriteBuffer({
      columnData: Object.entries(values).map(([name, data]) => ({ name, data })),
      schema: [
        { name: 'root', num_children: 3 },
        { name: 'mail', type: 'BYTE_ARRAY', converted_type: 'UTF8' },
        {
          name: 'sum',
          type: 'FIXED_LEN_BYTE_ARRAY',
          type_length: 16,
          converted_type: 'DECIMAL',
          scale: 2,
          precision: 30,
        },
        { name: 'at', type: 'INT64', converted_type: 'TIMESTAMP_MICROS' },
      ],
    })
    const columns = {
      mail: columnFromArray(values.mail, utf8()),
      sum: columnFromArray(values.sum, decimal(30, 2)),
      at: columnFromArray(BigInt64Array.from(values.at), timestamp(TimeUnit.MICROSECOND, 'UTC')),
    }
    const arrow = tableToIPC(tableFromColumns(columns), {})!
    for (const [name, content] of Object.entries({ 'a.parquet': new Uint8Array(parquet), 'a.arrow': arrow }))
      assert.deepEqual(
        (await read(name, content, {}, trained)).json,
        ['{"mail":"Hi","sum":-1234567890123456789.01,"at":"2023-11-14T22:13:20.000001Z"}'],
        name,
      )
  })

  it('accepts each answer of a list', async () => {
    const named = { promptColumn: 'question', answerColumn: 'answer' }
    for (const [fields, layout] of [
      [{ answer: ['a', 'b'] }, {}],
      [{ answer: ['a', 'b'] }, named],
      [{ answers: { text: ['a', 'b', 'a'], answer_start: [1, 2, 1] } }, {}],
      [
        { answers: ['a', 'b'].map((text) => ({ text, answer_start: 1 })) },
        { ...named, answerColumn: 'answers' },
      ],
      [{ answer: { value: 'a', aliases: ['b'] } }, { ...named, answerColumn: 'answer.value' }],
    ] as const)
      assert.deepEqual((await read('a.jsonl', jsonLines({ question: 'Hi', ...fields }), layout)).accepted, [
        ['a', 'b'],
      ])
    const other = jsonLines({ mail: 'Hi', kind: 'x', answers: ['a', 'b'] })
    assert.deepEqual((await read('a.jsonl', other, trained)).accepted, [undefined])
  })

  it('takes one column option, or a template', async () => {
    const table = 'a,b,kind\n1,2,x\n'
    assert.deepEqual((await read('a.csv', table, { promptColumn: 'b' }, trained)).asked, ['2 -> x'])
    assert.deepEqual((await read('a.csv', table, { promptColumn: '{{ a }}+{{ b }}' })).asked, ['1+2 -> ?'])
    assert.deepEqual((await read('a.csv', table, { column: 'b' })).asked, ['2 -> ?'])
    await assert.rejects(read('a.csv', 'x,y\n1,2\n', {}, trained), /has no column `mail`; it has x, y/)
  })
})

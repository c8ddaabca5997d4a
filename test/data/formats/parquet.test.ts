// Parquet is read in parts, which begin at its pages.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import * as fc from 'fast-check'
import { parquetMetadata, parquetReadObjects, type SchemaElement } from 'hyparquet'
import { parquetWriteBuffer } from 'hyparquet-writer'
import { sum } from '../../../src/base/statistics.js'
import { Outage } from '../../../src/data/data-error.js'
import { type FilePart, wholeFile } from '../../../src/data/formats/file-part.js'
import { openParquet, rowsOfParquet } from '../../../src/data/formats/parquet-rows.js'

/** Reads a part, and notes the places that were offered and the lengths that were requested. */
async function readPart(content: Uint8Array, columns: string[], { from, wants }: FilePart = wholeFile) {
  const [rows, places, requests]: [object[], number[], number[]] = [[], [], []]
  const read = async (start: number, end: number) => {
    assert.ok(start < end && end <= content.length)
    requests.push(end - start)
    return content.subarray(start, end)
  }
  const file = await openParquet({ name: 'a.parquet', bytes: content.length, read })
  const part = { from, wants: (place: number) => places.push(place) > 0 && wants(place) }
  for await (const some of rowsOfParquet(file, columns, part)) rows.push(...some)
  return { rows, places, requests }
}

const between = (from: number, to: number): FilePart => ({ from, wants: (place) => place < to })

/** @param cuts shares of the file; each is also tried as one of the places */
async function assertParts(content: Uint8Array, columns: string[], cuts: readonly number[]) {
  const expected = await parquetReadObjects({ file: new Uint8Array(content).buffer, columns })
  const { rows, places } = await readPart(content, columns)
  assert.deepEqual(rows, expected)
  assert.deepEqual([places[0], places.at(-1)], [0, content.length])
  assert.ok(places.every((place, i) => i === 0 || place > places[i - 1]))
  const starts = [
    0,
    ...cuts.flatMap((cut) => [cut * content.length, places[Math.floor(cut * places.length)]]),
  ]
    .map(Math.floor)
    .sort((a, b) => a - b)
  const joined = []
  for (const [i, from] of starts.entries()) {
    const to = starts[i + 1] ?? Number.POSITIVE_INFINITY
    const part = await readPart(content, columns, between(from, to))
    joined.push(...part.rows)
    const last = places.find((place) => place >= to) ?? content.length
    assert.deepEqual(
      part.places,
      places.filter((place) => place >= from && place <= last),
    )
  }
  assert.deepEqual(joined, expected)
}

const cuts = fc.array(
  fc.nat(999).map((n) => n / 1_000),
  { minLength: 1, maxLength: 3 },
)

const string = (name: string) =>
  ({ name, type: 'BYTE_ARRAY', converted_type: 'UTF8', repetition_type: 'OPTIONAL' }) as const

const schema: SchemaElement[] = [
  { name: 'root', num_children: 4 },
  string('text'),
  string('label'),
  { name: 'score', type: 'DOUBLE', repetition_type: 'REQUIRED' },
  { name: 'messages', converted_type: 'LIST', repetition_type: 'OPTIONAL', num_children: 1 },
  { name: 'list', repetition_type: 'REPEATED', num_children: 1 },
  { name: 'element', repetition_type: 'OPTIONAL', num_children: 2 },
  string('role'),
  string('content'),
]

const ofPyarrow = (name: string) =>
  readFileSync(new URL(`../../../../test/data/formats/parquet/${name}.parquet`, import.meta.url))

const numbered = (count: number, length: (i: number) => number) =>
  Array.from({ length: count }, (_, i) => `${i} `.padEnd(length(i), 'honk '))

describe('The parts of a Parquet file', () => {
  it('have all its rows once, wherever it is cut', () => {
    const row = fc.record({
      text: fc.option(fc.string({ maxLength: 60, size: 'max' })),
      label: fc.constantFrom('goose', 'swan', null),
      score: fc.integer(),
      messages: fc.option(
        fc.array(fc.record({ role: fc.constantFrom('user', 'assistant'), content: fc.string() }), {
          maxLength: 3,
        }),
      ),
    })
    const names = ['text', 'label', 'score', 'messages'] as const
    const file = fc
      .record({
        rows: fc.array(row, { minLength: 1, maxLength: 60, size: 'max' }),
        rowGroupSize: fc.integer({ min: 5, max: 60 }),
        pageSize: fc.integer({ min: 10, max: 300 }),
        offsetIndex: fc.boolean(),
        statistics: fc.boolean(),
      })
      .map(({ rows, offsetIndex, ...options }) => {
        const columnData = names.map((name) => ({ name, data: rows.map((one) => one[name]), offsetIndex }))
        return new Uint8Array(parquetWriteBuffer({ columnData, schema, ...options }))
      })
    return fc.assert(fc.property(file, fc.subarray([...names], { minLength: 1 }), cuts, assertParts), {
      numRuns: 40,
    })
  })

  for (const name of ['plain', 'indexed', 'miscounted']) {
    it(`have all rows of pyarrow's ${name} file once`, async () => {
      for (const columns of [['text'], ['ids'], ['text', 'ids']])
        await assertParts(ofPyarrow(name), columns, [0.05, 0.4, 0.9])
    })

    it(`count the dictionary of pyarrow's ${name} file towards the rows that use it`, async () => {
      const content = ofPyarrow(name)
      const { places } = await readPart(content, ['text'])
      assert.ok(places.length > 12)
      for (const place of places) {
        const { rows } = await readPart(content, ['text'], between(0, place))
        assert.ok(
          Math.abs(rows.length / 400 - place / content.length) < 0.03,
          `${rows.length} before ${place}`,
        )
      }
    })
  }

  it('begin only at row groups if lists have neither an index nor counts of rows', async () => {
    assert.equal((await readPart(ofPyarrow('plain'), ['ids'])).places.length, 3)
    assert.ok((await readPart(ofPyarrow('indexed'), ['ids'])).places.length > 3)
  })

  it('extend as far as their share of the columns that are read', async () => {
    const text = numbered(400, (i) => 100 + 2 * i)
    const columnData = [
      { name: 'image', data: numbered(400, (i) => (i < 100 ? 5_000 : 10)) },
      { name: 'text', data: text },
    ]
    const content = new Uint8Array(
      parquetWriteBuffer({ columnData, codec: 'UNCOMPRESSED', rowGroupSize: 100, pageSize: 10_000 }),
    )
    for (const place of (await readPart(content, ['text'])).places) {
      const { rows } = await readPart(content, ['text'], between(0, place))
      const share = text.slice(0, rows.length).join('').length / text.join('').length
      assert.ok(Math.abs(share - place / content.length) < 0.01)
    }
  })

  const pageSize = 200_000
  const large = (offsetIndex: boolean) =>
    new Uint8Array(
      parquetWriteBuffer({
        columnData: [{ name: 'text', data: numbered(800, () => 5_000), offsetIndex }],
        codec: 'UNCOMPRESSED',
        pageSize,
      }),
    )

  for (const hasIndex of [true, false])
    it(`cost the footer and their own pages${hasIndex ? '' : ', and without an index the headers before them'}`, async () => {
      const content = large(hasIndex)
      const { places, requests: all } = await readPart(content, ['text'])
      assert.ok(sum(all) < content.length + 2 ** 17 && Math.max(...all) < 1.1 * pageSize)
      assert.ok(all.length <= places.length + 1)
      const { rows, requests } = await readPart(content, ['text'], between(places[10], places[11]))
      const headers = hasIndex ? 0 : 11
      assert.equal(rows.length, 39)
      assert.equal(requests.length, 2 + headers)
      assert.ok(sum(requests) < 2 ** 16 + pageSize + (headers + 1) * 2 ** 14)
    })

  it('do not need a dictionary that their pages do not use', async () => {
    const content = ofPyarrow('indexed')
    const { dictionary_page_offset: from, data_page_offset: to } =
      parquetMetadata(content).row_groups[0].columns[0].meta_data!
    content.fill(0xff, Number(from), Number(to))
    const { rows } = await readPart(content, ['text'], between(content.length / 4, content.length))
    assert.deepEqual(rows.at(-1), { text: 'Goose 399 flies south.' })
    assert.ok(rows.length > 250)
    await assert.rejects(readPart(content, ['text']), /a\.parquet is not a complete Parquet file/)
  })

  it('report a damaged page, after the rows before it', async () => {
    const content = large(false)
    content.fill(0, 1.5 * pageSize, 2.5 * pageSize)
    assert.equal((await readPart(content, ['text'], between(0, 1))).rows.length, 39)
    await assert.rejects(readPart(content, ['text']), /a\.parquet is not a complete Parquet file/)
  })

  it('do not take an outage for damage', async () => {
    const content = large(true)
    const read = async (start: number, end: number) =>
      end === content.length ? content.subarray(start) : Promise.reject(new Outage('the hub is down', 'wait'))
    const file = await openParquet({ name: 'a.parquet', bytes: content.length, read })
    await assert.rejects(rowsOfParquet(file, ['text'], wholeFile).next(), Outage)
  })
})

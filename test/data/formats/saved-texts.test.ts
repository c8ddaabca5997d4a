// The same small text in every format, saved in all the ways in which editors, Windows and spreadsheets save
// it.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { tableFromArrays, tableToIPC } from '@uwdata/flechette'
import * as fc from 'fast-check'
import { UserError } from '../../../src/base/user-error.js'
import { openCorpus } from '../../../src/data/corpus/corpus.js'
import type { CorpusStats } from '../../../src/data/corpus/stats.js'
import { anyCharacter } from '../../support/characters.js'
import { parquetOf, wholeText, withFiles } from '../files.js'

const texts = [
  'One morning Zoë found a lantern, by the mill.',
  'Søren said "so be it"; and left the café.\nNobody wondered.',
  'The ferryman counted 1,250 stars\tand a naïve crow.',
]
/** The corpus that each of them should give. */
const rows = texts.map((text) => `${text}\n\n`).join('')

const cell = (text: string): string => `"${text.replaceAll('"', '""')}"`
const table = (separator: string, [id, column, score]: readonly string[], decimal = '.'): string =>
  [
    [id, column, score].join(separator),
    ...texts.map((text, i) => [i, cell(text), `0${decimal}${i}`].join(separator)),
  ].join('\n')
const records = texts.map((text, id) => ({ id, text, score: id === 1 ? null : 0.5 }))
const columnsOf = <T>(of: (text: string, i: number) => T) => texts.map(of)

/** The text formats; each gives `rows`. */
const forms: Readonly<Record<string, string>> = {
  'commas.csv': table(',', ['id', 'text', 'score']),
  'semicolons.csv': table(';', ['Nr', 'Text', 'Punkte'], ','),
  'bars.csv': table('|', ['id', 'TEXT', 'score']),
  'tabs.tsv': table('\t', ['id', 'text', 'score']),
  'tabs.txt': table('\t', ['id', 'Text', 'score']),
  'told.csv': `sep=;\n${table(';', ['id', 'text', 'score'])}`,
  'title.csv': `Stories of the mill,,\n,,\n${table(',', ['id', 'text', 'score'])}\n,,\n`,
  'empty-rows.csv': table(',', ['id', 'text', 'score']).replace(/\n(?=\d)/g, '\n\n'),
  'lines.jsonl': records.map((record) => JSON.stringify(record)).join('\n'),
  'lines.txt': records.map((record) => JSON.stringify(record)).join('\n'),
  'lines.json': records.map((record) => JSON.stringify(record)).join('\n\n'),
  'other-case.jsonl': texts.map((Text) => JSON.stringify({ Text })).join('\n'),
  'not-a-number.jsonl': texts.map((text) => `{"text": ${JSON.stringify(text)}, "score": NaN}`).join('\n'),
  'list.json': JSON.stringify(records),
  'list-of-texts.json': JSON.stringify(texts, null, 1),
  'over-lines.json': records.map((record) => JSON.stringify(record, null, 2)).join('\n'),
  'over-lines.jsonl': records.map((record) => JSON.stringify(record, null, 2)).join('\n'),
  'one.json': JSON.stringify({ version: 1, data: records }, null, 2),
  'pandas-columns.json': JSON.stringify({
    id: Object.fromEntries(texts.map((_, i) => [i, i])),
    text: Object.fromEntries(texts.entries()),
  }),
  'pandas-split.json': JSON.stringify({
    columns: ['id', 'text'],
    index: [0, 1, 2],
    data: columnsOf((text, i) => [i, text]),
  }),
  'pandas-index.json': JSON.stringify(Object.fromEntries(records.entries())),
  'pandas-table.json': JSON.stringify({ schema: { fields: [{ name: 'text' }] }, data: records }),
  'lists.json': JSON.stringify({ id: [0, 1, 2], text: texts }),
}

type Save = (text: string) => Uint8Array
const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le')
const saves: Readonly<Record<string, Save>> = {
  'as UTF-8': (text) => Buffer.from(text),
  'with a byte order mark': (text) => Buffer.from(`\ufeff${text}`),
  'by Windows': (text) => Buffer.from(text.replaceAll('\n', '\r\n')),
  'by a classic Mac': (text) => Buffer.from(text.replaceAll('\n', '\r')),
  'as Windows-1252': (text) => Buffer.from(text.replaceAll('\n', '\r\n'), 'latin1'),
  'as UTF-16': (text) => utf16(`\ufeff${text.replaceAll('\n', '\r\n')}`),
  'as UTF-16 the other way round': (text) => utf16(`\ufeff${text}`).swap16(),
}

async function read(path: string): Promise<{ readonly text: string; readonly found: CorpusStats }> {
  const { text, found } = await openCorpus({ corpus: path, heldOut: 0 })
  return { text: Buffer.from(wholeText(text)).toString(), found }
}

describe('A text', () => {
  const plain = texts.join('\n\n')
  for (const [how, save] of Object.entries(saves))
    it(`saved ${how} is read correctly in every format`, () =>
      withFiles({ 'plain.txt': save(plain), 'notes.md': save(plain) }, async (folder) => {
        for (const name of ['plain.txt', 'notes.md']) {
          const { text } = await read(join(folder, name))
          assert.equal(text, plain, `${name} ${how}`)
        }
        await withFiles(
          Object.fromEntries(Object.entries(forms).map(([name, text]) => [name, save(text)])),
          async (place) => {
            for (const name of Object.keys(forms)) {
              const { text } = await read(join(place, name))
              assert.equal(text, rows, `${name} ${how}`)
            }
          },
        )
      }))

  it('can be a column of Parquet or Arrow, both as a stream and as a file', () => {
    const arrow = tableFromArrays({ id: [0, 1, 2], Text: texts })
    return withFiles(
      {
        'a.parquet': parquetOf({ id: [0, 1, 2], Text: texts }),
        'stream.arrow': tableToIPC(arrow, { format: 'stream' }) as Uint8Array,
        'file.arrow': tableToIPC(arrow, { format: 'file' }) as Uint8Array,
      },
      async (folder) => {
        for (const name of ['a.parquet', 'stream.arrow', 'file.arrow'])
          assert.equal((await read(join(folder, name))).text, rows, name)
      },
    )
  })

  it('from a web page is what a browser shows', () => {
    const page = `<!DOCTYPE html>\n<html><head><title>Mill</title><style>p { color: red }</style></head>
      <body><h1>The  mill</h1><script>alert(1)</script><p>Zo&euml; &amp; the <b>old</b>\nfox.<br>It rained.</p>
      <ul><li>one</li><li>two</li></ul><pre>a\n  b</pre></body></html>`
    return withFiles({ 'a.html': page, 'b.txt': page }, async (folder) => {
      for (const name of ['a.html', 'b.txt'])
        assert.equal(
          (await read(join(folder, name))).text,
          'The mill\n\nZoë & the old fox.\nIt rained.\n\none\ntwo\n\na\n  b\n\n',
        )
    })
  })

  it('is reported with its encoding and its column', () =>
    withFiles(
      { 'a.csv': Buffer.from(table(';', ['Nr', 'Text', 'Punkte'], ','), 'latin1') },
      async (folder) => {
        const { found } = await read(join(folder, 'a.csv'))
        assert.deepEqual(
          [...found.files.values()],
          [{ form: 'CSV', column: 'Text', encoding: 'windows-1252' }],
        )
        assert.equal(found.documents, texts.length)
      },
    ))
})

describe('Any texts', () => {
  // Line endings are all converted to newlines, and blank texts are left out.
  const anyText = fc
    .string({ unit: anyCharacter, minLength: 1, maxLength: 40 })
    .map((text) => text.replace(/[\r\0\ufeff]/g, ' ').replace(/\n+$/, ''))
    .filter((text) => text.trim() !== '' && Buffer.from(text).toString() === text)
  const tables = [',', ';', '\t', '|'].map(
    (separator) => (all: readonly string[]) =>
      [`id${separator}text`, ...all.map((text, i) => `${i}${separator}${cell(text)}`)].join('\n'),
  )
  const written: Readonly<Record<string, (all: readonly string[]) => string>> = {
    'a.csv': tables[0],
    'b.csv': tables[1],
    'c.tsv': tables[2],
    'd.csv': tables[3],
    'e.jsonl': (all) => all.map((text) => JSON.stringify({ text })).join('\n'),
    'f.json': (all) =>
      JSON.stringify(
        all.map((text) => ({ text })),
        null,
        2,
      ),
    'g.json': (all) => all.map((text) => JSON.stringify({ text }, null, 2)).join('\n'),
  }

  it('come out of every format as they went in, even as UTF-16', () =>
    fc.assert(
      fc.property(fc.array(anyText, { minLength: 1, maxLength: 5 }), fc.boolean(), async (all, isWide) => {
        const save = isWide ? (text: string) => utf16(`\ufeff${text}`) : (text: string) => Buffer.from(text)
        const files = Object.entries(written).map(([name, write]) => [name, save(write(all))] as const)
        await withFiles(Object.fromEntries(files), async (folder) => {
          for (const name of Object.keys(written))
            assert.equal(
              (await read(join(folder, name))).text,
              all.map((text) => `${text}\n\n`).join(''),
              name,
            )
        })
      }),
      { numRuns: 40 },
    ))

  it('are either read or refused with a message, whatever byte of a file is changed', () => {
    const arrow = tableToIPC(tableFromArrays({ id: [0, 1, 2], text: texts }), {
      format: 'stream',
    }) as Uint8Array
    const whole = {
      'a.arrow': arrow,
      'a.csv': Buffer.from(forms['commas.csv']),
      'a.json': Buffer.from(forms['list.json']),
    }
    return fc.assert(
      fc.property(
        fc.constantFrom(...Object.entries(whole)),
        fc.nat(),
        fc.nat({ max: 255 }),
        async ([name, bytes], at, byte) => {
          const changed = Uint8Array.from(bytes)
          changed[at % changed.length] = byte
          await withFiles({ [name]: changed }, async (folder) => {
            await read(join(folder, name)).catch((error: unknown) =>
              assert(error instanceof UserError, String(error)),
            )
          })
        },
      ),
      { numRuns: 150 },
    )
  })
})

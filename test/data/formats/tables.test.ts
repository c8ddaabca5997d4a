// Tables as written by databases, scripts and people: read as intended, or refused with the number of the
// malformed row.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { openCorpus } from '../../../src/data/corpus/corpus.js'
import { withFiles } from '../files.js'
import { refusalOf, textOf } from '../reading.js'

const rowsOf = async (corpus: string, column?: string): Promise<readonly string[]> =>
  (await textOf(corpus, column)).split('\n\n').slice(0, -1)

/** Longer than the sample by which the format of a table is detected. */
const many = Array.from({ length: 5_000 }, (_, i) => `${i},"Goose ${i}, south",1`).join('\n')

describe('A table', () => {
  const readable: Readonly<Record<string, readonly [content: string, rows: readonly string[]]>> = {
    'quotes-escaped-by-a-database.csv': [
      'id,text,score\n1,"She said \\"honk\\", and left",0.5\n2,plain,1\n3,"South, \\"of course\\"",2\n',
      ['She said "honk", and left', 'plain', 'South, "of course"'],
    ],
    'quotes-as-plain-characters.tsv': [
      'id\ttext\tscore\n1\t"Honk," she said\t1\n2\tplain\t2\n3\t"So be it" was all.\t3\n4\ta 5" board\t4\n',
      ['"Honk," she said', 'plain', '"So be it" was all.', 'a 5" board'],
    ],
    'quotes-as-plain-characters.csv': [
      'id;text\n1;plain\n2;"Fine" he said\n3;plain, too\n',
      ['plain', '"Fine" he said', 'plain, too'],
    ],
    'one-column.csv': [
      'text\nGeese fly, and honk\nThey land\n"So, then"\nOn ice, by night, in snow\n',
      ['Geese fly, and honk', 'They land', 'So, then', 'On ice, by night, in snow'],
    ],
    'several-in-one.csv': ['id,text\n1,Geese\nid,text\n1,Swans\n', ['Geese', 'Swans']],
    'empty-cells-at-the-end.csv': ['id,text\n1,Geese,,\n2,Swans,\n', ['Geese', 'Swans']],
    'commas.txt': ['id,text,score\n1,"Geese, south",2\n2,Swans,3\n', ['Geese, south', 'Swans']],
    'all-in-quotes.txt': ['"id";"text"\n"1";"Geese; south"\n"2";"Swans"\n', ['Geese; south', 'Swans']],
    'no-extension': ['id|Text\n1|Geese\n2|Swans\n', ['Geese', 'Swans']],
  }
  for (const [name, [content, rows]] of Object.entries(readable))
    it(`is read as intended: ${name.replaceAll('-', ' ')}`, () =>
      withFiles({ [name]: content }, async (folder) =>
        assert.deepEqual(await rowsOf(join(folder, name)), rows),
      ))

  it('may contain a text of many megabytes, and adds no row at the end', () => {
    const long = 'Geese fly, and honk. '.repeat(200_000)
    return withFiles({ 'a.csv': `id,text\n1,"${long}"\n2,Swans\n` }, async (folder) => {
      const { found } = await openCorpus({ corpus: join(folder, 'a.csv'), heldOut: 0 })
      assert.deepEqual([found.documents, found.blank], [2, 0])
      assert.deepEqual(await rowsOf(join(folder, 'a.csv')), [long, 'Swans'])
    })
  })

  it('is not detected in a letter that has commas in its first line', () =>
    withFiles(
      { 'a.txt': 'Dear reader, text, and all,\n\nthank you, so much, for this.\n' },
      async (folder) => {
        assert.match(await textOf(join(folder, 'a.txt')), /^Dear reader, text, and all,/)
      },
    ))

  const ragged = [
    ['a text with a comma', 'id,text,score\n1,Geese,1\n2,Swans, too,2\n3,Ducks,3\n', /row 3 .* has 4 cells/],
    [
      'the same after thousands of rows',
      `id,text,score\n${many}\n7,Swans, too,2\n`,
      /row 5002 .* has 4 cells/,
    ],
  ] as const
  for (const [what, content, message] of ragged)
    it(`is refused with the number of the row that has more cells than columns: ${what}`, () =>
      withFiles({ 'a.csv': content }, async (folder) => {
        const path = join(folder, 'a.csv')
        const { message: told, remedy } = await refusalOf(path)
        assert.match(told, message)
        assert.match(remedy, /put quotes around/)
        writeFileSync(path, content.replace('Swans, too', '"Swans, too"'))
        assert.ok((await rowsOf(path)).includes('Swans, too'))
      }))

  const open = [
    ['opens and is never closed', 'id,text\n1,Geese\n2,"Swans\n3,Ducks\n', /quote in row 3 /],
    [
      'is in the midst of a text',
      `id,text,score\n${many}\n7,"Swans" honk,2\n${many}\n`,
      /quote in row 5002 /,
    ],
  ] as const
  for (const [what, content, message] of open)
    it(`is refused with the number of the row with a quote that ${what}`, () =>
      withFiles({ 'a.csv': content }, async (folder) => {
        const path = join(folder, 'a.csv')
        const { message: told, remedy } = await refusalOf(path)
        assert.match(told, message)
        assert.match(remedy, /twice/)
        writeFileSync(
          path,
          content.replace('"Swans" honk', '"""Swans"" honk"').replace(/"Swans\n/, '"""Swans"\n'),
        )
        assert.ok((await rowsOf(path)).some((row) => row.startsWith('"Swans')))
      }))
})

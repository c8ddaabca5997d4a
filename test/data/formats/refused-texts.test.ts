// Files that are not text are recognised by their first bytes, whatever their names.

import assert from 'node:assert/strict'
import { mkdirSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { openTestText } from '../../../src/data/corpus/corpus.js'
import { corpusSource, silentListener } from '../../../src/data/corpus/source.js'
import { withFiles } from '../files.js'
import { refusalOf, textOf } from '../reading.js'

const latin = (text: string): Buffer => Buffer.from(text, 'latin1')
const zip = (entry: string): Buffer => latin(`PK\x03\x04\x14\0\0\0${entry}`)
const tar = Buffer.alloc(1_024)
tar.write('a.txt')
tar.write('ustar', 257)

/** What each of them is reported as. */
const others: Readonly<Record<string, readonly [content: Buffer, what: RegExp]>> = {
  'paper.txt': [latin('%PDF-1.7\n%\xe2\xe3\xcf\xd3\n1 0 obj'), /is a PDF/],
  'memo.txt': [latin('{\\rtf1\\ansi{\\fonttbl} Hello'), /a Rich Text Format document/],
  'letter.doc': [latin('\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1\0\0'), /from an old version of Microsoft Office/],
  'letter.docx': [zip('word/document.xml'), /a Microsoft Word document/],
  'sheet.csv': [zip('xl/workbook.xml'), /a Microsoft Excel workbook/],
  'letter.odt': [zip('mimetypeapplication/vnd.oasis.opendocument.text'), /a LibreOffice document/],
  'book.epub': [zip('mimetypeapplication/epub+zip'), /an e-book \(EPUB\)/],
  'texts.zip': [zip('a.txt'), /a ZIP archive/],
  'texts.tar': [tar, /a tar archive/],
  'texts.tar.gz': [gzipSync(tar), /a tar archive/],
  'texts.txt.xz': [latin('\xfd7zXZ\0\0\x04'), /an xz-compressed file/],
  'image.txt': [latin('\x89PNG\r\n\x1a\n\0\0\0\r'), /an image/],
  'photo.jpg': [latin('\xff\xd8\xff\xe0\0\x10JFIF'), /an image/],
  'notes.db': [latin('SQLite format 3\0\x10\0'), /an SQLite database/],
  program: [latin('\x7fELF\x02\x01\x01\0\0\0'), /a binary file/],
}

describe('A file that is not text', () => {
  it('is refused for what it is, whatever its name, with advice on getting text out of it', () =>
    withFiles(
      Object.fromEntries(Object.entries(others).map(([name, [content]]) => [name, content])),
      async (folder) => {
        for (const [name, [, what]] of Object.entries(others)) {
          const { message, remedy } = await refusalOf(join(folder, name))
          assert.match(message, what, name)
          assert.match(remedy, /use that folder|choose a text|instead|use that file/, name)
        }
      },
    ))

  it('is left out of a folder for the same reason, and the other files are read', () =>
    withFiles(
      {
        ...Object.fromEntries(Object.entries(others).map(([name, [content]]) => [name, content])),
        'z.txt': 'geese',
      },
      async (folder) => {
        symlinkSync('nowhere', join(folder, 'dead.txt'))
        assert.equal(await textOf(folder), 'geese\n')
        const { leftOut } = await openTestText({ corpus: folder })
        const why = new Map(leftOut.map((one) => [one.path, one.why]))
        assert.equal(leftOut.length, Object.keys(others).length + 1)
        for (const [name, [, what]] of Object.entries(others))
          assert.match(why.get(join(folder, name)) ?? '', what)
        assert.match(why.get(join(folder, 'dead.txt')) ?? '', /a broken link/)
        assert.match((await refusalOf(join(folder, 'dead.txt'))).message, /a broken link/)
      },
    ))

  it('may be a web page without text, with the advice to copy what it shows', () =>
    withFiles({ 'a.html': '<html><script>draw()</script></html>' }, async (folder) => {
      const { message, remedy } = await refusalOf(join(folder, 'a.html'))
      assert.match(message, /HTML without text/)
      assert.match(remedy, /copy what it shows into a text file/)
    }))
})

describe('A folder', () => {
  const trained = async (files: Readonly<Record<string, string>>) => {
    let parts: readonly string[][] = []
    await withFiles(files, async (folder) => {
      const { train, heldOut } = await corpusSource({ corpus: folder }, silentListener)
      parts = [train, heldOut].map((some) => some.map(({ name }) => name.slice(folder.length + 1)))
    })
    return parts
  }

  it('holds out files named as a test or validation set, and trains on the rest', async () => {
    assert.deepEqual(await trained({ 'train.txt': 'a', 'test.txt': 'b', 'more.txt': 'c' }), [
      ['more.txt', 'train.txt'],
      ['test.txt'],
    ])
    assert.deepEqual(await trained({ 'a.txt': 'a', 'dev/1.txt': 'b' }), [['a.txt'], ['dev/1.txt']])
    assert.deepEqual(
      await trained({ 'mill_train.csv': 'text\na', 'mill_test.csv': 'text\nb', 'mill_valid.csv': 'text\nc' }),
      [['mill_train.csv'], ['mill_valid.csv']],
    )
    assert.deepEqual(await trained({ 'test-00000-of-00001.txt': 'a', 'train-00000-of-00001.txt': 'b' }), [
      ['train-00000-of-00001.txt'],
      ['test-00000-of-00001.txt'],
    ])
  })

  it('holds out nothing if the word is part of a title', async () => {
    assert.deepEqual(
      await trained({ 'The train.txt': 'a', 'The last test.txt': 'b', 'val d isere.txt': 'c' }),
      [['The last test.txt', 'The train.txt', 'val d isere.txt'], []],
    )
  })

  it('leaves out files that describe the data, unless there are no others', async () => {
    assert.deepEqual(await trained({ 'README.md': '# Stories', 'dataset_info.json': '{}', 'a.txt': 'a' }), [
      ['a.txt'],
      [],
    ])
    assert.deepEqual(await trained({ 'README.md': '# Stories' }), [['README.md'], []])
  })

  it('may have brackets in its name, even before a pattern', () =>
    withFiles({ 'my [old] texts/a.txt': 'geese' }, async (folder) => {
      mkdirSync(join(folder, 'my o texts'))
      assert.equal(await textOf(join(folder, 'my [old] texts/*.txt')), 'geese\n')
    }))
})

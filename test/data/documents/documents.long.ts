// The text of each kind of document, and why some give none.
import assert from 'node:assert/strict'
import { constants, deflateRawSync, gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { UserError } from '../../../src/base/user-error.js'
import { textOfRtf } from '../../../src/data/documents/rtf.js'
import { read } from './read.js'
import { docxOf, epubOf, mail, pdfOf, xlsxOf, zipOf } from './written.js'

const run = (text: string, style = '') => `<w:r><w:rPr>${style}</w:rPr><w:t>${text}</w:t></w:r>`
const paragraph = (text: string) => `<w:p>${run(text)}</w:p>`
const cell = (text: string, at = 'C') => `<c r="${at}1" t="inlineStr"><is><t>${text}</t></is></c>`
const rows = (...all: readonly string[]) => all.map((cells) => `<row>${cells}</row>`).join('')
const value = (attributes: string, text: number | string) =>
  `<c r="C2" ${attributes}><f>A1</f><v>${text}</v></c>`

describe('A document', () => {
  const texts: Readonly<Record<string, readonly [content: string | Buffer, text: string]>> = {
    'paragraphs.pdf': [
      pdfOf([['One', 'two', 'three', '', 'Four'], ['Five']]),
      'One\ntwo\nthree\n\nFour\n\nFive',
    ],
    'hyphens.pdf': [
      pdfOf([['A well-known cus-', 'tom of well-', 'known G\\310anse']]),
      'A well-known custom of well-known Gänse',
    ],
    'packed.pdf.gz': [gzipSync(pdfOf([['Geese']])), 'Geese'],
    'changes.docx': [
      docxOf(`<w:p><w:pPr><w:tabs><w:tab/></w:tabs></w:pPr>${run('A &amp; ')}<w:del>${run('old')}</w:del><w:ins>${run('new')}</w:ins>
        ${run('hidden', '<w:vanish/>')}<w:r><w:instrText>PAGE</w:instrText><w:br/></w:r>${run('B')}</w:p>
        <w:tbl><w:tr><w:tc>${paragraph('C')}</w:tc><w:tc>${paragraph('D')}</w:tc></w:tr></w:tbl>
        <mc:Choice>${paragraph('E')}</mc:Choice><mc:Fallback>${paragraph('E')}</mc:Fallback>`),
      'A & new\nB\n\nC\tD\n\nE',
    ],
    'formats.xlsx': [
      xlsxOf(
        {
          one: rows(
            cell('Title', 'A'),
            cell('text'),
            value('t="s"', 0),
            value('s="1"', 45720),
            value('s="2"', 0.15),
            value('s="3"', 123),
            value('', 0.1 + 0.2),
            value('t="e"', '#N/A'),
          ),
        },
        ['a_x000D_\nb'],
      ),
      'a\nb\n\n2025-03-04\n\n15%\n\n00123\n\n0.3',
    ],
    'order.epub': [epubOf(), 'First\n\nSecond'],
    'fonts.rtf': [
      String.raw`{\rtf1\ansi{\fonttbl{\f1\fcharset204 A;}{\f2\fcharset128 B;}}{\*\generator x}\'80\{{\f1\'e4\'e0}{\f2\'93\'fa\'96\{}{\pict\bin2 }}}\par{\v no}\u228\'e4!}`,
      '€{да日本\nä!',
    ],
    'attachment.eml': [`\ufeff${mail.replaceAll('\n', '\r\n')}`, 'Gänse\n\nGrüße'],
    'html.eml': ['Subject: A\nContent-Type: text/html\n\n<style>p {}</style><p>B</p>', 'A\n\nB'],
    '1700000000.M1P2.host': [mail, 'Gänse\n\nGrüße'],
    Inbox: [`From - Mon Mar  3 10:00:00 2025\n${mail}\n`.repeat(20), 'Gänse\n\nGrüße\n\n'.repeat(20).trim()],
    letter: ['From: Bo\nTo: Ada\n\nHello', 'From: Bo\nTo: Ada\n\nHello'],
    'outlook.eml': [
      Buffer.from(
        'Subject: =?windows-1252?Q?It=92s?=\nContent-Type: text/plain; charset=windows-1252\n\n\x80 5',
        'latin1',
      ),
      'It’s\n\n€ 5',
    ],
    'forwarded.eml': [
      `Subject: Fwd\nContent-Type: message/rfc822\n\nDate: Mon, 3 Mar 2025 10:00:00 +0000\n${mail}`,
      'Fwd\n\nGänse\n\nGrüße',
    ],
    'meeting.md': [
      'From 9:00 to 10:30\nTopic: geese\n\nAgreed',
      'From 9:00 to 10:30\nTopic: geese\n\nAgreed',
    ],
    'suspended.pdf': [pdfOf([['Vor-', 'und Nachteile']]), 'Vor- und Nachteile'],
    'folder.zip': [
      zipOf({
        'b.docx': docxOf(paragraph('B')),
        'a.txt': 'A',
        '__MACOSX/a.txt': 'no',
        'c.zip': zipOf({ c: 'no' }),
      }),
      'A\nB',
    ],
  }
  for (const [name, [content, text]] of Object.entries(texts))
    it(`gives its text: ${name}`, async () =>
      assert.deepEqual(await read(name, content), { text, warnings: '' }))

  it('loses its running heads, and says how many pages have no text', async () => {
    const bodies = ['a', 'b', 'c'].map((page) => [...'abcdefghij'].map((line) => page + line))
    const { text, warnings } = await read(
      'a.pdf',
      pdfOf([...bodies.map((lines, i) => ['Geese', ...lines, `Page ${i}`]), []]),
    )
    assert.equal(text, bodies.map((lines) => lines.join('\n')).join('\n\n'))
    assert.match(warnings, /no text on 1 of its 4 pages/)
  })

  it('keeps amounts that every page has in the same place', async () => {
    const bodies = [120, 87, 430].map((total, page) => [
      ...[...'abcdefghij'].map((line) => 'abc'[page] + line),
      `Total: ${total}.00`,
    ])
    const { text } = await read(
      'a.pdf',
      pdfOf(bodies.map((lines, i) => ['May 2025', ...lines, `${i + 1} of 3`])),
    )
    assert.equal(text, bodies.map((lines) => lines.join('\n')).join('\n\n'))
  })

  it('names the sheets that are not read', async () => {
    const faq = rows(cell('Questions', 'A') + cell('Answers'), cell('Why?', 'A') + cell('So.'))
    const { text, warnings } = await read('a.xlsx', xlsxOf({ about: rows(cell('FAQ')), faq, old: faq }))
    assert.deepEqual(text.match(/Why\?|So\./g), ['Why?', 'So.'])
    assert.match(warnings, /`about` has other columns; `old` is hidden/)
  })

  const spaces = deflateRawSync(Buffer.alloc(2 ** 20, ' '), { finishFlush: constants.Z_FULL_FLUSH })
  const key = `<${'ab'.repeat(32)}>`
  const refused: Readonly<Record<string, readonly [content: string | Buffer, why: RegExp]>> = {
    'scan.pdf': [pdfOf([[]]), /probably a scan/],
    'stamped.pdf': [pdfOf([['Scanned by an app'], ['Scanned by an app']]), /probably a scan/],
    'bomb.pdf': [
      pdfOf([Buffer.concat([Buffer.of(0x78, 0x9c), ...Array(999).fill(spaces)])]),
      /more than 256 MiB/,
    ],
    'locked.pdf': [
      pdfOf([['A']], `/ID[${key}]/Encrypt<</Filter/Standard/V 1/R 2/P 0/O${key}/U${key}>>`),
      /is encrypted/,
    ],
    'garbled.pdf': [pdfOf([Buffer.from('no deflate')]), /damaged/],
    'locked.docx': [Buffer.from('d0cf11e0a1b11ae1', 'hex'), /encrypted/],
    'deep.docx': [docxOf('<w:p>'.repeat(100_000)), /more than 1000 levels/],
    'empty.docx': [docxOf('<w:p/>'), /without text/],
    'bomb.xlsx': [
      xlsxOf({ one: rows(value('t="s"', 0)).repeat(300) }, ['a'.repeat(2 ** 20)]),
      /more than 256 MiB/,
    ],
    'locked.epub': [epubOf({ 'META-INF/encryption.xml': '<CipherReference URI="book/a.html"/>' }), /DRM/],
    'deep.epub': [epubOf({ 'book/a.html': '<b>'.repeat(100_000) }), /more than 1000 levels/],
    'deep.rtf': [`{\\rtf1${'{'.repeat(100_000)}`, /more than 1000 levels/],
    'locked.eml': ['Content-Type: application/pkcs7-mime\n\nabcd', /is encrypted/],
    'locked.zip': [zipOf({ a: 'A' }, { flags: 1 }), /is encrypted/],
    'bomb.zip': [zipOf({ a: 'A' }, { size: 2 ** 30 }), /more than 256 MiB/],
    'lying.zip': [zipOf({ a: 'A'.repeat(2 ** 20) }, { size: 1 }), /damaged: too many bytes/],
    'flipped.zip': [zipOf({ a: 'A' }, { crc: 1 }), /wrong checksum/],
  }
  for (const [name, [content, message]] of Object.entries(refused))
    it(`is refused with its reason: ${name}`, () =>
      assert.rejects(read(name, content), { kind: 'data', message }))

  /** A refusal must not be a bug of the reader in disguise. */
  const survives = (name: string, content: string | Buffer) =>
    read(name, content).then(
      () => {},
      (error) => assert.ok(error instanceof UserError && !(error.cause instanceof TypeError), error),
    )

  it('is read or refused with any byte changed', () =>
    fc.assert(
      fc.property(
        fc.constantFrom(...Object.keys(texts).filter((name) => name !== 'Inbox')),
        fc.nat(),
        fc.nat(255),
        (name, at, byte) => {
          const bytes = Buffer.from(texts[name][0])
          bytes[at % bytes.length] = byte
          return survives(name, bytes)
        },
      ),
    ))

  it('is read or refused with its elements in any order', () => {
    const tags = fc.constantFrom(
      'p',
      'r',
      't',
      'tc',
      'tbl',
      ...['oMath', 'f', 'dPr', 'pPr', 'sym', 'vMerge', 'gridSpan val="-1"', 'txbxContent', 'mergeCell'],
      'del',
      'br',
      'row',
      'v',
      'c',
      'c t="s"',
      'c s="1"',
      'c r="ZZZZZ9"',
    )
    const nested = fc
      .tuple(fc.array(tags), fc.constantFrom('text', '-1', '1e99', ''))
      .map(([all, text]) =>
        all.reduce<string>((inner, tag) => `<${tag}>${inner}</${tag.split(' ')[0]}>`, text),
      )
    return fc.assert(
      fc.property(fc.array(nested), async (parts) => {
        await survives('a.docx', docxOf(parts.join('')))
        await survives('a.xlsx', xlsxOf({ one: parts.join('') }))
      }),
      { numRuns: 50 },
    )
  })

  it('gives back any text that is written as RTF', () =>
    fc.assert(
      fc.property(fc.string({ unit: 'grapheme' }), (text) => {
        const escaped = text
          .replace(/[\\{}]/g, '\\$&')
          .replace(/[^ -~]/g, (one) => `\\u${(one.charCodeAt(0) << 16) >> 16}?`)
        assert.equal(textOfRtf('a.rtf', Buffer.from(`{\\rtf1 ${escaped}}`)), text.trim())
      }),
    ))
})

// Documents keep their powers, indices, symbols, equations, list numbers and merged cells.
import assert from 'node:assert/strict'
import { deflateSync } from 'node:zlib'
import { read } from './read.js'
import { docxOf, epubOf, pdfOf } from './written.js'

const set = (values: Readonly<Record<string, string | number>>) =>
  Object.entries(values)
    .map(([name, value]) => `<w:${name} w:val="${value}"/>`)
    .join('')
const run = (text: string, format = '') => `<r><rPr>${format}</rPr><t>${text}</t></r>`
const raised = set({ vertAlign: 'superscript' })
const paragraph = (format: string, text = 'x') => `<p><pPr>${format}</pPr>${run(text)}</p>`
const inList = (numId: number, ilvl = 0) => `<numPr>${set({ ilvl, numId })}</numPr>`
const level = (depth: number, numFmt: string, lvlText: string, more = {}) =>
  `<lvl ilvl="${depth}">${set({ start: 1, numFmt, lvlText, ...more })}</lvl>`
const cell = (text: string, format = '') => `<tc><tcPr>${format}</tcPr>${paragraph('', text)}</tc>`
const wordParts = {
  styles: `<style styleId="High">${raised}${set({ basedOn: 'Power' })}</style>
    <style styleId="Power">${set({ basedOn: 'High' })}</style><style styleId="Heading">${set({ numId: 4 })}</style>`,
  numbering: `<abstractNum abstractNumId="0">${level(0, 'decimal', '%1.')}${level(1, 'lowerLetter', '%1%2)')}${level(2, 'bullet', 'o')}</abstractNum>
    <abstractNum abstractNumId="1">${set({ numStyleLink: 'Law' })}</abstractNum>
    <abstractNum abstractNumId="2">${set({ styleLink: 'Law' })}${level(0, 'upperRoman', 'Part %1', { start: 49 })}
      ${level(1, 'decimal', '%1.%2', { isLgl: 1, pStyle: 'Heading', lvlRestart: 0 })}</abstractNum>
    <num numId="1">${set({ abstractNumId: 0 })}</num><num numId="2">${set({ abstractNumId: 0 })}</num>
    <num numId="3">${set({ abstractNumId: 0 })}<lvlOverride ilvl="0">${set({ startOverride: 1 })}</lvlOverride></num>
    <num numId="4">${set({ abstractNumId: 1 })}</num>`,
}
const word = (...body: readonly string[]) => docxOf(body.join(''), wordParts)
const rtf = (body: TemplateStringsArray) =>
  String.raw`{\rtf1\ansi{\fonttbl{\f0 Arial;}{\f3\fcharset2{\*\panose 05}Symbol;}}${body.raw[0]}}`
const pdf = (content: string) => pdfOf([deflateSync(`BT /F 12 Tf 20 700 Td ${content} ET`)])
const smaller = (text: string, rise: number) => `/F 8 Tf ${rise} Ts (${text}) Tj /F 12 Tf 0 Ts`

const cases: Readonly<Record<string, readonly [content: string | Buffer, text: string]>> = {
  'powers.docx': [
    word(
      run('10'),
      run('0', raised),
      run('.5 ', raised),
      run('H'),
      run('2', set({ vertAlign: 'subscript' })),
      run('O m'),
      run('3', set({ rStyle: 'Power' })),
      run(' 2'),
      run('nd', raised),
    ),
    '10^(0.5) H₂O m³ 2nd',
  ],
  'symbols.docx': [
    word(
      '<r><sym font="Symbol" char="F06D"/></r>',
      run('g '),
      run('W £', '<rFonts ascii="Symbol"/>'),
      '<r><sym font="Wingdings" char="F0FC"/></r>',
    ),
    'μg Ω ≤✓',
  ],
  'equation.docx': [
    word(
      `<oMath>${run('3')}<f><num>${run('1')}</num><den>${run('2a')}</den></f>${run('=')}<nary><naryPr>${set({ chr: '∑' })}</naryPr>`,
      `<sub>${run('i')}</sub><sup/><e><sSup><e><d><e>${run('i+1')}</e></d></e><sup>${run('2')}</sup></sSup></e></nary></oMath>`,
    ),
    '3 1/(2a)=∑_i (i+1)²',
  ],
  'levels.docx': [
    word(...[0, 1, 2, 1, 0, 1].map((depth) => paragraph(inList(1, depth)))),
    '1. x\n\n1a) x\n\n- x\n\n1b) x\n\n2. x\n\n2a) x',
  ],
  'restart.docx': [
    word(paragraph(`${inList(1)}<rPr><del/></rPr>`, ''), ...[1, 2, 3, 3].map((id) => paragraph(inList(id)))),
    '1. x\n\n2. x\n\n1. x\n\n2. x',
  ],
  'headings.docx': [
    word((paragraph(inList(4)) + paragraph(set({ pStyle: 'Heading' }))).repeat(2)),
    'Part XLIX x\n\n49.1 x\n\nPart L x\n\n50.2 x',
  ],
  'merged.docx': [
    word(
      `<tbl><tr>${cell('a', set({ gridSpan: 2 }))}${cell('b', set({ vMerge: 'restart' }))}</tr>`,
      `<tr><tc>${paragraph(inList(1), '')}</tc>${cell('c')}${cell('', '<vMerge/>')}</tr></tbl>`,
    ),
    'a\t\tb\n1.\tc\tb',
  ],
  'powers.rtf': [rtf`10{\super\up0 -6} H\sub 2\nosupersub O m\up 3\plain .`, '10⁻⁶ H₂O m³.'],
  'symbols.rtf': [
    rtf`{\f3 m\'b4\u-3987?}g {\field{\*\fldinst SYMBOL 87 \\f "Symbol"}{\fldrslt\f3}}{\field{\*\fldinst PAGE}{\fldrslt 1}}`,
    'μ×μg Ω1',
  ],
  'equation.rtf': [
    rtf`A {\mmath{\*\moMath{\md{\mdPr{\mbegChr [}}{\me{\mf{\mnum{\mr 1}}{\mden{\mr 2}}}}}}{\mmathPict{\pict 00}}}`,
    'A [1/2)',
  ],
  'steps.rtf': [rtf`{\listtext\pard\plain 1.\tab}a\par{\pntext\f3\'b7\tab}{\*\pn{\pntxtb x}}b`, '1. a\n- b'],
  'merged.rtf': [
    rtf`T\par\trowd\clvmgf\cellx1\cellx2\intbl a\cell b\cell\row\cell c\cell\trowd\clvmrg\cellx1\cellx2\row`,
    'T\na\tb\na\tc',
  ],
  'powers.html': [
    '<html>10<sup>&minus;6</sup> e<sup>x<sup>2</sup></sup> C<sub>n</sub>H x<sub>i + 1</sub> 2<sup>n</sup> A<sup>®</sup> B<sup>[1]</sup> 5<sup>o</sup>C',
    '10⁻⁶ e^(x²) C_(n)H x_(i + 1) 2^n A® B[1] 5°C',
  ],
  'styles.html': [
    '<html><style>/* } */.a{vertical-align:super}</style><font face="Symbol">m</font>m<i class="b a">2</i> O<i style="vertical-align: sub">3</i>',
    'μm² O₃',
  ],
  'equation.html': [
    '<html><math><mfrac> <msup><mi>x</mi><mn>2</mn></msup><msqrt><mn>3</mn></msqrt></mfrac><annotation>TeX</annotation></math><i class="katex-html">x</i>',
    'x²/(√3)',
  ],
  'accent.html': ['<html><math><mo>sin</mo><mover><mi>y</mi><mo>&#x302;</mo></mover></math>', 'sin y\u0302'],
  'steps.html': [
    '<html><ol start=3><li>a<ul><li>b</ul><li><li>c<ol type=i reversed><li>d<li>e</ol><li value=9><p>f</ol><ol style="list-style:none"><li>g',
    '3. a\n\nb\n\n5. c\n\nii. d\ni. e\n\n9. f\n\ng',
  ],
  'merged.html': [
    '<html><table><tr><td rowspan=2 colspan=2>a<td>b<td rowspan=0>c<tr><td>d<tr><td>e</table>',
    'a b c\na d c\ne c',
  ],
  'powers.epub': [
    epubOf({
      'book/a.css': 'span.up { vertical-align: super }',
      'book/a.html': '10<span class="up">6</span>',
    }),
    'First\n\n10⁶',
  ],
  'powers.eml': [
    'Subject: A\nContent-Type: multipart/alternative; boundary=b\n\n--b\n\n106\n--b\nContent-Type: text/html\n\n10<sup>6</sup>\n--b--\n',
    'A\n\n10⁶',
  ],
  'powers.pdf': [
    pdf(
      `${smaller('14', 4)} (C 10) Tj ${smaller('6', 4)} ( H) Tj ${smaller('2', -2)} (O) Tj ${smaller('1', 0)} (.) Tj 300 0 Td ${smaller('7', 4)}`,
    ),
    '¹⁴C 10⁶ H₂O1. 7',
  ],
  'symbols.pdf': [pdf('(Then add 5 ) Tj /S 12 Tf (m) Tj /F 12 Tf (g) Tj'), 'Then add 5 μg'],
}

describe('The notation of a document', () => {
  for (const [name, [content, text]] of Object.entries(cases))
    it(`is kept: ${name}`, async () => {
      assert.deepEqual(await read(name, content), { text, warnings: '' })
    })

  it('gives a warning if a symbol is unknown', async () => {
    const { warnings } = await read('a.docx', word(run('5'), '<r><sym font="Harbour" char="F041"/></r>'))
    assert.match(warnings, /Some symbols of .*a\.docx are missing/)
  })

  it('stays short whatever numbers the file states', async () => {
    const page =
      '<html><ol type=I start=999999999><li><table><tr><td rowspan=999999999 colspan=999999999>a<tr><td>b'
    assert.equal((await read('a.html', page)).text, '999999999. a\na b')
  })

  it('is refused if merged cells repeat too much text', () => {
    const rows = String.raw`\cell\row`.repeat(140_000)
    const table = String.raw`{\rtf1\cellx1 ${'a'.repeat(1_999)}\cell\row\trowd\clvmrg\cellx1${rows}}`
    return assert.rejects(read('a.rtf', table), /more than 256 MiB/)
  })
})

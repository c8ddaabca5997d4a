// Merged cells, formulas and formatted text in workbooks.
import assert from 'node:assert/strict'
import { read } from './read.js'
import { xlsxOf } from './written.js'

const cell = (text: string) => (text.startsWith('<c') ? text : `<c t="inlineStr"><is><t>${text}</t></is></c>`)
/** @param rows with `|` between their cells */
const sheet = (...rows: readonly string[]) =>
  rows.map((row) => `<row>${row.split('|').map(cell).join('')}</row>`).join('')
const merged = (...ranges: readonly string[]) => ranges.map((range) => `<mergeCell ref="${range}"/>`).join('')
const formula = (result: string, type = 'n') => `<c t="${type}"><f>A1</f>${result}</c>`
const zero = formula('<v>0</v>')
const fromLibrary = { 'xl/workbook.xml': '<sheet name="one" r:id="one"/><calcPr fullCalcOnLoad="1"/>' }

/** The messages of all conversations, without the bytes that mark what is learned. */
async function messages(book: Buffer): Promise<string> {
  const { text } = await read('a.xlsx', book)
  return [...text.replace(/\ufffd/g, '').matchAll(/\n(.*)<\|im_end/g)].map(([, message]) => message).join(' ')
}

describe('A workbook', () => {
  it('counts a merged cell for every row that it spans, except in older runs', async () => {
    const book = xlsxOf({
      one: sheet('', 'Question|Answer', 'a|x', '', 'b', 'c', 'd|y', 'e') + merged('B3:B5', 'B7:XFD1048576'),
    })
    assert.equal(await messages(book), 'a x b x d y e y')
  })

  it('makes no examples of merged headings and titles', async () => {
    const one = sheet('Question|Answer|Checked', '||by', 'Boats', 'a|x') + merged('A1:A2', 'B1:B2', 'A3:C3')
    const two = sheet('Question|Support', '|Answer', 'b|y') + merged('A1:A2')
    assert.equal(await messages(xlsxOf({ one, two })), 'a x b y')
  })

  it('is refused if merged cells repeat too much text', () => {
    const one = sheet('text', 'a'.repeat(2 ** 20), ...Array(300).fill('|b')) + merged('A2:A999')
    return assert.rejects(read('a.xlsx', xlsxOf({ one })), /more than 256 MiB/)
  })

  it('is refused if a formula that is read was never calculated', async () => {
    const bookOf = (answer: string, more = {}) =>
      xlsxOf({ one: sheet('Question|Answer', `a|${answer}`) }, [], more)
    for (const book of [bookOf(zero, fromLibrary), bookOf(formula('<v/>')), bookOf(formula('', 'str'))])
      await assert.rejects(messages(book), /never calculated, such as B2 in the sheet `one`/)
    await assert.rejects(messages(xlsxOf({ one: sheet(formula('')) })), /never calculated, such as A1/)
  })

  it('accepts results that are really 0 or empty, and formulas that are not read', async () => {
    const saved = sheet('Question|Answer|Length', `a|${zero}|${formula('')}`, `b|${formula('<v/>', 'str')}`)
    assert.equal(await messages(xlsxOf({ sums: sheet(formula('')), saved })), 'a 0')
    const one = sheet('Question|Answer', `a|${zero}`, `b|${formula('<v>1</v>')}`)
    assert.equal(await messages(xlsxOf({ one }, [], fromLibrary)), 'a 0 b 1')
  })

  it('keeps powers and symbols, except in older runs', async () => {
    const runs =
      '<r><t>10</t></r><r><rPr><vertAlign val="superscript"/></rPr><t>6</t></r><r><rPr><rFont val="Symbol"/></rPr><t> m</t></r>'
    const cells = [
      '<c t="s"><v>0</v></c>',
      `<c t="inlineStr"><is>${runs}</is></c>`,
      '<c t="str" s="1"><v>ü</v></c>',
    ]
    const book = xlsxOf({ one: sheet('text', ...cells) }, [], {
      'xl/strings': `<si>${runs}</si>`,
      'xl/styles':
        '<fonts><font/><font><name val="Wingdings"/></font></fonts><cellXfs><xf fontId="0"/><xf fontId="1"/></cellXfs>',
    })
    assert.equal((await read('a.xlsx', book)).text, '10⁶ μ\n\n10⁶ μ\n\n✓')
  })
})

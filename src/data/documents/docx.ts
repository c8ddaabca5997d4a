// The text of a Word document and its footnotes, with tracked changes accepted.

import type { DataFile } from '../corpus/data-file.js'
import type { CorpusStats } from '../corpus/stats.js'
import { bullet, Lists } from './docx-lists.js'
import { earlierFormats, type Format, readProperty, stylesOf } from './docx-styles.js'
import { Equations } from './equation.js'
import { inFont, type Mark, NotationWriter, type Script, symbolOfField, unknownSymbols } from './notation.js'
import { integerIn } from './numerals.js'
import { type Grow, sizeLimit } from './unreadable.js'
import { type Attributes, openOffice, walk } from './xml.js'

/** Deleted text, earlier formatting, a second copy of each text box, and the pronunciation above Japanese words. */
const skip = ['del', 'moveFrom', ...earlierFormats, 'tcPrChange', 'trPrChange', 'Fallback', 'rt']
const characters = new Map(Object.entries({ tab: '\t', ptab: '\t', br: '\n', cr: '\n', noBreakHyphen: '-' }))
/** Word allows no wider table. */
const maxColumns = 63

interface WordDocument {
  readonly found: CorpusStats
  readonly path: string
  readonly styled: (format: Format) => Format
  readonly lists: Lists
  readonly grow: Grow
}

export async function textOfDocx(file: DataFile, found: CorpusStats): Promise<string> {
  const { archive, main, related, partOf } = await openOffice(file)
  const notes = ['footnotes', 'endnotes'].flatMap(
    (kind) => related.find(({ type }) => type === kind)?.path ?? [],
  )
  const document: WordDocument = {
    found,
    path: file.name,
    styled: await stylesOf(archive, partOf('styles')),
    lists: await Lists.of(archive, partOf('numbering')),
    grow: sizeLimit(file.name),
  }
  const texts: string[] = []
  for (const part of [main, ...notes]) {
    const reader = new PartReader(document)
    await walk(archive, part, reader)
    texts.push(reader.builder.text().trim())
  }
  return texts.filter((text) => text !== '').join('\n\n')
}

interface Table {
  column: number
  /** The text of the latest cell in each column. */
  readonly above: Map<number, string>
  cell?: { readonly start: Mark; span: number; continuesAbove: boolean }
}

/** Reads paragraphs and tables, with their powers, indices, symbols, equations, list numbers and merged cells. */
class PartReader {
  readonly skip = skip
  readonly builder = new NotationWriter()
  readonly #equations: Equations
  readonly #tables: Table[] = []
  /** The labels of paragraphs that a text box interrupts. */
  readonly #waiting: string[] = []
  #paragraph: Format = {}
  #run: Format = {}
  /** What comes before the next text, if any follows. */
  #gap = ''
  #label = ''
  #isHidden = false
  #cells = 0

  constructor(private readonly document: WordDocument) {
    this.#equations = new Equations(document.grow)
  }

  open(name: string, attributes: Attributes, parent?: string): void {
    const { val = 'true' } = attributes
    if (name === 'r') this.#isHidden = false
    else if (name === 'vanish') this.#isHidden = /^(1|true|on)$/.test(val)
    else if (name === 'tbl') this.#gap = '\n\n'
    else if (name === 'tc') this.#cells += 1
    else if (name === 'p') this.#gap ||= this.#cells > 0 ? ' ' : '\n\n'
    else if (name === 'numId' && val !== '0') this.#label = bullet
    else if (parent === 'r') this.text(characters.get(name) ?? '', 't')

    if (name === 'oMath' || this.#equations.isOpen) this.#equations.open(name, attributes)
    if (name === 'oMath' && parent === 'oMathPara') this.#gap ||= '\n'
    else if (name === 'p') this.#paragraph = {}
    else if (name === 'r') this.#run = {}
    else if (name === 'sym' || name === 'symEx') this.#symbol(attributes)
    else if (name === 'txbxContent') {
      this.#waiting.push(this.#label)
      this.#label = ''
    } else if (parent === 'rPr') readProperty(this.#run, name, attributes)
    else if (parent === 'pPr' || parent === 'numPr') readProperty(this.#paragraph, name, attributes)
    else this.#openInTable(name, attributes)
  }

  /** A deleted paragraph takes no number. */
  skipped(name: string, parent?: string): void {
    if (parent === 'rPr' && (name === 'del' || name === 'moveFrom')) this.#paragraph.list = '0'
  }

  text(text: string, parent?: string): void {
    if (parent === 'instrText') this.#show(symbolOfField(text))
    else if (parent === 't') this.#show(inFont(text, this.document.styled(this.#run).font))
  }

  close(name: string): void {
    const { lists, styled, grow } = this.document
    if (this.#equations.isOpen) this.#write(this.#equations.close())
    if (name === 'pPr' && this.#tables.at(-1)?.cell?.continuesAbove) this.#label = ''
    else if (name === 'pPr') {
      this.#label = lists.next(styled(this.#paragraph))
      grow(this.#label.length)
    } else if (name === 'p') {
      // A column of empty numbered paragraphs numbers the rows of a table.
      const number = this.#label !== bullet && this.#tables.length > 0 ? this.#label.trim() : ''
      this.#label = ''
      this.#write(number)
    } else if (name === 'txbxContent') this.#label = this.#waiting.pop() ?? ''
    else if (name === 'tbl') this.#tables.pop()
    else if (name === 'tr') this.#gap = '\n'
    else if (name === 'tc') this.#closeCell()
    if (name === 'tbl' || name === 'txbxContent') this.#gap = '\n\n'
  }

  #write(text: string, script?: Script): void {
    if (text === '') return
    this.builder.write(this.#gap + this.#label)
    this.builder.write(text, script)
    this.#gap = this.#label = ''
  }

  #show(text: string): void {
    if (this.#isHidden) return
    if (this.#equations.isOpen) this.#equations.write(text)
    else this.#write(text, this.document.styled(this.#run).script)
  }

  #symbol({ char = '', font }: Attributes): void {
    const stored = /^[\da-f]{1,5}$/i.test(char) ? String.fromCodePoint(Number.parseInt(char, 16)) : ''
    const symbol = inFont(stored, font)
    if (/^\P{C}/u.test(symbol)) this.#show(symbol)
    else this.document.found.warn(unknownSymbols(this.document.path))
  }

  #openInTable(name: string, { val }: Attributes): void {
    if (name === 'tbl') this.#tables.push({ column: 0, above: new Map() })
    const table = this.#tables.at(-1)
    if (table === undefined) return
    const columns = Math.min(integerIn(val) ?? 0, maxColumns)
    if (name === 'tr') table.column = 0
    else if (name === 'gridBefore') table.column = columns
    else if (name === 'tc') table.cell = { start: this.builder.mark(), span: 1, continuesAbove: false }
    else if (name === 'gridSpan' && table.cell) table.cell.span = Math.max(1, columns)
    else if (name === 'vMerge' && table.cell) table.cell.continuesAbove = val !== 'restart'
  }

  #closeCell(): void {
    const table = this.#tables.at(-1)
    if (table?.cell !== undefined) {
      const { start, span, continuesAbove } = table.cell
      const repeated = continuesAbove ? (table.above.get(table.column) ?? '') : ''
      if (!continuesAbove) table.above.set(table.column, this.builder.cell(start))
      this.document.grow(repeated.length + span)
      this.#write(repeated)
      table.column += span
    }
    this.#cells -= 1
    this.#gap += '\t'.repeat(table?.cell?.span ?? 1)
  }
}

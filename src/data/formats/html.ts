// The text of an HTML page, as a browser shows it.
import { Parser } from 'htmlparser2'
import { Equations } from '../documents/equation.js'
import { inFont, NotationWriter, type Script } from '../documents/notation.js'
import { integerIn, numeralOf } from '../documents/numerals.js'
import { bytesPerPiece, type Grow, maxDepth, sizeLimit, tooDeep } from '../documents/unreadable.js'
import { type Attributes, local } from '../documents/xml.js'
import type { ByteStream } from './bytes.js'
import { StyleSheet } from './html-styles.js'

/** Elements whose content is not shown. */
const hidden = new Set([
  'head',
  'script',
  'style',
  'template',
  'noscript',
  'svg',
  'iframe',
  'object',
  'select',
])
/** Elements that begin and end a line. Those in the second set are also separated by an empty line. */
const lines = new Set(
  'address article aside br dd div dl dt fieldset figcaption figure footer form header hr li main nav section tr'.split(
    ' ',
  ),
)
const paragraphs = new Set('blockquote h1 h2 h3 h4 h5 h6 ol p pre table ul'.split(' '))

interface HtmlReading {
  readonly path: string
  /** Whether it is a part of a book or mail, where it may be XHTML. */
  readonly isPart?: boolean
  /** What the chapters of a book share. */
  readonly styles?: StyleSheet
  readonly grow?: Grow
}

export async function textOfHtml(
  bytes: ByteStream,
  { path, isPart = false, styles, grow = sizeLimit(path) }: HtmlReading,
): Promise<string> {
  const page = new Page()
  const reader = new NotationReader(page, new StyleSheet(styles), grow)
  let depth = 0
  const parser = new Parser(
    {
      onopentag: (name, attributes) => {
        if (++depth > maxDepth && isPart) throw tooDeep(path)
        reader.open(name, attributes)
      },
      onclosetag: (name) => {
        depth -= 1
        reader.close(name)
      },
      ontext: (text) => reader.write(text),
    },
    { recognizeSelfClosing: isPart },
  )
  const decoder = new TextDecoder()
  for await (const piece of bytes) parser.write(decoder.decode(piece, { stream: true }))
  parser.end()
  return page.builder.text()
}

/** Lays out text in lines and paragraphs. */
class Page {
  readonly builder = new NotationWriter()
  /** List items whose numbers stand before the next word. Each receives a function that writes its number there. */
  readonly unlabelled: Item[] = []
  /** Number of open elements that are hidden, and of those that preserve whitespace. */
  #hidden = 0
  #exact = 0
  /** Newlines to insert before the next word, and whether to insert a space. */
  #newlines = 0
  #hasSpace = false
  #script: Script = ''

  open(name: string): void {
    if (hidden.has(name)) this.#hidden += 1
    if (name === 'pre') this.#exact += 1
    this.#break(name)
    if (name === 'td' || name === 'th') this.#hasSpace = true
  }

  close(name: string): void {
    if (hidden.has(name)) this.#hidden -= 1
    if (name === 'pre') this.#exact -= 1
    if (name !== 'br' && name !== 'hr') this.#break(name)
  }

  #break(name: string): void {
    // Every <br> adds a line break.
    if (name === 'br') this.#newlines += 1
    else if (paragraphs.has(name)) this.#newlines = Math.max(this.#newlines, 2)
    else if (lines.has(name)) this.#newlines = Math.max(this.#newlines, 1)
  }

  write(text: string, script: Script = ''): void {
    if (this.#hidden > 0) return
    const shown = this.#exact > 0 ? text : text.replace(/[ \t\n\f]+/g, ' ')
    if (this.#exact === 0 && shown.startsWith(' ')) this.#hasSpace = true
    const words = this.#exact > 0 ? shown : shown.trim()
    if (words === '') return
    if (!this.builder.isEmpty) {
      if (this.#newlines > 0) this.builder.write('\n'.repeat(this.#newlines))
      else if (this.#hasSpace) this.builder.write(' ', script === this.#script ? script : '')
    }
    for (const item of this.unlabelled.splice(0)) item.writeLabel = this.builder.reserve()
    this.builder.write(words, script)
    this.#script = script
    this.#newlines = 0
    this.#hasSpace = this.#exact === 0 && shown.endsWith(' ')
  }
}

interface Item {
  readonly value?: number
  readonly numbering?: string
  writeLabel?: (label: string) => void
}

interface Table {
  row: number
  column: number
  /** The cells that reach into later rows, by their first column. */
  readonly merged: Map<number, { readonly text: string; readonly lastRow: number; readonly width: number }>
}

/** What an element passes on to those within it. */
interface Context {
  script: Script
  font?: string
  isHidden?: boolean
  /** The items of the nearest list, if it is numbered. */
  items?: Item[]
  table?: Table
}

/** Limits the nesting of superscripts and subscripts. Only unclosed tags go deeper. */
const maxScripts = 4

/** Adds powers, indices, symbols, equations, list numbers and merged cells to a page. */
class NotationReader {
  readonly #open: { readonly name: string; readonly context: Context; readonly onClose?: () => void }[] = []
  readonly #equations: Equations
  #css = ''
  #hasMathMl = false

  constructor(
    private readonly page: Page,
    private readonly styles: StyleSheet,
    private readonly grow: Grow,
  ) {
    this.#equations = new Equations(grow)
  }

  get #context(): Context {
    return this.#open.at(-1)?.context ?? { script: '' }
  }

  open(name: string, attributes: Attributes): void {
    const context = { ...this.#context }
    const { script = '', font = context.font, numbering } = this.styles.styleOf(name, attributes)
    const isInline = !lines.has(name) && !paragraphs.has(name) && name !== 'td' && name !== 'th'
    // Editors often raise the same text twice, by a tag and by a style.
    const isRepeated = name !== 'sup' && name !== 'sub' && context.script.endsWith(script)
    if (!isInline) context.script = ''
    else if (!isRepeated) context.script = (context.script + script).slice(0, maxScripts)
    context.font = font
    // KaTeX draws each equation a second time, beside its MathML.
    context.isHidden ||= attributes.class === 'katex-html' && this.#hasMathMl
    this.#open.push({ name, context, onClose: this.#begin(name, attributes, context, numbering) })
    this.page.open(name)
  }

  close(name: string): void {
    // A tag that the end of the file cuts off is closed without having been opened.
    if (this.#open.at(-1)?.name !== name) return
    this.#open.pop()?.onClose?.()
    this.page.close(name)
  }

  write(text: string): void {
    const { script, font, isHidden } = this.#context
    const name = local(this.#open.at(-1)?.name ?? '')
    if (name === 'style') this.#css += text
    else if (this.#equations.isOpen) {
      if (name === 'mtext') this.#equations.write(text)
      else if (text.trim() !== '') this.#equations.write(text.trim())
    } else if (!isHidden) this.page.write(inFont(text, font), script)
  }

  /** @returns what to do at the end of the element */
  #begin(
    name: string,
    attributes: Attributes,
    context: Context,
    numbering?: string,
  ): (() => void) | undefined {
    const { items, table } = context
    if (local(name) === 'math' || this.#equations.isOpen) {
      this.#hasMathMl = true
      this.#equations.open(local(name), attributes)
      return () => this.page.write(this.#equations.close())
    }
    if (name === 'style')
      return () => {
        this.styles.add(this.#css)
        this.#css = ''
      }
    if (name === 'ol') {
      const own: Item[] = []
      context.items = own
      return () => writeLabels(own, attributes, numbering)
    }
    if (name === 'li' && items !== undefined) {
      const item = { value: integerIn(attributes.value), numbering }
      this.grow(bytesPerPiece)
      items.push(item)
      this.page.unlabelled.push(item)
      // It is still there only if it had no text.
      return () => this.page.unlabelled.pop()
    }
    if (name === 'ul' || name === 'menu') context.items = undefined
    if (name === 'table') context.table = { row: 0, column: 0, merged: new Map() }
    if (table === undefined) return
    if (name === 'thead' || name === 'tbody' || name === 'tfoot') return () => table.merged.clear()
    if (name === 'tr') return () => this.#endRow(table)
    return name === 'td' || name === 'th' ? this.#beginCell(table, attributes) : undefined
  }

  #beginCell(table: Table, { rowspan, colspan }: Attributes): () => void {
    while (table.merged.has(table.column)) this.#repeat(table, table.column)
    const { row, column } = table
    const start = this.page.builder.mark()
    const width = Math.max(1, integerIn(colspan) ?? 1)
    // A span of 0 means all remaining rows.
    const lastRow = row + ((integerIn(rowspan) ?? 1) || Number.POSITIVE_INFINITY) - 1
    table.column += width
    return () => {
      if (lastRow > row) table.merged.set(column, { text: this.page.builder.cell(start), lastRow, width })
    }
  }

  #endRow(table: Table): void {
    this.grow(bytesPerPiece * table.merged.size)
    for (const [column, { lastRow }] of [...table.merged].sort(([a], [b]) => a - b)) {
      if (column >= table.column) this.#repeat(table, column)
      if (lastRow <= table.row) table.merged.delete(column)
    }
    table.row += 1
    table.column = 0
  }

  #repeat(table: Table, column: number): void {
    const { text, width } = table.merged.get(column)!
    // Text beyond Latin-1 takes two bytes per character.
    this.grow(2 * text.length)
    this.page.write(` ${text}`)
    table.column = column + width
  }
}

/** Numbers a list at its end, since one that counts down starts with its length. */
function writeLabels(items: readonly Item[], { start, reversed }: Attributes, ofList = 'decimal'): void {
  const step = reversed === undefined ? 1 : -1
  let number = (integerIn(start) ?? (step > 0 ? 1 : items.length)) - step
  // Google Docs hides the numbers and draws them again by CSS, but says where they start.
  const usual = ofList === 'none' && start !== undefined ? 'decimal' : ofList
  for (const { value, numbering = usual, writeLabel } of items) {
    number = value ?? number + step
    if (!/none|disc|circle|square/.test(numbering)) writeLabel?.(`${numeralOf(number, numbering)}. `)
  }
}

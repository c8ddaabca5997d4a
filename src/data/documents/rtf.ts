// The text of a Rich Text Format document.
import { decodeWith } from '../../base/node/text-encoding.js'
import { Equations } from './equation.js'
import {
  inFont,
  type Mark,
  NotationWriter,
  type Script,
  scriptAt,
  scriptOf,
  symbolOfField,
} from './notation.js'
import { type Grow, maxDepth, resave, sizeLimit, tooDeep, Unreadable } from './unreadable.js'

/** Groups without running text. Newer ones begin with `\*`. */
const hidden =
  /^(\*|fonttbl|colortbl|stylesheet|info|pict|objdata|fldinst|listtable|pntext|listtext|nonesttables|xe|tc|NeXTGraphic|footnote|(head|foot)er[lrf]?)$/
const characters = new Map(
  Object.entries({
    ...{ par: '\n', line: '\n', '\n': '\n', '\r': '\n', sect: '\n', page: '\n', row: '\n', tab: '\t' },
    ...{
      cell: '\t',
      nestcell: '\t',
      emdash: '—',
      endash: '–',
      bullet: '•',
      lquote: '‘',
      rquote: '’',
      _: '-',
    },
    ...{
      ldblquote: '“',
      rdblquote: '”',
      '~': '\u00a0',
      emspace: ' ',
      enspace: ' ',
      zwj: '\u200d',
      zwnj: '\u200c',
    },
  }),
)
const pageOfCharset: Readonly<Record<number, number | undefined>> = {
  ...{
    0: 1252,
    77: 10000,
    128: 932,
    129: 949,
    134: 936,
    136: 950,
    161: 1253,
    162: 1254,
    163: 1258,
    177: 1255,
  },
  ...{ 178: 1256, 186: 1257, 204: 1251, 222: 874, 238: 1250 },
}
const encodings: Readonly<Record<number, string | undefined>> = {
  ...{ 866: 'ibm866', 874: 'windows-874', 932: 'shift_jis', 936: 'gbk', 949: 'euc-kr', 950: 'big5' },
  ...{ 10000: 'macintosh', 65001: 'utf-8' },
}

/** Formatting, which a group inherits from the one around it. */
interface Group {
  isHidden?: boolean
  v?: boolean
  deleted?: boolean
  font?: number
  /** How many characters follow each `\u` for programs without Unicode. */
  substitutes: number
  script?: Script
  /** Half points above the baseline. */
  offset?: number
  /** Whether its bytes are left as they are, whatever the font. */
  isRaw?: boolean
  isInTable?: boolean
  /** Receives text that is not running text, such as the name of a font. */
  collect?: (text: string) => void
}

const isShown = ({ isHidden, v, deleted }: Group): boolean => !(isHidden || v || deleted)

export function textOfRtf(path: string, bytes: Buffer): string {
  const source = bytes.toString('latin1')
  const tokens = /\\([a-z]{1,32})(-?\d{1,10})? ?|\\'([\da-f]{2})|\\([\\{}])|\\(.)|([{}])|[^\\{}\r\n]+/gis
  const reader = new Reader(path)
  for (let found = tokens.exec(source); found !== null; found = tokens.exec(source)) {
    const [all, word, digits, hex, literal, symbol, brace] = found
    const number = Number(digits ?? (word === 'up' || word === 'dn' ? 6 : 1))
    if (word === 'bin') tokens.lastIndex += Math.max(0, number)
    else if (word ?? symbol) reader.control(word ?? symbol, number)
    else if (brace === undefined)
      reader.write(hex ? String.fromCharCode(Number.parseInt(hex, 16)) : (literal ?? all))
    else if (reader.nest(brace) === 0)
      return reader.builder
        .text()
        .replace(/\n?\t\n/g, '\n')
        .trim()
  }
  throw new Error('it is cut off')
}

/** The elements of an equation have the names that they have in a Word document, after an `m`. */
const equationElement =
  /^m(oMath|(f|sSub|sSup|sSubSup|sPre|limLow|limUpp|nary|rad|d|func|acc|bar|eqArr|m|box|borderBox|groupChr|phant)(Pr)?|e|mr|num|den|sub|sup|lim|deg|fName|chr|(beg|sep|end)Chr|type|pos)$/

/** Far more than real documents have. */
const [maxFontName, maxColumns] = [100, 1_000]

/** Decodes the running text, with its powers, indices, symbols, equations, list numbers and merged cells. */
class Reader {
  readonly builder = new NotationWriter()
  readonly #fonts = new Map<number | undefined, string>()
  readonly #pageOfFont = new Map<number | undefined, number | undefined>()
  readonly #equations: Equations
  readonly #table: Table
  /** The open groups: the formatting around each, and what to do at its end. */
  readonly #open: { readonly outer: Group; onClose?: () => void }[] = []
  #group: Group = { substitutes: 1 }
  #page = 1252
  #font: number | undefined
  /** Bytes that are decoded together, as a character may have two. */
  #bytes = ''
  #toSkip = 0

  constructor(private readonly path: string) {
    const grow = sizeLimit(path)
    this.#equations = new Equations(grow)
    this.#table = new Table(this.builder, grow)
  }

  /** @returns the depth after the brace */
  nest(brace: string): number {
    this.#flush()
    this.#toSkip = 0
    if (brace === '}') {
      const closed = this.#open.pop()
      this.#group = closed?.outer ?? this.#group
      closed?.onClose?.()
    } else if (this.#open.push({ outer: { ...this.#group } }) > maxDepth) throw tooDeep(this.path)
    return this.#open.length
  }

  write(bytes: string): void {
    if (isShown(this.#group)) this.#bytes += bytes.slice(this.#toSkip)
    this.#toSkip = Math.max(0, this.#toSkip - bytes.length)
  }

  control(word: string, number: number): void {
    this.#flush()
    const group = this.#group
    if (isShown(group)) {
      this.#table.control(word, number, group.isInTable)
      const character = word === 'u' ? String.fromCharCode(number) : characters.get(word)
      if (character !== undefined && (this.#toSkip === 0 || word === 'u')) this.#show(character)
    }
    this.#toSkip = word === 'u' ? group.substitutes : Math.max(0, this.#toSkip - 1)
    if (hidden.test(word)) group.isHidden = true
    else if (word === 'v' || word === 'deleted') group[word] = number !== 0
    else if (word === 'plain') group.v = group.deleted = group.font = group.script = group.offset = undefined
    else if (word === 'super' || word === 'sub' || word === 'nosupersub') group.script = scriptOf(word)
    else if (word === 'up' || word === 'dn') group.offset = word === 'up' ? number : -number
    else if (word === 'intbl' || word === 'pard') group.isInTable = word === 'intbl'
    else if (word === 'uc') group.substitutes = Math.max(0, number)
    else if (word === 'f') group.font = number
    else if (word === 'deff') this.#font = number
    else if (word === 'fcharset') this.#pageOfFont.set(group.font, pageOfCharset[number])
    else if (word === 'ansicpg' && number > 0) this.#page = number
    else if (word === 'mac') this.#page = 10000
    const open = this.#open.at(-1)
    if (open !== undefined && isShown(open.outer)) open.onClose ??= this.#begin(word)
  }

  /** @returns what to do at the end of the group, if the word begins something that lasts until then */
  #begin(word: string): (() => void) | undefined {
    const group = this.#group
    if (word === 'fonttbl') {
      group.isRaw = true
      group.isHidden = false
      group.collect = (text) => {
        const { font } = this.#group
        this.#fonts.set(font, ((this.#fonts.get(font) ?? '') + text).slice(0, maxFontName))
      }
    } else if (word === 'listtext' || word === 'pntext') {
      let label = ''
      group.isHidden = false
      group.collect = (text) => {
        label += text
      }
      // Word draws one of its bullets with the letter o.
      return () =>
        label.trim() &&
        this.builder.write(/^(o|[^\p{L}\p{N}]+)$/u.test(label.trim()) ? '- ' : `${label.trim()} `)
    } else if (word === 'fldinst') {
      let instruction = ''
      group.isRaw = true
      group.isHidden = false
      group.collect = (text) => {
        instruction += text
      }
      return () => {
        const symbol = symbolOfField(instruction)
        this.#show(symbol)
        // The rest of the field is empty, or has the same symbol again.
        if (symbol !== '') this.#group.isHidden = true
      }
    } else if (word === 'moMathPara') group.isHidden = false
    else if (word === 'mmathPict') group.isHidden = true
    else if (word === 'moMath' || (this.#equations.isOpen && equationElement.test(word))) {
      group.isHidden = false
      this.#equations.open(word.slice(1))
      return () => this.builder.write(this.#equations.close())
    }
    return undefined
  }

  get #fontName(): string | undefined {
    return this.#fonts.get(this.#group.font)?.split(';')[0].trim()
  }

  #flush(): void {
    if (this.#bytes === '') return
    this.#show(this.#group.isRaw ? this.#bytes : this.#decode(this.#bytes))
    this.#bytes = ''
  }

  #decode(bytes: string): string {
    const symbols = inFont(bytes, this.#fontName)
    if (symbols !== bytes || !/[\x80-\xff]/.test(bytes)) return symbols
    const page = this.#pageOfFont.get(this.#group.font ?? this.#font) ?? this.#page
    const encoding = page >= 1250 && page <= 1258 ? `windows-${page}` : encodings[page]
    if (encoding === undefined) throw new Unreadable(this.path, `is in the unknown code page ${page}`, resave)
    return decodeWith(encoding, Buffer.from(bytes, 'latin1'))
  }

  #show(stored: string): void {
    const { collect, script, offset = 0 } = this.#group
    const text = stored.replace(/[\uf020-\uf0ff]+/g, (some) => inFont(some, this.#fontName))
    if (collect !== undefined) collect(text)
    else if (this.#equations.isOpen) this.#equations.write(text)
    else this.builder.write(text, /^[\n\t]$/.test(text) ? '' : script || scriptAt(offset))
  }
}

/** Repeats merged cells in the rows that they span. It waits for the end of a row, which may be defined after its text. */
class Table {
  /** The text of the latest cell in each column, by its right edge. */
  readonly #above = new Map<number, string>()
  #columns: { readonly edge: number; readonly continuesAbove: boolean }[] = []
  #continuesAbove = false
  readonly #cells: { readonly text: string; readonly fill: (text: string) => void }[] = []
  #start: Mark

  constructor(
    private readonly builder: NotationWriter,
    private readonly grow: Grow,
  ) {
    this.#start = builder.mark()
  }

  control(word: string, number: number, isInTable = false): void {
    const { builder } = this
    if (word === 'trowd') this.#columns = []
    else if (word === 'clvmrg') this.#continuesAbove = true
    else if (word === 'cellx' && this.#columns.length < maxColumns) {
      this.#columns.push({ edge: number, continuesAbove: this.#continuesAbove })
      this.#continuesAbove = false
    } else if (word === 'cell' && this.#cells.length < maxColumns)
      this.#cells.push({ text: builder.cell(this.#start), fill: builder.reserve() })
    else if (word === 'row') this.#endRow()
    if (word === 'cell' || word === 'row' || (!isInTable && characters.get(word) === '\n'))
      this.#start = builder.mark()
  }

  #endRow(): void {
    for (const [at, { text, fill }] of this.#cells.splice(0).slice(0, this.#columns.length).entries()) {
      const { edge, continuesAbove } = this.#columns[at]
      if (!continuesAbove) this.#above.set(edge, text)
      else if (text === '') {
        const repeated = this.#above.get(edge) ?? ''
        this.grow(repeated.length)
        fill(repeated)
      }
    }
  }
}

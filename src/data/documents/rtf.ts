// The text of a Rich Text Format document.
import { decodeWith } from '../../base/node/text-encoding.js'
import { maxDepth, resave, tooDeep, Unreadable } from './unreadable.js'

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
}

export function textOfRtf(path: string, bytes: Buffer): string {
  const source = bytes.toString('latin1')
  const tokens = /\\([a-z]{1,32})(-?\d{1,10})? ?|\\'([\da-f]{2})|\\([\\{}])|\\(.)|([{}])|[^\\{}\r\n]+/gis
  const reader = new Reader(path)
  for (let found = tokens.exec(source); found !== null; found = tokens.exec(source)) {
    const [all, word, number = '1', hex, literal, symbol, brace] = found
    if (word === 'bin') tokens.lastIndex += Math.max(0, Number(number))
    else if (word ?? symbol) reader.control(word ?? symbol, Number(number))
    else if (brace === undefined)
      reader.write(hex ? String.fromCharCode(Number.parseInt(hex, 16)) : (literal ?? all))
    else if (reader.nest(brace) === 0)
      return reader.parts
        .join('')
        .replace(/\n?\t\n/g, '\n')
        .trim()
  }
  throw new Error('it is cut off')
}

class Reader {
  readonly parts: string[] = []
  readonly #outer: Group[] = []
  readonly #pageOfFont = new Map<number | undefined, number | undefined>()
  #group: Group = { substitutes: 1 }
  #page = 1252
  #font: number | undefined
  /** Bytes that are decoded together, as a character may have two. */
  #bytes = ''
  #toSkip = 0

  constructor(private readonly path: string) {}

  /** @returns the depth after the brace */
  nest(brace: string): number {
    this.#flush()
    this.#toSkip = 0
    if (brace === '}') this.#group = this.#outer.pop() ?? this.#group
    else if (this.#outer.push({ ...this.#group }) > maxDepth) throw tooDeep(this.path)
    return this.#outer.length
  }

  write(bytes: string): void {
    if (this.#isShown) this.#bytes += bytes.slice(this.#toSkip)
    this.#toSkip = Math.max(0, this.#toSkip - bytes.length)
  }

  control(word: string, number: number): void {
    this.#flush()
    const group = this.#group
    const character = word === 'u' ? String.fromCharCode(number) : characters.get(word)
    if (character !== undefined && this.#isShown && (this.#toSkip === 0 || word === 'u'))
      this.parts.push(character)
    this.#toSkip = word === 'u' ? group.substitutes : Math.max(0, this.#toSkip - 1)
    if (hidden.test(word)) group.isHidden = true
    else if (word === 'v' || word === 'deleted') group[word] = number !== 0
    else if (word === 'plain') group.v = group.deleted = group.font = undefined
    else if (word === 'uc') group.substitutes = Math.max(0, number)
    else if (word === 'f') group.font = number
    else if (word === 'deff') this.#font = number
    else if (word === 'fcharset') this.#pageOfFont.set(group.font, pageOfCharset[number])
    else if (word === 'ansicpg' && number > 0) this.#page = number
    else if (word === 'mac') this.#page = 10000
  }

  get #isShown(): boolean {
    return !(this.#group.isHidden || this.#group.v || this.#group.deleted)
  }

  #flush(): void {
    if (this.#bytes === '') return
    this.parts.push(/[\x80-\xff]/.test(this.#bytes) ? this.#decoded() : this.#bytes)
    this.#bytes = ''
  }

  #decoded(): string {
    const page = this.#pageOfFont.get(this.#group.font ?? this.#font) ?? this.#page
    const encoding = page >= 1250 && page <= 1258 ? `windows-${page}` : encodings[page]
    if (encoding === undefined) throw new Unreadable(this.path, `is in the unknown code page ${page}`, resave)
    return decodeWith(encoding, Buffer.from(this.#bytes, 'latin1'))
  }
}

// Writes an equation on one line, such as x=(a+b)/2. It knows the elements of Office (Word and RTF) and of MathML.
import { inScript } from './notation.js'
import { bytesPerPiece, type Grow } from './unreadable.js'
import type { Attributes } from './xml.js'

interface Element {
  readonly name: string
  readonly settings: Record<string, string | undefined>
  readonly children: { readonly name: string; readonly text: string }[]
}

/** Adds brackets, unless it is one number or symbol, or has them already. */
const grouped = (text = ''): string => (/^([\d.]*|.[⁰¹²³⁴-₎]*|\([^()]*\))$/u.test(text) ? text : `(${text})`)

/** Ends a term that what follows could be mistaken for a part of. It becomes a space there, and otherwise nothing. */
const boundary = '\uffff'
const bare = (text: string): string => (text.endsWith(boundary) ? text.slice(0, -1) : text)

function scripts(base = '', below = '', above = ''): string {
  const isCompound = /.[+−\-/]./.test(base) && !/^[([{|].*[)\]}|]$/.test(base)
  const text = (isCompound ? `(${base})` : base) + inScript(below, '_') + inScript(above, '^')
  return /[⁰¹²³⁴-₎′]$/.test(text) ? text : text + boundary
}

/** Writes a fraction as `a/b`. One without a bar, such as a binomial coefficient, becomes `a; b`. */
const fraction = (above: string, below: string, hasBar: boolean): string =>
  hasBar ? `${boundary}${grouped(above)}/${grouped(below)}${boundary}` : `${above}; ${below}`

const root = (text: string, degree = ''): string =>
  (degree === '' ? `√${grouped(text)}` : `${grouped(text)}^(1/${grouped(degree)})`) + boundary

const accents = new Map(
  Object.entries({
    '^': '\u0302',
    '~': '\u0303',
    '¯': '\u0305',
    '‾': '\u0305',
    '˙': '\u0307',
    '→': '\u20d7',
  }),
)

/** The text of an element of Office, whose arguments have names. */
function officeText({ name, settings, children }: Element): string | undefined {
  const all = (wanted: string) => children.filter((one) => one.name === wanted).map(({ text }) => bare(text))
  const part = (wanted: string) => all(wanted).join('')
  switch (name) {
    case 'f':
      return fraction(part('num'), part('den'), !/^nobar$/i.test(settings.type ?? ''))
    case 'sSub':
    case 'sSup':
    case 'sSubSup':
      return scripts(part('e'), part('sub'), part('sup'))
    case 'sPre':
      return boundary + scripts('', part('sub'), part('sup')) + part('e')
    case 'limLow':
      return scripts(part('e'), part('lim'))
    case 'limUpp':
      return scripts(part('e'), '', part('lim'))
    case 'nary':
      return `${scripts(settings.chr ?? '∫', part('sub'), part('sup'))} ${part('e')}${boundary}`
    case 'rad':
      return root(part('e'), part('deg'))
    case 'd':
      return (settings.begChr ?? '(') + all('e').join(settings.sepChr?.[0] ?? '|') + (settings.endChr ?? ')')
    case 'func':
      return `${boundary}${part('fName')} ${grouped(part('e'))}${boundary}`
    case 'acc':
      return grouped(part('e')) + (settings.chr ?? '\u0302')
    case 'bar':
      return grouped(part('e')) + (settings.pos === 'top' ? '\u0305' : '\u0332')
    case 'eqArr':
      return all('e').join('; ')
    case 'm':
      return all('mr').join('; ')
    case 'mr':
      return all('e').join(', ')
    default:
      return undefined
  }
}

/** The text of an element of MathML, whose arguments go by their order. */
function mathMlText({ name, settings, children }: Element): string | undefined {
  const all = children.map(({ text }) => bare(text))
  const [first = '', second = '', third = ''] = all
  switch (name) {
    case 'mi':
    case 'mo':
      // A name such as `sin` stays apart from its neighbours.
      return /^[a-z]{2,}$/.test(all.join('')) ? boundary + all.join('') + boundary : undefined
    case 'mfrac':
      return fraction(first, second, Number.parseFloat(settings.linethickness ?? '') !== 0)
    case 'mover': {
      const accent = accents.get(second) ?? second
      return /^\p{M}$/u.test(accent) ? grouped(first) + accent : scripts(first, '', second)
    }
    case 'msup':
      return scripts(first, '', second)
    case 'msub':
    case 'munder':
    case 'msubsup':
    case 'munderover':
      return scripts(first, second, third)
    case 'mmultiscripts': {
      const split = children.findIndex((one) => one.name === 'mprescripts')
      const inTurns = (texts: string[]) => texts.map((text, i) => inScript(text, i % 2 ? '^' : '_')).join('')
      const before = split < 0 ? [] : all.splice(split).slice(1)
      return inTurns(before) + first + inTurns(all.slice(1))
    }
    case 'msqrt':
      return root(bare(children.map(({ text }) => text).join('')))
    case 'mroot':
      return root(first, second)
    case 'mfenced':
      return (
        (settings.open ?? '(') + all.join((settings.separators ?? ',').charAt(0)) + (settings.close ?? ')')
      )
    case 'mtable':
      return all.join('; ')
    case 'mtr':
      return all.join(', ')
    case 'mspace':
      return ' '
    case 'annotation':
    case 'annotation-xml':
    case 'mphantom':
      return ''
    default:
      return undefined
  }
}

/** Receives the elements of one equation after another. */
export class Equations {
  readonly #open: Element[] = []

  constructor(private readonly grow: Grow) {}

  get isOpen(): boolean {
    return this.#open.length > 0
  }

  open(name: string, attributes: Attributes = {}): void {
    this.#open.push({ name, settings: { ...attributes }, children: [] })
  }

  write(text: string): void {
    this.grow(bytesPerPiece)
    // Invisible operators stand between a function and its argument, and between factors.
    this.#open.at(-1)?.children.push({ name: '', text: text.replace(/[\u2061-\u2064]+/g, '') })
  }

  /** @returns the equation if this was its outermost element, and otherwise nothing */
  close(): string {
    const element = this.#open.pop()!
    const { name, settings, children } = element
    const text = officeText(element) ?? mathMlText(element) ?? children.map((one) => one.text).join('')
    // Each level copies the text within it.
    this.grow(bytesPerPiece + 8 * text.length)
    const [parent, owner] = [this.#open.at(-1), this.#open.at(-2)]
    if (parent === undefined)
      return text.replace(/(?<=[\p{L}\p{N})])\uffff+(?=[\p{L}\p{N}(√])/gu, ' ').replaceAll(boundary, '')
    // Office has the settings of an element `x` in its child `xPr`.
    if (parent.name.endsWith('Pr') && owner !== undefined) owner.settings[name] = settings.val ?? text
    else if (!name.endsWith('Pr')) parent.children.push({ name, text })
    return ''
  }
}

// The text of an HTML page, as a browser shows it.
import { maxDepth, tooDeep } from '../documents/unreadable.js'
import type { ByteStream } from './bytes.js'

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

/** @param within the book or mail that it is a part of, where it may be XHTML */
export async function textOfHtml(bytes: ByteStream, within?: string): Promise<string> {
  const { Parser } = await import('htmlparser2')
  const page = new Page()
  let depth = 0
  const parser = new Parser(
    {
      onopentagname: (name) => {
        if (++depth > maxDepth && within !== undefined) throw tooDeep(within)
        page.open(name)
      },
      onclosetag: (name) => {
        depth -= 1
        page.close(name)
      },
      ontext: (text) => page.write(text),
    },
    { recognizeSelfClosing: within !== undefined },
  )
  const decoder = new TextDecoder()
  for await (const piece of bytes) parser.write(decoder.decode(piece, { stream: true }))
  parser.end()
  return page.text()
}

class Page {
  readonly #parts: string[] = []
  /** Number of open elements that are hidden, and of those that preserve whitespace. */
  #hidden = 0
  #exact = 0
  /** Newlines to insert before the next word, and whether to insert a space. */
  #newlines = 0
  #hasSpace = false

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

  write(text: string): void {
    if (this.#hidden > 0) return
    const shown = this.#exact > 0 ? text : text.replace(/[ \t\n\f]+/g, ' ')
    if (this.#exact === 0 && shown.startsWith(' ')) this.#hasSpace = true
    const words = this.#exact > 0 ? shown : shown.trim()
    if (words === '') return
    if (this.#parts.length > 0) {
      if (this.#newlines > 0) this.#parts.push('\n'.repeat(this.#newlines))
      else if (this.#hasSpace) this.#parts.push(' ')
    }
    this.#parts.push(words)
    this.#newlines = 0
    this.#hasSpace = this.#exact === 0 && shown.endsWith(' ')
  }

  text(): string {
    return this.#parts.join('')
  }
}

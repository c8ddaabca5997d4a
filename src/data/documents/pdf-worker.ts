// Runs PDF.js. It has a thread of its own because it changes global objects, and has no limits on time or memory.

import { setImmediate } from 'node:timers/promises'
import { parentPort, workerData } from 'node:worker_threads'
import { getDocument, type PDFPageProxy } from 'unpdf/pdfjs'
import { serve } from '../../base/node/thread-calls.js'
import { inFont, NotationWriter, type Script } from './notation.js'

export interface PdfLimits {
  readonly maxBytes: number
  /** The thread's exit code if a file decompresses beyond the limit. */
  readonly exitCode: number
}

export interface PdfText {
  /** The lines of each page, with an empty one between paragraphs. */
  readonly pages: readonly (readonly string[])[]
  /** What PDF.js had to pass over. */
  readonly fault?: 'font' | 'content'
}

const { maxBytes, exitCode } = workerData as PdfLimits
let allocated = 0
let fault: PdfText['fault']

// Without the platform's inflater, PDF.js unpacks into arrays that it doubles. Counting these gives the same limit on
// every machine, which watching the memory would not. It catches all errors, so only ending the thread stops it.
Reflect.deleteProperty(globalThis, 'DecompressionStream')
globalThis.Uint8Array = new Proxy(Uint8Array, {
  construct(type, args, derived) {
    if (typeof args[0] === 'number' && args[0] >= 2 ** 20) allocated += args[0]
    if (allocated > 2 * maxBytes) process.exit(exitCode)
    return Reflect.construct(type, args, derived === Uint8Array ? type : derived)
  },
})

// PDF.js reports lost text only to the console.
console.warn = (message: string) => {
  if (/loadFont - \w+ failed/.test(message)) fault = 'font'
  else if (/Invalid stream|getTextContent - ignoring|getContentStream - ignoring/.test(message))
    fault = 'content'
}
// It fetches pages ahead, and does not wait for those after a damaged one.
process.on('unhandledRejection', () => {})

const reader = {
  /** Extracts the text of a PDF; null if it needs a password. */
  async read(data: Uint8Array): Promise<PdfText | null> {
    allocated = 0
    fault = undefined
    const task = getDocument({
      data,
      useSystemFonts: true,
      useWasm: false,
      // Looking up fonts must not decode pictures, apart from the letters of bitmap fonts.
      maxImageSize: 512 * 512,
      disableFontFace: true,
      // Among them is the font's name.
      fontExtraProperties: true,
    })
    try {
      const pdf = await task.promise
      const pages: string[][] = []
      for (let number = 1; number <= pdf.numPages; number++) {
        const page = await pdf.getPage(number)
        const { items } = await page.getTextContent()
        const texts = items.filter((item) => 'str' in item)
        await decodeSymbols(page, texts)
        pages.push(linesOf(texts))
        page.cleanup()
        parentPort?.postMessage({ progress: number })
      }
      return { pages, fault }
    } catch (error) {
      if ((error as Error).name === 'PasswordException') return null
      throw new Error((error as Error).message)
    } finally {
      await task.destroy()
    }
  },
}

interface Item {
  str: string
  readonly fontName: string
  readonly width: number
  readonly hasEOL: boolean
  readonly height: number
  readonly transform: readonly number[]
}

/** Word exports the characters of symbol fonts as private ones, so only the font's name tells what they are. */
async function decodeSymbols(page: PDFPageProxy, items: readonly Item[]): Promise<void> {
  const fonts = page.commonObjs
  const symbols = items.filter(({ str }) => /[\uf020-\uf0ff]/.test(str))
  // PDF.js names a font only when it prepares to draw with it. Symbols that stay private get a warning.
  if (symbols.some(({ fontName }) => !fonts.has(fontName))) {
    await page.getOperatorList().catch(() => {})
    // It registers the fonts in promises that it does not wait for.
    await setImmediate()
  }
  for (const item of symbols.filter(({ fontName }) => fonts.has(fontName))) {
    const font = fonts.get(item.fontName)?.name?.replace(/^[A-Z]{6}\+|,.*/g, '')
    item.str = item.str.replace(/\p{Co}/gu, (one) => inFont(one, font))
  }
}

/** A PDF has only positions: a power or an index is somewhat smaller than its base, and above or below its baseline. */
function scriptBeside(base: Item | undefined, { height, transform }: Item): Script {
  if (base === undefined || transform[1] !== 0) return ''
  const [size, rise] = [height / base.height, (transform[5] - base.transform[5]) / base.height]
  if (size < 0.45 || size > 0.9) return ''
  return rise > 0.2 && rise < 0.8 ? '^' : rise < -0.06 && rise > -0.5 ? '_' : ''
}

/** Whether at most a space is between them, unlike between the columns of a table. */
const areNeighbours = (left?: Item, right?: Item): boolean =>
  left !== undefined &&
  right !== undefined &&
  right.transform[4] - left.transform[4] - left.width < 0.4 * Math.max(left.height, right.height)

function withScripts(items: readonly Item[]): string {
  const words = items.filter(({ str }) => str.trim() !== '')
  const scripts: Script[] = []
  let base: Item | undefined
  for (const [i, word] of words.entries()) {
    const after = areNeighbours(words[i - 1], word) ? scriptBeside(base, word) : ''
    // The number of an isotope or a footnote stands before its base.
    const mayLead = /^\d+$/.test(word.str) && areNeighbours(word, words[i + 1])
    scripts.push(after || (mayLead ? scriptBeside(words[i + 1], word) : ''))
    if (scripts[i] === '') base = word
  }
  const builder = new NotationWriter()
  let next = 0
  for (const item of items)
    if (item === words[next]) builder.write(item.str, scripts[next++])
    else builder.write(item.str, scripts[next - 1])
  return builder.text()
}

function linesOf(items: readonly Item[]): string[] {
  const lines: { readonly parts: Item[]; readonly y: number }[] = []
  let isEnded = true
  for (const item of items) {
    const { str, hasEOL, height, transform } = item
    const [, slope, , , , y] = transform
    const line = lines.at(-1)
    // PDF.js marks no end of line around text that is placed as an object of its own.
    const isElsewhere = line !== undefined && slope === 0 && height > 0 && Math.abs(line.y - y) > 1.5 * height
    if (line !== undefined && !isEnded && !isElsewhere) line.parts.push(item)
    else if (str.trim() !== '') lines.push({ parts: [item], y })
    else continue
    isEnded = hasEOL
  }
  const gaps = lines.map(({ y }, i) => (lines[i - 1]?.y ?? y) - y)
  const down = gaps.filter((gap) => gap > 0).sort((a, b) => a - b)
  const usual = down[down.length >> 2]
  return lines.flatMap(({ parts }, i) => {
    const text = withScripts(parts).trim()
    return gaps[i] > 1.3 * usual ? ['', text] : [text]
  })
}

export type PdfReader = typeof reader
serve(parentPort, reader)

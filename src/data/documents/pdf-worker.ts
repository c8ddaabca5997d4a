// Runs PDF.js. It has a thread of its own because it changes global objects, and has no limits on time or memory.

import { parentPort, workerData } from 'node:worker_threads'
import { getDocument } from 'unpdf/pdfjs'
import { serve } from '../../base/node/thread-calls.js'

export interface PdfLimits {
  readonly maxBytes: number
  /** The thread ends with it if a file unpacks to more. */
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
  /** Null if it takes a password. */
  async read(data: Uint8Array): Promise<PdfText | null> {
    allocated = 0
    fault = undefined
    const task = getDocument({ data, isEvalSupported: false, useSystemFonts: true, useWasm: false })
    try {
      const pdf = await task.promise
      const pages: string[][] = []
      for (let number = 1; number <= pdf.numPages; number++) {
        const page = await pdf.getPage(number)
        const { items } = await page.getTextContent()
        pages.push(linesOf(items.filter((item) => 'str' in item)))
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
  readonly str: string
  readonly hasEOL: boolean
  readonly height: number
  readonly transform: readonly number[]
}

function linesOf(items: readonly Item[]): string[] {
  const lines: { text: string; readonly y: number }[] = []
  let isEnded = true
  for (const { str, hasEOL, height, transform } of items) {
    const [, slope, , , , y] = transform
    const line = lines.at(-1)
    // PDF.js marks no end of line around text that is placed as an object of its own.
    const isElsewhere = line !== undefined && slope === 0 && height > 0 && Math.abs(line.y - y) > 1.5 * height
    if (line !== undefined && !isEnded && !isElsewhere) line.text += str
    else if (str.trim() !== '') lines.push({ text: str, y })
    else continue
    isEnded = hasEOL
  }
  const gaps = lines.map(({ y }, i) => (lines[i - 1]?.y ?? y) - y)
  const down = gaps.filter((gap) => gap > 0).sort((a, b) => a - b)
  const usual = down[down.length >> 2]
  return lines.flatMap(({ text }, i) => (gaps[i] > 1.3 * usual ? ['', text.trim()] : [text.trim()]))
}

export type PdfReader = typeof reader
serve(parentPort, reader)

// The text of a PDF without running heads and page numbers, or why it has none.
import { ServiceThread } from '../../base/node/thread-calls.js'
import { UserError } from '../../base/user-error.js'
import type { DataFile } from '../corpus/data-file.js'
import type { CorpusStats } from '../corpus/stats.js'
import { unknownSymbols } from './notation.js'
import type { PdfLimits, PdfReader, PdfText } from './pdf-worker.js'
import { encrypted, maxUnpackedBytes, resave, tooLarge, Unreadable, wholeOf } from './unreadable.js'

const recognise = 'make a copy with text recognition, for example by OCRmyPDF, and use that file'

export async function textOfPdf(file: DataFile, found: CorpusStats): Promise<string> {
  const { name } = file
  const read = await inTurn(file)
  if (read === null) throw encrypted(name)
  const written = read.pages.filter((lines) => lines.length > 0)
  const pages = written.filter((lines) => !isGarbled(lines.join('')))
  const fault = pages.length < written.length ? 'font' : read.fault
  // Scanners stamp their name on each page.
  const isStamped = pages.length > 1 && pages.every((lines) => lines.length === 1 && lines[0] === pages[0][0])
  if (pages.length === 0 || isStamped) {
    if (fault === 'content') throw new Error('its pages cannot be decoded')
    const why = fault === 'font' ? 'whose fonts cannot be decoded' : 'without text, probably a scan'
    throw new Unreadable(name, `is a PDF ${why}`, recognise)
  }
  const empty = read.pages.length - written.length
  if (fault !== undefined)
    found.warn(
      `Some text of ${name} is missing, as a ${fault === 'font' ? 'font' : 'page'} cannot be decoded. To get all of it, ${recognise}.`,
    )
  else if (empty > 0)
    found.warn(
      `${name} has no text on ${empty} of its ${read.pages.length} pages. If they are scans, ${recognise}.`,
    )
  // At the start of a line, a private character is only a bullet.
  if (pages.some((lines) => lines.some((line) => /.\p{Co}/u.test(line)))) found.warn(unknownSymbols(name))
  return withWholeWords(withoutMargins(pages, found).join('\n\n'))
}

const accents: Readonly<Record<string, string>> = { '¨': '\u0308', '´': '\u0301', ˆ: '\u0302' }

/** Undoes hyphenation, unless the text has the same hyphen within a line, and attaches the accents that TeX sets apart. */
function withWholeWords(text: string): string {
  const compounds = new Set(text.match(/\p{L}{1,4}-\p{Ll}{1,4}/gu))
  return text
    .replace(/[^\P{Cc}\n\t]|\p{Co}|\u00ad\n?/gu, '')
    .replace(/([¨´ˆ])([aeouAEOU])/g, (_, accent, vowel) => `${vowel}${accents[accent]}`.normalize())
    .replace(/(?<=\p{L}\p{Ll})-\n(?=(?:and|und|oder)\s)/gu, '- ')
    .replace(/(\p{L}{1,3}\p{Ll})-\n(\p{Ll}{1,4})/gu, (_, a, b) =>
      compounds.has(`${a}-${b}`) ? `${a}-${b}` : a + b,
    )
}

/** Whether a text has many control and private-use characters, which fonts without a Unicode mapping produce. */
const isGarbled = (text: string): boolean =>
  text.replace(/[\p{Cc}\p{Co}\ufffd]/gu, '').length < 0.85 * text.length

/** Drops the first and last lines of full pages if, apart from their numbers, many pages have them there and nowhere else. */
function withoutMargins(pages: PdfText['pages'], found: CorpusStats): readonly string[] {
  const shapeOf = (line: string) => line.replace(/\d+/g, '0')
  const isOuter = (_: string, i: number, { length }: readonly string[]) =>
    length < 10 || i < 3 || i >= length - 3
  const counts = new Map<string, number>()
  const add = (shape: string, more: number) => counts.set(shape, (counts.get(shape) ?? 0) + more)
  for (const lines of pages.filter(({ length }) => length >= 10)) {
    for (const shape of new Set(lines.filter(isOuter).map(shapeOf))) add(shape, 1)
    for (const shape of new Set(lines.slice(3, -3).map(shapeOf))) add(shape, -1)
  }
  const outerLines = pages.flatMap((lines) => lines.filter(isOuter))
  // Bare page numbers are mixed with those of footnotes.
  for (const [shape, alike] of Map.groupBy(outerLines, shapeOf))
    if (shape !== '0' && !isSteady(alike)) counts.delete(shape)
  const isKept = (line: string, i: number, lines: readonly string[]) => {
    const isRunning =
      line !== '' &&
      isOuter(line, i, lines) &&
      (counts.get(shapeOf(line)) ?? 0) >= Math.max(3, pages.length / 3)
    if (isRunning) found.dropNoise('running head', Buffer.byteLength(line))
    return !isRunning
  }
  return pages.map((lines) => lines.filter(isKept).join('\n').trim())
}

/** A head may be on every other page only, and missing where a chapter begins. */
const maxPageStep = 4

/** Whether lines mostly stay the same or count pages, unlike the amounts and dates of a form. */
function isSteady(lines: readonly string[]): boolean {
  const numbers = lines.map((line) => (line.match(/\d+/g) ?? []).map(Number))
  const steady = numbers.slice(1).filter((own, i) => {
    const steps = own.map((number, at) => number - numbers[i][at])
    return lines[i + 1] === lines[i] || steps.some((step) => step > 0 && step <= maxPageStep)
  })
  return 2 * steady.length >= lines.length - 1
}

const limits: PdfLimits = { maxBytes: maxUnpackedBytes, exitCode: 77 }
const maxSecondsPerPage = 60
const overLimit = new Error('over the limit')

/** Loading PDF.js takes longer than reading most files, so the thread waits a moment for the next one. */
let thread: ServiceThread<PdfReader, { read: number }> | undefined
let idle: NodeJS.Timeout | undefined
let previous: Promise<unknown> = Promise.resolve()

/** Queues a PDF for the thread. Files are read one at a time, so that a crash affects only the one that caused it. */
function inTurn(file: DataFile): Promise<PdfText | null> {
  const result = previous.then(() => inThread(file))
  previous = result.catch(() => {})
  return result
}

async function inThread(file: DataFile): Promise<PdfText | null> {
  const data = new Uint8Array(await wholeOf(file))
  clearTimeout(idle)
  if (thread === undefined || thread.hasEnded)
    thread = new ServiceThread(new URL('./pdf-worker.js', import.meta.url), {
      workerData: limits,
      died: (why, _, code) => (code === limits.exitCode ? overLimit : new Error(why)),
    })
  const own = thread
  const slow = new Error(`a page takes more than ${maxSecondsPerPage} seconds`)
  const deadline = setTimeout(() => own.close(slow), 1_000 * maxSecondsPerPage)
  try {
    return await own.call('read', [data], [data.buffer], () => deadline.refresh())
  } catch (error) {
    if (error === overLimit) throw tooLarge(file.name)
    if (!own.hasEnded) throw error
    // Another machine might succeed, so skipping the file would give peers different tokens.
    throw new UserError(
      'engine',
      `${file.name} cannot be read: ${(error as Error).message}`,
      `remove it, or ${resave} instead`,
    )
  } finally {
    clearTimeout(deadline)
    idle = setTimeout(() => own.close(), 2_000).unref()
  }
}

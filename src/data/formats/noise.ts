// Drops what is stored as text but is not language: base64, inline SVG and the headers of pasted mail.
import type { Conversation } from '../chat/conversation.js'
import type { CorpusStats } from '../corpus/stats.js'
import { transportField } from '../documents/detect.js'
import type { ByteStream } from './bytes.js'

type Counter = Pick<CorpusStats, 'dropNoise'>

/** A span of text that has been examined. `what` names the kind of noise, if the text so far shows any. */
interface Stretch {
  readonly end: number
  readonly what?: string
}

/** The minimum sizes of noise. Shorter matches are keys, hashes and examples, which belong to their sentences. */
const least = { base64: 200, svg: 500, fields: 3 }

// The patterns use only ASCII, so they find the same in characters and in bytes.
const uri = String.raw`data:[\w.+/-]{0,99}(?:;[\w=.-]{1,40}){0,3};base64,(?=[\w+/]{40})`
const svg = String.raw`<svg[ \n][^<>]{1,2000}>[ \t\n]{0,200}<`
const escapedSvg = String.raw`data:image/svg\+xml[\w;=-]{0,30},%3[Cc][^")>\n]*?(?:(?:/|%2[Ff])svg%3[Ee](?!%)|(?=[")>\n]|$))`
const fieldName = String.raw`(?:From|To|C[Cc]|Bcc|Date|Subject|Received|References|Sender|Precedence|Importance|Organization|[A-Z][A-Za-z]{0,20}-[\w-]{1,60}):`
const starts = new RegExp(
  String.raw`(${uri})|(${svg})|(${escapedSvg})|(?<![^\n])(${fieldName})|(?<![\w+/-])[\w+/-]{60}`,
  'g',
)
const field = new RegExp(String.raw`(?:(${fieldName})|[ \t])[^\n]*\n?`, 'y')
const run = /[\w+/-]*={0,2}/y
const nextLine = /\n[ \t>]{0,20}([A-Za-z\d+/]+={0,2})(?![^\n"')<])/y

function at(pattern: RegExp, text: string, place: number): RegExpExecArray | null {
  pattern.lastIndex = place
  return pattern.exec(text)
}

/** Finds the end of a run of base64. @param prefix the header of a data URI, which marks it as noise for certain */
function base64From(text: string, start: number, prefix = ''): Stretch {
  const begin = start + prefix.length
  let end = begin + at(run, text, begin)![0].length
  // Wrapped lines have one width, except for the last, and the first if something precedes it.
  let width = end - begin <= 120 ? 0 : -1
  while (width >= 0 && text[end - 1] !== '=') {
    const [all = '', line = ''] = at(nextLine, text, end) ?? []
    if (width === 0 && line.length >= 60) width = line.length
    const isLast = line.length < width && !/^[A-Z]?[a-z]*$/.test(line)
    if (line === '' || (line.length !== width && !isLast)) break
    end += all.length
    if (isLast) break
  }
  const isNoise =
    prefix !== '' || (end - begin >= least.base64 && isMixed(text.slice(begin, Math.min(end, begin + 4_000))))
  return { end, what: isNoise ? 'base64 block' : undefined }
}

/** Whether a text mixes cases and digits like base64, unlike numbers, gene sequences, dashes and long paths. */
const isMixed = (text: string): boolean =>
  /[g-z]/.test(text) && /\d/.test(text) && 5 * text.replace(/[^A-Z]/g, '').length >= text.length

function headerFrom(text: string, begin: number): Stretch {
  let [end, fields] = [begin, 0]
  for (let line = at(field, text, end); line !== null; line = at(field, text, end)) {
    end += line[0].length
    fields += Number(line[1] !== undefined)
  }
  const isNoise = fields >= least.fields && transportField.test(text.slice(begin, end))
  return { end, what: isNoise ? 'mail header' : undefined }
}

const svgTag = /<(\/?)svg\b[^<>]{0,2000}>|\n```/g

function svgFrom(text: string, begin: number): Stretch {
  let depth = 0
  for (let tag = at(svgTag, text, begin); tag !== null; tag = svgTag.exec(text)) {
    const end = svgTag.lastIndex
    // An example that is never closed ends with its block of code.
    if (tag[1] === undefined) return { end }
    if (!tag[0].endsWith('/>')) depth += tag[1] === '' ? 1 : -1
    if (depth === 0) return { end, what: end - begin >= least.svg ? 'SVG drawing' : undefined }
  }
  return { end: text.length }
}

/**
 * @param sure where to stop if more text follows: what reaches beyond might go on there
 * @returns what is kept of the text before `end`
 */
function sifted(text: string, sure: number, count: Counter): { readonly kept: string; readonly end: number } {
  let [kept, from, end] = ['', 0, sure]
  // Other noise may lie within these, but examining them again for the same kind would take quadratic time.
  const seen = { svg: 0, header: 0, base64: 0 }
  for (let found = at(starts, text, 0); found !== null && found.index < sure; found = starts.exec(text)) {
    const { index: begin, 0: all, 1: declared, 2: isSvg, 3: isEscaped, 4: isHeader } = found
    const kind = isSvg ? 'svg' : isHeader ? 'header' : 'base64'
    if (begin < seen[kind]) continue
    const stretch = isEscaped
      ? { end: begin + all.length, what: 'SVG drawing' }
      : examine[kind](text, begin, declared)
    if (stretch.end > sure) {
      end = begin
      break
    }
    seen[kind] = stretch.end
    if (stretch.what === undefined) continue
    count.dropNoise(stretch.what, stretch.end - begin)
    kept += text.slice(from, begin)
    from = starts.lastIndex = stretch.end
  }
  return { kept: kept + text.slice(from, end), end }
}

const examine = { svg: svgFrom, header: headerFrom, base64: base64From }

export const withoutNoise = (text: string, count: Counter): string => sifted(text, text.length, count).kept

const embedded = new RegExp(String.raw`${uri}[\w+/]*={0,2}`, 'g')

/** Drops only embedded files: a drawing or a mail may be the very thing that a conversation is about. */
export function withoutEmbedded(conversation: Conversation, count: Counter): Conversation {
  const drop = (noise: string) => {
    count.dropNoise('base64 block', noise.length)
    return ''
  }
  const messages = conversation.messages.map((one) => ({
    ...one,
    content: one.content.replace(embedded, drop),
  }))
  return { ...conversation, messages }
}

const windowBytes = 2 ** 19
/** Noise that is longer is examined in parts. */
const maxWindowBytes = 2 ** 24
/** Enough to see how any noise begins. */
const margin = 2 ** 12

/** Removes noise from a stream. Its windows depend only on the text, so the chunking does not affect the result. */
export async function* streamWithoutNoise(bytes: ByteStream, count: Counter): ByteStream {
  let text = ''
  let window = windowBytes
  for await (const piece of bytes) {
    text += Buffer.from(piece.buffer, piece.byteOffset, piece.length).toString('latin1')
    while (text.length > window) {
      const sure = breakBefore(text, window - margin)
      const { kept, end } = sifted(text.slice(0, window < maxWindowBytes ? window : sure), sure, count)
      yield Buffer.from(kept, 'latin1')
      text = text.slice(end)
      window = end === 0 ? 2 * window : windowBytes
    }
  }
  yield Buffer.from(withoutNoise(text, count), 'latin1')
}

/** The start of a line if one is near, or else that of a character. */
function breakBefore(text: string, place: number): number {
  const near = text.slice(place - margin, place)
  return place - margin + (near.lastIndexOf('\n') + 1 || near.search(/[^\x80-\xbf]/))
}

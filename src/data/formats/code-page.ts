// Detects the encoding of a text that is not UTF-8 and has no byte order mark, by its letters and the words
// they form.
import { isAscii } from 'node:buffer'
import { TextDecoder } from 'node:util'
import { decodeWith } from '../../base/node/text-encoding.js'
import { mojibakeScore } from './mojibake.js'

const lineFeed = 0x0a
/** Enough to tell encodings apart. */
const sampledBytes = 2 ** 13
/** Tolerated share of letters in places where words do not have them: names and brands do. */
const oddTolerated = 0.1
/** Encodings to try besides the library's guesses. It is unreliable for short texts and lacks the last three. */
const common = [
  ...['windows-1252', 'windows-1250', 'windows-1251', 'iso-8859-2', 'koi8-u', 'windows-1254', 'windows-1253'],
  ...['windows-1255', 'windows-1256', 'ibm866', 'macintosh', 'x-mac-cyrillic', 'windows-1257'],
]

/** Detects the most likely encoding; null if none gives plausible text. */
export async function codePageOf(bytes: Uint8Array): Promise<string | null> {
  const sample = linesBeyondAscii(bytes)
  const { default: library } = await import('chardet')
  const likely = library
    .analyse(sample)
    .filter(({ name }) => isSupported(name))
    .map(({ name }) => new TextDecoder(nameOf(name, sample)).encoding)
  const tried = [...new Set([...likely, ...common])].map((encoding) => ({
    encoding,
    ...mojibakeScore(decodeWith(encoding, sample)),
  }))
  const least = tried.reduce((one, next) => (next.all < one.all ? next : one))
  return least.odd <= oddTolerated ? least.encoding : null
}

/**
 * Whether to try a guessed encoding. Only single-byte and East Asian double-byte encodings qualify: the others have
 * marks, or were already recognised by their zeros.
 */
function isSupported(name: string): boolean {
  // The library mistakes short French texts for Lithuanian.
  if (/^(UTF|ASCII|ISO-2022|windows-1257)/.test(name)) return false
  try {
    return new TextDecoder(name).encoding !== 'utf-8'
  } catch {
    return false
  }
}

/** Corrects ISO-8859-2 to Windows-1250 if the text has codes that only Windows assigns to letters. */
const nameOf = (name: string, sample: Uint8Array): string =>
  name === 'ISO-8859-2' && sample.some((byte) => byte >= 0x80 && byte < 0xa0) ? 'windows-1250' : name

function linesBeyondAscii(bytes: Uint8Array): Uint8Array {
  const lines: Uint8Array[] = []
  let length = 0
  for (let at = 0; at < bytes.length && length < sampledBytes; ) {
    const next = bytes.indexOf(lineFeed, at)
    const end = next < 0 ? bytes.length : next + 1
    const line = bytes.subarray(at, Math.min(end, at + sampledBytes))
    if (!isAscii(line)) {
      lines.push(line)
      length += line.length
    }
    at = end
  }
  return Buffer.concat(lines)
}

// Converts text to UTF-8 with Unix line endings, whatever encoding and line endings it was saved with.
import { isAscii, isUtf8 } from 'node:buffer'
import { TextDecoder } from 'node:util'
import { byteOrderMarkOf } from '../../base/node/text-encoding.js'
import { dataError, notTextError, zeroByteError } from '../data-error.js'
import { type ByteStream, continued } from './bytes.js'
import { codePageOf } from './code-page.js'

export interface EncodedText {
  /** For error messages. */
  readonly name: string
  readonly bytes: ByteStream
  /** Called with the encoding if it is not UTF-8. */
  readonly onEncoding: (encoding: string) => void
}

const [lineFeed, carriageReturn] = [0x0a, 0x0d]
/** The byte order marks of UTF-32. The first one begins like that of UTF-16. */
const utf32 = [Buffer.of(0xff, 0xfe, 0, 0), Buffer.of(0, 0, 0xfe, 0xff)]
/** Length of the longest UTF-8 character. */
const maxCharacterBytes = 4

/** @throws UserError if it is not text, or its encoding cannot be detected */
export async function* utf8Of(text: EncodedText): ByteStream {
  yield* withNewlines(decoded(text))
}

async function* decoded({ name, bytes, onEncoding }: EncodedText): ByteStream {
  const pieces = bytes[Symbol.asyncIterator]()
  const first = await pieces.next()
  if (first.done === true) return
  if (utf32.some((mark) => mark.every((byte, i) => first.value[i] === byte)))
    throw dataError(
      `${name} is in UTF-32`,
      'convert it to UTF-8, for example with `iconv -f UTF-32 -t UTF-8`',
    )
  const { encoding, length } = byteOrderMarkOf(first.value)
  const rest = continued(first.value.subarray(length), pieces)
  if (encoding === null) return yield* withoutMark({ name, bytes: rest, onEncoding })
  if (encoding !== 'utf-8') onEncoding(encoding.toUpperCase())
  yield* encoding === 'utf-8' ? strictUtf8(name, rest, length) : decodedAs(encoding, name, rest)
}

async function* decodedAs(encoding: string, name: string, bytes: ByteStream): ByteStream {
  const decoder = new TextDecoder(encoding)
  const encoder = new TextEncoder()
  for await (const piece of bytes) {
    const text = encoder.encode(decoder.decode(piece, { stream: true }))
    if (text.includes(0)) throw nulCharacterError(name, encoding)
    yield text
  }
  yield encoder.encode(decoder.decode())
}

/** The error for a NUL character. UTF-16 is full of zero bytes, so it must be converted before they are removed. */
function nulCharacterError(name: string, encoding: string): Error {
  const first = encoding.startsWith('utf-16')
    ? `convert it to UTF-8 with \`iconv -f ${encoding.toUpperCase()} -t UTF-8\`, then `
    : ''
  return dataError(
    `${name} has a zero among its characters, which text never contains`,
    `${first}remove the zeros, for example with \`tr -d '\\000'\`; if the file is not text, leave it out`,
  )
}

/** Detects the encoding of a text without a byte order mark by its first characters beyond ASCII. */
async function* withoutMark({ name, bytes, onEncoding }: EncodedText): ByteStream {
  let offset = 0
  let kept: Uint8Array = new Uint8Array(0)
  const pieces = bytes[Symbol.asyncIterator]()
  for (let next = await pieces.next(); next.done !== true; next = await pieces.next()) {
    const piece = kept.length === 0 ? next.value : Buffer.concat([kept, next.value])
    refuseZeros(name, piece, offset)
    const end = completeEnd(piece)
    kept = piece.subarray(end)
    const whole = piece.subarray(0, end)
    if (!isAscii(whole)) {
      const rest = continued(piece, pieces)
      if (isMostlyUtf8(whole)) return yield* strictUtf8(name, rest, offset)
      return yield* decodedAs(await codePage(name, piece, offset, onEncoding), name, rest)
    }
    yield whole
    offset += end
  }
  if (kept.length > 0)
    yield* decodedAs(await codePage(name, kept, offset, onEncoding), name, continued(kept, pieces))
}

async function codePage(
  name: string,
  bytes: Uint8Array,
  offset: number,
  onEncoding: EncodedText['onEncoding'],
): Promise<string> {
  const encoding = await codePageOf(bytes)
  if (encoding === null) {
    const place = offset + bytes.findIndex((byte) => byte >= 0x80)
    throw dataError(
      `${name} is text, but not UTF-8, and its encoding cannot be detected: see byte ${place}`,
      'save it as UTF-8 with the program that made it; to convert text written under DOS, use `iconv -f CP850 -t UTF-8`',
    )
  }
  onEncoding(encoding)
  return encoding
}

/** Where a character begins that continues in the next piece; otherwise the end. */
function completeEnd(bytes: Uint8Array): number {
  for (let back = 1; back < maxCharacterBytes && back <= bytes.length; back++) {
    const byte = bytes[bytes.length - back]
    if ((byte & 0xc0) === 0x80) continue
    const length = byte >= 0xf8 ? 1 : byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1
    return length > back ? bytes.length - back : bytes.length
  }
  return bytes.length
}

/** Text in another encoding has almost no valid UTF-8 characters; damaged UTF-8 has many. */
function isMostlyUtf8(bytes: Uint8Array): boolean {
  if (isUtf8(bytes)) return true
  const text = new TextDecoder('utf-8').decode(bytes)
  let [wrong, right] = [0, 0]
  for (const character of text) {
    if (character === '\ufffd') wrong += 1
    else if (character > '\u007f') right += 1
  }
  return right > 0 && right >= wrong
}

/** Passes UTF-8 through unchanged, and reports the position of an invalid byte. */
export async function* strictUtf8(name: string, bytes: ByteStream, begin: number): ByteStream {
  let offset = begin
  let kept: Uint8Array = new Uint8Array(0)
  for await (const next of bytes) {
    const piece = kept.length === 0 ? next : Buffer.concat([kept, next])
    refuseZeros(name, piece, offset)
    const end = completeEnd(piece)
    const whole = piece.subarray(0, end)
    if (!isUtf8(whole)) throw notTextError(name, `invalid byte at ${offset + firstWrong(whole)}`)
    yield whole
    kept = piece.subarray(end)
    offset += end
  }
  if (kept.length > 0) throw notTextError(name, 'its last character is incomplete')
}

/** The position of the first invalid character, which the decoder replaces with U+FFFD. */
function firstWrong(bytes: Uint8Array): number {
  const text = new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes)
  let at = 0
  for (const character of text) {
    if (character === '\ufffd' && bytes[at] !== 0xef) return at
    at += Buffer.byteLength(character)
  }
  return at
}

function refuseZeros(name: string, bytes: Uint8Array, offset: number): void {
  const zero = bytes.indexOf(0)
  if (zero >= 0) throw zeroByteError(name, offset + zero)
}

/** Converts the line endings of Windows and the classic Mac OS to newlines. */
async function* withNewlines(bytes: ByteStream): ByteStream {
  let isAfterReturn = false
  for await (const piece of bytes) {
    if (!isAfterReturn && !piece.includes(carriageReturn)) {
      yield piece
      continue
    }
    const out = new Uint8Array(piece.length)
    let length = 0
    for (const byte of piece) {
      if (byte !== lineFeed || !isAfterReturn) out[length++] = byte === carriageReturn ? lineFeed : byte
      isAfterReturn = byte === carriageReturn
    }
    yield out.subarray(0, length)
  }
}

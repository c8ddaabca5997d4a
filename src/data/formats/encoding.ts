// Converts text to UTF-8 with Unix line endings, whatever encoding and line endings it was saved with.
import { isAscii, isUtf8 } from 'node:buffer'
import { markedEncoding } from '../../base/node/text-encoding.js'
import { dataError, notTextError } from '../data-error.js'
import { type ByteStream, continued } from './bytes.js'

export interface EncodedText {
  /** For error messages. */
  readonly name: string
  readonly bytes: ByteStream
  /** Called with the encoding if it is not UTF-8. */
  readonly onEncoding: (encoding: string) => void
}

const [lineFeed, carriageReturn] = [0x0a, 0x0d]
/** Length of the longest UTF-8 character. */
const maxCharacterBytes = 4
/** What decides, from the first byte beyond ASCII on. It must not depend on the pieces in which a peer reads. */
const sampleBytes = 2 ** 14

/** @throws UserError if it is not text, or its encoding cannot be detected */
export const utf8Of = (text: EncodedText): ByteStream => withNewlines(decoded(text))

/** Passes on the ASCII at the start, which says nothing about the encoding. */
async function* decoded(text: EncodedText): ByteStream {
  let offset = 0
  for await (const piece of text.bytes) {
    const end = isAscii(piece) ? piece.length : piece.findIndex((byte) => byte >= 0x80)
    refuseZeros(text.name, piece.subarray(0, end), offset)
    if (end > 0) yield piece.subarray(0, end)
    offset += end
    if (end === piece.length) continue
    const [sample, rest] = await splitAt(continued(piece.subarray(end), text.bytes), sampleBytes)
    const mark = offset === 0 && markedEncoding(sample) === 'UTF-8' ? 3 : 0
    yield* isMostlyUtf8(sample)
      ? strictUtf8(text.name, continued(sample.subarray(mark), rest), offset + mark)
      : converted({ ...text, bytes: continued(sample, rest) }, sample)
  }
}

async function* converted({ name, bytes, onEncoding }: EncodedText, sample: Buffer): ByteStream {
  const [{ detect }, { default: iconv }] = await Promise.all([import('jschardet'), import('iconv-lite')])
  const guess = markedEncoding(sample) ?? detect(sample).encoding?.toLowerCase() ?? ''
  // As browsers do, since the quotes of Windows may come only after the sample.
  const encoding = guess === 'iso-8859-1' ? 'windows-1252' : guess
  if (!iconv.encodingExists(encoding))
    throw dataError(
      `${name} is not UTF-8, and its encoding cannot be detected`,
      'save it as UTF-8 with the program that made it, or convert it with iconv',
    )
  onEncoding(encoding)
  const decoder = iconv.getDecoder(encoding)
  for await (const piece of bytes) {
    if (!encoding.startsWith('UTF') && piece.length >= sampleBytes && isMostlyUtf8(piece))
      throw notTextError(name, 'it has bytes of another encoding before its first UTF-8 character')
    const text = Buffer.from(decoder.write(piece))
    if (text.includes(0))
      throw dataError(
        `${name} has a zero among its characters, which text never contains`,
        `convert it to UTF-8 with \`iconv -f ${encoding} -t UTF-8\`, then remove the zeros with \`tr -d '\\000'\`; if the file is not text, leave it out`,
      )
    yield text
  }
  yield Buffer.from(decoder.end() ?? '')
}

/** The first bytes of a stream, and the rest of it. */
async function splitAt(bytes: ByteStream, length: number): Promise<readonly [Buffer, ByteStream]> {
  const pieces: Uint8Array[] = []
  for (let held = 0; held < length; held += pieces.at(-1)!.length) {
    const { done, value } = await bytes.next()
    if (done) break
    pieces.push(value)
  }
  const all = Buffer.concat(pieces)
  return [all.subarray(0, length), continued(all.subarray(length), bytes)]
}

/** Tells damaged UTF-8, which is refused, from another encoding, in which few characters are valid UTF-8. */
function isMostlyUtf8(bytes: Uint8Array): boolean {
  const text = Buffer.from(bytes).toString()
  let [wrong, right] = [0, 0]
  for (let at = 0; at < text.length; at++) {
    if (text.charCodeAt(at) === 0xfffd) wrong += 1
    else if (text.charCodeAt(at) > 0x7f) right += 1
  }
  return right > 0 && right >= wrong
}

/** Passes UTF-8 through unchanged, and reports the position of an invalid byte. */
async function* strictUtf8(name: string, bytes: ByteStream, begin: number): ByteStream {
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

/** The position of the first invalid byte, which decoding replaces. */
const firstWrong = (bytes: Uint8Array): number =>
  Buffer.from(Buffer.from(bytes).toString()).findIndex((byte, i) => byte !== bytes[i])

function refuseZeros(name: string, bytes: Uint8Array, offset: number): void {
  const zero = bytes.indexOf(0)
  if (zero < 0) return
  throw dataError(
    `${name} has a zero at byte ${offset + zero}, which text never contains`,
    "remove the zeros, for example with `tr -d '\\000'`; if the file is not text, leave it out",
  )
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

// Reads the documents of a section of a file, with as little of the rest as its format allows.

import { markedEncoding } from '../../base/node/text-encoding.js'
import type { DataFile, FileFormat } from '../corpus/data-file.js'
import type { CorpusSource } from '../corpus/source.js'
import { type ByteStream, compressionOf, decompressed } from '../formats/bytes.js'
import { formatOf, isLineBased } from '../formats/detect-format.js'
import type { DocumentStream } from '../formats/document.js'
import type { Reading } from '../formats/documents.js'
import type { FilePart } from '../formats/file-part.js'
import type { Section } from './sections.js'

/** A section may be short, so reading begins with little. */
const readBytes = { first: 2 ** 17, most: 2 ** 20 }

async function* bytesFrom({ bytes, read }: DataFile, start: number): ByteStream {
  for (
    let [at, length] = [start, readBytes.first];
    at < bytes;
    at += length, length = Math.min(2 * length, readBytes.most)
  )
    yield await read(at, Math.min(bytes, at + length))
}

/** A file whose format is known. */
export interface ExaminedFile {
  readonly form: FileFormat
  readonly isCompressed: boolean
  /** Whether it can be cut at the bytes of a newline, unlike UTF-16. */
  readonly hasLines: boolean
}

/** Keeps the first bytes of a file, which are needed several times. */
export function withKeptHead(file: DataFile): DataFile {
  let head: Promise<Uint8Array> | undefined
  const read: DataFile['read'] = async (start, end) => {
    if (end > readBytes.first) return file.read(start, end)
    head ??= file.read(0, Math.min(file.bytes, readBytes.first))
    return (await head).subarray(start, end)
  }
  return {
    ...file,
    read,
    stream: () => decompressed(file.name, bytesFrom({ ...file, read }, 0), readBytes.first),
  }
}

/** @throws UserError if it is not text */
export async function examineFile(file: DataFile, column: string): Promise<ExaminedFile> {
  const form = await formatOf(file, column, { documents: true })
  const head = await file.read(0, Math.min(file.bytes, readBytes.first))
  const isCompressed = compressionOf(head) !== null
  if (isLineBased(form))
    for await (const start of file.stream!())
      return { form, isCompressed, hasLines: (markedEncoding(start) ?? 'UTF-8') === 'UTF-8' }
  return { form, isCompressed, hasLines: false }
}

export const partOf = ({ from, to }: Section): FilePart => ({ from, wants: (place) => place < to })

/** @throws UserError if the file cannot be read */
export async function* documentsOfSection(
  section: Section,
  opened: DataFile,
  { form, isCompressed, hasLines }: ExaminedFile,
  documents: (file: DataFile, part?: Reading['part']) => ReturnType<CorpusSource['documents']>,
): DocumentStream {
  const { from, to } = section
  const file = { ...opened, form }
  if (from === 0 && to === Number.POSITIVE_INFINITY) return yield* documents(file)
  if (form.kind === 'parquet') return yield* documents(file, partOf(section))
  if (hasLines) {
    const start = isCompressed ? 0 : Math.max(0, from - 1)
    const bytes = isCompressed ? file.stream!() : bytesFrom(file, start)
    return yield* documents({
      ...file,
      from,
      stream: () => linesBetween(bytes, start, section, form.kind === 'text'),
    })
  }
  // The places of all other formats count the bytes of their documents.
  let place = 0
  let isWanted = false
  for await (const part of documents(file)) {
    if (part.starts && place >= to) return
    if (part.starts) isWanted = place >= from
    if (isWanted) yield part
    place += part.fileBytes ?? part.bytes.length
  }
}

const newline = 0x0a
/** Plain text is cut within a line that goes on for this long. */
const longestLine = 2 ** 16

/**
 * The lines that begin in a section.
 *
 * @param start the place in the file at which `bytes` begins
 */
async function* linesBetween(
  bytes: ByteStream,
  start: number,
  { from, to }: Section,
  isText: boolean,
): ByteStream {
  let offset = start
  let hasBegun = from === 0
  for await (const piece of bytes) {
    /** The first place in this piece at which a section can begin that is to begin at `wanted`; null if there is none. */
    const cutFor = (wanted: number): number | null => {
      const afterLine =
        piece.indexOf(newline, Math.max(0, wanted - 1 - offset)) + 1 || Number.POSITIVE_INFINITY
      let forced = isText ? Math.max(0, wanted + longestLine - offset) : Number.POSITIVE_INFINITY
      while ((piece[forced] & 0xc0) === 0x80) forced++
      return afterLine <= Math.min(forced, piece.length) ? afterLine : forced < piece.length ? forced : null
    }
    const [begin, end] = [hasBegun ? 0 : cutFor(from), cutFor(to)]
    hasBegun = begin !== null
    if (begin !== null) yield piece.subarray(begin, end ?? piece.length)
    offset += piece.length
    if (end !== null || (!hasBegun && !isText && offset >= to)) return
  }
}

// Reads the pieces in a part of a file, with as little of the rest as its format allows.

import { markedEncoding } from '../../base/node/text-encoding.js'
import type { DataFile, FileFormat } from '../corpus/data-file.js'
import type { CorpusSource } from '../corpus/source.js'
import { isDamage } from '../data-error.js'
import { type ByteStream, compressionOf, continued, decompressed } from '../formats/bytes.js'
import { formatOf, isLineBased } from '../formats/detect-format.js'
import type { DocumentStream } from '../formats/document.js'
import type { Reading } from '../formats/documents.js'
import type { FilePart } from '../formats/file-part.js'
import { idsOfTokenFile } from '../formats/token-files.js'
import type { Tokenizer } from '../tokenizers/tokenizer.js'
import type { Access } from './file-list.js'
import {
  beginsPiece,
  lineLookahead,
  type Pieces,
  piecesOfIds,
  piecesOfRecords,
  piecesOfText,
} from './pieces.js'

export interface SourceReading extends Pick<CorpusSource, 'documents' | 'ids'> {
  readonly tokenizer: Tokenizer
  readonly reading: Reading
}

/** A section may be short, so reading begins with little. */
const readBytes = { first: 2 ** 17, most: 2 ** 20 }
/** Documents are parsed from slices of this size, so that it is the same everywhere how far a file was read for each. */
const sliceBytes = 2 ** 15

async function* bytesFrom({ bytes, read }: DataFile, start: number): ByteStream {
  for (
    let [at, length] = [start, readBytes.first];
    at < bytes;
    at += length, length = Math.min(2 * length, readBytes.most)
  )
    yield await read(at, Math.min(bytes, at + length))
}

async function* inSlices(bytes: ByteStream): ByteStream {
  let rest: Uint8Array = new Uint8Array()
  for await (const more of bytes)
    for (rest = Buffer.concat([rest, more]); rest.length >= sliceBytes; rest = rest.subarray(sliceBytes))
      yield rest.subarray(0, sliceBytes)
  if (rest.length > 0) yield rest
}

/** Keeps the first bytes of a file, which are needed several times. */
export function withKeptHead(file: DataFile): DataFile {
  let head: Promise<Uint8Array> | undefined
  const read: DataFile['read'] = async (start, end) => {
    if (end > readBytes.first) return file.read(start, end)
    head ??= file.read(0, Math.min(file.bytes, readBytes.first))
    return (await head).subarray(start, end)
  }
  // A decoder takes several of its inputs in advance.
  const packed = () => inSlices(bytesFrom({ ...file, read }, 0))
  const stream = () => inSlices(decompressed(file.name, packed(), readBytes.first))
  return { ...file, read, stream }
}

/** A file whose format is known. */
export interface ExaminedFile {
  readonly form: FileFormat
  readonly isCompressed: boolean
  /** Whether it can be cut at the bytes of a newline, unlike UTF-16. */
  readonly hasLines: boolean
}

/** @param file with its kept head @throws UserError if it is not text */
export async function examineFile(file: DataFile, column: string): Promise<ExaminedFile> {
  const form = await formatOf(file, column, { documents: true })
  if (form.kind === 'parquet') return { form, isCompressed: false, hasLines: false }
  const isCompressed = compressionOf(await file.read(0, Math.min(file.bytes, readBytes.first))) !== null
  if (isLineBased(form))
    for await (const start of file.stream!())
      return { form, isCompressed, hasLines: (markedEncoding(start) ?? 'UTF-8') === 'UTF-8' }
  return { form, isCompressed, hasLines: false }
}

/** @throws UserError if the file is damaged */
export type ReadPieces = (file: DataFile, access: Access, part: FilePart) => Pieces

export function pieceReader({ tokenizer, reading, documents, ids }: SourceReading): ReadPieces {
  const examined = new Map<string, ExaminedFile>()
  return async function* (opened, access, part) {
    if (ids === 'raw') return yield* piecesOfIds(idsOfTokenFile(opened, tokenizer.endOfText, part))
    if (ids !== undefined)
      return yield* piecesOfIds((await import('../formats/parquet.js')).idsOfParquet(opened, ids, part))
    const kept = withKeptHead(opened)
    const known = examined.get(kept.name) ?? (await examineFile(kept, reading.column))
    if (access !== 'whole') examined.set(kept.name, known)
    const { form, isCompressed, hasLines } = known
    const file = { ...kept, form }
    const isText = form.kind === 'text'
    const edges = { continues: false, ends: true }
    const read = (one: DataFile) => documents(one, reading)
    let found: DocumentStream
    if (form.kind === 'parquet') found = documents(file, { ...reading, part })
    // A file may turn out to be of another kind than the others with its extension.
    else if (access === 'whole' || (access === 'bytes' && (isCompressed || !hasLines)))
      found = inOnePart(file, part, read)
    else if (!hasLines) found = isText ? inOnePart(file, part, read) : fromTheStart(file, part, read)
    else {
      const start = isCompressed ? 0 : Math.max(0, part.from - 1)
      const bytes = start === 0 ? file.stream!() : inSlices(bytesFrom(file, start))
      found = pastFaults({ ...file, from: part.from }, linesOf(bytes, start, part, isText, edges), read)
    }
    yield* isText ? piecesOfText(found, edges) : piecesOfRecords(found)
  }
}

type Read = (file: DataFile) => DocumentStream

async function* inOnePart(file: DataFile, { from, wants }: FilePart, read: Read): DocumentStream {
  if (from === 0 && !wants(0)) return
  if (from === 0) yield* read(file)
  wants(file.bytes)
}

/** After a fault it goes on with the next slice of lines. @throws UserError for the first fault, at the end */
async function* pastFaults(file: DataFile, lines: ByteStream, read: Read): DocumentStream {
  let fault: Error | undefined
  /** A reader that fails closes only this. */
  async function* others() {
    for (let next = await lines.next(); !next.done; next = await lines.next()) yield next.value
  }
  for await (const first of lines)
    try {
      yield* read({ ...file, stream: () => continued(first, others()) })
    } catch (error) {
      if (!isDamage(error)) throw error
      fault ??= error
    }
  if (fault !== undefined) throw fault
}

/** The place of a document is how far its file had been read for the one before it. */
async function* fromTheStart(file: DataFile, { from, wants }: FilePart, read: Read): DocumentStream {
  let [reached, place] = [0, 0]
  let isWanted = false
  const counting: DataFile = {
    ...file,
    read: (start, end) => {
      reached = Math.max(reached, end)
      return file.read(start, end)
    },
    async *stream() {
      for await (const slice of file.stream!()) {
        reached += slice.length
        yield slice
      }
    },
  }
  for await (const document of read(counting)) {
    if (reached > place) {
      isWanted = place >= from
      if (isWanted && !wants(place)) return
      place = reached
    }
    if (isWanted) yield document
  }
  wants(reached)
}

/**
 * The lines of a part. Plain text can be entered only where a piece begins.
 *
 * @param start the place in the file at which `bytes` begins
 * @param edges learns whether the part begins and ends within the file
 */
async function* linesOf(
  bytes: ByteStream,
  start: number,
  { from, wants }: FilePart,
  isText: boolean,
  edges: { continues: boolean; ends: boolean },
): ByteStream {
  if (from === 0 && !wants(0)) return
  let [offset, rest]: [number, Uint8Array] = [start, new Uint8Array()]
  let hasBegun = from === 0
  /** Passes on the wanted bytes of `rest`, but keeps its last ones, if possible from the start of a line. */
  function* upTo(kept: number): Generator<Uint8Array> {
    const ready = rest.subarray(0, Math.max(0, rest.length - kept))
    let [begin, end] = [0, (kept > 0 && ready.lastIndexOf(0x0a) + 1) || ready.length]
    const after = (at: number) => rest.indexOf(0x0a, at) + 1
    for (let at = after(Math.max(0, from - 1 - offset)); at > 0 && at <= end; at = after(at)) {
      if (at === rest.length || (isText && !beginsPiece(rest, at))) continue
      edges.ends = wants(offset + at)
      if (!edges.ends) end = at
      else if (!hasBegun) [begin, hasBegun, edges.continues] = [at, true, true]
    }
    if (hasBegun) yield rest.subarray(begin, end)
    ;[offset, rest] = [offset + end, rest.subarray(end)]
  }
  for await (const slice of bytes) {
    rest = Buffer.concat([rest, slice])
    yield* upTo(lineLookahead)
    if (!edges.ends) return
  }
  yield* upTo(0)
  if (edges.ends) wants(offset)
}

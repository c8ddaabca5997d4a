// Divides a corpus into equal parts that can be read independently: whole files if there are enough, else
// sections of a file, cut between lines or rows. Compressed files, tables and pages can only be read from the
// start: their pieces are dealt out.
import type { CorpusSource } from './corpus-source.js'
import type { DataFile } from './data-file.js'
import { formatOf, isLineBased, isSplittable } from './formats/detect-format.js'
import type { DocumentPart, DocumentStream } from './formats/document.js'
import type { Reading } from './formats/documents.js'

/** A section of a file, in shares of its length. */
export interface Partition {
  readonly file: DataFile
  readonly from: number
  readonly to: number
  /** Selects some of the file's pieces; all if omitted. */
  readonly turn?: RoundRobinSlot
}

/** Part number `index` of `parts`. */
export async function partOf(
  files: readonly DataFile[],
  index: number,
  parts: number,
  column: string,
): Promise<readonly Partition[]> {
  if (files.length >= parts) {
    const [begin, end] = [index, index + 1].map((part) => Math.floor((part * files.length) / parts))
    return files.slice(begin, end).map((file) => ({ file, from: 0, to: 1 }))
  }
  const forms = await Promise.all(files.map((file) => formatOf(file, column)))
  const areCuttable = await Promise.all(files.map((file, i) => isSplittable(file, forms[i])))
  const [whole, open] = [false, true].map((is) =>
    files.flatMap((file, i) => (areCuttable[i] === is ? [{ ...file, form: forms[i] }] : [])),
  )
  const [begin, end] = [index, index + 1].map((part) => (part * open.length) / parts)
  const stretches = open.flatMap((file, i) => {
    const [from, to] = [Math.max(begin - i, 0), Math.min(end - i, 1)]
    return from < to ? [{ file, from, to }] : []
  })
  return [...stretches, ...whole.map((file) => ({ file, from: 0, to: 1, turn: { index, parts } }))]
}

/** @throws UserError for a file that cannot be read */
export async function* documentsIn(
  stretches: readonly Partition[],
  reading: Omit<Reading, 'part'>,
  documents: CorpusSource['documents'],
): DocumentStream {
  for (const { file, from, to, turn } of stretches) {
    const isWhole = from === 0 && to === 1
    if (turn !== undefined) yield* everyNth(documents(file, reading), turn)
    else if (isWhole || !isLineBased(await formatOf(file, reading.column)))
      yield* documents(file, { ...reading, part: { from, to } })
    else yield* documents(await linesOf(file, from, to), reading)
  }
}

async function linesOf(file: DataFile, from: number, to: number): Promise<DataFile> {
  const [start, end] = [await lineStart(file, from), await lineStart(file, to)]
  return { ...file, from: start, bytes: end - start, read: (a, b) => file.read(start + a, start + b) }
}

const searchedBytes = 2 ** 16
const newline = 0x0a

/** The first line start after a given share of the file. */
async function lineStart({ bytes, read }: DataFile, share: number): Promise<number> {
  if (share === 0) return 0
  for (let at = Math.floor(bytes * share); at < bytes; at += searchedBytes) {
    const found = (await read(at, Math.min(bytes, at + searchedBytes))).indexOf(newline)
    if (found >= 0) return at + found + 1
  }
  return bytes
}

/** Which of several parts is to be read. */
interface RoundRobinSlot {
  readonly index: number
  readonly parts: number
}

/** Longer documents are divided into several pieces, between lines. */
const pieceBytes = 2 ** 16

/** Deals out the pieces of a file that can only be read from the start: with n parts, each gets every nth piece. */
async function* everyNth(documents: DocumentStream, { index, parts }: RoundRobinSlot): DocumentStream {
  let number = 0
  for await (const piece of pieces(documents)) if (number++ % parts === index) yield piece
}

/** Documents, with long ones divided. */
async function* pieces(documents: DocumentStream): DocumentStream {
  let waiting: Uint8Array[] = []
  let length = 0
  const taken = (): DocumentPart => {
    const bytes = waiting.length === 1 ? waiting[0] : Buffer.concat(waiting)
    waiting = []
    length = 0
    return { starts: true, bytes }
  }
  const keep = (bytes: Uint8Array) => {
    waiting.push(bytes)
    length += bytes.length
  }
  for await (const part of documents) {
    const { starts, bytes, isMarked } = part
    if (starts && length > 0) yield taken()
    if (isMarked) {
      yield part
      continue
    }
    let rest = bytes
    while (length + rest.length > pieceBytes) {
      const end = rest.indexOf(newline, Math.max(0, pieceBytes - length))
      if (end < 0) break
      keep(rest.subarray(0, end + 1))
      rest = rest.subarray(end + 1)
      yield taken()
    }
    if (rest.length > 0) keep(rest)
  }
  if (length > 0) yield taken()
}

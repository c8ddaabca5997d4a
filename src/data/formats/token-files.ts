// Reads files that hold token ids instead of text, as nanoGPT, llm.c, Megatron and NumPy write them.

import type { DataFile } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'
import type { FilePart } from './file-part.js'
import { openIndex } from './megatron-index.js'

export const isTokenFileName = (name: string): boolean => /\.(bin|npy)$/i.test(name)

/** Where the ids begin, and the bytes of each. They are little-endian. */
interface IdLayout {
  readonly offset: number
  readonly width: number
}

const headBytes = 2 ** 14

/** llm.c writes a header of 256 integers. The first tells the shards of GPT-2 from those of Llama 3. */
const llmcWidths: Readonly<Record<number, number>> = { 20240520: 2, 20240801: 4 }
const llmcHeaderBytes = 1_024

/** @throws UserError for an array of anything but integers */
async function idLayoutOf(file: DataFile): Promise<IdLayout> {
  const head = Buffer.from(await file.read(0, Math.min(file.bytes, headBytes)))
  if (head.length > 12 && head.toString('latin1', 0, 6) === '\x93NUMPY') return layoutOfArray(file.name, head)
  const width = head.length >= llmcHeaderBytes ? llmcWidths[head.readInt32LE(0)] : undefined
  return width === undefined ? { offset: 0, width: widthOf(head) } : { offset: llmcHeaderBytes, width }
}

function layoutOfArray(name: string, head: Buffer): IdLayout {
  const offset = head[6] === 1 ? 10 + head.readUInt16LE(8) : 12 + head.readUInt32LE(8)
  const header = head.toString('latin1', 0, offset)
  const width = /'descr': *'[<|][iu]([1248])'/.exec(header)?.[1]
  if (width !== undefined && !/'fortran_order': *True/.test(header)) return { offset, width: Number(width) }
  throw dataError(
    `${name} is a NumPy array, but not one of token ids row by row`,
    'save it again with numpy.save(path, numpy.ascontiguousarray(ids, dtype="uint32"))',
  )
}

/** Files without a header have ids of 2, 4 or 8 bytes. No vocabulary has 2 ** 19 tokens, so wide ids show by their zeros. */
function widthOf(head: Buffer): number {
  const words = Array.from({ length: head.length >> 2 }, (_, i) => head.readUInt32LE(4 * i))
  if (words.some((word) => word >= 2 ** 19)) return 2
  return words.every((word, i) => i % 2 === 0 || word === 0) ? 8 : 4
}

const idArrays = { 1: Uint8Array, 2: Uint16Array, 4: Int32Array, 8: BigInt64Array }

/** The ids from one position up to another. One that is too large for 32 bits stays too large for any vocabulary. */
async function idsAt(file: DataFile, { offset, width }: IdLayout, from: number, to: number) {
  const { buffer } = new Uint8Array(await file.read(offset + from * width, offset + to * width))
  const ids = new idArrays[width as keyof typeof idArrays](buffer)
  if (!(ids instanceof BigInt64Array)) return ids
  return Int32Array.from(ids, (id) => Math.max(-(2 ** 31), Math.min(Number(id), 2 ** 31 - 1)))
}

const longIds = 2 ** 14
const readBytes = 2 ** 17

/**
 * Gives the documents of a part, each with its end token. A document is also cut at each multiple of `longIds` that is at
 * least as far from its beginning, so looking back that far finds the same places wherever reading begins.
 *
 * @throws UserError if the file or its index is damaged
 */
export async function* idsOfTokenFile(
  file: DataFile,
  endToken: number | null,
  { from, wants }: FilePart,
): AsyncGenerator<Int32Array> {
  const index = file.index && (await openIndex(file, file.index))
  const layout = index ?? (await idLayoutOf(file))
  const { offset, width } = layout
  const count = Math.floor((file.bytes - offset) / width)
  let start = Math.max(0, Math.ceil((from - offset) / width) - longIds)
  const ends = index?.endsFrom(start * width)
  /** What has been read from `start` on, and the end of its document according to the index. */
  let [ids, listedEnd] = [new Int32Array(), ends ? start : Number.POSITIVE_INFINITY]
  while (start < count) {
    const place = start && offset + start * width
    if (place >= from && !wants(place)) return
    while (listedEnd <= start) listedEnd = ((await ends!.next()).value ?? file.bytes) / width
    const most = Math.min(count, listedEnd, longIds * Math.ceil(start / longIds + 1)) - start
    const marked = () => (ends || endToken === null ? 0 : ids.subarray(0, most).indexOf(endToken) + 1)
    while (ids.length < most && marked() === 0) {
      const at = start + ids.length
      ids = joined(ids, await idsAt(file, layout, at, Math.min(count, at + readBytes / width)))
    }
    const piece = ids.subarray(0, marked() || most)
    ids = ids.subarray(piece.length)
    start += piece.length
    const lacksEnd = start === listedEnd && endToken !== null && piece.at(-1) !== endToken
    if (place >= from) yield joined(piece, lacksEnd ? [endToken] : [])
  }
  wants(file.bytes)
}

function joined(first: Int32Array, second: ArrayLike<number>) {
  const both = new Int32Array(first.length + second.length)
  both.set(first)
  both.set(second, first.length)
  return both
}

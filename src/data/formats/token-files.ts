// Reads files that hold token ids instead of text, as nanoGPT, llm.c, Megatron and NumPy write them.

import type { DataFile } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'

export const isTokenFileName = (name: string): boolean => /\.(bin|npy)$/i.test(name)

/** Where the ids begin, and the bytes of each. They are little-endian. */
export interface IdLayout {
  readonly offset: number
  readonly width: number
}

const headBytes = 2 ** 14

/** llm.c writes a header of 256 integers. The first tells the shards of GPT-2 from those of Llama 3. */
const llmcWidths: Readonly<Record<number, number>> = { 20240520: 2, 20240801: 4 }
const llmcHeaderBytes = 1_024

/** @throws UserError for an array of anything but integers */
export async function idLayoutOf(file: DataFile): Promise<IdLayout> {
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

/** Reads the ids that begin within a range of the file's bytes. */
export async function idsBetween(
  file: DataFile,
  { offset, width }: IdLayout,
  from: number,
  to: number,
): Promise<number[]> {
  const count = Math.floor((file.bytes - offset) / width)
  const [first, end] = [from, to].map((place) =>
    Math.max(0, Math.min(count, Math.ceil((place - offset) / width))),
  )
  if (first >= end) return []
  const bytes = Buffer.from(await file.read(offset + first * width, offset + end * width))
  return Array.from({ length: end - first }, (_, i) =>
    width === 8
      ? Number(bytes.readBigInt64LE(8 * i))
      : width === 4
        ? bytes.readInt32LE(4 * i)
        : bytes.readUIntLE(width * i, width),
  )
}

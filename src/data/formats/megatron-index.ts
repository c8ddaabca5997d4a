// Reads the `.idx` file beside a `.bin` of Megatron, which gives the width of its ids and the ends of its documents.
//
// A header is followed by the length of each sequence, the offset of each, and the first sequence of each document.

import type { DataFile } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'

/** The name with version 1. Then come the type of the ids, and the numbers of sequences and of documents. */
const magic = 'MMIDIDX\0\0\x01\0\0\0\0\0\0\0'
const headerBytes = 34
const widthOfType: Readonly<Record<number, number>> = { 1: 1, 2: 1, 3: 2, 4: 4, 5: 8, 8: 2 }
/** An index may have gigabytes, so it is read by pages of this many numbers. */
const pageLength = 2 ** 12

/** @throws UserError if the index is damaged, or is that of another file */
export async function openIndex(file: DataFile, index: DataFile) {
  const damage = (why: string) =>
    dataError(
      `${index.name} is not a valid Megatron index: ${why}`,
      'copy both files again, or remove the index and start a new run, in which only end tokens end documents',
    )
  const read = async (start: number, length: number) => {
    if (start + length > index.bytes) throw damage('it is cut short')
    return Buffer.from(await index.read(start, start + length))
  }
  const header = await read(0, headerBytes)
  const width = widthOfType[header[magic.length]]
  if (!header.toString('latin1').startsWith(magic) || !width) throw damage('its header is unknown')
  const [sequences, documents] = [18, 26].map((at) => Number(header.readBigUInt64LE(at)))
  const [offsetsAt, documentsAt] = [headerBytes + 4 * sequences, headerBytes + 12 * sequences]
  if (documentsAt + 8 * documents > index.bytes) throw damage('it is cut short')
  const [length, offset] = await Promise.all([read(offsetsAt - 4, 4), read(documentsAt - 8, 8)])
  const bytes = sequences && Number(offset.readBigInt64LE()) + width * length.readInt32LE()
  if (bytes !== file.bytes) throw damage(`it describes ${bytes} bytes, but ${file.name} has ${file.bytes}`)

  /** Gives the numbers from `least` on, each after its position, of a list that rises to at most `most`. */
  async function* rising(start: number, count: number, least: number, most: number) {
    const pageAt = async (first: number) => {
      const { buffer } = new Uint8Array(
        await read(start + 8 * first, 8 * Math.min(pageLength, count - first)),
      )
      const page = Array.from(new BigInt64Array(buffer), Number)
      if (page.every((value, i) => value >= (page[i - 1] ?? 0) && value <= most)) return page
      throw damage('its entries are out of order')
    }
    let [low, high, lowest, highest, first, page] = [0, count, 0, most, 0, [] as number[]]
    for (let turn = 0; low < high; turn++) {
      // Interpolation mostly takes two or three turns. Halving bounds them if the lengths are very uneven.
      const share = turn > 2 && turn % 2 === 1 ? 0.5 : (least - lowest) / (highest - lowest + 1)
      first = Math.max(low, Math.floor(low + share * (high - low) - pageLength / 2))
      page = await pageAt(first)
      if (page.at(-1)! < least) [low, lowest] = [first + page.length, page.at(-1)!]
      else if (page[0] >= least && first > low) [high, highest] = [first, page[0]]
      else break
    }
    while (first < count) {
      for (const [i, value] of page.entries()) if (value >= least) yield [first + i, value]
      first += page.length
      if (first < count) page = await pageAt(first)
    }
  }

  /** The offsets from `from` on at which one document ends and the next begins. */
  async function* endsFrom(from: number): AsyncGenerator<number, undefined> {
    // Usually each sequence is a document, and merged files of early versions list no documents.
    const areGrouped = documents > 1 && documents !== sequences + 1
    let firsts: ReturnType<typeof rising> | undefined
    let next = -1
    for await (const [sequence, end] of rising(offsetsAt, sequences, from, file.bytes)) {
      if (end % width !== 0) throw damage('a sequence begins within an id')
      firsts ??= rising(documentsAt, documents, sequence, sequences)
      while (areGrouped && next < sequence) next = (await firsts.next()).value?.[1] ?? sequences
      if (!areGrouped || next === sequence) yield end
    }
  }
  return { offset: 0, width, endsFrom }
}

// Divides a corpus into examples and selects some by their hashes, so that the choice does not depend on their order.
import { setImmediate } from 'node:timers/promises'
import { permute, stream } from '../../base/random.js'
import type { CollectedText, Range, Text } from '../corpus/text-builder.js'
import { characterStart, withoutLastNewlines } from '../tokenizers/tokenize.js'
import { exampleHash } from './example-hash.js'

/** Conversations, short documents, and passages of long ones. Together they cover the text. */
export interface Examples {
  /** Where each one starts, followed by the end of the text. */
  readonly bounds: readonly number[]
  readonly hashes: readonly number[]
}

/** An upper bound on the average length of a token, which holds for almost any text. */
export const maxBytesPerToken = 8

/** The usual length of a passage. It holds a few sequences, so that most of them lie within one passage. */
export const passageBytesFor = (context: number): number => Math.max(1024, maxBytesPerToken * context)

const bytesBetweenPauses = 2 ** 20
const newline = 0x0a

export async function examplesIn(
  { text, documentStarts, conversationHashes }: CollectedText,
  passageBytes: number,
): Promise<Examples> {
  const bounds = [0]
  const hashes: number[] = []
  let pausedAt = 0
  for (const [index, start] of documentStarts.entries()) {
    const last = documentStarts[index + 1] ?? text.length
    const known = conversationHashes?.[index]
    for (let begin = start; begin < last;) {
      const isWhole = known !== undefined || last - begin <= 2 * passageBytes
      const end = isWhole ? last : passageEnd(text, begin, passageBytes)
      hashes.push(known ?? hashOfText(text.subarray(begin, end)))
      bounds.push(end)
      begin = end
      if (end - pausedAt < bytesBetweenPauses) continue
      pausedAt = end
      await setImmediate()
    }
  }
  return { bounds, hashes }
}

/** Hashes a text without its final newlines, since a file's last document has one more than its copies elsewhere. */
export const hashOfText = (bytes: Uint8Array): number =>
  exampleHash(bytes.subarray(0, withoutLastNewlines(bytes, 0, bytes.length)))

/**
 * Content-defined chunking: of the line ends within reach, takes the one with the highest checksum of the bytes before it.
 * After an insertion, the cuts therefore soon fall on the same lines as before.
 */
function passageEnd(text: Text, begin: number, passageBytes: number): number {
  const bytes = text.subarray(begin, begin + 2 * passageBytes)
  let best = { at: -1, checksum: -1 }
  for (let at = bytes.indexOf(newline, passageBytes / 4); at >= 0; at = bytes.indexOf(newline, at + 1)) {
    let checksum = 0
    for (let i = at - 32; i <= at; i++) checksum = Math.imul(checksum ^ bytes[i], 0x9e3779b1) >>> 0
    if (checksum > best.checksum) best = { at, checksum }
  }
  return begin + (best.at >= 0 ? best.at + 1 : characterStart(bytes, passageBytes) || passageBytes)
}

export const bytesOf = ({ bounds }: Examples, index: number): number => bounds[index + 1] - bounds[index]

/** The parts of the text that some examples take up, ascending, with neighbours joined. */
export function rangesOf({ bounds }: Examples, indices: readonly number[]): Range[] {
  const ranges: Range[] = []
  for (const index of indices.toSorted((a, b) => a - b)) {
    const [begin, end] = [bounds[index], bounds[index + 1]]
    ranges.push({ begin: ranges.at(-1)?.end === begin ? ranges.pop()!.begin : begin, end })
  }
  return ranges
}

/** The indices of a seeded random sample that has at least this many bytes, or of all examples; in random order. */
export function sampleOf(examples: Examples, bytes: number): number[] {
  const { length } = examples.hashes
  const sample: number[] = []
  for (let taken = 0; taken < bytes && sample.length < length;) {
    const index = permute(sample.length, length, stream.validation)
    sample.push(index)
    taken += bytesOf(examples, index)
  }
  return sample
}

/** How many of the validation examples are also among the training examples. */
export function overlapOf(train: Examples, validation: Examples): number {
  const unseen = new Set(validation.hashes)
  for (const hash of train.hashes) unseen.delete(hash)
  return validation.hashes.filter((hash) => !unseen.has(hash)).length
}

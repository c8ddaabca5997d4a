// Takes an even sample of a corpus that is too large to be used whole, however its files and documents are sorted.

import { uniform } from '../../base/random.js'
import { sum } from '../../base/statistics.js'
import type { DocumentStream } from '../formats/document.js'
import type { DataFile } from './data-file.js'

/** `kept` is the share of its text that belongs to the sample. */
export type SampledFile = DataFile & { readonly kept?: number }

/** Files are read through, and so only some of a huge corpus: this many times the sample, but at least this many files. */
const read = { times: 8, files: 16 }

/** Files at even distances. The likelier a file is to be chosen, the less of it is kept. */
export function sampledFiles(files: readonly DataFile[], share: number): SampledFile[] {
  const total = sum(files.map(({ bytes }) => bytes))
  let due = 0.5
  return files.flatMap((file) => {
    const chance = Math.min(1, Math.max(read.times * share, (read.files * file.bytes) / total))
    due = (due % 1) + chance
    return due < 1 ? [] : { ...file, kept: share / chance }
  })
}

/** A random share of the documents, and of the parts of long ones. It is the same on every machine. */
export async function* thinned(documents: DocumentStream, share: number, seed: number): DocumentStream {
  let [count, wasKept] = [0, false]
  for await (const part of documents) {
    // A part may begin with the rest of a character.
    const rest = Math.max(
      0,
      part.bytes.findIndex((byte) => (byte & 0xc0) !== 0x80),
    )
    if (wasKept && rest > 0) yield { starts: false, bytes: part.bytes.subarray(0, rest) }
    const isKept = uniform(seed, count++) < share
    if (isKept) yield { ...part, starts: part.starts || !wasKept, bytes: part.bytes.subarray(rest) }
    wasKept = isKept
  }
}

// A dataset shaped like C4, for a hub on loopback: gzip files of JSON Lines, of any size. They are made up as they are
// requested, from the sentences of a text. Every document begins with a number of its own.
import { crc32, deflateRawSync } from 'node:zlib'
import { hash32 } from '../../../src/base/random.js'
import type { GeneratedFile, MadeDataset } from './hub-server.js'

/** A file consists of gzip members of this size, so that any range of it can be made without those before it. */
const memberBytes = 2 ** 15
const textBytes = 60_000

const documentNumber = /\[(\d+-\d+-\d+)\]/g
/** The numbers of the documents that begin in a text. */
export const documentsIn = (text: string): string[] =>
  [...text.matchAll(documentNumber)].map(([, number]) => number)

function member(sentences: readonly string[], file: number, index: number): Buffer {
  let lines = ''
  for (let document = 0; lines.length < textBytes; document++) {
    const seed = hash32(file, index, document)
    const text = Array.from(
      { length: 2 + (seed % 30) },
      (_, i) => sentences[hash32(seed, i) % sentences.length],
    )
    lines += `${JSON.stringify({ text: `[${file}-${index}-${document}] ${text.join(' ')}`, url: `https://example.org/${seed}` })}\n`
  }
  const plain = Buffer.from(lines)
  const packed = deflateRawSync(plain, { level: 1 })
  // The header's comment fills the member up.
  const bytes = Buffer.alloc(memberBytes, ' ')
  const start = memberBytes - 8 - packed.length
  bytes.set([0x1f, 0x8b, 8, 0x10, 0, 0, 0, 0, 0, 3])
  bytes[start - 1] = 0
  bytes.set(packed, start)
  bytes.writeUInt32LE(crc32(plain), memberBytes - 8)
  bytes.writeUInt32LE(plain.length, memberBytes - 4)
  return bytes
}

export interface WebDatasetShape {
  readonly files: number
  readonly fileBytes: number
  /** The lengths after which files have only zeros, by their numbers. */
  readonly truncated?: ReadonlyMap<number, number>
}

export function webDataset(text: string, { files, fileBytes, truncated }: WebDatasetShape): MadeDataset {
  const sentences = text.split(/(?<=[.!?])\s+/).filter(({ length }) => length > 10 && length < 400)
  const generated = new Map<string, GeneratedFile>()
  for (let file = 0; file < files + 2; file++) {
    const [split, number, of] = file < files ? ['train', file, files] : ['validation', file - files, 2]
    const read = (start: number, end: number) => {
      const first = Math.floor(start / memberBytes)
      const members = Array.from({ length: Math.ceil(end / memberBytes) - first }, (_, i) =>
        member(sentences, file, first + i),
      )
      const bytes = Buffer.concat(members).subarray(start - first * memberBytes, end - first * memberBytes)
      return bytes.fill(0, Math.max(0, Math.min(end, truncated?.get(file) ?? end) - start))
    }
    const [own, all] = [number, of].map((one) => String(one).padStart(5, '0'))
    generated.set(`en/c4-${split}.${own}-of-${all}.json.gz`, {
      bytes: memberBytes * Math.ceil(fileBytes / memberBytes),
      read,
    })
  }
  return { name: 'allenai/c4', revisions: { main: 'c4'.repeat(20) }, files: {}, generated }
}

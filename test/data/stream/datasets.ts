// Makes up datasets of any shape, and compares what a stream gives with what the whole dataset has.
import assert from 'node:assert/strict'
import { gzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { permute, uniform } from '../../../src/base/random.js'
import { sum } from '../../../src/base/statistics.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { parquetOf, zstdOf } from '../files.js'
import { jsonLines, openStream } from './streams.js'

/** The bytes of a document, by its place in the dataset and a random number. */
const lengths = {
  short: () => 60,
  web: (_: number, chance: number) => 100 * 40 ** chance,
  growing: (place: number) => 60 * 1_000 ** place,
  books: () => 100_000,
}

const formats = {
  jsonl: jsonLines,
  json: (texts: string[]) => JSON.stringify(texts.map((text) => ({ text }))),
  csv: (texts: string[]) => `id,text\n${texts.map((text, i) => `${i},"${text}"\n`).join('')}`,
  txt: (texts: string[]) => texts.map((text) => `${text}\n\n`).join(''),
  parquet: (texts: string[]) => parquetOf({ text: texts }, 40),
}
const compressions = { '': (bytes: Uint8Array) => bytes, '.gz': gzipSync, '.zst': zstdOf }

const keyOf = <Options extends object>(options: Options) =>
  fc.constantFrom(...(Object.keys(options) as (keyof Options)[]))

export const shapes = fc.record({
  format: keyOf(formats),
  compression: keyOf(compressions),
  length: keyOf(lengths),
  order: fc.constantFrom('sorted', 'shuffled'),
  copies: fc.constantFrom(1, 3),
  files: fc.constantFrom(1, 3, 16),
  shards: fc.constantFrom(1, 8, 32),
  seed: fc.nat(1_000),
})
export type Shape = typeof shapes extends fc.Arbitrary<infer Drawn> ? Drawn : never

/** Each tenth of a dataset is written with a letter of its own. */
const letters = [...'abcdefghij']

/** Each line begins with the number of its document and its own. */
function textsOf({ length, seed }: Shape, bytes: number): string[] {
  const texts: string[] = []
  for (let written = 0; written < bytes; written += texts.at(-1)!.length) {
    const place = written / bytes
    const lines = Math.ceil(lengths[length](place, uniform(seed, texts.length)) / 60)
    const lineOf = (line: number) => {
      const letter = letters[Math.min(9, Math.floor((10 * (written + 60 * line)) / bytes))]
      return `<${texts.length}.${line}>`.padEnd(59, ` ${letter.repeat(3 + (line % 5))}`)
    }
    texts.push(Array.from({ length: lines }, (_, line) => lineOf(line)).join('\n'))
  }
  return texts
}

function filesOf(shape: Shape, distinct: readonly string[]) {
  const { format, order, copies, files, seed } = shape
  // A file of plain text is one document, so it is the file that repeats.
  const [ofFile, ofText] = format === 'txt' ? [copies, 1] : [1, copies]
  const sorted = distinct.flatMap((text) => Array<string>(ofText).fill(text))
  const all = order === 'sorted' ? sorted : sorted.map((_, i) => sorted[permute(i, sorted.length, seed)])
  const compression = format === 'parquet' ? '' : shape.compression
  return Object.fromEntries(
    Array.from({ length: files * ofFile }, (_, number) => {
      const own = all.filter((_, i) => Math.floor((i * files) / all.length) === Math.floor(number / ofFile))
      const name = `${String(number).padStart(2, '0')}.${format}${compression}`
      return [name, compressions[compression](Buffer.from(formats[format](own)))]
    }),
  )
}

const lettersIn = (text: string): number[] => {
  const counts = letters.map((letter) => text.length - text.replaceAll(letter, '').length)
  return counts.map((count) => count / sum(counts))
}
const linesIn = (text: string): string[] => text.match(/<\d+\.\d+>/g) ?? []

const heldOut = 0.05

/** @returns how far the stream is from the whole dataset, as ratios to it, and what is on both sides */
export async function measureStream(
  shape: Shape,
  bytes: number,
  write: (files: ReturnType<typeof filesOf>) => string,
) {
  const distinct = textsOf(shape, bytes)
  const whole = distinct.join('\n\n')
  const tokens = shape.copies * whole.length
  const blockTokens = 2 ** 17
  const stream = await openStream(write(filesOf(shape, distinct)), { ...shape, heldOut, blockTokens })
  const validation = byteTokenizer.decode(stream.heldOut)
  const run = stream.textOf(await stream.blocksOf(shape.seed % shape.shards, 2))
  const training = byteTokenizer.decode(await stream.allTokens())
  const ratiosOf = (text: string) => lettersIn(text).map((share, i) => share / lettersIn(whole)[i])
  // A few long documents would be no even sample, so these are held out in pieces, and so is plain text.
  const longest = shape.format === 'txt' ? 0 : (heldOut * tokens) / 40
  const exampleOf = (line: string) =>
    distinct[Number.parseInt(line.slice(1), 10)].length < longest ? line.replace(/\..*/, '') : line
  const [held, trained] = [validation, training].map((text) => new Set(linesIn(text).map(exampleOf)))
  assert.deepEqual(stream.damage, [])
  return {
    estimate: stream.shares[0].tokens / training.length,
    size: validation.length / Math.min(2 ** 19, heldOut * tokens),
    trained: training.length / tokens,
    validation: ratiosOf(validation),
    run: ratiosOf(run),
    onBothSides: [...held].filter((example) => trained.has(example)).length,
    access: stream.list.sources[0].files[0].access,
  }
}

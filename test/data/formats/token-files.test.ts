// Files of token ids are divided into documents, in the same way wherever reading begins.
import assert from 'node:assert/strict'
import type { DataFile } from '../../../src/data/corpus/data-file.js'
import { idsOfTokenFile } from '../../../src/data/formats/token-files.js'
import { megatronIndexOf } from '../files.js'

const end = 7

/** @param reads receives the length of each read */
const fileOf = (name: string, bytes: Uint8Array, reads: number[] = []): DataFile => ({
  name,
  bytes: bytes.length,
  read: async (from, to) => {
    assert.ok(from >= 0 && to <= bytes.length)
    reads.push(to - from)
    return bytes.subarray(from, to)
  },
})

const bytesOf = (ids: readonly number[], width: 2 | 4 | 8 = 2) =>
  Buffer.from(
    (width === 8 ? BigInt64Array.from(ids, BigInt) : (width === 4 ? Int32Array : Uint16Array).from(ids))
      .buffer,
  )

const textOf = (length: number) => Array.from({ length }, (_, i) => 100 + ((length + i) % 999))

async function partOf(
  file: DataFile,
  from = 0,
  to = Number.POSITIVE_INFINITY,
  endToken: number | null = end,
) {
  const [places, pieces]: [number[], number[][]] = [[], []]
  const wants = (place: number) => places.push(place) > 0 && place < to
  for await (const ids of idsOfTokenFile(file, endToken, { from, wants })) pieces.push([...ids])
  return { places, pieces }
}

/** Cuts the file at, just before and just after each of its places, and between them. */
async function assertSameInParts(file: DataFile, endToken: number | null = end) {
  const whole = await partOf(file, 0, Number.POSITIVE_INFINITY, endToken)
  assert.deepEqual([whole.places[0], whole.places.at(-1)], [0, file.bytes])
  const near = whole.places.flatMap((place) => [place - 1, place, place + 1, place + 20_001])
  const cuts = [...new Set(near)].filter((cut) => cut >= 0 && cut <= file.bytes).sort((a, b) => a - b)
  const pieces = []
  for (const [i, from] of cuts.entries()) {
    const part = await partOf(file, from, cuts[i + 1], endToken)
    assert.equal(
      part.places[0],
      whole.places.find((place) => place >= from),
    )
    pieces.push(...part.pieces)
  }
  assert.deepEqual(pieces.map(String), whole.pieces.map(String))
  return whole.pieces
}

describe('A token file', () => {
  const documents = [5, 16_383, 0, 50_000, 300, 16_000].map((length) => [...textOf(length), end])

  it('gives short documents whole, and long ones in pieces', async () => {
    const header = Buffer.alloc(1_024)
    header.writeInt32LE(20240520)
    const ids = [...documents.flat(), 8, 9]
    const pieces = await assertSameInParts(fileOf('a.bin', Buffer.concat([header, bytesOf(ids)])))
    assert.deepEqual(
      pieces.map(({ length }) => length),
      [6, 16_384, 1, 32_761, 16_384, 856, 301, 16_001, 2],
    )
    assert.equal(String(pieces), String(ids))
  })

  it('without end tokens is entered anywhere with little reading', async () => {
    for (const endToken of [end, null])
      await assertSameInParts(fileOf('a.bin', bytesOf(textOf(40_000), 8)), endToken)
    const reads: number[] = []
    const { places } = await partOf(
      fileOf('a.bin', Buffer.alloc(2 ** 23, 9), reads),
      2 ** 22 - 5,
      2 ** 22 + 5,
    )
    assert.deepEqual(
      [places, reads],
      [
        [2 ** 22, 2 ** 22 + 2 ** 15],
        [2 ** 14, 2 ** 17],
      ],
    )
  })
})

describe('The index of Megatron', () => {
  const indexed = (bytes: Uint8Array, index: Uint8Array, reads?: number[]) => ({
    ...fileOf('a.bin', bytes),
    index: fileOf('a.idx', index, reads),
  })

  it('ends each document with one end token, however many sentences it has', async () => {
    const documents = [[[1, 2], [3]], [], [[4, end]], [textOf(40_000)], [[5], [6], [8], [9]]]
    const index = megatronIndexOf(
      documents.map((sentences) => sentences.map(({ length }) => length)),
      4,
    )
    const file = indexed(bytesOf(documents.flat(2), 4), index)
    const pieces = await assertSameInParts(file)
    assert.deepEqual(
      pieces.map(({ length }) => length),
      [4, 2, 32_763, 7_238, 5],
    )
    assert.equal(String(pieces), String([1, 2, 3, end, 4, end, ...textOf(40_000), end, 5, 6, 8, 9, end]))
    assert.equal(String(await assertSameInParts(file, null)), String(documents.flat(2)))
  })

  it('gives the width of ids that look wider', async () => {
    const { pieces } = await partOf(indexed(bytesOf([1, 0, 2, 0]), megatronIndexOf([[2], [2]], 2)))
    assert.deepEqual(pieces, [
      [1, 0, end],
      [2, 0, end],
    ])
  })

  const large = {
    'mixed lengths': [(i: number) => [1 + ((i * i) % 13)], 5],
    'sorted lengths': [(i: number) => [i < 99_000 ? 1 : 900], 12],
    sentences: [(i: number) => (i % 3 === 0 ? [2] : [1, 3]), 12],
  } as const
  for (const [what, [lengthsOf, mostReads]] of Object.entries(large))
    it(`is searched with few small reads: ${what}`, async () => {
      const documents = Array.from({ length: 100_000 }, (_, i) => lengthsOf(i))
      const places = [0]
      for (const [first, second = 0] of documents) places.push(places.at(-1)! + 2 * (first + second))
      const [bytes, index] = [Buffer.alloc(places.at(-1)!, 9), megatronIndexOf(documents, 2)]
      for (const first of [1, 31_234, 77_777, 99_990]) {
        const reads: number[] = []
        const part = await partOf(indexed(bytes, index, reads), places[first] - 1, places[first + 9])
        assert.deepEqual(part.places, places.slice(first, first + 10))
        assert.ok(reads.length <= mostReads && Math.max(...reads) <= 2 ** 15, String(reads))
      }
    })

  const whole = megatronIndexOf([[2], [1], [3]], 2)
  const damaged = {
    'it is cut short': [whole.subarray(0, 20), whole.subarray(0, -1)],
    'its header is unknown': [Buffer.from(whole).fill(0, 0, 1), Buffer.from(whole).fill(6, 17, 18)],
    'it describes 10 bytes, but a.bin has 12': [megatronIndexOf([[5]], 2)],
    'its entries are out of order': [Buffer.from(whole).fill(8, 54, 55)],
    'a sequence begins within an id': [Buffer.from(whole).fill(3, 54, 55)],
  }
  for (const [why, indexes] of Object.entries(damaged))
    it(`is refused if ${why}`, async () => {
      for (const index of indexes)
        await assert.rejects(partOf(indexed(bytesOf(textOf(6)), index)), {
          message: `a.idx is not a valid Megatron index: ${why}`,
        })
    })
})

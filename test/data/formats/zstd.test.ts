// Valid zstd files are read in pieces of a bounded size, and damaged ones are reported.
import assert from 'node:assert/strict'
import { decompressed, decompressedName, isCompressed } from '../../../src/data/formats/bytes.js'

const text = 'Geese fly south. '.repeat(20)
/** The text as `zstd` compresses it from a pipe, which is with a checksum. */
const usual = Buffer.from('28b52ffd0458c5000088476565736520666c7920736f7574682e20010081489d4b435994f4', 'hex')
/** Its sixth byte gives the window. */
const withWindow = (bits: number) => Buffer.from(usual).fill((bits - 10) << 3, 5, 6)
const skippable = Buffer.from('502a4d1804000000ffffffff', 'hex')

async function* inPieces(bytes: Buffer, length: number) {
  // The first piece tells the format.
  yield bytes.subarray(0, 4)
  for (let at = 4; at < bytes.length; at += length) yield bytes.subarray(at, at + length)
}

async function unpacked(bytes: Buffer, length = bytes.length, most?: number): Promise<string> {
  const pieces = []
  for await (const piece of decompressed('a.zst', inPieces(bytes, length), most)) pieces.push(piece)
  return Buffer.concat(pieces).toString()
}

/** A frame with a window of 2 GiB, whose blocks of four bytes each give 128 KiB of the letter a. */
const repeating = (blocks: number) =>
  Buffer.from(`28b52ffd00a8${'02001061'.repeat(blocks - 1)}03001061`, 'hex')

describe('A zstd file', () => {
  it('may be named .zst or .zstd', () => {
    for (const name of ['a.jsonl.zst', 'a.jsonl.zstd'])
      assert.deepEqual([isCompressed(name), decompressedName(name)], [true, 'a.jsonl'])
  })

  it('is read with any window, with frames to skip, and wherever its pieces end', async () => {
    const frames = [skippable, usual, skippable, withWindow(28), withWindow(30), withWindow(31), skippable]
    for (const length of [1, 5, 1_000])
      for (const most of [17, undefined])
        assert.equal(await unpacked(Buffer.concat(frames), length, most), text.repeat(4))
  })

  it('comes in small pieces, even if it grows to gigabytes', async () => {
    const pieces = decompressed('a.zst', inPieces(repeating(80_000), 2 ** 20), 2 ** 16)
    for (let i = 0; i < 3; i++) assert.equal((await pieces.next()).value?.length, 2 ** 16)
    await pieces.return()
  })

  it('is refused wherever it is cut short', async () => {
    for (let length = 4; length < usual.length; length++)
      await assert.rejects(unpacked(usual.subarray(0, length)), /complete zstd file: it is cut short/)
  })

  it('is refused if a letter is wrong, or something else follows it', async () => {
    const at = usual.indexOf('Geese')
    await assert.rejects(unpacked(Buffer.from(usual).fill('g', at, at + 1)), /its checksum is wrong/)
    await assert.rejects(unpacked(Buffer.concat([usual, Buffer.from(text)])), /its data is damaged/)
  })

  it('is refused for its window if it has to be kept whole and has 3 GiB', async () => {
    await assert.rejects(unpacked(Buffer.from('28b52ffda0000000c002001061', 'hex')), {
      message: /window of more than 1,920 MiB/,
      remedy: /zstd -dc --long=31/,
    })
  })
})

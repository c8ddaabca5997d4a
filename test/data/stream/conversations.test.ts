// Streamed conversations: whole, masked and apart, in rows that are the same from any cursor.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { idOf, isStart, type TokenArray } from '../../../src/base/tokens.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { readConversations, rowsTouched } from '../../../src/protocol/inner/conversation-reading.js'
import { packedRow } from '../../../src/protocol/inner/packed-row.js'
import { rowsOfBlock, StreamedRows } from '../../../src/protocol/inner/streamed-rows.js'
import type { Block } from '../../../src/protocol/inner/token-stream.js'
import { decodeBlock, encodeBlock, maxBlockBytes } from '../../../src/protocol/wire/block.js'
import { parquetOf } from '../files.js'
import { datasetFolder, openStream } from './streams.js'

const numbers = Array.from({ length: 600 }, (_, i) => i)
const prompts = numbers.map((i) => `Where is goose ${i}?`)
const answers = numbers.map((i) => `At lake ${i}${'!'.repeat(i % 9)}`)
const lines = numbers
  .map((i) => `${JSON.stringify({ prompt: prompts[i], completion: answers[i] })}\n`)
  .join('')
const template = '{% for m in messages %}{{ m.content }};{% endfor %}'
const written = numbers.map((i) => `${prompts[i]};«${answers[i]};`)

const row = { slots: 128, targets: 64 }
const packing = { context: 64, conversations: 600, heldOut: 1, answerTokens: 16, rows: 200, row }
const rowsPerBlock = 6
const format = { packing, blockTokens: rowsPerBlock * packing.context, isWide: true }

/** A conversation, with « where its learned part begins. */
function shown(tokens: TokenArray): string {
  const from = tokens.findIndex((token) => token >= 0)
  return [tokens.slice(0, from).map(idOf), tokens.slice(from)].map(byteTokenizer.decode).join('«')
}
const rowsOf = (blocks: readonly Block[]) => blocks.flatMap(({ tokens }) => rowsOfBlock(tokens, rowsPerBlock))

describe('A stream of conversations', () => {
  const write = datasetFolder()
  const open = (name: string, content: string | Uint8Array, settings = {}) =>
    openStream(join(write({ [name]: content }), name), { ...format, template, shards: 1, ...settings })

  for (const [name, content] of Object.entries({
    'a.jsonl': lines,
    'a.csv': `prompt,completion\n${numbers.map((i) => `${prompts[i]},${answers[i]}\n`).join('')}`,
    'a.parquet': parquetOf({ prompt: prompts, completion: answers }, 50),
  }))
    it(`has each one whole and masked, either in a row or held out: ${name}`, async () => {
      const { blocksOf, heldOut, shares } = await open(name, content, { heldOut: 0.1 })
      const blocks = await blocksOf(0)
      const starts = [...heldOut.keys()].filter((at) => isStart(heldOut[at]))
      const held = starts.map((at, i) => shown(heldOut.subarray(at, starts[i + 1])))
      const [once, all] = [blocks.slice(0, -1), blocks].map((some) => rowsOf(some).flat().map(shown))
      assert.equal(new Set(once).size, once.length)
      assert.ok(held.length > 0 && held.every((one) => !all.includes(one)))
      assert.deepEqual([...new Set([...all, ...held])].sort(), written.toSorted())
      for (const one of rowsOf(blocks)) packedRow(one, row)
      const tokens = [...new Set(all)].join('').length
      assert.ok(Math.abs(shares[0].tokens / tokens - 1) < 0.15, `${shares[0].tokens} for ${tokens}`)
    })

  it('tells of a conversation that is longer than the context, and of no other', async () => {
    const long = JSON.stringify({ prompt: 'Why?', completion: 'o'.repeat(94) })
    const { blocksOf, tooLong } = await open('a.jsonl', `${lines}${long}\n`)
    await blocksOf(0)
    assert.deepEqual(new Set(tooLong), new Set([100]))
  })

  it('mixes distant parts of a file in each row', async () => {
    const { blocksOf } = await open('a.jsonl', lines)
    for (const one of rowsOf(await blocksOf(0, 2)).filter(({ length }) => length > 2)) {
      const places = one.map((tokens) => written.indexOf(shown(tokens)))
      assert.ok(Math.max(...places) - Math.min(...places) > 2 * one.length, String(places))
    }
  })

  it('gives the same block to a reader that begins at its cursor, and to a member', async () => {
    const text = JSON.stringify({ text: numbers.join(' ') })
    const { blocksOf, newReader } = await open(
      'a.jsonl',
      `${text}\n${lines.slice(0, lines.indexOf('\n', 900))}`,
    )
    const blocks = await blocksOf(0)
    assert.ok(blocks.length > 3)
    for (const [i, block] of blocks.slice(1).entries()) {
      assert.deepEqual(await newReader().read(0, blocks[i].next), block)
      assert.deepEqual(decodeBlock(encodeBlock(block), format), block)
      assert.ok(encodeBlock(block).length <= maxBlockBytes(format))
    }
    assert.throws(() => decodeBlock(encodeBlock(blocks[0]).slice(0, -4), format), /broken row/)
    const pieces = rowsOf(blocks)
      .flat()
      .filter((tokens) => tokens[1] >= 0)
    const learned = pieces.map((tokens) => byteTokenizer.decode(tokens.subarray(1))).join('')
    assert.ok(learned.startsWith(numbers.join(' ').slice(1)), learned)
  })

  it('skips a conversation whose answer lies beyond the context', async () => {
    const long = JSON.stringify({ prompt: 'Where? '.repeat(20), completion: 'Far.' })
    const { blocksOf } = await open('a.jsonl', `${long}\n${lines}`)
    assert.deepEqual(
      new Set(
        rowsOf(await blocksOf(0))
          .flat()
          .map(shown),
      ),
      new Set(written),
    )
  })

  it('is divided among the parts of a split batch without loss, also across blocks', async () => {
    const blocks = await (await open('a.jsonl', lines)).blocksOf(0, 3)
    const rows = new StreamedRows({ ...format, tokensOf: async (_, at) => blocks[at].tokens }, packing, 1)
    const { part, batch } = readConversations(new Int32Array(), new Int32Array(), packing, 0, rows.row)
    assert.equal(batch(4, 0, 1, 0, 1).length, 4 * packedRow([], row).length)
    const read: string[] = []
    for (let tenth = 0; tenth < 30; tenth += 3) {
      const data = [{ position: tenth / 10, steps: 0.3 }]
      await rows.read(
        0,
        rowsTouched(data, 4).filter((number) => number < 3 * rowsPerBlock),
      )
      read.push(...part!(4, 0, 1, data, 1).rows.flat().map(shown))
    }
    assert.deepEqual(read.sort(), rowsOf(blocks.slice(0, 2)).flat().map(shown).sort())
  })
})

// What the base writes for replay, and how it fills the rows.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { idOf } from '../../../src/base/tokens.js'
import type { DataLoader } from '../../../src/protocol/inner/batches.js'
import { packedLength, replayUnits, rowsOfBatch } from '../../../src/protocol/inner/packed-row.js'
import { type ReplayScript, withReplay } from '../../../src/protocol/inner/replay.js'
import type { Engine } from '../../../src/training/engine/engine.js'
import { generateReplay } from '../../../src/training/engine/generation/replay-writer.js'

const vocabulary = 40
/** A base that counts: it is sure that each token is followed by the next id. */
const counting: Pick<Engine, 'readBase'> = {
  readBase: async () => ({
    read: async ({ tokens }) => {
      const logits = new Float32Array(tokens.length * vocabulary)
      for (const [lane, token] of tokens.entries())
        logits[lane * vocabulary + ((token + 1) % vocabulary)] = 20
      return { logits, means: Float32Array.from(tokens) }
    },
    dispose: () => {},
  }),
}

describe('The base writes', () => {
  /** The distinct conversations, with their targets in brackets. */
  async function written(
    chat?: Partial<ReplayScript['chat']>,
    ends: number[] = [],
    length = 6,
  ): Promise<string[]> {
    const usual = { toAnswer: [30], questionMarks: [], questionLength: 3, questions: [], firstWords: [] }
    const script = { count: 32, seed: 1, start: [1], length, ends, chat: chat && { ...usual, ...chat } }
    const all = await generateReplay(counting as Engine, script, () => {})
    const texts = all.map(({ tokens }) =>
      Array.from(tokens, (token) => (token < 0 ? idOf(token) : `[${token}]`)).join(' '),
    )
    return [...new Set(texts)].sort()
  }

  it('a question up to its length, a question mark or an end, and then its answer', async () => {
    assert.deepEqual(await written({}), ['1 2 3 4 30 [31] [32]'])
    assert.deepEqual(await written({ questionMarks: [3] }), ['1 2 3 30 [31] [32] [33]'])
    assert.deepEqual(await written({}, [4, 31]), ['1 2 3 30 [31]'])
  })

  it('only complete conversations if it is cut short', async () => {
    let done = 0
    const script = { count: 96, seed: 1, start: [1], length: 6, ends: [] }
    const onShare = (share: number) => {
      done = share
    }
    const all = await generateReplay(counting as Engine, script, onShare, () => done >= 0.5)
    assert.deepEqual(
      all.map(({ tokens }) => tokens.length),
      new Array(32).fill(7),
    )
  })

  it('the same conversations in fewer passes if its plan has memory for more lanes', async () => {
    const chat = {
      toAnswer: [30],
      questionMarks: [],
      questionLength: 3,
      questions: [[10], [20]],
      firstWords: [],
    }
    const script = { count: 96, seed: 1, start: [1], length: 6, ends: [], chat }
    const usual = await generateReplay(counting as Engine, script, () => {})
    for (const [lanes, turns] of [
      [1, 3],
      [95, 2],
      [96, 1],
    ]) {
      const engine = { ...counting, slotBytes: 10, memory: { state: 10 * script.length * lanes } }
      let passes = 0
      assert.deepEqual(await generateReplay(engine as Engine, script, () => passes++), usual)
      assert.equal(passes, turns * script.length)
    }
  })

  it('questions that begin like those of the dataset, but none that the dataset answers', async () => {
    assert.deepEqual(await written({ questions: [[10, 20]] }), [
      '1 10 11 12 30 [31] [32]',
      '1 2 3 4 30 [31] [32]',
    ])
    assert.deepEqual(await written({ questions: [[10, 11, 12]] }), ['1 2 3 4 30 [31] [32]'])
  })

  it("a wording of the dataset up to its subject, and an answer after the dataset's first word", async () => {
    const questions = [5, 6, 7, 8].map((subject) => [10, 20, subject])
    assert.deepEqual(await written({ questions, firstWords: [35, 35, 35, 35] }), [
      '1 10 20 21 30 35 [36]',
      '1 2 3 4 30 35 [36]',
    ])
  })

  it('the ending of that wording after its own subject, as soon as it fits or the subject gets long', async () => {
    const endedBy = async (word: number) => {
      const questions = [5, 6, 7, 8].map((subject) => [10, subject, word, 39])
      const texts = await written({ questions, questionMarks: [39], questionLength: 9 }, [], 9)
      return texts.find((text) => text.startsWith('1 10'))
    }
    assert.equal(await endedBy(12), '1 10 11 12 39 30 [31] [32] [33] [34]')
    assert.equal(await endedBy(25), '1 10 11 12 13 25 39 30 [31] [32]')
  })

  it("its own first word as often as the dataset's answers begin with a rare one", async () =>
    assert.deepEqual(await written({ firstWords: [35, null] }), [
      '1 2 3 4 30 35 [36]',
      '1 2 3 4 30 [31] [32]',
    ]))

  it('after each wording the first word of its own answer', async () => {
    const texts = await written({ questions: [[10], [20]], firstWords: [35, null] })
    assert.deepEqual(
      texts.filter((text) => !text.startsWith('1 2 ')),
      ['1 10 11 12 30 35 [36]', '1 20 21 22 30 [31] [32]'],
    )
  })

  it('plain text if it has no chat template', async () => {
    assert.deepEqual(await written(undefined, [4]), ['1 [2] [3] [4]'])
  })
})

describe('Rows with replay', () => {
  it('keep the targets of plain text, and weigh replay against them as asked, whatever fits', async () => {
    const lengths = fc.array(fc.tuple(fc.integer({ min: 1, max: 5 }), fc.integer({ min: 1, max: 9 })), {
      minLength: 1,
    })
    const text = { batch: () => Int32Array.of(0, 1, 2, 3, 4, 5) } as unknown as DataLoader
    await fc.assert(
      fc.property(
        lengths,
        fc.integer({ min: 7, max: 40 }),
        fc.integer({ min: 1, max: 12 }),
        fc.nat(99),
        (all, slots, room, position) => {
          const pool = all.map(([question, answer]) => ({
            tokens: new Int32Array(question + answer).fill(-1, 0, question),
            means: new Float32Array(answer),
          }))
          const row = { slots, targets: 2, replay: { targets: room, width: 1 } }
          const batch = withReplay(text, 2, { row, weight: 0.5 }, () => pool).batch(2, 0, 1, position, 1)
          const rows = rowsOfBatch(batch, packedLength(row))
          assert.deepEqual(
            rows.flatMap((one) => [...one.subarray(-2)]),
            [1, 2, 4, 5],
          )
          const weights = rows.flatMap((one) => [...one.subarray(3 * slots + room, 3 * slots + 2 * room)])
          assert.ok(Math.abs(weights.reduce((a, b) => a + b) * replayUnits.weight - 0.5 * 4) < 1e-3)
        },
      ),
    )
  })
})

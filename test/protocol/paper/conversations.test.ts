// Packing conversations into rows: each conversation is read whole, once per epoch.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { mean, median } from '../../../src/base/statistics.js'
import { asStart, idOf } from '../../../src/base/tokens.js'
import { sequencesIn } from '../../../src/protocol/inner/conversations.js'
import {
  listsOf,
  maxRowUse,
  packedLength,
  packedRow,
  type RowSize,
} from '../../../src/protocol/inner/packed-row.js'
import { createDataLoader } from '../../../src/protocol/inner/reading.js'
import { withReplay } from '../../../src/protocol/inner/replay.js'
import { fitRows, type RowPreferences } from '../../../src/protocol/inner/row-size.js'
import { epochCount, epochPlanOf } from '../../../src/protocol/recipe/epochs.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

const masked = (ids: readonly number[]): number[] => ids.map((id) => -1 - id)
const streamOf = (all: readonly (readonly number[])[]): Int32Array =>
  Int32Array.from(all.flatMap(([first, ...rest]) => [asStart(first), ...rest]))
const filled = (length: number, id: number): number[] => Array(length).fill(id)
const preferences: RowPreferences = { contexts: [16, 4096], batch: 8, packs: true }

/** Lists each target of a row, preceded by the tokens that its slot attends to. */
function predictionsIn(row: Int32Array, { slots, targets }: RowSize): string[] {
  const [ids, positions, reaches] = [0, 1, 2].map((list) => row.subarray(list * slots, (list + 1) * slots))
  return [...row.subarray(3 * slots + targets)].flatMap((target, i) => {
    if (target < 0) return []
    const source = row[3 * slots + i]
    const seen = [...ids.keys()].filter((slot) => slot <= source && source <= slot + reaches[slot])
    assert.deepEqual(
      seen.map((slot) => positions[slot]),
      [...seen.keys()],
    )
    return [`${seen.map((slot) => ids[slot])} ${target}`]
  })
}

const predictionsOf = (tokens: readonly number[]): string[] =>
  tokens.flatMap((token, at) => (token < 0 ? [] : [`${tokens.slice(0, at).map(idOf)} ${token}`]))

/** The vocabulary is tiny, so that conversations often share a prefix. */
const ids = (minLength: number) => fc.array(fc.integer({ min: 0, max: 2 }), { minLength, maxLength: 6 })
const conversation = fc
  .array(fc.tuple(ids(2), ids(1)), { minLength: 1, maxLength: 3 })
  .map((turns) => turns.flatMap(([question, answer]) => [...masked(question), ...answer]))

describe('Conversations in rows', () => {
  it('have every answer predicted once in an epoch, from its own conversation and nothing else', async () => {
    await fc.assert(
      fc.property(fc.array(conversation, { minLength: 1, maxLength: 30 }), fc.nat(), (all, seed) => {
        const [train, heldOut] = [streamOf(all), streamOf(all.slice(0, 3))]
        const { packing } = fitRows(train, heldOut, preferences)
        const size = packing.row ?? assert.fail()
        const reading = createDataLoader({ train, heldOut, packing }, packedLength(size))
        const expected = all.flatMap(predictionsOf).sort()
        let position = 0
        for (const _ of [1, 2]) {
          const read: string[] = []
          while (read.length < expected.length)
            read.push(...predictionsIn(reading.batch(1, 0, 1, position++, seed), size))
          assert.deepEqual(read.sort(), expected)
        }
        const anew = createDataLoader({ train, heldOut, packing }, packedLength(size))
        assert.deepEqual(anew.batch(1, 0, 1, position, seed), reading.batch(1, 0, 1, position, seed))
        const held = reading.heldOut(1, 99)
        const measured = Array.from({ length: held.count }, (_, i) => predictionsIn(held.at(i), size))
        assert.deepEqual(measured.flat().sort(), all.slice(0, 3).flatMap(predictionsOf).sort())
      }),
      { numRuns: 40 },
    )
  })

  it('belong to exactly one shard, wherever the shard boundary falls', async () => {
    await fc.assert(
      fc.property(fc.array(conversation, { minLength: 1 }), fc.nat(), (all, place) => {
        const tokens = streamOf(all)
        const cut = place % tokens.length
        assert.deepEqual(
          [...sequencesIn(tokens, 64, 0, cut), ...sequencesIn(tokens, 64, cut)],
          [...sequencesIn(tokens, 64)],
        )
      }),
    )
  })

  it('store a shared prefix only once', () => {
    const row = packedRow([Int32Array.of(-8, -9, -2, 5), Int32Array.of(-8, -9, -3, 6)], {
      slots: 5,
      targets: 3,
    })
    const lists = [
      [7, 8, 1, 2, 0],
      [0, 1, 2, 2, 0],
      [3, 2, 0, 0, 0],
      [2, 3, 0],
      [5, 6, -1],
    ]
    assert.deepEqual([...row], lists.flat())
  })

  it('get a padded row each if the model does not support packing', () => {
    const train = streamOf([[-2, -3, 4]])
    const { packing } = fitRows(train, train, { ...preferences, contexts: [4, 4], packs: false })
    assert.deepEqual(
      [...createDataLoader({ train, heldOut: train, packing }, 5).batch(1, 0, 1, 0, 0)],
      [-2, -3, 4, -1, -1],
    )
  })

  it('keep every target of plain text between them, however long the text is', () => {
    const pieces = [...sequencesIn(streamOf([filled(21, 1), [-2, -2, 3]]), 8)]
    assert.deepEqual(
      pieces.map(({ begin, targets }) => [begin, targets]),
      [
        [0, 8],
        [8, 8],
        [16, 4],
        [21, 1],
      ],
    )
  })
})

describe('The rows of a run on conversations', () => {
  /** Builds a conversation with a system prompt of 100 tokens. */
  const chat = (i: number, question = 20, answer = 10) => [
    ...masked([...filled(100, 0), ...filled(question, 1 + i)]),
    ...filled(answer, 1),
  ]
  const many = Array.from({ length: 200 }, (_, i) => chat(i))
  const fitted = (all: readonly number[][], more?: Partial<RowPreferences>) =>
    fitRows(streamOf(all), streamOf([chat(0)]), { ...preferences, ...more })

  it('are sized for one batch of the actual conversations, however long the context is', () => {
    for (const contexts of [
      [512, 512],
      [4096, 4096],
    ] as const) {
      const { packing, batch } = fitted(many, { contexts })
      assert.deepEqual([packing.row, packing.rows, batch], [{ slots: 336, targets: 96 }, 25, 1])
    }
  })

  it('hold a batch in several rows if conversations are long', () => {
    const { packing, batch } = fitted(many.map((_, i) => chat(i, 500, 400)))
    assert.deepEqual([packing.context, packing.row, batch], [1024, { slots: 1000, targets: 464 }, 8])
  })

  it('grow for a single long conversation, unless it exceeds the limit anyway', () => {
    const { packing, tooLong } = fitted([...many, chat(0, 20, 3000), chat(1, 5000)])
    assert.deepEqual([packing.context, tooLong.cut, tooLong.lost], [3136, 0, 1])
  })

  it('get more epochs for a smaller dataset and shorter answers, unless the epochs are given', () => {
    const planEpochs = (steps: number, answerTokens?: number, adapter?: object) =>
      epochPlanOf(runSchema.parse({ adapter }), steps, { answerTokens })
    assert.deepEqual(
      [2, 25, 125, 5000].map((steps) => epochCount({ epochs: 'auto' }, planEpochs(steps, 5))),
      [8, 5, 2, 1],
    )
    assert.deepEqual(
      [10, 25, 125, undefined].map((answer) => planEpochs(2, answer).auto),
      [6, 4, 2, 2],
    )
    assert.deepEqual([planEpochs(12, 18).auto, planEpochs(12, 18, {}).auto], [5, 8])
    assert.equal(epochCount({ epochs: 0.5 }, planEpochs(25)), 0.5)
  })
})

describe('Prompt dropout', () => {
  function readingWith(all: readonly number[][], dropout: number) {
    const train = streamOf(all)
    return createDataLoader(
      { train, heldOut: train, packing: fitRows(train, train, preferences).packing },
      0,
      dropout,
    )
  }

  it('drops prompt tokens at its rate, but no tokens of the template, the answers or the validation set', () => {
    const all = Array.from({ length: 80 }, (_, i) => [
      ...masked([1, 2, ...filled(20, 10 + i), 3, 4]),
      100 + i,
    ])
    const reading = readingWith(all, 0.25)
    const read = reading.conversations!(20, 0, 1, 0, 1).flat()
    for (const tokens of read) {
      const own = tokens.at(-1)! - 90
      assert.deepEqual(Array.from(tokens, idOf), [1, 2, ...filled(tokens.length - 5, own), 3, 4, own + 90])
    }
    assert.ok(Math.abs(mean(read.map(({ length }) => length - 5)) - 15) < 0.5)
    assert.deepEqual(reading.heldOut(1, 1).at(0), readingWith(all, 0).heldOut(1, 1).at(0))
  })

  it('never makes a row too long, and is the same on every worker', async () => {
    await fc.assert(
      fc.property(fc.array(conversation, { minLength: 1, maxLength: 30 }), fc.nat(), (all, seed) => {
        const [one, other] = [1, 2].map(() => readingWith(all, 0.5).batch(4, 0, 1, 0, seed))
        assert.deepEqual(one, other)
      }),
    )
  })
})

describe('Rows whose padding is skipped', () => {
  const short = Array.from({ length: 80 }, (_, i) => [...masked([1, 2, ...filled(8, 10 + i)]), 100 + i])
  function readingWith(all: readonly number[][]) {
    const train = streamOf(all)
    const { packing } = fitRows(train, train, { ...preferences, trims: true })
    return { size: packing.row!, reading: createDataLoader({ train, heldOut: train, packing }, 0) }
  }

  it('stay short even if the dataset has one long conversation', () => {
    const { size, reading } = readingWith([...short, [...masked(filled(300, 5)), 6]])
    const slots = Array.from(
      { length: 7 },
      (_, step) => maxRowUse(reading.batch(1, 0, 1, step, 1), size).slots,
    )
    assert.ok(size.slots >= 300 && median(slots) < 100, `${slots}`)
  })

  it('can be split into parts that cover each conversation and each row exactly once', () => {
    const { reading } = readingWith(short)
    for (const steps of [1 / 4, 3 / 8, 3 / 4]) {
      const parts = Array.from({ length: 6 / steps }, (_, i) =>
        reading.part!(1, 0, 1, [{ position: i * steps, steps }], 1),
      )
      assert.deepEqual(
        parts.flatMap(({ rows }) => rows.flat()),
        reading.conversations!(6, 0, 1, 0, 1).flat(),
      )
      assert.deepEqual(
        parts.flatMap(({ startedRows }) => startedRows),
        [0, 1, 2, 3, 4, 5],
      )
    }
  })

  it('give every part at least one target, and never overflow', async () => {
    const sixtyFourths = (min: number, max: number) => fc.integer({ min, max }).map((count) => count / 64)
    const interval = fc.record({ position: sixtyFourths(0, 500), steps: sixtyFourths(1, 63) })
    await fc.assert(
      fc.property(fc.array(conversation, { minLength: 1, maxLength: 30 }), interval, (all, data) => {
        const { size, reading } = readingWith(all)
        assert.ok(maxRowUse(reading.part!(1, 0, 1, [data], 1).batch, size).targets > 0)
      }),
    )
  })

  it('put all replay samples of a row into its first part, with the weight that they have in the whole row', () => {
    const { size, reading } = readingWith(short)
    const row = { ...size, slots: size.slots + 2, replay: { targets: 1, width: 1 } }
    const pool = [{ tokens: Int32Array.of(...masked([1, 2, 3]), 4), means: Float32Array.of(0) }]
    const replaying = withReplay(reading, 16, { row, weight: 0.5 }, () => pool)
    const weights = [0, 1, 2, 3].map(
      (i) => listsOf(replaying.part!(1, 0, 1, [{ position: i / 4, steps: 1 / 4 }], 1).batch, row).weights[0],
    )
    assert.deepEqual(weights, [listsOf(replaying.batch(1, 0, 1, 0, 1), row).weights[0], 0, 0, 0])
  })

  it('can give every part a replay sample of its own, with the usual weight relative to its data', () => {
    const { size, reading } = readingWith(short)
    const row = { ...size, slots: size.slots + 2, replay: { targets: 1, width: 1 } }
    const questions = [901, 902, 903, 904]
    const pool = questions.map((id) => ({
      tokens: Int32Array.of(...masked([1, 2, id]), 4),
      means: Float32Array.of(0),
    }))
    const replaying = withReplay(reading, 16, { row, weight: 0.5, inEveryPart: true }, () => pool)
    const parts = [0, 1, 2, 3].map((i) => replaying.part!(1, 0, 1, [{ position: i / 4, steps: 1 / 4 }], 1))
    const [ofWholeRow] = listsOf(replaying.batch(1, 0, 1, 0, 1), row).weights
    for (const { batch } of parts) assert.equal(listsOf(batch, row).weights[0], ofWholeRow / 4)
    assert.deepEqual(parts.map(({ batch }) => questions.find((id) => batch.includes(id))).sort(), questions)
  })
})

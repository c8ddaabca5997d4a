// Samples that are generated during training, as often as their time budget allows.

import assert from 'node:assert/strict'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { withSpecialTokens } from '../../../src/data/tokenizers/special-tokens.js'
import { Evaluation } from '../../../src/peer/checkpoints/evaluation.js'
import type { Question } from '../../../src/peer/checkpoints/questions.js'
import type { Dataset } from '../../../src/peer/dataset/dataset.js'
import type { Report } from '../../../src/protocol/core/reports.js'
import type { GenerationRequest, Trainer, TrainerSetup } from '../../../src/protocol/ports/trainer.js'

import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

const sampleMs = 100
const fromScratch = { seed: 1, isWarm: false }

describe('Samples during training', () => {
  let nowMs = 0
  let written: number[] = []
  const report = (one: Report) => {
    if (one.type === 'sample' || one.type === 'answers') written.push(one.version)
  }
  let asked = 0
  const engine = {
    info: { parameters: 1e6 },
    generate: async (_: unknown, { length }: GenerationRequest) => {
      asked = length
      nowMs += sampleMs
      return [104, 105]
    },
  } as unknown as Trainer
  const dataset = {
    tokenizer: byteTokenizer,
    tokens: { heldOut: Uint16Array.of(1, 2, 3) },
  } as unknown as Dataset
  const evaluation = (questions: readonly Question[] = [], frozen?: number) =>
    new Evaluation(
      runSchema.parse({}),
      { device: null } as TrainerSetup,
      'onnx-cpu',
      dataset,
      () => questions,
      report,
      async () => ({ ...engine, info: { ...engine.info, frozen } }),
      () => nowMs,
    )
  const theta = async () => new Float32Array(1)
  beforeEach(() => {
    nowMs = 0
    written = []
  })

  it('come from versions with a new lowest loss, but not from an untrained version 0', async () => {
    const shown = evaluation()
    for (const [version, loss] of [5, 4, 4.5, 3].entries()) {
      await shown.showProgress({ version, loss }, theta, fromScratch)
      nowMs += 100 * sampleMs
    }
    assert.deepEqual(written, [1, 3])
  })

  it('take up at most 4 % of the time', async () => {
    const shown = evaluation()
    for (let version = 1; version <= 300; version++) {
      await shown.showProgress({ version, loss: 1 / version }, theta, fromScratch)
      nowMs += sampleMs
    }
    const share = (written.length * sampleMs) / nowMs
    assert.ok(share > 0.03 && share <= 0.04 + sampleMs / nowMs, String(share))
    assert.ok(written[2] < 25, `the first ones come sooner: ${written}`)
  })

  it('answer the first held-out question if the model learns answers, up to its eos', async () => {
    const orders: Partial<GenerationRequest>[] = []
    const noting = {
      info: engine.info,
      generate: async (_: unknown, { prompt, endings }: GenerationRequest) =>
        orders.push({ prompt, endings }) && [],
    }
    const ofAnswers = {
      tokenizer: withSpecialTokens(byteTokenizer, { eos: [3] }),
      tokens: { heldOut: Int32Array.of(7, -1, -66, -67, 68, 69, -70) },
    }
    const shown = new Evaluation(
      runSchema.parse({}),
      { device: null } as TrainerSetup,
      'onnx-cpu',
      ofAnswers as unknown as Dataset,
      () => [],
      report,
      async () => noting as unknown as Trainer,
    )
    await shown.writeSample(1, await theta(), 1)
    assert.deepEqual(orders, [{ prompt: [0, 65, 66], endings: [[3]] }])
  })

  it("begin with the initial model's answers in a warm start, which count against the time budget", async () => {
    const shown = evaluation([{ question: 'Who?', expected: 'Geese.', prompt: [1], length: 9, endings: [] }])
    for (const version of [0, 1])
      await shown.showProgress({ version, loss: 1 }, theta, { seed: 1, isWarm: true })
    await shown.writeSample(2, await theta(), 1)
    assert.deepEqual(written, [0, 2])
  })

  it('take the exact match from the validation of their version, and compute it only if there was none', async () => {
    const reported: unknown[] = []
    const evaluate = async () => ({ loss: 1, tokens: 9, answers: { count: 3, wrong: [] } })
    const shown = new Evaluation(
      runSchema.parse({}),
      { device: null } as TrainerSetup,
      'onnx-cpu',
      { ...dataset, tokens: { packing: { heldOut: 3, answerTokens: 3 } } } as Dataset,
      () => [{ question: 'Who?', expected: 'Geese.', prompt: [1], length: 9, endings: [] }],
      (one) => one.type === 'answers' && reported.push(one.exact?.right),
      async () => ({ ...engine, evaluate }),
    )
    await shown.showProgress({ version: 1, loss: 1, exact: { right: 1, of: 3 } }, theta, fromScratch)
    await shown.showProgress({ version: 2, loss: 2, exact: { right: 2, of: 3 } }, theta, fromScratch)
    for (const version of [2, 3]) await shown.writeSample(version, await theta(), 1)
    assert.deepEqual(reported, [1, 2, 3])
  })

  it('are shorter from a large model, which takes seconds for a token', async () => {
    const lengths: number[] = []
    for (const frozen of [undefined, 135e6, 400e6, 4e9]) {
      await evaluation([], frozen).writeSample(1, await theta(), 1)
      lengths.push(asked)
    }
    assert.deepEqual(lengths, [160, 160, 80, 24])
  })

  it('continue after one has failed', async () => {
    const shown = evaluation()
    const unreadable = () => Promise.reject(new Error('unreadable'))
    await assert.rejects(shown.showProgress({ version: 1, loss: 2 }, unreadable, fromScratch), /unreadable/)
    await shown.showProgress({ version: 2, loss: 1 }, theta, fromScratch)
    assert.deepEqual(written, [2])
  })

  it('are skipped if the version is no longer held', async () => {
    await evaluation().showProgress({ version: 1, loss: 1 }, async () => undefined, fromScratch)
    assert.deepEqual(written, [])
  })
})

describe('The engine for validation', () => {
  function heldBack(ms: number) {
    const seen = { nowMs: 0, opened: 0 }
    const open = async () => {
      seen.opened += 1
      return { close: async () => {} } as Trainer
    }
    const setup = { device: null } as TrainerSetup
    const evaluation = new Evaluation(
      runSchema.parse({}),
      setup,
      'onnx-cpu',
      {} as Dataset,
      () => [],
      () => {},
      open,
      () => seen.nowMs,
    )
    evaluation.delayOpening(ms)
    return { evaluation, seen }
  }

  it('is not opened during the first training step, nor afterwards if the peer has stopped', async () => {
    const { evaluation, seen } = heldBack(3_600_000)
    const refused = assert.rejects(evaluation.engine(), { name: 'AbortError' })
    await evaluation.close()
    await refused
    assert.equal(seen.opened, 0)
  })

  it('is opened once that step is over', async () => {
    const { evaluation, seen } = heldBack(3_600_000)
    seen.nowMs = 3_600_000
    assert.equal(await evaluation.engine(), await evaluation.engine())
    assert.equal(seen.opened, 1)
  })
})

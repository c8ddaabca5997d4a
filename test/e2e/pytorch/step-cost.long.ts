// What a step of the engine `torch` asks of a GPU, compared with transformers and PEFT. step_cost.py counts it.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { sum } from '../../../src/base/statistics.js'
import { flatBatch, packedRow } from '../../../src/protocol/inner/packed-row.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { describeModel } from '../../../src/training/engine/torch/torch-engine.js'
import { temporaryFolder } from '../../../src/training/external/temporary-files.js'
import { qwen, qwenSizes, withBase } from '../reference/large-qwen.js'
import { helper, runPython } from './environment.js'

type Count = 'operators' | 'bytes' | 'waits' | 'flash' | 'masked' | 'bfloat16' | 'float32'
type Counts = Record<'step' | 'validation' | 'peft', Partial<Record<Count, number>>>

const LAYERS = 28
const lengths = [500, 2_000]
const { width, hidden, heads, keyHeads, headSize } = qwenSizes
const row = { slots: 2_176, targets: 2_048, replay: { targets: 128, width } }

/** All begin with the same three tokens of a chat template, and their second half is the answer. */
const conversation = (length: number, id: number): Int32Array =>
  Int32Array.from({ length }, (_, i) => (i < 3 ? -1 : i < length / 2 ? -1 - id : id))

describe('A step of torch with adapters for Qwen3-1.7B, long conversations and replay', () => {
  let [one, two]: Counts[] = []
  /** Extrapolates from models with one and two layers. */
  function total(of: keyof Counts, count: Count): number {
    const [first, second] = [one, two].map((counts) => counts[of][count] ?? 0)
    return first + (LAYERS - 1) * (second - first)
  }

  before(() => {
    const folder = temporaryFolder()
    const [batch, file] = ['batch', 'job.json'].map((name) => join(folder, name))
    const conversations = lengths.map((length) => conversation(length, 1))
    const replayed = [2, 3, 4, 5].map((id) => ({
      tokens: conversation(36, id),
      means: new Float32Array(18 * width),
    }))
    writeFileSync(batch, flatBatch(conversations.map((tokens) => packedRow([tokens], row, replayed, 1))))
    const models = [1, 2].map((layers) => withBase(qwen(layers, row, 2_048)))
    const job = {
      batch,
      conversations: conversations.map((tokens) => [...tokens]),
      models: models.map((model) => describeModel(model, innerSchema.parse({ weightDecay: 0.1 }), true)),
      config: {
        vocab_size: models[0].vocabulary,
        hidden_size: width,
        intermediate_size: hidden,
        num_attention_heads: heads,
        num_key_value_heads: keyHeads,
        head_dim: headSize,
      },
    }
    writeFileSync(file, JSON.stringify(job))
    ;[one, two] = JSON.parse(runPython([helper('step_cost.py'), file]))
  })

  for (const count of ['operators', 'bytes'] as const)
    it(`has no more ${count} than one of transformers with PEFT`, () => {
      const [ours, theirs] = [total('step', count), total('peft', count)]
      console.log(`    ${count}: ${ours.toLocaleString('en')} against ${theirs.toLocaleString('en')}`)
      assert.ok(ours > 0 && ours <= theirs)
    })

  it('can use flash attention for all but replay, and computes no padding', () => {
    assert.equal(one.step.flash, sum(lengths.map((length) => length - 1)))
    assert.equal(one.step.masked, lengths.length * (3 + 4 * 32))
  })

  it('waits for the GPU once', () => assert.equal(total('step', 'waits'), 1))

  it('is validated in bfloat16', () => {
    assert.ok(total('validation', 'bfloat16') > 0)
    assert.equal(total('validation', 'float32'), 0)
  })
})

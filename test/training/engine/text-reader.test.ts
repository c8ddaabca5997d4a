// Reading a text piece by piece gives the same logits as reading it at once.
import assert from 'node:assert/strict'
import * as tf from '@tensorflow/tfjs-core'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { openBackend } from '../../../src/training/engine/eager/backends.js'
import { eagerEngine } from '../../../src/training/engine/eager/eager.js'
import { type ModelConfig, resolveModel } from '../../../src/training/model/config.js'
import { headOf } from '../../../src/training/model/decoder-model.js'
import { gpt } from '../../../src/training/model/gpt.js'
import * as llamas from '../../../src/training/model/llama.js'
import { type LlamaChoice, resolveLlama } from '../../../src/training/model/llama-sizes.js'
import { type Model, type Parameters, unpack } from '../../../src/training/model/model.js'
import { made, onBackend, relativeDifference } from '../model/backend.js'

const small = { width: 16, heads: 2, layers: 2 }
interface Read {
  readonly model: Model
  readonly context: number
  /** Logits at every position of [T, 1] token ids. */
  readonly logits: (p: Parameters, ids: tf.Tensor2D) => tf.Tensor2D
}

function ofGpt(config: ModelConfig): Read {
  const { context } = config
  return {
    model: gpt(config),
    context,
    logits: (p, ids) => tf.matMul(gpt(config).decode(p, ids), headOf(p) as tf.Tensor2D, false, true),
  }
}

function ofLlama(choice: LlamaChoice): Read {
  const config = resolveLlama(choice, 23)
  const logits: Read['logits'] = (p, ids) =>
    tf.matMul(llamas.llama(config).decode(p, ids), headOf(p) as tf.Tensor2D, false, true)
  return { model: llamas.llama(config), context: config.context, logits }
}

const models: Readonly<Record<string, Read>> = {
  'a GPT-2': ofGpt(resolveModel({ preset: 'nano', ...small, context: 80 }, 23)),
  'a GPT-Neo whose second block sees the last 256 places alone': ofGpt(
    resolveModel({ preset: 'neo-8m', ...small, context: 270 }, 23),
  ),
  'a Llama': ofLlama({ preset: 'nano', ...small, heads: 4, keyHeads: 2, context: 80 }),
  'a Qwen2': ofLlama({ preset: 'nano', variant: 'qwen2', context: 80 }),
  'a Qwen3': ofLlama({ preset: 'nano', variant: 'qwen3', context: 80 }),
}

describe('A text that is read piece by piece', () => {
  onBackend('wasm')

  for (const [what, { model, context: T, logits }] of Object.entries(models))
    it(`gives ${what} the same logits as the whole text, at every length and after a change`, async () => {
      const { layout } = model
      const theta = made(layout.size).map((value) => value * 0.4)
      const engine = eagerEngine(await openBackend('wasm', 1), model, innerSchema.parse({}))
      const session = engine.infer(theta)
      const text = Array.from({ length: T }, (_, i) => (i * i + 5) % 23)
      const assertSame = async (tokens: number[]) => {
        const atOnce = tf.tidy(() => {
          const ids = tf.tensor2d(tokens, [tokens.length, 1], 'int32')
          const p = unpack(tf.tensor1d(theta), layout)
          return logits(p, ids).dataSync().slice(-23)
        })
        const difference = relativeDifference(await session.nextLogits(tokens), atOnce)
        assert.ok(difference < 1e-4, `${tokens.length} tokens: ${difference}`)
      }
      for (const length of [1, 2, 3, T - 2, T - 1, T, T]) await assertSame(text.slice(0, length))
      // Only the tokens after the first difference are read again, which may be all of them.
      await assertSame(text.with(T - 9, 0))
      await assertSame([4, ...text.slice(1, 70)])
      session.dispose()
    })
})

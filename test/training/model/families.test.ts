// The families, as far as they can be tested without Python. test/e2e/reference/families.long.ts compares their results.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { openTokenizer } from '../../../src/data/tokenizers/open-tokenizer.js'
import { describeModel, tokenizerSetting } from '../../../src/peer/checkpoints/trained-model.js'
import { innerRate } from '../../../src/protocol/recipe/plan.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { runOnce } from '../../../src/training/engine/int8/run-once.js'
import { trace } from '../../../src/training/engine/trace/trace.js'
import { families } from '../../../src/training/model/families/families.js'
import { architectureOf } from '../../../src/training/model/kinds.js'
import { llamaLayout, resolveLlama } from '../../../src/training/model/llama-sizes.js'
import { deltaRule } from '../../../src/training/model/operations/delta-rule.js'
import { configJson, sizesOf, unimplementedIn } from '../../../src/training/model/pretrained/config.js'
import { ggufModel } from '../../../src/training/model/pretrained/gguf.js'
import { lazy, toPretrained } from '../../../src/training/model/pretrained/tensors.js'
import { weightGainOf } from '../../../src/training/model/pretrained/weight-gain.js'
import { tf } from '../../../src/training/model/tensorflow.js'
import { baseModel, saveModel } from '../../peer/pretrained/model-folder.js'
import { withOwnCache } from '../../support/own-cache.js'
import { relativeDifference } from './backend.js'
import { tinyFamilies, tinyModel } from './tiny-families.js'

const choiceOf = (name: string, changed = {}) =>
  sizesOf({ ...tinyFamilies[name], ...changed }, 'config.json').choice

describe('A family', () => {
  const root = withOwnCache()
  const names = Object.keys(tinyFamilies)

  it('has a tiny model for the tests, which a run can store and export', () => {
    assert.deepEqual(new Set(names.map((name) => choiceOf(name).variant)), new Set(Object.keys(families)))
    for (const name of names) {
      assert.deepEqual(modelSchema.parse(JSON.parse(JSON.stringify(choiceOf(name)))), choiceOf(name))
      const exported = configJson(tinyModel(name).decoder)
      const { choice, vocabulary } = sizesOf(exported, 'config.json')
      assert.deepEqual(configJson({ kind: 'llama', config: resolveLlama(choice, vocabulary) }), exported)
    }
  })

  it('has the published number of parameters', () => {
    const count = (
      model_type: string,
      [hidden_size, num_hidden_layers, intermediate_size]: number[],
      rest: object,
    ) => {
      const sizes = sizesOf({ model_type, hidden_size, num_hidden_layers, intermediate_size, ...rest }, '')
      return architectureOf(sizes.choice, sizes).layout.size
    }
    const gemma = { vocab_size: 262_144, num_attention_heads: 4, num_key_value_heads: 1 }
    assert.equal(count('gemma3_text', [640, 18, 2048], gemma), 268_098_176)
    const qwen = {
      ...{ vocab_size: 248_320, max_position_embeddings: 512, tie_word_embeddings: true },
      ...{ num_attention_heads: 8, num_key_value_heads: 2, linear_num_value_heads: 16 },
    }
    assert.equal(count('qwen3_5_text', [1024, 24, 3584], qwen), 752_393_024)
  })

  it('leaves a model to transformers if it has a setting that is not implemented', () => {
    const yarn = { rope_type: 'yarn', factor: 4 }
    const cases: [string, string, unknown][] = [
      ['Llama', 'hidden_act', 'relu'],
      ['Llama', 'mlp_bias', true],
      ['Qwen2', 'use_sliding_window', true],
      ['Granite 4', 'num_local_experts', 4],
      ['Granite 4', 'layer_types', ['mamba', 'attention']],
      ['Granite 4', 'position_embedding_type', null],
      ['Gemma 3', 'final_logit_softcapping', 30],
      ['Gemma 3', 'use_bidirectional_attention', true],
      ['LFM2', 'conv_bias', true],
      ['Mistral', 'layer_types', ['full_attention', 'sliding_attention']],
      ['SmolLM3', 'layer_types', ['sliding_attention']],
    ]
    for (const name of names) if (!name.endsWith('vision')) cases.push([name, 'rope_scaling', yarn])
    for (const [name, key, value] of cases) {
      const config = tinyFamilies[name]
      assert.equal(unimplementedIn(config), null)
      assert.equal(unimplementedIn({ ...config, [key]: value }), `the ${key} of this ${config.model_type}`)
    }
    assert.equal(unimplementedIn({ model_type: 'gemma4' }), 'the architecture gemma4')
  })

  it('says so when it leaves a model to transformers', async () => {
    const files = { ...baseModel.files, 'config.json': { hidden_act: 'relu' } }
    const notes: string[] = []
    const folder = await saveModel(join(root(), 'relu'), { ...baseModel, files })
    assert.equal((await describeModel(folder, (note) => notes.push(note))).model.kind, 'transformers')
    assert.match(notes.join(), /skein does not implement the hidden_act of this llama/)
  })

  it('refuses unknown options, a context beyond LongRoPE, and a GGUF file that would compute something else', () => {
    const resolve = (name: string, changed: object) => () =>
      resolveLlama({ ...choiceOf(name), ...changed }, 9)
    assert.throws(
      resolve('Llama', { options: { sliding_window: 4 } }),
      /the variant llama has no such option/,
    )
    assert.throws(resolve('Mistral', { options: { sliding_window: 0 } }), /run.model.options.sliding_window/)
    assert.throws(resolve('Phi-4-mini', { context: 81 }), /beyond 80 tokens/)
    const cases: [string, object][] = [
      ['Gemma 3', { sliding_window_pattern: 2 }],
      ['Gemma 3', { num_hidden_layers: 1 }],
      ['LFM2', { num_hidden_layers: 1 }],
      ['Qwen3.5', { layer_types: ['full_attention'] }],
    ]
    for (const [name, changed] of cases) {
      const config = resolveLlama(choiceOf(name, changed), 9)
      assert.throws(() => ggufModel([], { kind: 'llama', config }), /does not support the layer_types/)
    }
  })

  it('gets a lower learning rate for adapters if its weights are small', async () => {
    const model = choiceOf('Llama', { hidden_size: 576, intermediate_size: 576, num_hidden_layers: 1 })
    const decoder = { kind: 'llama', config: resolveLlama(model, 9) } as const
    const run = runSchema.parse({ model, adapter: {}, recipe: 'auto' })
    const rateFor = async (weight: number) => {
      const theta = new Float32Array(llamaLayout(decoder.config).size).fill(weight)
      const weightGain = await weightGainOf(toPretrained(theta, decoder).map(lazy), decoder)
      return innerRate({ run, parameters: 1, tokensPerStep: 1, newData: 'answers', weightGain }, 150)
    }
    assert.deepEqual([await rateFor(0.2), await rateFor(1 / 24), await rateFor(1e-4)], [1e-3, 5e-4, 2.5e-4])
  })

  it('does without an image token that the text model has no embedding for', async () => {
    const folder = await saveModel(join(root(), 'image'), baseModel)
    const json = JSON.parse(readFileSync(join(folder, 'tokenizer.json'), 'utf8'))
    json.added_tokens.push({ ...json.added_tokens[0], id: 258, content: '<image_soft_token>' })
    writeFileSync(join(folder, 'tokenizer.json'), JSON.stringify(json))
    assert.equal((await openTokenizer(tokenizerSetting(await describeModel(folder)))).vocabulary, 258)
  })
})

describe('The gated delta rule', () => {
  it('equals its recurrence in a long row of similar keys', async () => {
    const [T, beta, g] = [515, 0.95, -0.01]
    const each = (of: (t: number) => number[]) => Array.from({ length: T }, (_, t) => of(t))
    const unit = (angle: number) => [Math.cos(angle), Math.sin(angle)]
    const [q, k, v] = [each(unit), each((t) => unit(Math.sin(t) / 9)), each((t) => [Math.sin(t * t)])]
    let S = [0, 0]
    const read = ([x, y]: number[]) => S[0] * x + S[1] * y
    const expected = each((t) => {
      S = S.map((value) => value * Math.exp(g))
      const u = beta * (v[t][0] - read(k[t]))
      S = S.map((value, i) => value + k[t][i] * u)
      return [read(q[t])]
    })
    const graph = await trace({}, () => {
      const [Q, K, V, betas, gs] = [q, k, v, each(() => [beta]), each(() => [g])].map((x) => tf.tensor2d(x))
      const seen = tf.tensor3d([each((t) => new Array(T).fill(0).fill(1, 0, t + 1))])
      return { output: deltaRule([Q, K, V, betas, gs], seen, T) }
    })
    assert.ok(relativeDifference((await runOnce(graph)).output, expected.flat()) < 1e-4)
  })
})

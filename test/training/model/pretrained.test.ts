// Models saved by Hugging Face's transformers give the same results here as there (created by
// pretrained/make.py).
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import * as tf from '@tensorflow/tfjs-core'
import * as fc from 'fast-check'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { UserError } from '../../../src/base/user-error.js'
import { decodeSafetensors } from '../../../src/peer/store/safetensors.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { headOf } from '../../../src/training/model/decoder-model.js'
import * as gpts from '../../../src/training/model/gpt.js'
import * as llamas from '../../../src/training/model/llama.js'
import { llamaLayout, resolveLlama } from '../../../src/training/model/llama-sizes.js'
import { type Parameters, unpack } from '../../../src/training/model/model.js'
import { layoutOf } from '../../../src/training/model/parameters.js'
import { configJson, sizesOf } from '../../../src/training/model/pretrained/config.js'
import type { Decoder } from '../../../src/training/model/pretrained/decoder.js'
import {
  fromPretrained,
  lazy,
  type NamedTensor,
  tensorMismatch,
  toPretrained,
} from '../../../src/training/model/pretrained/tensors.js'
import { made, onBackend, relativeDifference } from './backend.js'

const fileOf = (model: string, name: string) =>
  readFileSync(new URL(`test/training/model/pretrained/${model}/${name}`, packageRoot))
const jsonOf = (model: string, name: string) => JSON.parse(fileOf(model, name).toString())

const decoderOf = ({ choice, vocabulary }: ReturnType<typeof sizesOf>): Decoder =>
  choice.kind === 'llama'
    ? { kind: 'llama', config: resolveLlama(choice, vocabulary) }
    : { kind: 'gpt', config: resolveModel(choice, vocabulary) }

function read(model: string): { decoder: Decoder; tensors: NamedTensor[] } {
  const { tensors } = decodeSafetensors(fileOf(model, 'model.safetensors'))
  return {
    decoder: decoderOf(sizesOf(jsonOf(model, 'config.json'), model)),
    tensors: [...tensors.values()] as NamedTensor[],
  }
}

const layoutFor = ({ kind, config }: Decoder) => (kind === 'llama' ? llamaLayout(config) : layoutOf(config))

const logitsOf = (p: Parameters, tokens: tf.Tensor2D, { kind, config }: Decoder): tf.Tensor2D =>
  kind === 'llama'
    ? tf.matMul(llamas.llama(config).decode(p, tokens), headOf(p) as tf.Tensor2D, false, true)
    : tf.matMul(gpts.gpt(config).decode(p, tokens), headOf(p) as tf.Tensor2D, false, true)

for (const model of ['gpt2', 'gpt-neo', 'llama', 'qwen2', 'qwen3']) {
  describe(`A ${model} saved by transformers`, () => {
    onBackend('cpu')
    const { decoder, tensors } = read(model)
    const mismatch = (given: readonly NamedTensor[]) => tensorMismatch(given.map(lazy), decoder)

    it('gives the logits that transformers computed', async () => {
      const p = unpack(tf.tensor1d(await fromPretrained(tensors.map(lazy), decoder)), layoutFor(decoder))
      const expected: { tokens: number[]; logits: Record<string, number[]> } = jsonOf(model, 'logits.json')
      const tokens = tf.tensor2d(expected.tokens, [expected.tokens.length, 1], 'int32')
      const logits = logitsOf(p, tokens, decoder).arraySync() as number[][]
      for (const [row, theirs] of Object.entries(expected.logits)) {
        const difference = relativeDifference(logits[Number(row)], theirs)
        assert.ok(difference < 1e-5, `row ${row} differs by ${difference}`)
      }
    })

    it('keeps the same tensors, bit for bit, when it is written again', async () => {
      const again = toPretrained(await fromPretrained(tensors.map(lazy), decoder), decoder)
      const sorted = (list: readonly NamedTensor[]) =>
        list.map((tensor) => ({ ...tensor })).sort((a, b) => (a.name < b.name ? -1 : 1))
      assert.deepEqual(sorted(again), sorted(tensors))
    })

    it('is refused with an explanation if a tensor is missing, unexpected or of the wrong shape', async () => {
      const [first, ...others] = tensors
      const other = { ...first, name: 'score.weight' }
      assert.match((await mismatch(others)) ?? '', /^it has no tensor (h\.0|lm_head|embed_tokens)/)
      assert.match((await mismatch([{ ...first, shape: [7] }, ...others])) ?? '', /has shape \[7\], not \[/)
      assert.match((await mismatch([...tensors, other])) ?? '', /^it also has a tensor score\.weight/)
      assert.equal(await mismatch(tensors), null)
    })

    it('fits without the prefix for models with a head, and with the masks and the tied head of older files', async () => {
      const bare = tensors.map((tensor) => ({
        ...tensor,
        name: tensor.name.replace(/^(transformer|model)\./, ''),
      }))
      const mask = { name: 'h.0.attn.bias', shape: [1, 1, 1, 1], data: made(1) }
      assert.equal(await mismatch([...bare, mask]), null)
      if (bare.some(({ name }) => name === 'lm_head.weight')) return
      const embedding = bare.find(({ name }) => /^(wte|embed_tokens)\.weight$/.test(name))!
      const tied = { ...embedding, name: 'lm_head.weight' }
      assert.equal(await mismatch([...bare, tied]), null)
      assert.match(
        (await mismatch([...bare, { ...tied, data: made(tied.data.length) }])) ?? '',
        /is not tied/,
      )
    })
  })
}

const assertReadBack = (decoder: Decoder): void => {
  const written = JSON.parse(JSON.stringify(configJson(decoder)))
  assert.deepEqual(decoderOf(sizesOf(written, 'config.json')), decoder)
}

const refused = (config: object, message: RegExp) =>
  assert.throws(
    () => sizesOf(config, 'x/config.json'),
    (error) => error instanceof UserError && message.test(error.message) && error.remedy !== '',
  )

describe('A config.json of transformers', () => {
  it('preserves the sizes of every Llama, Qwen2 and Qwen3, and the length of their earlier training texts', async () => {
    const anyChoice = fc.record({
      preset: fc.constantFrom('mini' as const, 'smol-135m' as const),
      variant: fc.constantFrom('llama' as const, 'qwen2' as const, 'qwen3' as const),
      keyHeads: fc.integer({ min: 1, max: 3 }),
      headSize: fc.integer({ min: 1, max: 8 }).map((half) => 2 * half),
      layers: fc.integer({ min: 1, max: 5 }),
      ownHead: fc.boolean(),
      rope: fc.record({
        theta: fc.constantFrom(10_000, 500_000),
        positions: fc.integer({ min: 512, max: 9000 }),
        scaling: fc.option(
          fc.constant({ factor: 8, lowFrequency: 1, highFrequency: 4, earlierContext: 8192 }),
          { nil: undefined },
        ),
      }),
    })
    await fc.assert(
      fc.property(anyChoice, fc.integer({ min: 1, max: 9 }), ({ keyHeads, ...rest }, vocabulary) => {
        const choice = { ...rest, keyHeads, heads: 2 * keyHeads, context: 512 }
        assertReadBack({ kind: 'llama', config: resolveLlama(choice, vocabulary) })
      }),
    )
  })

  it('of a Llama is also read in the format of versions before 5', () => {
    const scaling = {
      factor: 32,
      low_freq_factor: 1,
      high_freq_factor: 4,
      original_max_position_embeddings: 8192,
    }
    const older = {
      ...jsonOf('llama', 'config.json'),
      rope_parameters: undefined,
      rope_theta: 500_000,
      rope_scaling: { ...scaling, rope_type: 'llama3' },
    }
    assert.deepEqual(sizesOf(older, 'x').choice.rope, {
      theta: 500_000,
      positions: 64,
      scaling: { factor: 32, lowFrequency: 1, highFrequency: 4, earlierContext: 8192 },
    })
    refused(
      { ...older, rope_scaling: { type: 'linear', factor: 2 } },
      /rope_scaling.rope_type: expected positions/,
    )
    refused({ ...older, attention_bias: true }, /attention_bias/)
  })

  it('preserves the sizes of every model that it was written for', async () => {
    const anySizes = fc.record({
      preset: fc.constantFrom('mini' as const, 'neo-125m' as const),
      heads: fc.integer({ min: 1, max: 4 }),
      headSize: fc.integer({ min: 1, max: 8 }),
      layers: fc.integer({ min: 1, max: 5 }),
      context: fc.integer({ min: 1, max: 400 }),
    })
    await fc.assert(
      fc.property(anySizes, fc.integer({ min: 1, max: 9 }), ({ heads, headSize, ...rest }, vocabulary) => {
        const config = resolveModel({ ...rest, heads, width: heads * headSize }, vocabulary)
        assertReadBack({ kind: 'gpt', config })
      }),
    )
  })

  it('of another architecture, or one that computes something else, is refused', () => {
    refused({ model_type: 'bert' }, /x\/config\.json describes the architecture bert/)
    refused({ model_type: 'constructor' }, /architecture constructor/)
    refused({}, /does not say which kind of model/)
    refused({ model_type: 'gpt2', activation_function: 'relu' }, /activation_function/)
    refused({ model_type: 'gpt2', layer_norm_epsilon: 1e-6 }, /layer_norm_epsilon/)
    refused({ model_type: 'gpt2', n_inner: 100 }, /n_inner: expected four times/)
    refused({ model_type: 'gpt2', scale_attn_by_inverse_layer_idx: true }, /scale_attn_by_inverse_layer_idx/)
    refused({ model_type: 'gpt_neo', window_size: 128 }, /window_size/)
    refused({ model_type: 'gpt_neo', attention_types: [[['global'], 24]] }, /attention_types/)
  })

  it('is not written for a model whose heads are together wider than the model', () => {
    const wide = resolveModel({ preset: 'paper-150m' }, 256)
    assert.throws(() => configJson({ kind: 'gpt', config: wide }), /16 heads are 64 wide/)
  })
})

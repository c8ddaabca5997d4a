// Decoders in the form that llama.cpp expects: names, shapes, and which values are rotated together.
import assert from 'node:assert/strict'
import { UserError } from '../../../src/base/user-error.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { llamaLayout, resolveLlama } from '../../../src/training/model/llama-sizes.js'
import { layoutOf } from '../../../src/training/model/parameters.js'
import type { Decoder } from '../../../src/training/model/pretrained/decoder.js'
import { ggufModel } from '../../../src/training/model/pretrained/gguf.js'
import { lazy, toPretrained } from '../../../src/training/model/pretrained/tensors.js'
import { made } from './backend.js'
import { valuesOf } from './gguf-values.js'

const sizes = { preset: 'nano', layers: 1 } as const
const decoders: Readonly<Record<string, Decoder>> = {
  gpt2: { kind: 'gpt', config: resolveModel(sizes, 11) },
  llama: { kind: 'llama', config: resolveLlama({ ...sizes, ownHead: true }, 11) },
  qwen3: { kind: 'llama', config: resolveLlama({ ...sizes, variant: 'qwen3' }, 11) },
}
const thetaOf = ({ kind, config }: Decoder): Float32Array =>
  made((kind === 'gpt' ? layoutOf(config) : llamaLayout(config)).size)

const block = 'attn_norm attn_output ffn_down ffn_norm ffn_up'.split(' ')
const blocks: Readonly<Record<string, readonly string[]>> = {
  gpt2: [...block, 'attn_qkv'],
  llama: [...block, 'attn_q', 'attn_k', 'attn_v', 'ffn_gate'],
  qwen3: [...block, 'attn_q', 'attn_k', 'attn_v', 'ffn_gate', 'attn_q_norm', 'attn_k_norm'],
}
const others: Readonly<Record<string, readonly string[]>> = {
  gpt2: ['token_embd', 'position_embd', 'output_norm'],
  llama: ['token_embd', 'output_norm', 'output'],
  qwen3: ['token_embd', 'output_norm'],
}

const converted = (theta: Float32Array, decoder: Decoder) =>
  ggufModel(toPretrained(theta, decoder).map(lazy), decoder)

describe('A decoder for llama.cpp', () => {
  for (const [architecture, decoder] of Object.entries(decoders))
    it(`has the names that llama.cpp expects of a ${architecture}`, () => {
      const model = converted(thetaOf(decoder), decoder)
      assert.equal(model.architecture, architecture)
      const expected = [...others[architecture], ...blocks[architecture].map((part) => `blk.0.${part}`)]
      const found = model.tensors.map(({ name }) => name).filter((name) => name.endsWith('.weight'))
      assert.deepEqual(found.sort(), expected.map((name) => `${name}.weight`).sort())
    })

  it('makes rows of a Llama that are rotated together adjacent, and keeps those of a Qwen as they are', async () => {
    for (const name of ['llama', 'qwen3']) {
      const decoder = decoders[name]
      const theta = thetaOf(decoder)
      const own = await valuesOf(
        converted(theta, decoder).tensors.find(({ name }) => name.includes('attn_q.weight'))!,
      )
      const theirs = toPretrained(theta, decoder).find(({ name }) => name.includes('q_proj'))!.data
      const rowOf = (data: Float32Array, row: number) => data.slice(row * 32, (row + 1) * 32)
      // The second head of 16: its third pair is of values 2 and 10.
      const [first, second] = name === 'llama' ? [16 + 2, 16 + 10] : [16 + 4, 16 + 5]
      assert.deepEqual(rowOf(own, 16 + 4), rowOf(theirs, first))
      assert.deepEqual(rowOf(own, 16 + 5), rowOf(theirs, second))
    }
  })

  it('is refused if it is a GPT-Neo, which llama.cpp does not support', () => {
    const neo: Decoder = { kind: 'gpt', config: resolveModel({ preset: 'neo-8m', width: 16, layers: 1 }, 11) }
    assert.throws(
      () => converted(thetaOf(neo), neo),
      (error) => error instanceof UserError && /no architecture for a GPT-Neo/.test(error.message),
    )
  })
})

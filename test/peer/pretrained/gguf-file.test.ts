// The file for llama.cpp, as read by Hugging Face's parser.
import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gguf } from '@huggingface/gguf'
import { type GgufContent, writeGguf } from '../../../src/peer/pretrained/gguf-file.js'
import { widenHalf } from '../../../src/protocol/vectors/half.js'
import { made } from '../../training/model/backend.js'
import { valuesOf } from '../../training/model/gguf-values.js'
import { withFolder } from '../store/folders.js'

const embedding = made(320, 2)
const content: GgufContent = {
  known: {
    'general.architecture': 'llama',
    'llama.block_count': { integer: 3 },
    'llama.rope.freq_base': { float: 10_000 },
    'tokenizer.ggml.tokens': ['a', 'Ġb'],
    'tokenizer.ggml.token_type': [1, 3],
    'tokenizer.ggml.merges': [],
    'tokenizer.ggml.add_bos_token': false,
  },
  tensors: [
    { name: 'output_norm.weight', shape: [3], slices: () => [made(3, 1)] },
    {
      name: 'token_embd.weight',
      shape: [5, 64],
      slices: () => [embedding.subarray(0, 96), embedding.subarray(96)],
    },
    { name: 'blk.0.odd.weight', shape: [2, 7], slices: () => [made(14, 3)] },
    { name: 'position_embd.weight', shape: [2, 32], slices: () => [made(64, 4)] },
  ],
}

async function read(path: string) {
  const { metadata, tensorInfos, tensorDataOffset } = await gguf(path, { allowLocalFile: true })
  const bytes = await readFile(path)
  const bytesOf = (name: string, length: number): Uint8Array => {
    const { offset } = tensorInfos.find((info) => info.name === name)!
    const start = Number(tensorDataOffset + offset)
    assert.equal(start % 32, 0)
    return Uint8Array.from(bytes.subarray(start, start + length))
  }
  return { metadata, tensorInfos, bytesOf }
}

const dataOf = (name: string) => valuesOf(content.tensors.find((tensor) => tensor.name === name)!)

describe('A file for llama.cpp', () => {
  it("has the model's metadata, matrices in 16 bits and everything else in 32", () =>
    withFolder(async (folder) => {
      const path = join(folder, 'model.gguf')
      await writeGguf(path, content, 'f16')
      const { metadata, tensorInfos, bytesOf } = await read(path)
      const known: Readonly<Record<string, unknown>> = Object.fromEntries(Object.entries(metadata))
      assert.equal(known['llama.block_count'], 3)
      assert.equal(known['llama.rope.freq_base'], 10_000)
      assert.deepEqual(known['tokenizer.ggml.tokens'], ['a', 'Ġb'])
      assert.deepEqual(known['tokenizer.ggml.merges'], [])
      assert.equal(known['tokenizer.ggml.add_bos_token'], false)
      assert.deepEqual(
        tensorInfos.map(({ dtype, shape }) => [dtype, ...shape.map(Number)]),
        // Starting with the innermost dimension.
        [
          [0, 3],
          [1, 64, 5],
          [1, 7, 2],
          [0, 32, 2],
        ],
      )
      const gain = new Float32Array(bytesOf('output_norm.weight', 12).buffer)
      assert.deepEqual(gain, await dataOf('output_norm.weight'))
      const halves = widenHalf(new Uint16Array(bytesOf('token_embd.weight', 640).buffer))
      for (const [i, value] of (await dataOf('token_embd.weight')).entries())
        assert.ok(Math.abs(halves[i] - value) <= Math.abs(value) * 2 ** -11 + 2 ** -25)
    }))

  it('has 8-bit values with a scale for every 32 of them, if the rows can be divided that way', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'model.gguf')
      await writeGguf(path, content, 'q8_0')
      const { tensorInfos, bytesOf } = await read(path)
      assert.deepEqual(
        tensorInfos.map(({ dtype }) => dtype),
        [0, 8, 1, 0],
      )
      const bytes = bytesOf('token_embd.weight', 340)
      const values = await dataOf('token_embd.weight')
      for (let block = 0; block < 10; block++) {
        const own = bytes.slice(block * 34, (block + 1) * 34)
        const [scale] = widenHalf(new Uint16Array(own.slice(0, 2).buffer))
        const multiples = new Int8Array(own.slice(2).buffer)
        const most = Math.max(...values.subarray(block * 32, (block + 1) * 32).map(Math.abs))
        assert.ok(Math.abs(scale * 127 - most) < most / 1000)
        for (const [i, multiple] of multiples.entries())
          assert.ok(Math.abs(multiple * scale - values[block * 32 + i]) < 0.57 * scale)
      }
    }))
})

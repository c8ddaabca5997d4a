// What people give as a trained model that is none for skein, on disk and on the hub.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { fetchModel } from '../../../src/data/hub/model.js'
import { unsupportedFormat } from '../../../src/data/hub/model-formats.js'
import { hubModel } from '../../../src/data/hub/reference.js'
import { ensureLocalModel } from '../../../src/peer/pretrained/hub-model.js'
import { answer } from '../../cli/answers.js'
import { withFiles } from '../../data/files.js'
import { HubServer, lfsHash, placeAt } from '../../data/hub/hub-server.js'

type Files = Readonly<Record<string, string | Uint8Array>>

function weights(dtype: string): Uint8Array {
  const header = JSON.stringify({ w: { dtype, shape: [0], data_offsets: [0, 0] } })
  return Buffer.concat([Buffer.from([header.length, 0, 0, 0, 0, 0, 0, 0]), Buffer.from(header)])
}
const model = (config: object, dtype: string): Files => ({
  'config.json': JSON.stringify({ model_type: 'llama', ...config }),
  'model.safetensors': weights(dtype),
})
const method = (quant_method: string) => ({ quantization_config: { quant_method } })
const lora = {
  'adapter_config.json': '{"peft_type": "LORA", "base_model_name_or_path": "geese/\\"base"}',
  'adapter_model.safetensors': weights('F32'),
}
const pickled = { 'adapter_config.json': lora['adapter_config.json'], 'adapter_model.bin': 'PK\x03\x04' }
const pointer = `version https://git-lfs.github.com/spec/v1\noid sha256:${'0'.repeat(64)}\nsize 9\n`

const forms: Readonly<Record<string, readonly [Files, RegExp, RegExp?]>> = {
  'an adapter in a pickle': [
    pickled,
    /is an adapter for geese\/"base, not/,
    /merge_and_unload.*\n.*\("geese\/\\"base"\)/,
  ],
  'such an adapter with a config and a tokenizer': [
    { ...pickled, 'config.json': '{}', 'tokenizer.json': '{}' },
    /is an adapter/,
    /AutoTokenizer\.from_pretrained\("[^"]*tiny"/,
  ],
  'an adapter of MLX': [{ 'adapter_config.json': '{}' }, /is an adapter, not/, /the program that trained it/],
  GGUF: [{ 'config.json': '{}', 'tiny.Q4_K_M.gguf': 'GGUF' }, /holds only GGUF files/, /transformers folder/],
  bitsandbytes: [model(method('bitsandbytes'), 'U8'), /is quantized \(bitsandbytes\)/, /in 16 bits/],
  'an early bitsandbytes': [model({ quantization_config: { load_in_8bit: true } }, 'I8'), /\(bitsandbytes\)/],
  AWQ: [model(method('awq'), 'I32'), /is quantized \(awq\)/],
  'GPTQ in a file of its own': [{ ...model({}, 'I32'), 'quantize_config.json': '{}' }, /\(gptq\)/],
  'fp8 in parts': [
    {
      'config.json': JSON.stringify(method('fp8')),
      'model-00001-of-00002.safetensors': weights('BF16'),
      'model-00002-of-00002.safetensors': weights('F8_E4M3'),
    },
    /\(fp8\)/,
  ],
  MLX: [model({ quantization: { bits: 4 }, quantization_config: { bits: 4 } }, 'U32'), /\(MLX\)/],
  'a pickle': [
    { 'config.json': '{}', 'pytorch_model.bin': 'PK\x03\x04' },
    /only pytorch_model\.bin/,
    /AutoModelForCausalLM\.from_pretrained\(.*tiny.*save_pretrained/,
  ],
}

const inFolder = (files: Files, use: (folder: string) => Promise<unknown>) =>
  withFiles(
    Object.fromEntries(Object.entries(files).map(([name, one]) => [`tiny/${name}`, one])),
    async (top) => {
      await use(join(top, 'tiny'))
    },
  )

describe('A model in another form', () => {
  for (const [name, [files, message, remedy = /./]] of Object.entries(forms))
    it(`is named on disk, on the hub and on a mirror: ${name}`, () =>
      inFolder(files, async (folder) => {
        await assert.rejects(ensureLocalModel(folder), { message, remedy })
        for (const hashes of [undefined, lfsHash]) {
          const revisions = { main: 'c'.repeat(40) }
          const server = new HubServer({ name: 'geese/tiny', isModel: true, revisions, files, hashes })
          const place = placeAt(await server.open(), join(folder, String(hashes?.name)))
          const fetching = fetchModel(hubModel('hf://geese/tiny'), place, () =>
            assert.fail('it is downloaded'),
          )
          await assert.rejects(fetching, { message, remedy }).finally(() => server.close())
        }
      }))

  it('is named if one of its files or the folder above it is given', async () => {
    const cases: readonly (readonly [Files, string, RegExp, RegExp?])[] = [
      [{ 'sha256-1f': 'GGUF\x03' }, 'sha256-1f', /is a GGUF file/],
      [lora, 'adapter_model.safetensors', /is only one file of a model/, /^give its folder, .*tiny$/],
      [{ 'ckpt.pt': 'PK\x03\x04' }, 'ckpt.pt', /was saved by PyTorch/],
      [model({}, 'F32'), 'model.safetensors', /is only one file of a model/, /^give its folder, .*tiny$/],
      [{ 'config.json': '{}', 'model.safetensors': pointer }, '', /Git LFS pointer/, /git lfs pull/],
      [{ ...model({}, 'F32'), 'tokenizer.json': pointer }, '', /tokenizer\.json is only a Git LFS pointer/],
      [{ 'checkpoint-90/a': '', 'checkpoint-100/a': '' }, '', /another trainer/, /checkpoint-100$/],
      [{ 'models--geese--a--b/refs/main': '' }, 'models--geese--a--b', /cache/, /hf:\/\/geese\/a--b,/],
    ]
    for (const [files, path, message, remedy = /./] of cases)
      await inFolder(files, (folder) =>
        assert.rejects(ensureLocalModel(join(folder, path)), { message, remedy }),
      )
  })

  it('is named if its address is not one of skein', async () => {
    const remedies = {
      'geese/tiny': /give hf:\/\/geese\/tiny;/,
      'https://huggingface.co/geese/tiny?library=transformers': /as hf:\/\/geese\/tiny$/,
      'https://huggingface.co/geese/tiny/tree/main': /as hf:\/\/geese\/tiny$/,
      'huggingface.co/geese/tiny/blob/v1.0/config.json': /as hf:\/\/geese\/tiny@v1\.0$/,
      'https://huggingface.co/datasets/geese/stories': /--corpus hf:\/\/geese\/stories$/,
      'hf.co/geese/tiny:Q4_K_M': /converted from/,
      'hf://geese/tiny/tiny.gguf': /converted from/,
    }
    for (const [place, remedy] of Object.entries(remedies))
      await assert.rejects(ensureLocalModel(place), { remedy })
  })

  it('is named by every command that takes a model', () =>
    inFolder(pickled, async (folder) => {
      for (const args of [['up', '--from'], ['sample'], ['eval', '--corpus', 'builtin'], ['export']]) {
        const { code, stderr } = await answer([...args, folder])
        assert.equal(code, 8)
        assert.match(stderr, /is an adapter .*\nwhat to do: merge it .*\n {2}from peft import/)
      }
    }))

  it('is not suspected in a model that has floats again, an adapter beside it, or a missing run', async () => {
    for (const files of [
      model(method('bitsandbytes'), 'BF16'),
      { ...model({}, 'F32'), ...lora, 'a.gguf': '' },
    ])
      await inFolder(files, async (folder) => assert.equal(await ensureLocalModel(folder), folder))
    for (const place of ['runs/trio', 'src/none', './geese/tiny'])
      assert.equal(await ensureLocalModel(place), place)
  })

  it('is told from any other content without failing', () => {
    const keys = [
      'quantization_config',
      'quantization',
      'quant_method',
      'peft_type',
      'base_model_name_or_path',
    ]
    const json = fc.json().chain((any) => fc.constantFrom(any, ...keys.map((key) => `{"${key}": ${any}}`)))
    const content = fc.oneof(fc.uint8Array(), json, fc.constant(JSON.stringify(method('awq'))))
    const name = fc.constantFrom(
      'config.json',
      'adapter_config.json',
      'model.safetensors',
      'quant_config.json',
    )
    return fc.assert(
      fc.property(fc.dictionary(name, content), async (all) => {
        const files = Object.entries(all).map(([name, one]) => {
          const bytes = Buffer.from(one)
          return {
            name,
            bytes: bytes.length,
            read: async (start: number, end: number) => bytes.subarray(start, end),
          }
        })
        const refusal = await unsupportedFormat({ name: 'tiny', source: 'tiny', files })
        assert.ok(refusal === null || /^tiny is (an adapter|quantized)/.test(refusal.message))
      }),
    )
  })
})

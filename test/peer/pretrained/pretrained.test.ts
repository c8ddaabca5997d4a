// Models in the folder format of Hugging Face's transformers: what is written can be read back, and what does
// not match is refused.

import assert from 'node:assert/strict'
import { cp, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { UserError } from '../../../src/base/user-error.js'
import { openTokenizer } from '../../../src/data/tokenizers/open-tokenizer.js'
import { writePretrained } from '../../../src/peer/pretrained/pretrained.js'
import { readSafetensors, writeSafetensors } from '../../../src/peer/store/safetensors-file.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { architectureOf } from '../../../src/training/model/kinds.js'
import type { NamedTensor } from '../../../src/training/model/pretrained/tensors.js'
import { withFolder } from '../store/folders.js'
import { readPretrained, wholeModel } from './model-folder.js'

const byTransformers = fileURLToPath(new URL('test/training/model/pretrained/gpt2', packageRoot))

describe('A folder for transformers', () => {
  for (const [preset, kind] of [
    ['nano', 'gpt'],
    ['neo-8m', 'gpt'],
    ['nano', 'llama'],
  ] as const)
    it(`returns the parameters of a ${kind} with preset ${preset}, bit for bit, along with its sizes and tokenizer`, () =>
      withFolder(async (folder) => {
        const tokenizer = await openTokenizer('byte')
        const { vocabulary } = tokenizer
        const model = modelSchema.parse({ kind, preset, layers: 3 })
        const { layout, initial } = architectureOf(model, { vocabulary })
        const theta = initial(5)
        await writePretrained(folder, wholeModel(model, vocabulary, theta), { tokenizer })
        const read = await readPretrained(folder)
        assert.deepEqual(read.theta, theta)
        assert.deepEqual(architectureOf(read.model, read).layout, layout)
        assert.equal(read.tokenizer, tokenizer)
        // Otherwise transformers would generate more than the model can read.
        const generation = JSON.parse(await readFile(join(folder, 'generation_config.json'), 'utf8'))
        assert.equal(generation.max_length, architectureOf(model, { vocabulary }).predictions)
      }))

  it('can be read as transformers saves it, even without a tokenizer', async () => {
    const { model, vocabulary, theta, tokenizer } = await readPretrained(byTransformers)
    assert.equal(theta.length, architectureOf(model, { vocabulary }).layout.size)
    assert.equal(tokenizer, null)
  })

  it('is read without the parameters for tokens that its tokenizer lacks', () =>
    withFolder(async (folder) => {
      const tokenizer = await openTokenizer('byte')
      const model = modelSchema.parse({ kind: 'llama', preset: 'nano' })
      const theta = architectureOf(model, { vocabulary: 300 }).initial(5)
      await writePretrained(folder, wholeModel(model, 300, theta), { tokenizer })
      const read = await readPretrained(folder)
      const { layout } = architectureOf(model, { vocabulary: 256 })
      const [embedding] = layout.tensors
      assert.deepEqual([read.vocabulary, read.theta.length], [256, layout.size])
      assert.deepEqual(read.theta.subarray(0, embedding.size), theta.subarray(0, embedding.size))
    }))

  it('can be read if its parameters are split into several files', () =>
    withFolder(async (folder) => {
      const { theta } = await readPretrained(byTransformers)
      const { tensors } = await readSafetensors(join(byTransformers, 'model.safetensors'))
      const all = [...tensors.values()] as NamedTensor[]
      await cp(join(byTransformers, 'config.json'), join(folder, 'config.json'))
      const parts = ['model-00001-of-00002.safetensors', 'model-00002-of-00002.safetensors']
      const half = all.length >> 1
      await writeSafetensors(join(folder, parts[0]), all.slice(0, half), {})
      await writeSafetensors(join(folder, parts[1]), all.slice(half), {})
      const weight_map = Object.fromEntries(all.map(({ name }, i) => [name, parts[Number(i >= half)]]))
      await writeFile(join(folder, 'model.safetensors.index.json'), JSON.stringify({ weight_map }))
      assert.deepEqual((await readPretrained(folder)).theta, theta)
      await rm(join(folder, parts[1]))
      await assert.rejects(readPretrained(folder), /has no model-00002-of-00002\.safetensors/)
    }))

  const spoiled: readonly [what: string, spoil: (folder: string) => Promise<unknown>, said: RegExp][] = [
    ['has no parameters', (folder) => rm(join(folder, 'model.safetensors')), /has no model\.safetensors/],
    ['has half a config.json', (folder) => writeFile(join(folder, 'config.json'), '{"mod'), /is not JSON/],
    [
      'has a config.json of other sizes',
      async (folder) => {
        const config = JSON.parse(await readFile(join(folder, 'config.json'), 'utf8'))
        await writeFile(join(folder, 'config.json'), JSON.stringify({ ...config, n_layer: 3 }))
      },
      /does not match the config\.json beside it: it has no tensor h\.2/,
    ],
    [
      'has the tokenizer of another model',
      async (folder) => writeFile(join(folder, 'tokenizer.json'), (await openTokenizer('byte')).json()),
      /tokenizer\.json has 256 tokens, but the model beside it has 40/,
    ],
  ]
  for (const [what, spoil, said] of spoiled)
    it(`is refused if it ${what}`, () =>
      withFolder(async (folder) => {
        await cp(byTransformers, folder, { recursive: true })
        await spoil(folder)
        await assert.rejects(readPretrained(folder), (error) => {
          return error instanceof UserError && said.test(error.message)
        })
      }))
})

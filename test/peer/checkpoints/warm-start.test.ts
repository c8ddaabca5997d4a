// What a run may start from: parameters for its own model and tokenizer, in any of several places.

import assert from 'node:assert/strict'
import { copyFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { UserError } from '../../../src/base/user-error.js'
import { warmStartAssignments } from '../../../src/cli/options/warm-start-options.js'
import { openTokenizer } from '../../../src/data/tokenizers/open-tokenizer.js'
import { saveCheckpoint } from '../../../src/peer/checkpoints/checkpoints.js'
import { initialParameters, warmStartDigest, warmStartOf } from '../../../src/peer/checkpoints/warm-start.js'
import { openSwarmFile, readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { writePretrained } from '../../../src/peer/pretrained/pretrained.js'
import { runPaths } from '../../../src/peer/store/run-paths.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { digestVector } from '../../../src/protocol/vectors/digest.js'
import { withFewerRows } from '../../../src/protocol/vectors/layout.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { loadCustomModel, portableModel } from '../../../src/training/model/custom/load.js'
import { architectureOf } from '../../../src/training/model/kinds.js'
import { wholeModel } from '../pretrained/model-folder.js'
import { withFolder } from '../store/folders.js'

const choice = modelSchema.parse({ preset: 'nano' })
const vocabulary = 256
const { layout, initial } = architectureOf(choice, { vocabulary })
const theta = initial(3)

/** One model, stored in each kind of place that a run can start from. */
const places: Readonly<Record<string, (folder: string) => Promise<string>>> = {
  'a run folder': async (folder) => {
    const metadata = { run: 'x', version: 1, model: { ...choice, vocabulary }, tokenizer: 'byte', loss: null }
    await saveCheckpoint(runPaths(folder).checkpoints, theta, layout, metadata)
    return folder
  },
  'a folder for transformers': async (folder) => {
    const place = join(folder, 'export')
    await writePretrained(place, wholeModel(choice, vocabulary, theta), {
      tokenizer: await openTokenizer('byte'),
    })
    return place
  },
}

describe('A run that starts from a custom model', () => {
  it('needs the same module, at any path', () =>
    withFolder(async (folder) => {
      const module = fileURLToPath(new URL('peers/own-model.mjs', packageRoot))
      const own = modelSchema.parse({ kind: 'own', module, preset: 'nano' })
      await loadCustomModel(own)
      const architecture = architectureOf(own, { vocabulary })
      const model = { ...portableModel(own), vocabulary }
      const metadata = { run: 'x', version: 1, model, tokenizer: 'byte', loss: null }
      const parameters = architecture.initial(3)
      await saveCheckpoint(runPaths(folder).checkpoints, parameters, architecture.layout, metadata)
      const tokens = { vocabulary, train: new Uint16Array(), heldOut: new Uint16Array() }
      const run = runSchema.parse({ model: own, warmStart: folder })
      const started = warmStartDigest(run, { tokens, tokenizer: await openTokenizer('byte') })
      assert.equal(await started, digestVector(parameters, sha256))
      await assert.rejects(
        warmStartAssignments(folder, { document: openSwarmFile('peers/trio.yaml'), set: [] }),
        {
          kind: 'storage',
          message: /needs its model's program, but there is no .*model\.mjs/,
        },
      )
      await copyFile(module, join(runPaths(folder).checkpoints, 'model.mjs'))
      await warmStartAssignments(folder, { document: openSwarmFile('peers/trio.yaml'), set: [] })
    }))
})

describe('A fine-tune of a fine-tune', () => {
  it('fits its context to its own conversations, unless the first run was given a short one', () =>
    withFolder(async (folder) => {
      const contextAfter = async (context: number) => {
        const llama = modelSchema.parse({ kind: 'llama', preset: 'nano', context })
        const { layout, initial } = architectureOf(llama, { vocabulary })
        const origin = {
          data: { trainTokens: 9, heldOutTokens: 1, packing: { conversations: 9, heldOut: 1 } },
        }
        const model = { ...llama, vocabulary }
        const metadata = { run: 'x', version: 1, model, tokenizer: 'byte', loss: null, origin }
        await saveCheckpoint(runPaths(folder).checkpoints, initial(3), layout, metadata)
        const set = await warmStartAssignments(folder, { document: openSwarmFile('finetune'), set: [] })
        return readSwarmFile('finetune', set).run.model.context
      }
      assert.equal(await contextAfter(608), undefined)
      assert.equal(await contextAfter(8), 8)
    }))
})

for (const [what, make] of Object.entries(places))
  describe(`A run that starts from ${what}`, () => {
    const started = async (place: string, model: object, tokenizer: string) => {
      const run = runSchema.parse({ model: { ...choice, ...model }, warmStart: place })
      const tokens = { vocabulary, train: new Uint16Array(), heldOut: new Uint16Array() }
      return warmStartDigest(run, { tokens, tokenizer: await openTokenizer(tokenizer) })
    }

    it('has its parameters, bit for bit', () =>
      withFolder(async (folder) => {
        assert.equal(await started(await make(folder), {}, 'byte'), digestVector(theta, sha256))
      }))

    it("can shorten a GPT's context by using its first position embeddings, but cannot lengthen it", () =>
      withFolder(async (folder) => {
        const place = await make(folder)
        const short = architectureOf({ ...choice, context: 8 }, { vocabulary }).layout
        const cut = withFewerRows(theta, layout, short)
        const { context, width } = resolveModel(choice, vocabulary)
        assert.equal(cut.length, theta.length - (context - 8) * width)
        assert.equal(await started(place, { context: 8 }, 'byte'), digestVector(cut, sha256))
        const architecture = architectureOf({ ...choice, context: 8 }, { vocabulary })
        const trainer = { initial: () => assert.fail('it starts from a model') }
        assert.deepEqual(await initialParameters(place, architecture, trainer), cut)
        await assert.rejects(started(place, { context: 512 }, 'byte'), /context is 512 here and \d+ there/)
      }))

    it('is refused for different sizes, even if the shapes match, and for a different tokenizer', () =>
      withFolder(async (folder) => {
        const place = await make(folder)
        const says = (words: RegExp) => (error: unknown) =>
          error instanceof UserError && words.test(error.message)
        await assert.rejects(started(place, { layers: 3 }, 'byte'), says(/layers is 3 here and 2 there/))
        await assert.rejects(started(place, { heads: 4 }, 'byte'), says(/heads is 4 here and 2 there/))
        await assert.rejects(
          started(place, {}, 'gpt2'),
          says(/with the tokenizer byte, but this run uses gpt2/),
        )
      }))

    it('takes its sizes and tokenizer from there if --from is used', () =>
      withFolder(async (folder) => {
        const place = await make(folder)
        const { run } = readSwarmFile(
          'peers/trio.yaml',
          await warmStartAssignments(place, { document: openSwarmFile('peers/trio.yaml'), set: [] }),
        )
        assert.deepEqual(architectureOf(run.model, { vocabulary }).layout, layout)
        assert.equal(run.data.tokenizer, 'byte')
        assert.equal(run.warmStart, place)
      }))

    it('is refused if the file or --set asks for a different model or tokenizer from that of --from', () =>
      withFolder(async (folder) => {
        const place = await make(folder)
        const withSet = (...set: string[]) =>
          warmStartAssignments(place, { document: openSwarmFile('peers/trio.yaml'), set })
        const says = (words: RegExp) => (error: unknown) =>
          error instanceof UserError && words.test(error.message) && error.message.includes(place)
        await assert.rejects(withSet('run.model.preset=mini'), says(/width is 96 here and 32 there/))
        await assert.rejects(withSet('run.model.heads=5'), says(/heads is 5 here and 2 there/))
        await assert.rejects(withSet('run.model.kind=resnet'), says(/kind is resnet here and gpt there/))
        await assert.rejects(withSet('run.data.tokenizer=gpt2'), says(/its tokenizer is not gpt2/))
        const file = join(folder, 'wide.yaml')
        await writeFile(file, 'run: { model: { width: 64 } }')
        await assert.rejects(
          warmStartAssignments(place, { document: openSwarmFile(file), set: [] }),
          says(/width is 64 here and 32/),
        )
        await warmStartAssignments(place, { document: openSwarmFile(file), set: ['run.model=null'] })
        await withSet('run.model.preset=nano', 'run.model.width=32', 'run.data.tokenizer=byte')
      }))
  })

describe('The initial model of a warm start', () => {
  it('has nothing to forget if it is untrained, or was trained on the same text', () =>
    withFolder(async (folder) => {
      const manifest = { content: 'a'.repeat(64), vocabulary, trainTokens: 1, heldOutTokens: 1 }
      const tokens = { train: new Uint16Array(1), heldOut: new Uint16Array(1), vocabulary }
      const run = runSchema.parse({ model: choice, warmStart: folder })
      const verdict = async (version: number, values: Float32Array, content: string) => {
        const origin = { data: { ...manifest, content } }
        const metadata = {
          run: 'x',
          version,
          model: { ...choice, vocabulary },
          tokenizer: 'byte',
          loss: null,
          origin,
        }
        await saveCheckpoint(runPaths(folder).checkpoints, values, layout, metadata)
        return (await warmStartOf(run, { tokens, tokenizer: null, manifest })).nothingToForget
      }
      const trained = theta.map((value) => 0.9 * value)
      assert.equal(await verdict(1, theta, 'other'), true)
      assert.equal(await verdict(2, trained, 'other'), undefined)
      assert.equal(await verdict(3, trained, manifest.content), true)
    }))
})

// Every family against transformers, PEFT and llama.cpp, on tiny models that transformers writes.

import assert from 'node:assert/strict'
import { copyFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { mean, sum } from '../../../src/base/statistics.js'
import { cachedBase, writeBase } from '../../../src/peer/pretrained/base-file.js'
import { writeGgufAdapters, writeGgufModel } from '../../../src/peer/pretrained/gguf.js'
import { openPeft, writePeft } from '../../../src/peer/pretrained/peft.js'
import { decoderOf, thetaOf, writePretrained } from '../../../src/peer/pretrained/pretrained.js'
import { openSafetensors } from '../../../src/peer/store/safetensors-file.js'
import { flatBatch, packedRow, type RowSize } from '../../../src/protocol/inner/packed-row.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { viewOf } from '../../../src/protocol/vectors/layout.js'
import { familyCheck, type MakeEngine } from '../../../src/training/engine/checks/self-check.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { ensureWritten, int8FileOf } from '../../../src/training/engine/int8/int8-file.js'
import { loaders } from '../../../src/training/engine/open-engine.js'
import { openTorch } from '../../../src/training/engine/torch/torch-engine.js'
import { merged } from '../../../src/training/model/adapters/lora.js'
import type { Model } from '../../../src/training/model/model.js'
import { modelOf } from '../../../src/training/model/models.js'
import { configJson, sizesOf } from '../../../src/training/model/pretrained/config.js'
import { ggufModel } from '../../../src/training/model/pretrained/gguf.js'
import {
  fromPretrained,
  inTextModel,
  lazy,
  toPretrained,
  whole,
} from '../../../src/training/model/pretrained/tensors.js'
import { Workplace } from '../../cli/processes.js'
import { baseModel, saveModel } from '../../peer/pretrained/model-folder.js'
import { withOwnCache } from '../../support/own-cache.js'
import { assertAsAlone } from '../../training/engine/packed-rows.js'
import { assertReplays } from '../../training/engine/replayed.js'
import { relativeDifference } from '../../training/model/backend.js'
import { tinyFamilies, tinyModel } from '../../training/model/tiny-families.js'
import { withAdapters } from '../../training/model/with-adapters.js'
import { logProbabilitiesAfter, serveGguf, whyNoProgram } from './programs.js'
import { python, runPython, whyNoPython } from './python.js'

/** Longer than the pieces in which a prompt is read. */
const CONTEXT = 70
const batch = [0, 1].map((row) => Array.from({ length: CONTEXT + 1 }, (_, i) => (i * i * 7 + 31 * row) % 256))
const tokens = Int32Array.from(batch.flat())
const options = innerSchema.parse({})

/** A conversation that shares so many tokens with the first row, and continues like the second. */
const branch = (shared: number, length: number) =>
  Int32Array.from([...batch[0].slice(0, shared), ...batch[1].slice(shared, length)])
/** Two rows with nested branches and a second root. */
const trees = [
  [branch(22, 22), branch(9, 20), branch(2, 6), branch(0, 5)],
  [branch(1, 19), branch(3, 4)],
]
const packed = (size: RowSize) => flatBatch(trees.map((conversations) => packedRow(conversations, size)))
const oneByOne = flatBatch(trees.flat().map((one) => new Int32Array(CONTEXT + 1).map((_, i) => one[i] ?? -1)))
/** Long rows take another form of attention, and have more chunks. */
const [short, long] = [50, 260].map((slots) => ({ slots, targets: 52 }))

const text = 'The wren is on the moor, with 2 geese.'

function assertClose(actual: ArrayLike<number>, expected: ArrayLike<number>, what: string, tolerance = 1e-4) {
  const difference = relativeDifference(actual, expected)
  assert.ok(difference < tolerance, `${what}: ${difference} apart`)
}

async function gradientOf(make: MakeEngine, model: Model, theta: Float32Array, rows: Int32Array) {
  const session = (await make(model, options)).train(theta, freshInner(theta.length))
  const gradient = (await session.gradient(rows)).gradient.slice()
  session.dispose()
  return gradient
}

/** Reads a model with its adapters, and exports both in every format. */
async function opened(folder: string) {
  const base = await openPeft(join(folder, 'adapter'))
  const { adapters, vocabulary } = base
  const { adapter, theta } = adapters
  const decoder = decoderOf(base.model, vocabulary)
  const frozen = { adapter, base: cachedBase(await writeBase(base.tensors, decoder, 16)) }
  const tuned = { ...base, tensors: merged(base.tensors, theta, decoder, adapter) }
  const speech = { tokenizer: base.tokenizer! }
  await writePretrained(join(folder, 'merged'), tuned, speech)
  await writePeft(join(folder, 'peft'), adapters, decoder, {}, speech)
  const outcome = await openSafetensors(join(folder, 'outcome.safetensors'))
  const expected = (name: string) => whole(outcome.find((one) => inTextModel(one.name) === name)!)
  const choice = { ...base.model, context: CONTEXT }
  return {
    ...{ base, decoder, theta, outcome, expected },
    adapted: (size?: RowSize) => modelOf(choice, { vocabulary }, frozen, size),
    full: (size?: RowSize) => modelOf(choice, { vocabulary }, undefined, size),
    gguf: {
      base: (await writeGgufModel(folder, base, speech, 'f16')).path,
      lora: await writeGgufAdapters(folder, adapters, decoder, 'f16'),
      merged: (await writeGgufModel(join(folder, 'merged'), tuned, speech, 'f16')).path,
    },
  }
}

describe('The family', () => {
  const root = withOwnCache()
  const engines: Record<string, MakeEngine> = {}
  const models: Record<string, Awaited<ReturnType<typeof opened>>> = {}
  let inBf16: MakeEngine
  let exported: Record<string, number[][]>

  before(async function () {
    this.timeout(1_200_000)
    const reason = whyNoPython() ?? whyNoProgram('llama.cpp')
    if (reason !== null) {
      console.log(`    skipped: ${reason}`)
      this.skip()
    }
    registerGradients()
    writeFileSync(join(root(), 'given.json'), JSON.stringify({ configs: tinyFamilies, batch }))
    runPython('families.py', 'make', root())
    const tokenizer = join(await saveModel(join(root(), 'tokens'), baseModel), 'tokenizer.json')
    for (const name of Object.keys(tinyFamilies)) {
      copyFileSync(tokenizer, join(root(), name, 'base', 'tokenizer.json'))
      models[name] = await opened(join(root(), name))
    }
    exported = JSON.parse(runPython('families.py', 'load', root()))
    const choice = { device: null, threads: 1 }
    for (const engine of ['onnx-cpu', 'wasm'] as const)
      engines[engine] = await loaders[engine]({ ...choice, engine })
    const env = { ...process.env, SKEIN_PYTHON: python, SKEIN_TORCH_PRECISION: 'bf16' }
    inBf16 = await openTorch({ ...choice, gpuOnly: false }, env)
    engines.torch = inBf16.rounding!.exact
  })
  after(() => inBf16?.discard?.())

  for (const name of ['Granite 3', 'Granite 4', 'Gemma 3'])
    it(`${name} stays finite in llama.cpp if the activations of its MLP exceed float16`, async () => {
      const { base, decoder, full } = models[name]
      const theta = await thetaOf(base)
      const weights = viewOf(
        theta,
        full().layout.tensors.find((one) => one.name === 'block.0.mlp.in.weight')!,
      )
      weights.set(weights.map((value) => 1000 * value))
      const large = { ...base, tensors: toPretrained(theta, decoder).map(lazy) }
      const { path } = await writeGgufModel(
        join(root(), 'large'),
        large,
        { tokenizer: base.tokenizer! },
        'f16',
      )
      const server = await serveGguf(path)
      const predicted = await logProbabilitiesAfter(server, text, 258).finally(() => server.stop())
      assert.ok(predicted.every(Number.isFinite))
    })

  it('Gemma 3 is validated on torch in the order of its targets, although a row takes several passes', () =>
    assertAsAlone(engines.torch, (size) => tinyModel('Gemma 3', 16, size), 4, 1))

  it('Gemma 3 with vision is told to load its adapters on the original checkpoint', async () => {
    const place = new Workplace()
    const adapters = join(root(), 'Gemma 3 with vision', 'adapter')
    const { stdout } = await place
      .run('export', adapters, '--adapter', '--out', 'out')
      .finally(() => place.remove())
    assert.match(stdout, /from_pretrained\("base"\)/)
    assert.doesNotMatch(stdout, /--base/)
  })

  for (const [name, config] of Object.entries(tinyFamilies))
    describe(name, () => {
      it('has the same blocks in the format of older config.json files', () => {
        const [old, saved] = [sizesOf(config, '').choice, models[name].base.model]
        const [one, other] = [old, saved].map((choice) => configJson(decoderOf(choice, 258)))
        assert.deepEqual(one, other)
      })

      for (const engine of ['onnx-cpu', 'torch']) {
        it(`has the gradients of transformers and PEFT on ${engine}`, async () => {
          const { base, decoder, theta, outcome, expected, adapted, full } = models[name]
          const ofAdapters = await gradientOf(engines[engine], adapted(), theta, tokens)
          for (const tensor of adapted().layout.tensors)
            assertClose(viewOf(ofAdapters, tensor), await expected(tensor.name), tensor.name)
          const ours = await gradientOf(engines[engine], full(), await thetaOf(base), tokens)
          const theirs = await fromPretrained(outcome, decoder)
          for (const tensor of full().layout.tensors)
            assertClose(viewOf(ours, tensor), viewOf(theirs, tensor), tensor.name)
        })

        it(`generates with a cache on ${engine} what transformers does without one`, async () => {
          const { theta, expected, adapted } = models[name]
          const session = (await engines[engine](adapted(), options)).infer(theta)
          const logits = await expected('logits')
          for (const length of [1, 2, 3, 69, 70, 20, 21]) {
            const theirs = logits.subarray((length - 1) * 258, length * 258)
            assertClose(await session.nextLogits(batch[0].slice(0, length)), theirs, `after ${length} tokens`)
          }
          session.dispose()
        })

        if ('vision_config' in config) continue

        it(`trains packed rows on ${engine} like their conversations one by one`, async () => {
          const { theta, adapted } = models[name]
          const alone = await gradientOf(engines['onnx-cpu'], adapted(), theta, oneByOne)
          for (const size of [short, long]) {
            const model = { ...adapted(size), recomputes: size === long }
            assertClose(
              await gradientOf(engines[engine], model, theta, packed(size)),
              alone,
              `${size.slots} slots`,
            )
          }
        })

        it(`replays on ${engine}`, () => assertReplays(engines[engine], tinyModel(name)))
      }

      it('is exported for transformers and PEFT', async () => {
        const [whole, adapters] = exported[name]
        assertClose(whole, await models[name].expected('logits'), 'merged')
        assertClose(adapters, await models[name].expected('logits'), 'adapters')
      })

      it('has the same tokens and perplexity in llama.cpp, merged and with --lora', async () => {
        const { base, decoder, theta, adapted, gguf } = models[name]
        const ids = [...base.tokenizer!.encode(text)]
        const length = Math.min(ids.length, (ggufModel([], decoder).integers.context_length as number) - 1)
        const perplexity = async (logitsAfter: (start: number[]) => Promise<ArrayLike<number>>) => {
          const losses: number[] = []
          for (let at = 1; at < length; at++) {
            const logits = await logitsAfter(ids.slice(0, at))
            losses.push(Math.log(sum(Array.from(logits, Math.exp))) - logits[ids[at]])
          }
          return [Math.exp(mean(losses))]
        }
        const session = (await engines['onnx-cpu'](adapted(), options)).infer(theta)
        const ours = await perplexity((start) => session.nextLogits(start))
        session.dispose()
        for (const [file, ...lora] of [[gguf.merged], [gguf.base, '--lora', gguf.lora]]) {
          const server = await serveGguf(file, ...lora)
          try {
            assert.deepEqual(await server.post('/tokenize', { content: text }), { tokens: ids })
            assertClose(
              await perplexity((start) => logProbabilitiesAfter(server, start, 258)),
              ours,
              file,
              1e-3,
            )
          } finally {
            await server.stop()
          }
        }
      })

      if ('vision_config' in config) return

      it('trains in int8 on a base in 4 bits', async () => {
        const { model, theta } = await withAdapters(tinyModel(name, CONTEXT, short), { baseBits: 4 })
        const int8 = await int8FileOf(model.base!, 'reduced')
        await ensureWritten(model, int8, 1)
        const exact = await gradientOf(engines.torch, model, theta, packed(short))
        const rounded = await gradientOf(engines['onnx-cpu'], { ...model, int8 }, theta, packed(short))
        const dot = sum(Array.from(exact, (value, i) => value * rounded[i]))
        const cosine = dot / Math.hypot(...exact) / Math.hypot(...rounded)
        assert.ok(cosine > 0.98 && cosine < 1 - 1e-6, `the cosine is ${cosine}`)
      })

      it('takes the same step of Muon on all engines', async () => {
        const { base, full } = models[name]
        const theta = await thetaOf(base)
        const updates: Float32Array[] = []
        for (const make of Object.values(engines)) {
          const engine = await make(full(short), { ...options, method: 'muon', epsilon: 1e-3 })
          const session = engine.train(theta, freshInner(theta.length))
          await session.step(packed(short), 0.1)
          updates.push((await session.read()).theta.map((value, i) => value - theta[i]))
          session.dispose()
        }
        for (const update of updates.slice(1)) assertClose(update, updates[0], 'the update', 2e-3)
      })

      it('passes its self-check on torch, in float32 and in bfloat16', async () => {
        for (const make of [engines.torch, inBf16])
          for (const isPacked of [false, true])
            await familyCheck('torch', make, engines.wasm, models[name].base.model.variant, isPacked)
      })
    })
})

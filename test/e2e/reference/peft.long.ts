// Adapters give the same results here as in PEFT, and each program reads the other's folder.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { randomStream } from '../../../src/base/random-stream.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { cacheFrozenBase } from '../../../src/peer/checkpoints/frozen-base.js'
import { cachedBase } from '../../../src/peer/pretrained/base-file.js'
import { openPeft, writePeft } from '../../../src/peer/pretrained/peft.js'
import { readSafetensors } from '../../../src/peer/store/safetensors-file.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { viewOf } from '../../../src/protocol/vectors/layout.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { openEngine } from '../../../src/training/engine/open-engine.js'
import { modelOf } from '../../../src/training/model/models.js'
import { Workplace } from '../../cli/processes.js'
import { withOwnCache } from '../../support/own-cache.js'
import { relativeDifference } from '../../training/model/backend.js'
import { python, runPython, whyNoPython } from './python.js'

const [steps, rows, context, vocabulary, rate] = [20, 4, 32, 64, 3e-3]
const options = innerSchema.parse({})
const batches = Array.from({ length: steps }, (_, step) => {
  const uniform = randomStream(11, step)
  const row = () => Array.from({ length: context + 1 }, () => Math.floor(uniform() ** 3 * vocabulary))
  return Array.from({ length: rows }, row)
})
const prompt = batches[0][0].slice(0, -1)

describe('For adapters saved by PEFT', function () {
  this.timeout(3_600_000)
  const place = new Workplace()
  const largest: Record<string, number> = {}
  /** The logits of the adapters that the tests have trained, by the folder that they were written to. */
  const exported = new Map<string, ArrayLike<number>>()
  withOwnCache()
  before(function () {
    const reason = whyNoPython()
    if (reason !== null) {
      console.log(`    skipped, no PEFT here: ${reason}`)
      this.skip()
    }
    Object.assign(process.env, { SKEIN_PYTHON: python, SKEIN_TORCH_PRECISION: 'fp32' })
    const given = { ...options, betas: [options.beta1, options.beta2], batches, vocabulary, rate }
    writeFileSync(join(place.folder, 'given.json'), JSON.stringify(given))
    runPython('lora.py', place.folder)
  })
  after(() => {
    place.remove()
    for (const [what, difference] of Object.entries(largest))
      console.log(`    ${what}: ${difference.toPrecision(2)}`)
  })

  function assertClose(what: string, own: ArrayLike<number>, theirs: ArrayLike<number>): void {
    const difference = relativeDifference(own, theirs)
    largest[what] = Math.max(largest[what] ?? 0, difference)
    assert.ok(difference < 1e-4, `the ${what} differ by ${difference}`)
  }

  for (const name of ['gpt2', 'llama', 'qwen2', 'qwen3'])
    for (const on of ['onnx-cpu', 'torch'])
      it(`of a ${name}, logits, gradients and twenty steps on ${on} are the same`, async () => {
        const folder = join(place.folder, name)
        const stored = await openPeft(join(folder, 'adapter'))
        const { adapter, theta } = stored.adapters
        const model = modelOf(
          stored.model,
          { vocabulary },
          { adapter, base: cachedBase(await cacheFrozenBase(stored, 16)) },
        )
        const engine = await openEngine(
          { engine: on, device: null, threads: 1 },
          { model, options, batch: rows },
        )
        const { tensors } = await readSafetensors(join(folder, 'outcome.safetensors'))
        const theirs = (key: string) => tensors.get(key)!.data as Float32Array
        assertClose('logits', await engine.infer(theta).nextLogits(prompt), theirs('logits'))

        const session = engine.train(theta, freshInner(theta.length))
        const { gradient } = await session.gradient(Int32Array.from(batches[0].flat()))
        for (const one of model.layout.tensors)
          assertClose('gradients', viewOf(gradient, one), theirs(`gradient.${one.name}`))
        const losses: number[] = []
        for (const batch of batches)
          losses.push((await session.step(Int32Array.from(batch.flat()), rate)).loss)
        assertClose('losses', losses, theirs('losses'))
        const trained = (await session.read()).theta.slice()
        session.dispose()
        for (const one of model.layout.tensors)
          assertClose('adapters', viewOf(trained, one), theirs(`trained.${one.name}`))

        const written = join(folder, on)
        await writePeft(
          written,
          { adapter, theta: trained },
          model.decoder!,
          {},
          { tokenizer: byteTokenizer },
        )
        exported.set(written, Array.from(await engine.infer(trained).nextLogits(prompt)))
      })

  // In one process, because importing PEFT takes longer than any of these tests.
  it('and trained here, PEFT reads every folder and gets the same logits', () => {
    assert.ok(exported.size > 0, 'this test needs those before it')
    const theirs: number[][] = JSON.parse(runPython('lora.py', place.folder, ...exported.keys()))
    for (const [i, own] of [...exported.values()].entries()) assertClose('logits', own, theirs[i])
  })
})

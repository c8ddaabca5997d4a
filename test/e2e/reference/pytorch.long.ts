// Models saved by transformers give the same results here
// as in PyTorch, including twenty steps of fine-tuning.

import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { randomStream } from '../../../src/base/random-stream.js'
import { decoderOf } from '../../../src/peer/pretrained/pretrained.js'
import { readSafetensors } from '../../../src/peer/store/safetensors-file.js'
import { learningRateAt } from '../../../src/protocol/inner/learning-rate.js'
import { packedRow, type RowSize } from '../../../src/protocol/inner/packed-row.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import type { Engine, TrainingSession } from '../../../src/training/engine/engine.js'
import { openEngine } from '../../../src/training/engine/open-engine.js'
import { modelOf } from '../../../src/training/model/models.js'
import type { Decoder } from '../../../src/training/model/pretrained/decoder.js'
import { toPretrained } from '../../../src/training/model/pretrained/tensors.js'
import { readPretrained } from '../../peer/pretrained/model-folder.js'
import { conversationsOf, flatOf, rowFor } from '../../training/engine/packed-rows.js'
import { relativeDifference } from '../../training/model/backend.js'
import { python, runPython, whyNoPython } from './python.js'

/**
 * Largest differences that float32 leaves, each a few times what was measured: 6e-7 of the logits, 1e-6 of
 * the gradient, 2.4e-7 of a loss, and 4e-5 of how far the steps moved a tensor.
 */
const most = { logits: 5e-6, gradient: 5e-6, loss: 2e-6, moved: 2e-4 }

const [steps, rows, context, vocabulary] = [20, 4, 32, 64]
const inner = innerSchema.parse({ learningRate: 1e-3, minLearningRate: 1e-4, warmupSteps: 5 })
const { learningRate: peak, minLearningRate: min, warmupSteps } = inner
const rates = Array.from({ length: steps }, (_, step) =>
  learningRateAt(step, { peak, min, warmupSteps, totalSteps: steps }),
)

/** Muon needs a higher rate to learn as much in so few steps. */
const learningRates = { adamw: rates, muon: rates.map((rate) => 5 * rate) }

/** Rows of random tokens. Low ones are more frequent, so that there is something to learn. */
const batches = Array.from({ length: steps }, (_, step) => {
  const uniform = randomStream(11, step)
  const row = () => Array.from({ length: context + 1 }, () => Math.floor(uniform() ** 3 * vocabulary))
  return Array.from({ length: rows }, row)
})

const conversations = conversationsOf(context / 4, vocabulary)

type Method = 'adamw' | 'muon'

/** Muon runs as different code on each of these engines. */
const trainings = [
  ['adamw', 'onnx-cpu'],
  ['muon', 'onnx-cpu'],
  ['muon', 'wasm'],
  ['muon', 'torch'],
] as const

/** A model, and PyTorch's results for it. */
interface Compared {
  readonly theta: Float32Array
  readonly decoder: Decoder
  open(engine: string, method: Method): Promise<Engine>
  readonly engine: Engine
  readonly losses: Readonly<Record<Method, readonly number[]>>
  readonly tensors: ReadonlyMap<string, Float32Array>
}

async function compared(folder: string, row?: RowSize): Promise<Compared> {
  const { model: choice, theta } = await readPretrained(folder)
  const packing = row && { context, conversations: 5, heldOut: 1, answerTokens: 6, rows: 2, row }
  const model = modelOf(choice, { vocabulary, packing })
  const open = (engine: string, method: Method) =>
    openEngine({ engine, device: null, threads: 1 }, { model, options: { ...inner, method }, batch: rows })
  const { tensors } = await readSafetensors(join(folder, 'outcome.safetensors'))
  return {
    theta,
    decoder: decoderOf(choice, vocabulary),
    open,
    engine: await open('onnx-cpu', 'adamw'),
    losses: JSON.parse(readFileSync(join(folder, 'outcome.json'), 'utf8')).losses,
    tensors: new Map([...tensors].map(([name, { data }]) => [name, data as Float32Array])),
  }
}

async function training<T>(
  { engine, theta }: Compared,
  work: (session: TrainingSession) => Promise<T>,
): Promise<T> {
  const none = () => new Float32Array(theta.length)
  const session = engine.train(theta, { m: none(), v: none(), updates: 0 })
  try {
    return await work(session)
  } finally {
    session.dispose()
  }
}

const batch = (step: number): Int32Array => Int32Array.from(batches[step].flat())

/** Excludes the key biases of GPT-2. They have no effect, so AdamW only follows noise there. */
const counted = (name: string, values: Float32Array): Float32Array =>
  name.endsWith('attn.c_attn.bias')
    ? values.filter((_, i) => Math.floor((3 * i) / values.length) !== 1)
    : values

describe('For a model saved by transformers', function () {
  this.timeout(3_600_000)
  let folder: string | null = null
  before(function () {
    const reason = whyNoPython()
    if (reason !== null) {
      console.log(`    skipped, no PyTorch here: ${reason}`)
      this.skip()
    }
    Object.assign(process.env, { SKEIN_PYTHON: python, SKEIN_TORCH_PRECISION: 'fp32' })
    folder = mkdtempSync(join(tmpdir(), 'skein-reference-'))
    const { weightDecay, beta1, beta2, epsilon, clip } = inner
    const options = { learningRates, weightDecay, betas: [beta1, beta2], epsilon, clip }
    writeFileSync(
      join(folder, 'given.json'),
      JSON.stringify({
        batches,
        conversations: conversations.flat().map((one) => [...one]),
        vocabulary,
        ...options,
      }),
    )
    runPython('steps.py', folder)
  })
  after(() => {
    if (folder !== null) rmSync(folder, { recursive: true })
  })

  for (const name of ['gpt2', 'llama', 'qwen2', 'qwen3'])
    describe(`a ${name}`, () => {
      let model: Compared
      before(async () => {
        model = await compared(join(folder!, name))
      })

      it('the logits match PyTorch', async () => {
        const theirs = model.tensors.get('logits')!
        const session = model.engine.infer(model.theta)
        for (const length of [1, 9, context]) {
          const own = await session.nextLogits(batches[0][0].slice(0, length))
          const row = theirs.subarray((length - 1) * vocabulary, length * vocabulary)
          const difference = relativeDifference(own, row)
          assert(difference < most.logits, `after ${length} tokens they differ by ${difference}`)
        }
        session.dispose()
      })

      it('the gradient matches PyTorch, tensor by tensor', async () => {
        const { gradient } = await training(model, (session) => session.gradient(batch(0)))
        for (const { name, data } of toPretrained(gradient, model.decoder)) {
          const difference = relativeDifference(data, model.tensors.get(`gradient.${name}`)!)
          assert(difference < most.gradient, `${name} differs by ${difference}`)
        }
      })

      for (const on of ['onnx-cpu', 'wasm', 'torch'])
        it(`loss and gradient of packed conversations on ${on} are those of transformers for each alone`, async () => {
          const size = rowFor(context / 4)
          const packed = await compared(join(folder!, name), size)
          const tokens = flatOf(conversations.map((row) => packedRow(row, size)))
          await training({ ...packed, engine: await packed.open(on, 'adamw') }, async (session) => {
            const { loss, gradient } = await session.gradient(tokens)
            const [theirs] = model.tensors.get('alone')!
            assert(Math.abs(loss / theirs - 1) < most.loss, `${loss}, not ${theirs}`)
            for (const { name, data } of toPretrained(gradient, model.decoder)) {
              const difference = relativeDifference(data, model.tensors.get(`alone.${name}`)!)
              assert(difference < most.gradient, `${name} differs by ${difference}`)
            }
          })
        })

      for (const [method, on] of trainings)
        it(`twenty steps on ${on} have the same losses as with PyTorch's ${method}, and end at the same parameters`, async () => {
          const losses = model.losses[method]
          const trained = await training(
            { ...model, engine: await model.open(on, method) },
            async (session) => {
              for (const [step, theirs] of losses.entries()) {
                const { loss } = await session.step(batch(step), learningRates[method][step])
                assert(Math.abs(loss / theirs - 1) < most.loss, `step ${step}: ${loss}, not ${theirs}`)
              }
              return (await session.read()).theta
            },
          )
          const [first, last] = [losses[0], losses[steps - 1]]
          assert(last < first - 0.3, `nothing was learned: ${first} -> ${last}`)
          const before = toPretrained(model.theta, model.decoder)
          for (const [at, { name, data }] of toPretrained(trained, model.decoder).entries()) {
            const moves = (to: Float32Array) =>
              counted(
                name,
                to.map((value, i) => value - before[at].data[i]),
              )
            const difference = relativeDifference(moves(data), moves(model.tensors.get(`${method}.${name}`)!))
            assert(difference < most.moved, `${name} was moved otherwise, by ${difference} of the way`)
          }
        })
    })
})

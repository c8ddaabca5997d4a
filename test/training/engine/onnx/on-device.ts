// Adapters on a GPU's engine: their comparison with the CPU, and what they put on the device.

import assert from 'node:assert/strict'
import type { InferenceSession, Tensor } from 'onnxruntime-node'
import { packedRow } from '../../../../src/protocol/inner/packed-row.js'
import type { BaseBits } from '../../../../src/protocol/swarmfile/adapter-schema.js'
import { innerSchema } from '../../../../src/protocol/swarmfile/inner-schema.js'
import type { MakeEngine } from '../../../../src/training/engine/checks/self-check.js'
import type { Engine } from '../../../../src/training/engine/engine.js'
import { freshInner } from '../../../../src/training/engine/engine.js'
import { generateReplay } from '../../../../src/training/engine/generation/replay-writer.js'
import { hostEngine } from '../../../../src/training/engine/onnx/host-engine.js'
import { loadRuntime } from '../../../../src/training/engine/onnx/runtime.js'
import { gpt } from '../../../../src/training/model/gpt.js'
import { llama } from '../../../../src/training/model/llama.js'
import { atOnceOnGpu } from '../../../../src/training/model/operations/frozen-on-gpu.js'
import { relativeDifference } from '../../model/backend.js'
import { tinyModel } from '../../model/tiny-families.js'
import { smallDecoders, withAdapters } from '../../model/with-adapters.js'
import { conversationsOf, flatOf, rowFor } from '../packed-rows.js'
import { script } from '../replayed.js'

export const options = innerSchema.parse({})

/** Gives the small decoders a table in three unequal parts, layers in several, and targets in two blocks. */
export function inSmallParts(): void {
  const usual = { ...atOnceOnGpu }
  before(() => Object.assign(atOnceOnGpu, { values: 24 * 32, tokens: 12 }))
  after(() => Object.assign(atOnceOnGpu, usual))
}

/** With a batch of three rows. */
export async function packedAdapters(baseBits: BaseBits, name = 'a Qwen3') {
  const [{ decoder }, size] = [smallDecoders[name] ?? tinyModel(name), rowFor(3)]
  const whole = decoder.kind === 'gpt' ? gpt(decoder.config, size) : llama(decoder.config, size)
  const { model, theta } = await withAdapters(whole, { baseBits })
  const rows = conversationsOf(3, model.vocabulary)
  return { model, theta, batch: flatOf([...rows, rows[0].slice(1)].map((row) => packedRow(row, size))) }
}
type Adapters = Awaited<ReturnType<typeof packedAdapters>>

async function trained(engine: Engine, { theta, batch }: Adapters) {
  const training = engine.train(theta, freshInner(theta.length))
  const gradient = (await training.gradient(batch)).gradient.slice()
  const losses: number[] = []
  for (let step = 0; step < 3; step++) losses.push((await training.step(batch, 1e-3)).loss)
  const inference = engine.infer((await training.read()).theta.slice())
  const { loss, likeliest = [] } = await inference.evaluate(batch)
  const logits = [
    ...(await inference.nextLogits([3, 30, 63])),
    ...(await inference.nextLogits([3, 30, 63, 24])),
  ]
  for (const session of [training, inference]) session.dispose()
  assert.ok(loss < losses[0])
  return { gradient, losses: [...losses, loss], likeliest, logits }
}

/** Three steps in micro-batches of two sizes, and what the adapters predict after them. */
export async function agreesWithCpu(make: MakeEngine, adapters: Adapters): Promise<void> {
  const own = await trained(await make(adapters.model, options, 2), adapters)
  const expected = await trained(await hostEngine(adapters.model, options, 1), adapters)
  for (const [name, most] of [
    ['gradient', 1e-4],
    ['losses', 1e-5],
    ['logits', 1e-4],
  ] as const) {
    const difference = relativeDifference(own[name], expected[name])
    assert.ok(difference < most, `${name}: ${difference} apart`)
  }
  assert.deepEqual(own.likeliest, expected.likeliest)
}

/** Runs every other program between two steps, all at once. A second engine must get the same without them. */
export async function useEverything(make: MakeEngine, { model, theta, batch }: Adapters): Promise<void> {
  const secondLoss = async (engine: Engine, between?: () => Promise<unknown>) => {
    const training = engine.train(theta, freshInner(theta.length))
    await training.step(batch, 1e-2)
    await between?.()
    return (await training.step(batch, 1e-2).finally(() => training.dispose())).loss
  }
  const engine = await make(model, options, 2)
  const inference = engine.infer(theta)
  const interrupted = await secondLoss(engine, () =>
    Promise.all([
      inference.evaluate(batch),
      inference.nextLogits([3, 1]),
      generateReplay(engine, script, () => {}),
    ]),
  )
  inference.dispose()
  const alone = await secondLoss(await make({ ...model, recomputes: true }, options, 1))
  assert.ok(Math.abs(interrupted / alone - 1) < 1e-5, `the loss is ${interrupted}, not ${alone}`)
}

/** Counts, for each test, the GPU's sessions with a base among their constants, and the bytes uploaded otherwise. */
export function watchSessions(replaced: InferenceSession.SessionOptions = {}) {
  const nothing = () => ({ uploadedBytes: 0, withBase: { made: 0, open: 0, mostAtOnce: 0 } })
  const seen = { ...nothing(), sessions: new Set<InferenceSession>() }
  let restore = () => {}
  before(async () => {
    const factory = (await loadRuntime()).InferenceSession
    const { create } = factory
    const watched = async (file: Uint8Array, given: InferenceSession.SessionOptions) => {
      const session = await create(file, { ...given, ...replaced })
      if (JSON.stringify(given.executionProviders).includes('cpu')) return session
      const [run, release] = [session.run.bind(session), session.release.bind(session)]
      const [{ withBase }, bases] = [
        seen,
        Number(JSON.stringify(given.extra).includes('external_initializers')),
      ]
      seen.sessions.add(session)
      withBase.made += bases
      withBase.open += bases
      withBase.mostAtOnce = Math.max(withBase.mostAtOnce, withBase.open)
      return Object.assign(session, {
        run: (feeds: Record<string, Tensor>, fetches: InferenceSession.FetchesType) => {
          seen.uploadedBytes += 4 * (feeds.words?.size ?? 0)
          return run(feeds, fetches)
        },
        release: () => {
          seen.sessions.delete(session)
          withBase.open -= bases
          return release()
        },
      })
    }
    Object.assign(factory, { create: watched })
    restore = () => Object.assign(factory, { create })
  })
  beforeEach(() => Object.assign(seen, nothing()))
  after(() => restore())
  return seen
}

// Compares an engine with the compiled one, and runs a swarm in which peers use both.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createPeer } from '../../../src/index.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { syntheticTokens } from '../../../src/training/engine/checks/self-check.js'
import type { Engine } from '../../../src/training/engine/engine.js'
import { openEngine } from '../../../src/training/engine/open-engine.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { llama } from '../../../src/training/model/llama.js'
import { type LlamaChoice, resolveLlama } from '../../../src/training/model/llama-sizes.js'
import type { Model } from '../../../src/training/model/model.js'
import { relativeDifference } from '../../training/model/backend.js'
import { shaken } from '../../training/model/with-adapters.js'

const [V, rows] = [64, 3]
const likeLlama = (choice: Partial<LlamaChoice>): Model =>
  llama(resolveLlama({ preset: 'nano', ...choice }, V))
const scaling = { factor: 4, lowFrequency: 1, highFrequency: 2, earlierContext: 8 }

export const decoders: Readonly<Record<string, Model>> = {
  'a GPT': gpt(resolveModel({ preset: 'nano' }, V)),
  'a GPT-Neo that sees less than its context': gpt({
    ...resolveModel({ preset: 'nano', context: 320 }, V),
    family: 'gpt-neo',
  }),
  'a Llama with a head of its own and stretched positions': likeLlama({
    ownHead: true,
    rope: { theta: 50, scaling },
  }),
  'a Qwen2': likeLlama({ variant: 'qwen2' }),
  'a Qwen3': likeLlama({ variant: 'qwen3', headSize: 24 }),
}

/** In text, every fifth token is read but not predicted. */
const batchOf = (model: Model): Int32Array =>
  model.decoder === undefined
    ? syntheticTokens(model, rows)
    : Int32Array.from({ length: rows * model.rowLength }, (_, i) =>
        i % 5 === 2 ? -1 - (i % V) : (i * i) % V,
      )

const open = (engine: string, model: Model): Promise<Engine> =>
  openEngine(
    { engine, device: null, threads: 2 },
    { model, options: innerSchema.parse({}), batch: rows, microBatch: 2 },
  )

async function observed(engine: Engine, model: Model) {
  const theta = shaken(model)
  const none = () => new Float32Array(theta.length)
  const [training, reading] = [engine.train(theta, { m: none(), v: none(), updates: 0 }), engine.infer(theta)]
  const { loss, gradient } = await training.gradient(batchOf(model))
  const evaluated = await reading.evaluate(batchOf(model))
  // A text that grows, and one that differs from the previous one.
  const text = Array.from({ length: model.rowLength - 1 }, (_, i) => (i * 7) % V)
  const logits: Float32Array[] = []
  if (model.decoder !== undefined)
    for (const tokens of [text.slice(0, 5), text, [...text.slice(0, 9), 1]])
      logits.push((await reading.nextLogits(tokens)).slice())
  const outcome = { loss, gradient: gradient.slice(), evaluated: evaluated.loss, logits }
  training.dispose()
  reading.dispose()
  return outcome
}

export async function computesAsCompiled(engine: string, model: Model): Promise<void> {
  const [theirs, ours] = [
    await observed(await open(engine, model), model),
    await observed(await open('onnx-cpu', model), model),
  ]
  assert.ok(Math.abs(theirs.loss / ours.loss - 1) < 1e-5, `loss ${theirs.loss}, not ${ours.loss}`)
  assert.ok(Math.abs(theirs.evaluated / ours.evaluated - 1) < 1e-5)
  const difference = relativeDifference(theirs.gradient, ours.gradient)
  assert.ok(difference < 1e-4, `the gradients are ${difference} apart`)
  for (const [i, logits] of ours.logits.entries()) {
    const distance = relativeDifference(theirs.logits[i], logits)
    assert.ok(distance < 1e-4, `the logits of text ${i} are ${distance} apart`)
  }
}

export async function trainsBesideCompiled(engine: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), `skein-${engine}-`))
  const swarm = {
    name: 'mixed',
    run: {
      model: { preset: 'nano' },
      membership: 'open',
      localSteps: 20,
      startPeers: 2,
      stop: { versions: 12 },
    },
    clusters: [{ name: 'home' }],
    peers: [
      { name: 'one', cluster: 'home' },
      { name: 'other', cluster: 'home' },
    ],
  } as const
  const records: EventRecord[] = []
  const onRecord = (record: EventRecord) => void records.push(record)
  try {
    const one = createPeer({ swarm, name: 'one', folder, engine, threads: 1, onRecord })
    const other = createPeer({ swarm, name: 'other', folder, engine: 'onnx-cpu', threads: 1 })
    const ends = await Promise.all([one.outcome, other.outcome])
    assert.deepEqual(
      ends.map(({ kind }) => kind),
      ['finished', 'finished'],
    )
    const workers = records.flatMap((record) => (record.type === 'applied' ? [record.worker] : []))
    assert.equal(new Set(workers).size, 2)
    assert.ok(records.some((record) => record.type === 'engine' && record.engine === engine))
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

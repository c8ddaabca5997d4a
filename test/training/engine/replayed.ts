// Replay on an engine, compared with its definition over whole vocabularies.

import assert from 'node:assert/strict'
import { sum } from '../../../src/base/statistics.js'
import { idOf } from '../../../src/base/tokens.js'
import type { DataLoader } from '../../../src/protocol/inner/batches.js'
import type { ReplaySample } from '../../../src/protocol/inner/packed-row.js'
import { type ReplayScript, withReplay } from '../../../src/protocol/inner/replay.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import type { MakeEngine } from '../../../src/training/engine/checks/self-check.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { generateReplay } from '../../../src/training/engine/generation/replay-writer.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { llama } from '../../../src/training/model/llama.js'
import type { DecoderModel } from '../../../src/training/model/model.js'
import { withAdapters } from '../model/with-adapters.js'

/** For models of width 32 with at least 12 positions. It takes the lanes two turns. */
export const script: ReplayScript = {
  count: 34,
  seed: 3,
  start: [5, 6, 7],
  length: 9,
  ends: [],
  chat: { toAnswer: [1, 2], questionMarks: [], questionLength: 3, questions: [[8, 9]], firstWords: [] },
}
export const row = { slots: 15, targets: 4, replay: { targets: 4, width: 32 } }
export const weight = 2.5
/** One for each row. They differ in their targets, and begin like the replayed ones. */
export const data = [Int32Array.of(-6, -7, -8, -21, 30, 31, 32), Int32Array.of(-6, -7, -8, -23, -24, 33)]

/** Both rows have room for exactly this conversation. */
export function batchWith(replayed: readonly ReplaySample[]): Int32Array {
  const reading = { conversations: () => data.map((one) => [one]) } as unknown as DataLoader
  return withReplay(reading, 12, { row, weight }, () => replayed).batch(2, 0, 1, 0, 1)
}

function logSoftmax(logits: Float32Array): number[] {
  const total = Math.log(sum(Array.from(logits, Math.exp)))
  return Array.from(logits, (logit) => logit - total)
}

export async function assertReplays(
  make: MakeEngine,
  { decoder }: DecoderModel,
  microBatch?: number,
): Promise<void> {
  const { model, theta } = await withAdapters(
    decoder.kind === 'gpt' ? gpt(decoder.config, row) : llama(decoder.config, row),
  )
  const engine = await make(model, innerSchema.parse({}), microBatch)
  const replayed = (await generateReplay(engine, script, () => {})).slice(-1)
  const [{ tokens }] = replayed
  const answer = [...tokens.keys()].filter((at) => tokens[at] >= 0)
  const predictions = async (adapters: Float32Array) => {
    const session = engine.infer(adapters)
    const all: number[][] = []
    for (const at of answer)
      all.push(logSoftmax(await session.nextLogits(Array.from(tokens.subarray(0, at), idOf))))
    session.dispose()
    return all
  }
  const base = await predictions(new Float32Array(theta.length))
  assert.deepEqual(
    [...tokens.subarray(-4)],
    base.map((one) => one.indexOf(Math.max(...one))),
    'the answer is greedy',
  )

  const session = engine.train(theta, freshInner(theta.length))
  const plain = await session.gradient(batchWith([]))
  const ofData = plain.gradient.slice()
  const both = await session.gradient(batchWith(replayed))
  const ofReplay = both.gradient.map((value, i) => value - ofData[i])
  session.dispose()
  assert.ok(Math.abs(both.loss - plain.loss) < 1e-5, 'the reported loss is that of the data')

  const [norm, step] = [Math.hypot(...ofReplay), 1e-3]
  const divergenceAt = async (distance: number) => {
    const tuned = await predictions(theta.map((value, i) => value + (distance * ofReplay[i]) / norm))
    return (
      sum(base.flatMap((one, at) => one.map((logP, id) => Math.exp(logP) * (logP - tuned[at][id])))) /
      base.length
    )
  }
  const slope = (weight * ((await divergenceAt(step)) - (await divergenceAt(-step)))) / (2 * step)
  assert.ok(
    Math.abs(slope / norm - 1) < 2e-3,
    `the divergence has the slope ${slope}, its gradient the norm ${norm}`,
  )
}

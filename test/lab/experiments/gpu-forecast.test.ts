// The forecast for adapters of Qwen3-1.7B on GPUs at 0.2 s a step, which docs/measurements.md reports.

import assert from 'node:assert/strict'
import { forecast } from '../../../src/lab/experiments/forecast.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { recordsOf } from '../../../src/protocol/records.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { architectureOf } from '../../../src/training/model/kinds.js'

const steps = 1_188
const stepSeconds = 0.2
const validationSeconds = 8 * stepSeconds
const text = `name: gpus
run:
  model: { kind: llama, variant: qwen3, layers: 28, width: 2048, hidden: 6144, heads: 16, keyHeads: 8, headSize: 128, context: 2048 }
  warmStart: base
  adapter: {}
  recipe: auto
  compression: { codec: int4 }
  inner: { method: adamw, split: true, overlap: true }
  outer: { aggregate: true }
  stop: { epochs: auto }
clusters: [{ name: lab }]
links: [{ within: lab, bytesPerSecond: 125000000, latencyMs: 1 }]
devices: { secondsPerStep: [${stepSeconds}], gpu: true }
`

async function secondsOf(gpus: number, records?: EventRecord[]): Promise<number> {
  const file = parseSwarmFile(text, 'gpus.yaml', [`devices.count=${gpus}`, `run.startPeers=${gpus}`])
  const { model, adapter, data } = file.run
  const shape = { vocabulary: 151_936 }
  const inShards = (total: number) => new Array<number>(data.shards).fill(total / data.shards)
  const figures = {
    model: architectureOf(model, shape, adapter),
    shardSizes: inShards(8 * steps),
    scheduleSteps: inShards(steps),
    tokensPerStep: 10_000,
    epochPlan: { steps, auto: 1 },
    splitting: { fixed: 0.004, conversations: 8 },
  }
  return (await forecast(file, { ...shape, figures }, records)).seconds
}

describe('With the measured costs of their hosts', () => {
  const records: EventRecord[] = []
  let alone: number
  before(async () => {
    alone = await secondsOf(1, records)
  })

  it('one GPU trains or validates for 92 % of the run', () => {
    const busy = (steps * stepSeconds + recordsOf(records, 'validated').length * validationSeconds) / alone
    assert.ok(busy >= 0.92 && busy < 0.95, `it is busy for ${busy} of ${alone} s`)
  })

  it('eight GPUs are five times as fast as one', async () => {
    const speedup = alone / (await secondsOf(8))
    assert.ok(speedup >= 5 && speedup < 8, `the speedup is ${speedup}`)
  })

  it('four GPUs are 3.2 times as fast as one', async () => {
    const speedup = alone / (await secondsOf(4))
    assert.ok(speedup >= 3.2 && speedup < 4, `the speedup is ${speedup}`)
  })
})

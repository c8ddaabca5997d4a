// A team that shares its steps computes what one machine computes from the same rows.
import assert from 'node:assert/strict'
import { copyOf } from '../../../src/base/vectors.js'
import { realWorld } from '../../../src/peer/real-world.js'
import type { Trainer } from '../../../src/protocol/ports/trainer.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { norm, subtract } from '../../../src/protocol/vectors/vector.js'
import { openTrainer } from '../../../src/training/engine/threads/thread-trainer.js'
import { LocalTeam } from '../../peer/runtime/local-team.js'
import { tinySetup } from './setup.js'

const steps = 6
const rates = { from: 0.01, to: 0.005, warmed: 0 }
/** Where each member's rows begin in a batch of eight, and its share of them. */
const members = [
  [0, 1 / 2],
  [1 / 2, 3 / 8],
  [7 / 8, 1 / 8],
]

describe('A team that shares its steps', () => {
  let trainers: Trainer[] = []
  afterEach(() => Promise.all(trainers.map((one) => one.close())))

  for (const [method, engines] of [
    ['adamw', ['onnx-cpu', 'wasm', 'cpu']],
    ['muon', ['onnx-cpu', 'onnx-cpu', 'wasm']],
  ] as const)
    it(`computes what one machine does, with ${method} on ${engines.join(', ')}`, async () => {
      const inner = innerSchema.parse({ method, batch: 8, warmupSteps: 2 })
      trainers = await Promise.all(
        ['onnx-cpu', ...engines].map((engine) => openTrainer(tinySetup({ inner, engine }), assert.fail)),
      )
      const [alone, ...together] = trainers
      const theta = await alone.initial()
      const whole = { shard: 0, position: 0, steps, plan: { intervals: [{ position: 0, steps }], rates } }
      const expected = await copyOf((await alone.train({ ...whole, theta }, () => {})).gradient)
      const team = new LocalTeam(members.length, realWorld, { startMs: 600_000, waitMs: 600_000 })
      const results = members.map(([first, share], i) => {
        const intervals = Array.from({ length: steps }, (_, step) => ({
          position: step + first,
          steps: share,
        }))
        const plan = { intervals, rates, batch: { share, cost: 1 }, share: 1 }
        const round = { shard: 0, position: first, steps, plan }
        return together[i].train(team.open(i, round).joinedBy({ ...round, theta }), () => {})
      })
      for (const result of await Promise.all(results)) {
        assert.equal(result.steps, steps)
        const error = norm(subtract(await copyOf(result.gradient), expected)) / norm(expected)
        // Gradients travel with eight bits of precision.
        assert.ok(error < 0.02, `${error}`)
      }
    })
})

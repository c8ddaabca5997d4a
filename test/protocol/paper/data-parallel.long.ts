// Data-parallel training (DDP), which the papers compare with: synchronous workers send their gradients, and AdamW
// (arXiv 1711.05101, algorithm 2) takes one step on the mean. Also its counterpart, a single worker.
import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { scheduledRate } from '../../../src/protocol/inner/learning-rate.js'
import { initialState, outerOptimizer } from '../../../src/protocol/outer/optimizer.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { norm, subtract } from '../../../src/protocol/vectors/vector.js'
import { openBackend } from '../../../src/training/engine/eager/backends.js'
import { eagerEngine } from '../../../src/training/engine/eager/eager.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { batchOf } from '../../training/engine/sessions.js'
import { equalDevices, simulate, toyOf } from '../swarm/swarms.js'
import { assertClose, outerOptions } from './made.js'

function thetaAt(swarm: SimulatedSwarm, version: number): Float32Array {
  return swarm.peer(swarm.options.devices[0].name).held(version)?.outer.theta ?? assert.fail()
}

describe('A swarm whose workers send gradients', () => {
  const k = 4
  const steps = 12
  const [beta1, beta2, epsilon, weightDecay] = [0.9, 0.95, 1e-3, 0.1]
  const outer = { method: 'adamw', bufferSize: k, momentum: beta1, beta2, epsilon, weightDecay }
  const inner = { method: 'gradient', learningRate: 0.1, minLearningRate: 0.01, warmupSteps: 3 }
  let swarm: SimulatedSwarm
  before(async () => {
    const changes = {
      inner,
      outer,
      localSteps: 1,
      grace: 'all',
      startPeers: k,
      stop: { versions: k * steps },
    }
    swarm = await simulate({ devices: equalDevices(k), changes })
      .startAll()
      .run()
  })

  it('takes AdamW steps on the mean gradient, at the scheduled learning rate', () => {
    const toy = toyOf(swarm)
    const { committed } = swarm.invariants
    const given = new Map(
      committed.flatMap((entry) =>
        entry.kind === 'assign' ? [[entry.assignment.id, entry.assignment]] : [],
      ),
    )
    const applied = committed.flatMap((entry) => (entry.kind === 'apply' ? [entry] : []))
    let theta = Array.from(toy.initial())
    const [m, v] = [theta.map(() => 0), theta.map(() => 0)]
    for (let t = 1; t <= steps; t++) {
      const round = applied.slice(k * (t - 1), k * t).map(({ assignment }) => given.get(assignment)!)
      const eta = scheduledRate(toy.rules, round[k - 1])
      theta = theta.map((value, i) => {
        const g = round.reduce((sum, { shard }) => sum + value - toy.optimum(shard)[i], 0) / k
        m[i] = beta1 * m[i] + (1 - beta1) * g
        v[i] = beta2 * v[i] + (1 - beta2) * g ** 2
        const adam = m[i] / (1 - beta1 ** t) / (Math.sqrt(v[i] / (1 - beta2 ** t)) + epsilon)
        return value - eta * (adam + weightDecay * value)
      })
    }
    assertClose(thetaAt(swarm, k * steps), theta, 1e-5)
  })
})

describe('k workers that each send the gradients of b sequences', () => {
  it('train like one worker with a batch size of k b, up to rounding', async () => {
    const [k, b, steps, learningRate] = [3, 2, 4, 0.01]
    const config = resolveModel({ preset: 'nano', width: 16, layers: 1, context: 12 }, 32)
    const options = innerSchema.parse({ weightDecay: 0, clip: 1e3, epsilon: 1e-3 })
    registerGradients()
    const model = gpt(config)
    const engine = eagerEngine(await openBackend('wasm', 1), model, options)
    const start = model.initial(3)
    const none = { m: new Float32Array(start.length), v: new Float32Array(start.length), updates: 0 }
    const alone = engine.train(start, none)
    const adamw = outerOptimizer('adamw')
    const { beta1: momentum, beta2, epsilon, weightDecay } = options
    const outer = outerOptions({ learningRate, bufferSize: k, momentum, beta2, epsilon, weightDecay })
    let state = initialState(start, adamw)
    for (let step = 0; step < steps; step++) {
      const whole = batchOf(config, k * b, step)
      await alone.step(whole, learningRate)
      const worker = engine.train(state.theta, none)
      for (let rank = 0; rank < k; rank++) {
        const length = b * model.rowLength
        const { gradient } = await worker.gradient(whole.subarray(rank * length, (rank + 1) * length))
        state = adamw.apply(state, gradient, 1, outer)
      }
      worker.dispose()
    }
    const { theta } = await alone.read()
    alone.dispose()
    const apart = norm(subtract(state.theta, theta)) / norm(subtract(theta, start))
    assert.ok(apart < 1e-4, `${apart} of the way apart`)
  })
})

describe('A single worker with outer SGD and a learning rate of 1', () => {
  it('trains as if it were not part of a swarm', async () => {
    const outer = { method: 'sgd', learningRate: 1 }
    const swarm = await simulate({
      devices: equalDevices(1),
      changes: { outer, startPeers: 1, stop: { versions: 8 } },
    })
      .startAll()
      .run()
    const toy = toyOf(swarm)
    let theta = toy.initial()
    for (const round of swarm.of('assigned').slice(0, 8))
      theta = subtract(theta, toy.train(theta, round).gradient)
    assertClose(thetaAt(swarm, 8), theta, 1e-6)
  })
})

// PALSGD (arXiv 2504.18454): with probability p, a local step takes no gradient but pulls x towards the last
// synchronized model xbar by gamma eta / p. Otherwise it takes a gradient step at gamma / (1 - p).
import assert from 'node:assert/strict'
import { QuadraticTask } from '../../../src/lab/simulator/toy-trainer.js'
import { gradientsIn, type LocalRules, localStep } from '../../../src/protocol/inner/local-step.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { equalDevices, simulate, toyOf } from '../swarm/swarms.js'
import { assertClose } from './made.js'

const [gamma, eta, p] = [0.05, 0.8, 0.2]
const strength = (gamma * eta) / p
const shards = 3

/** Uses a constant learning rate by default. */
const rulesOf = (inner: Record<string, unknown> = {}): LocalRules => ({
  inner: innerSchema.parse({
    learningRate: gamma,
    minLearningRate: gamma,
    warmupSteps: 0,
    pull: { probability: p, strength },
    ...inner,
  }),
  scheduleSteps: Array.from({ length: shards }, () => 1_000),
  seed: 3,
})

/** Steps of long rounds on every shard, except for the first step of each. */
const stepsOf = (rules: LocalRules, count: number) =>
  Array.from({ length: count }, (_, i) =>
    localStep(rules, { shard: i % shards, position: 0, steps: count }, 2 + Math.floor(i / shards)),
  )

describe('A local step of PALSGD', () => {
  it('is a pull with probability p, and otherwise a gradient step at gamma / (1 - p)', () => {
    const count = 30_000
    const steps = stepsOf(rulesOf(), count)
    const pulls = steps.filter(({ kind }) => kind === 'pull')
    const deviation = Math.sqrt((p * (1 - p)) / count)
    assert.ok(Math.abs(pulls.length / count - p) < 4 * deviation, `${pulls.length} pulls of ${count} steps`)
    for (const step of steps) {
      if (step.kind === 'pull') assertClose([step.share], [(gamma * eta) / p], 1e-15)
      else assert.deepEqual(step, { kind: 'descent', learningRate: gamma / (1 - p) })
    }
  })

  it('pulls in proportion to the scheduled learning rate, Eq. 3', () => {
    const rules = rulesOf({ warmupSteps: 1_000_000 })
    for (const [i, step] of stepsOf(rules, 300).entries())
      if (step.kind === 'pull')
        assertClose([step.share], [(strength * (1 + Math.floor(i / shards))) / 1_000_000], 1e-15)
  })

  it('depends only on seed, shard and position, wherever the round began, with separate draws for each shard', () => {
    const kinds = (shard: number, position: number, seed = 3) =>
      Array.from({ length: 50 }, (_, i) => {
        return localStep({ ...rulesOf(), seed }, { shard, position, steps: 60 }, 60 - position + i).kind
      }).join()
    assert.equal(kinds(0, 0), kinds(0, 40))
    assert.notEqual(kinds(0, 0), kinds(1, 0))
    assert.notEqual(kinds(0, 0), kinds(0, 0, 4))
  })

  it('is a plain step at gamma at the start of a round, as x is still xbar', () => {
    for (let position = 0; position < 100; position++)
      assert.deepEqual(localStep(rulesOf(), { shard: 0, position, steps: 1 }, 1), {
        kind: 'descent',
        learningRate: gamma,
      })
  })
})

describe('A simulated swarm that trains with PALSGD', () => {
  const inner = { learningRate: gamma, pull: { probability: 0.3, strength } }

  it('only takes the time of its gradient steps', async () => {
    const swarm = await simulate({
      devices: equalDevices(3),
      changes: { inner, dylu: false, localSteps: 40 },
    })
      .startAll()
      .run()
    const given = new Map(swarm.of('assigned').map((round) => [round.assignment, round]))
    const applied = swarm.of('applied')
    assert.equal(applied.length, 24)
    for (const { assignment, speed } of applied) {
      const round = given.get(assignment) ?? assert.fail()
      assertClose([speed], [(10 * 40) / gradientsIn(toyOf(swarm).rules, round)], 1e-9)
    }
  })

  for (const [what, changes] of [
    ['asynchronously', {}],
    ['synchronously', { grace: 'all', outer: { bufferSize: 3, learningRate: 0.7 } }],
  ] as const)
    it(`lowers the loss, ${what}`, async () => {
      const swarm = await simulate({ changes: { inner, stop: { versions: 48 }, ...changes } })
        .startAll()
        .run()
      const [{ loss, lossBefore }] = swarm.of('run-finished')
      assert.ok(loss !== null && lossBefore !== null && loss < lossBefore / 3, `${lossBefore} -> ${loss}`)
    })
})

describe('Rounds of PALSGD on a quadratic', () => {
  it('are on average gradient descent on f(x) + eta/2 |x - xbar|^2', () => {
    const [dimensions, steps, rounds] = [4, 20, 20_000]
    const task = new QuadraticTask(dimensions, rulesOf())
    const xbar = task.initial()
    const optimum = task.optimum(0)
    const mean = new Array<number>(dimensions).fill(0)
    for (let round = 0; round < rounds; round++) {
      const { gradient } = task.train(xbar, { shard: 0, position: round * steps, steps })
      for (const i of mean.keys()) mean[i] += (xbar[i] - gradient[i]) / rounds
    }
    const descent = (proximal: number) => {
      let x = [...xbar]
      for (let step = 0; step < steps; step++)
        x = x.map((value, i) => value - gamma * (value - optimum[i] + proximal * (value - xbar[i])))
      return x
    }
    assertClose(mean, descent(eta), 0.005)
    const without = descent(0)
    assert.ok(Math.max(...mean.map((value, i) => Math.abs(value - without[i]))) > 0.1)
  })
})

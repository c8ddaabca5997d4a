// A fine-tune that overfits: the user is warned, the run may stop early, and every peer keeps the best version.
import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import type { SimulatedTask } from '../../../src/lab/simulator/task.js'
import { toyFigures } from '../../../src/lab/simulator/toy-trainer.js'
import { outcomes, runConfig, simulate, thetaAt, trio } from './swarms.js'

const versions = 60
const worker = { name: 'dave', cluster: 'meadow', secondsPerStep: 0.2, role: 'worker' } as const
const holder = { name: 'erin', cluster: 'lake', secondsPerStep: 0.2, role: 'holder' } as const
const devices = [...trio, worker, holder]

/** A toy task in which every round increases theta. The validation loss is lowest at `optimum`. */
const taskOf = (optimum: number): SimulatedTask => ({
  dimensions: 1,
  initial: () => Float32Array.of(0),
  train: () => ({ gradient: Float32Array.of(-0.01), loss: 1 }),
  evaluate: ([x]) => ({ loss: 1 + 100 * (x - optimum) ** 2 }),
})

function fineTune({
  optimum = 0.08,
  examples = 100,
  isLastResult = false,
  stop = {},
  validation = {},
} = {}): SimulatedSwarm {
  const changes = {
    ...{ recipe: 'auto', warmStart: 'model', stop: { versions, ...stop } },
    given: ['inner.learningRate', 'localSteps', 'validation.everyVersions'],
    validation: { everyVersions: 6, ...validation },
  }
  const figures = { ...toyFigures(runConfig(changes)), examples, isLastResult }
  return simulate({ devices, changes, figures, task: taskOf(optimum) }).startAll()
}

const warnings = (swarm: SimulatedSwarm) => swarm.of('warning').map(({ message }) => message)
const bestOf = ({ invariants }: SimulatedSwarm) =>
  invariants.ledger.validation.best?.version ?? assert.fail('there is no best version')

function assertAllKeep(swarm: SimulatedSwarm, version: number, but = ''): void {
  const best = { version, theta: thetaAt(swarm, 'alice', version) }
  for (const { name } of devices.filter(({ name }) => name !== but)) {
    assert.equal(outcomes(swarm)[name], 'finished', name)
    assert.deepEqual(swarm.peer(name).disk.best, best, name)
  }
}

describe('A fine-tune whose loss rises', () => {
  it('stops early with automatic epochs, and all peers keep the best version', async () => {
    const swarm = await fineTune({ stop: { epochs: 'auto' } }).run(600_000)
    const [{ reason, versions: made, ok }] = swarm.of('run-finished')
    const best = bestOf(swarm)
    assert.deepEqual([reason, ok], [`the validation loss kept rising after version ${best}`, true])
    assert.ok(best > 0 && made >= best + 18 && made < versions, `${best} of ${made}`)
    assertAllKeep(swarm, best)
    assert.equal(warnings(swarm).length, 1, warnings(swarm).join('\n'))
    assert.match(warnings(swarm)[0], /has risen from 1\.\d+ at version \d+ .* the run ends if/)
  })

  it('continues without a warning if it trains a classifier', async () => {
    const swarm = await fineTune({ stop: { epochs: 'auto' }, isLastResult: true }).run(600_000)
    assert.deepEqual([swarm.of('run-finished')[0].versions, warnings(swarm)], [versions, []])
  })

  for (const [when, options, said] of [
    ['the user set the stop rule', {}, /goes on to the end that was set/],
    [
      'the validation set is too small',
      { examples: 12, stop: { epochs: 'auto' } },
      /the validation set is too small/,
    ],
    ['a peer other than the leader validates', { validation: { by: 'carol' } }, /is kept/],
  ] as const)
    it(`warns once and goes on if ${when}`, async () => {
      const swarm = await fineTune(options).run(600_000)
      assert.equal(swarm.of('run-finished')[0].versions, versions)
      assert.equal(warnings(swarm).length, 1, warnings(swarm).join('\n'))
      assert.match(warnings(swarm)[0], said)
      assertAllKeep(swarm, bestOf(swarm))
    })

  it('keeps the best version on the other peers if the leader crashes while the run is ending', async () => {
    const ending = async () => {
      const swarm = fineTune()
      return await swarm.runUntil(() => swarm.invariants.ledger.finished !== null)
    }
    const whole = await ending()
    const began = whole.clock.now
    const endedAt = (await whole.run(600_000)).of('run-finished')[0].at
    const moments = 8
    for (let i = 0; i < moments; i++) {
      const swarm = await ending()
      await swarm.run(began + (i * (endedAt - began)) / moments)
      const lost = swarm.leader() ?? assert.fail('there is no leader')
      swarm.crash(lost)
      assertAllKeep(await swarm.run(600_000), bestOf(whole), lost)
    }
  })

  it('ends with a warning if nobody has the best version any more', async () => {
    const swarm = fineTune()
    await swarm.runUntil(() => swarm.invariants.ledger.version === versions - 1)
    for (const { name } of devices) swarm.peer(name).disk.best = null
    await swarm.run(600_000)
    assert.deepEqual(new Set(Object.values(outcomes(swarm))), new Set(['finished']))
    assert.equal(
      warnings(swarm).filter((one) => one.startsWith('Could not get version')).length,
      devices.length,
    )
  })
})

describe('A fine-tune whose loss falls to the end', () => {
  it('has its last version as the best, although the ledger lacks that loss', async () => {
    const swarm = await fineTune({ optimum: 10, stop: { epochs: 'auto' } }).run(600_000)
    assert.ok((swarm.invariants.ledger.validation.best?.version ?? versions) < versions)
    assertAllKeep(swarm, versions)
    assert.deepEqual(warnings(swarm), [])
  })

  it('waits for a final validation that outlasts the timeout for silent peers', async () => {
    const swarm = fineTune({ optimum: 10 })
    await swarm.runUntil(() => swarm.invariants.ledger.version === versions - 1)
    const handle = swarm.handle.bind(swarm)
    swarm.handle = (peer, news) =>
      news.type === 'validated'
        ? void swarm.clock.after(45_000, () => handle(peer, news))
        : handle(peer, news)
    assertAllKeep(await swarm.run(600_000), versions)
    assert.deepEqual(warnings(swarm), [])
  })
})

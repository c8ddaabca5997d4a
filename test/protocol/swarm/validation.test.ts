// Which machine validates which versions, and on whose disks the best version is.
import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { toyFigures } from '../../../src/lab/simulator/toy-trainer.js'
import { fineTune, secondsToEnd } from './joiners.js'
import { equalDevices, runConfig, simulate, withRecipe } from './swarms.js'

const validations = (swarm: SimulatedSwarm) =>
  swarm.of('validated').map(({ version, peer }) => ({ version, peer }))
const figures = { ...toyFigures(runConfig()), examples: 100 }

describe('A much faster joiner', () => {
  const slow = { secondsPerStep: 8, joinsAt: 0 }
  const fast = { secondsPerStep: 0.5, joinsAt: 20 }

  it('validates from version 0 to the last, while the founder is still busy with version 0', async () => {
    const swarm = fineTune([slow, slow, slow, { ...fast, joinsAt: 45 }], 10_000, 60)
    await secondsToEnd(swarm)
    const all = validations(swarm)
    assert.deepEqual(new Set(all.map(({ peer }) => peer)), new Set(['peer-3']))
    assert.deepEqual([all[0].version, all.at(-1)?.version], [0, swarm.invariants.ledger.version])
    assert.deepEqual(swarm.of('warning'), [])
  })

  it('leaves the final validation to the leader if it is lost', async () => {
    const swarm = fineTune([slow, fast], 1_000, 40)
    await swarm.runUntil(() => swarm.invariants.ledger.finished !== null)
    swarm.crash('peer-1')
    await swarm.run()
    assert.deepEqual(validations(swarm).at(-1), { version: swarm.invariants.ledger.version, peer: 'peer-0' })
    assert.equal(swarm.peer('peer-0').outcome, 'finished')
  })
})

describe('The first validations', () => {
  it('include an early one, unless the user set the interval', async () => {
    const versions = async (given: string[]) => {
      const changes = { startPeers: 1, stop: { versions: 30 }, validation: { everyVersions: 26 }, given }
      const { swarm } = withRecipe(changes, { devices: equalDevices(1, 0.01) })
      return validations(await swarm.startAll().run()).map(({ version }) => version)
    }
    assert.deepEqual(await versions([]), [0, 6, 26, 30])
    assert.deepEqual(await versions(['validation.everyVersions']), [0, 26, 30])
  })

  it('are not repeated while their loss is on its way into the ledger', async () => {
    const swarm = simulate({
      changes: { startPeers: 1, stop: { versions: 30 }, validation: { everyVersions: 100 } },
      devices: [{ ...equalDevices(1)[0], validationMs: 5_000 }],
    })
    assert.deepEqual(
      validations(await swarm.startAll().run()).map(({ version }) => version),
      [0, 30],
    )
  })

  it('give the best version its initial loss, even if training ends before version 0 is validated', async () => {
    const firstLosses: (number | null)[] = []
    const swarm = simulate({
      figures,
      changes: { startPeers: 1, stop: { versions: 2 } },
      devices: [{ ...equalDevices(1)[0], validationMs: 5_000 }],
      trace: ({ effects }) => {
        for (const effect of effects) if (effect.type === 'keep-best') firstLosses.push(effect.firstLoss)
      },
    })
    await swarm.startAll().run()
    assert.deepEqual(firstLosses, [swarm.of('validated')[0].loss])
  })
})

describe('The best version so far', () => {
  /** The loss only rises, and a validation lasts for more versions than a replica keeps in memory. */
  const overfitting = () =>
    simulate({
      figures,
      changes: { startPeers: 2, stop: { versions: 200 } },
      devices: equalDevices(3).map((device) => ({ ...device, validationMs: 5_000 })),
      task: {
        dimensions: 1,
        initial: () => Float32Array.of(0),
        train: () => ({ gradient: Float32Array.of(-0.01), loss: 1 }),
        evaluate: ([x]) => ({ loss: 1 + 100 * x }),
      },
    })

  it('reaches the disk of every replica during the run, also of one that joins later', async () => {
    const swarm = overfitting()
    for (const name of ['peer-0', 'peer-1']) swarm.start(name)
    await swarm.run(20_000)
    const best = swarm.peer('peer-0').disk.best ?? assert.fail('there is no best version')
    assert.deepEqual(swarm.peer('peer-1').disk.best, best)
    swarm.start('peer-2')
    await swarm.run(25_000)
    assert.deepEqual(swarm.peer('peer-2').disk.best, best)
  })
})

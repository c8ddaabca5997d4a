// Whole peers, one of which trains by itself while the only voter is away.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { apartPath, latestCheckpoint } from '../../src/peer/checkpoints/checkpoints.js'
import { allStop } from '../../src/peer/options/peer-options.js'
import { readSafetensors } from '../../src/peer/store/safetensors-file.js'
import { endless, Nest, ticketOf, tinySwarm } from './peers.js'

describe('A peer whose friend, the only voter, is away', () => {
  // At full speed it would run hundreds of rounds a second.
  const nest = new Nest(4)
  before(() => nest.open())
  after(() => nest.close())

  it('trains by itself, saves the result as a model, and contributes it when the friend returns', async () => {
    const swarm = tinySwarm({ ...endless, apart: 'train', merge: 'average' }, ['anser', 'branta'])
    const anser = nest.start({ name: 'anser', founder: true, swarm })
    const branta = nest.start({ name: 'branta', ...(await ticketOf(anser)) })
    await branta.next('digest', ({ version }) => version >= 4)
    // Simulates a power cut: its vote stays with it.
    await anser.stop(allStop)
    await branta.next('apart', ({ rounds }) => rounds >= 5)
    assert.deepEqual(await branta.stop(), { kind: 'stopped' })
    const alone = branta.of('apart').at(-1)
    const checkpoints = `${nest.folder('branta')}/checkpoints`
    const path = apartPath(checkpoints, 'branta')
    assert.equal(await latestCheckpoint(checkpoints), path)
    const kept = JSON.parse((await readSafetensors(path)).metadata.get('apart') ?? '{}')
    assert.equal(kept.steps, alone?.steps)

    const back = nest.start({ name: 'anser', founder: true, swarm, resume: true })
    const again = nest.start({ name: 'branta', resume: true, ...(await ticketOf(back)) })
    const { worker, apart, steps } = await back.next('applied', (record) => record.apart !== undefined)
    assert.equal(worker, 'branta')
    assert.equal(apart, alone?.steps)
    assert.equal(steps, apart)
    await again.next('digest', ({ version }) => version >= back.of('applied').at(-1)!.version)
    await again.stop()
    assert.ok(!existsSync(path), 'the run includes it now')
    await back.stop()
  })
})

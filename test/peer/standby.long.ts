// A real peer on standby is measured again with its real engine.

import assert from 'node:assert/strict'
import { type OpenTrainer, openTrainer } from '../../src/training/engine/threads/thread-trainer.js'
import { fileWith } from './pairs/runs.js'
import { endless, Nest, ticketOf } from './peers.js'

const openStalled: OpenTrainer = async (...asked) => {
  const trainer = await openTrainer(...asked)
  const calibrate = trainer.calibrate.bind(trainer)
  trainer.calibrate = async (theta) => (await calibrate(theta)) / 1000
  return trainer
}

describe('A peer that was very slow during its calibration', () => {
  const nest = new Nest()
  before(() => nest.open())
  after(() => nest.close())

  it('comes back from standby, and contributes', async () => {
    const file = await fileWith(['recipe', 'adapters'], nest)
    const swarm = { ...file, run: { ...file.run, stop: endless.stop, startPeers: 2 } }
    const engine = 'onnx-cpu'
    const founder = nest.start({ name: 'anser', founder: true, swarm, engine })
    const joining = { name: 'branta', cluster: 'south', engine, ...(await ticketOf(founder)) }
    const friend = nest.start(joining, undefined, openStalled)
    await founder.next('applied', ({ worker }) => worker === 'branta')
    assert.equal((await friend.next('batch-share')).share, 0)
  })
})

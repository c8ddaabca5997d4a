// Real peers share their steps over libp2p.
import assert from 'node:assert/strict'
import { readTicket } from '../../src/protocol/wire/ticket.js'
import { Evidence } from './pairs/evidence.js'
import { Nest, tinySwarm } from './peers.js'

describe('Peers that share their steps', () => {
  const nest = new Nest()
  const evidence = new Evidence([])
  before(async () => {
    await nest.open()
    evidence.watch()
  })
  after(async () => {
    evidence.close()
    await nest.close()
  })

  it('make the same updates, and go on when one of them stops', async () => {
    const run = {
      recipe: 'auto',
      inner: { batch: 8, shareSteps: true },
      outer: {},
      startPeers: 3,
      given: ['localSteps'],
    }
    const swarm = tinySwarm({ ...run, localSteps: 10, validation: {}, checkpoints: {}, stop: { steps: 1e6 } })
    const common = { engine: 'onnx-cpu', cluster: 'north' }
    const founder = nest.start({ ...common, name: 'anser', founder: true, swarm })
    const { addresses: bootstrap, run: id } = readTicket((await founder.next('listening')).ticket ?? '')
    const [leaver] = ['branta', 'worker'].map((name) =>
      nest.start({ ...common, name, role: 'worker', run: id, bootstrap }),
    )
    const inStep = () => evidence.parts.filter(({ shared, cosine }) => shared && !shared.isBroken && cosine)
    await founder.next('applied', () => inStep().length > 3)
    assert.ok(inStep().some(({ cosine = 0 }) => cosine > 0.9))
    await leaver.stop()
    await founder.next('applied', () => evidence.rounds.some(({ sharing }) => sharing?.members.length === 2))
    assert.deepEqual(founder.of('refused'), [])
  })
})

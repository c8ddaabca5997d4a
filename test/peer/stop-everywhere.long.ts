// `skein stop --everywhere` in a run with clusters.
import assert from 'node:assert/strict'
import { answer } from '../cli/answers.js'
import { addressOf, endless, Nest, tinySwarm } from './peers.js'

describe('A run that is stopped everywhere', () => {
  const nest = new Nest(100)
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  it('also stops the workers of other clusters', async () => {
    const swarm = tinySwarm({ ...endless, startPeers: 1 }, ['anser', 'branta'])
    const anser = nest.start({ name: 'anser', founder: true, swarm })
    const bootstrap = [await addressOf(anser)]
    const branta = nest.start({ name: 'branta', bootstrap, swarm })
    await anser.next('joined', ({ name }) => name === 'branta')
    const olor = nest.start({
      name: 'olor',
      bootstrap: [await addressOf(branta)],
      cluster: 'south',
      role: 'worker',
    })
    await olor.next('contributed')
    await branta.next('digest', (record) => record.version > 0)
    const { stdout, stderr } = await answer(['stop', nest.folder('anser'), '--everywhere'])
    assert.match(stdout, /on other machines: branta/, stderr)
    for (const peer of [anser, branta, olor]) {
      assert.deepEqual(await peer.ended, { kind: 'stopped' })
      assert.deepEqual(
        peer.of('run-stopped').map(({ by }) => by),
        ['anser'],
      )
    }
  })
})

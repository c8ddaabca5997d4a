// Every peer in a run has the model in its own folder, both when it stops and when the run ends.
import assert from 'node:assert/strict'
import { latestCheckpoint } from '../../src/peer/checkpoints/checkpoints.js'
import { runPaths } from '../../src/peer/store/run-paths.js'
import { endless, Nest, type RunningPeer, tinySwarm } from './peers.js'

describe('A peer that joins a run', () => {
  const nest = new Nest(8)
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  const kept = async (name: string): Promise<number> => {
    const path = await latestCheckpoint(runPaths(nest.folder(name)).checkpoints)
    return Number(/version-(\d+)/.exec(path ?? '')?.[1])
  }
  const newest = (peer: RunningPeer) => Math.max(...peer.of('digest').map(({ version }) => version))

  it('has the newest version in its folder when it stops, and the last one when the run ends', async () => {
    const swarm = tinySwarm({ ...endless, startPeers: 3, stop: { versions: 40 } }, ['anser', 'branta'])
    const anser = nest.start({ name: 'anser', founder: true, swarm })
    const bootstrap = [(await anser.next('listening')).addresses[0]]
    const branta = nest.start({ name: 'branta', bootstrap, role: 'worker' })
    const cygnus = nest.start({ name: 'cygnus', bootstrap, role: 'worker' })
    await Promise.all([cygnus.next('contributed'), anser.next('digest', ({ version }) => version > 1)])
    const before = newest(anser)
    assert.deepEqual(await cygnus.stop(), { kind: 'stopped' })
    assert.ok((await kept('cygnus')) >= before, `${await kept('cygnus')}, not ${before}`)
    await Promise.all([anser.ended, branta.ended])
    assert.deepEqual([await kept('anser'), await kept('branta')], [40, 40])
  })
})

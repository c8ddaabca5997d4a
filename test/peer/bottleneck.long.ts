// Real peers are held back by one thing, and name it.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { mock } from 'node:test'
import { setTimeout as pause } from 'node:timers/promises'
import { sum } from '../../src/base/statistics.js'
import type { PeerOptions } from '../../src/peer/options/peer-options.js'
import { bottleneckOf, percentagesOf } from '../../src/views/state/bottleneck.js'
import { HubServer } from '../data/hub/hub-server.js'
import { webDataset } from '../data/hub/web-dataset.js'
import { Nest, type RunningPeer, ticketOf, tinySwarm } from './peers.js'

describe('The bottleneck that a swarm names', () => {
  const nest = new Nest()
  const given = process.env
  let onSync: () => unknown
  beforeEach(async () => {
    // The real disk of a busy machine would be a second bottleneck.
    await nest.open(existsSync('/dev/shm') ? '/dev/shm' : undefined)
    onSync = () => {}
    const handle = await open(nest.corpus)
    await handle.close()
    for (const method of ['sync', 'datasync'])
      mock.method(Object.getPrototypeOf(handle), method, async () => onSync())
  })
  afterEach(async () => {
    process.env = given
    mock.restoreAll()
    await nest.close()
  })
  const rarely = { validation: { everyVersions: 1_000, batches: 1 }, checkpoints: { everyVersions: 1_000 } }

  async function namedBy(founder: RunningPeer, machines: readonly string[]) {
    await founder.ended
    const rows = founder.of('time-spent')[0].machines
    assert.deepEqual(rows.map(({ name }) => name).sort(), machines)
    for (const { ms } of rows) assert.equal(sum(percentagesOf(ms)), 100)
    return bottleneckOf(rows)
  }

  async function ofTwo(options: Partial<PeerOptions>) {
    const swarm = tinySwarm({ ...rarely, grace: 'all', dylu: false, stop: { versions: 4 } }, [
      'anser',
      'branta',
    ])
    const founder = nest.start({ name: 'anser', founder: true, swarm, ...options })
    nest.start({ name: 'branta', ...(await ticketOf(founder)), ...options })
    return namedBy(founder, ['anser', 'branta'])
  }

  it('is computing for slow machines', async () => {
    assert.equal(await ofTwo({ slowdown: 200 }), 'computing')
  })

  it('is computing if a busy processor holds up the writes', async () => {
    onSync = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50)
    assert.equal(await ofTwo({}), 'computing')
  })

  it('is the network for a slow link', async () => {
    assert.equal(await ofTwo({ maxUpload: 20_000 }), 'transfers')
  })

  it('is the disk for a slow disk', async () => {
    onSync = () => pause(200)
    assert.equal(await ofTwo({}), 'saving')
  })

  it('is the dataset for a slow hub', async () => {
    const hub = new HubServer(
      webDataset('One goose follows another. '.repeat(50), { files: 64, fileBytes: 1e8 }),
    )
    process.env = { ...given, HF_ENDPOINT: await hub.open(), XDG_CACHE_HOME: nest.folder('cache') }
    try {
      const swarm = tinySwarm({ ...rarely, data: { corpus: 'hf://allenai/c4/en' } })
      const founder = nest.start({
        name: 'anser',
        founder: true,
        swarm,
        corpus: null,
        engine: 'onnx-cpu',
        stepMs: 100,
      })
      await founder.next('text')
      hub.delayMs = 1_500
      assert.equal(await namedBy(founder, ['anser']), 'data')
    } finally {
      await hub.close()
    }
  })
})

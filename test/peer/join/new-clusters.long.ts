// Real peers in clusters that no swarm file lists.

import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { peersOfFolder } from '../../../src/cli/local-peers.js'
import { overviewOf } from '../../../src/cli/output/overview.js'
import { statusLines } from '../../../src/cli/output/status-lines.js'
import { endless, Nest, ticketOf, tinySwarm } from '../peers.js'

describe('A run whose founder names its own cluster', () => {
  const nest = new Nest()
  beforeEach(() => nest.open())
  afterEach(() => nest.close())
  const founder = { name: 'anser', founder: true, cluster: 'attic', swarm: tinySwarm(endless) }

  it('admits a new cluster, which its peer keeps when it resumes', async () => {
    const anser = nest.start(founder)
    const joiner = { name: 'branta', role: 'worker', ...(await ticketOf(anser)) } as const
    const branta = nest.start({ ...joiner, cluster: 'east' })
    await anser.next('applied', ({ worker }) => worker === 'branta')
    assert.deepEqual(new Set(anser.of('joined').map(({ cluster }) => cluster)), new Set(['attic', 'east']))
    await branta.stop()
    assert.equal((await nest.start({ ...joiner, resume: true }).next('run-started')).cluster, 'east')
  })

  it("puts a peer that names none into the founder's", async () => {
    const branta = nest.start({ name: 'branta', ...(await ticketOf(nest.start(founder))) })
    assert.equal((await branta.next('run-started')).cluster, 'attic')
  })

  it('groups peers by default with a recipe and one listed cluster, also after a resume', async () => {
    const swarm = { ...tinySwarm({ ...endless, recipe: 'auto' }), clusters: [{ name: 'north' }] }
    const first = nest.start({ ...founder, swarm })
    await first.next('applied')
    await first.stop()
    const anser = nest.start({ ...founder, swarm, resume: true })
    const joiner = { name: 'branta', role: 'worker', ...(await ticketOf(anser)) } as const
    const branta = nest.start(joiner)
    await branta.next('warning', ({ message }) => /joins cluster attic, because anser is on/.test(message))
    await branta.next('contributed')
    await branta.stop()
    await anser.stop()
    assert.equal((await nest.start({ ...joiner, resume: true }).next('run-started')).cluster, 'attic')
  })

  it('shows every machine the clusters, their heads and the bytes between them', async () => {
    const anser = nest.start({
      ...founder,
      slowdown: 20,
      swarm: tinySwarm({ ...endless, outer: { aggregate: true } }),
    })
    const joiner = { cluster: 'east', role: 'worker', slowdown: 20, ...(await ticketOf(anser)) } as const
    const [branta] = ['branta', 'cygnus'].map((name) => nest.start({ name, ...joiner }))
    const { bytes } = await branta.next('contributed')
    await branta.next(
      'clusters',
      ({ clusters }) =>
        clusters[1]?.machines.join() === 'branta,cygnus' &&
        clusters[1].heads.length === 1 &&
        clusters.every((row) => row.interClusterBytes > bytes),
    )
    await branta.stop()
    const { status } = (await peersOfFolder(nest.folder('branta')))[0]
    const lines = statusLines(overviewOf('here', [{ status: status!, running: false }], new Date()), 100)
    assert.match(lines.join('\n'), /\nattic +anser +anser +\S+ [kM]B\neast .* [kM]B\n/)
  })

  it('is not founded a second time by a peer with its ticket', async () => {
    const folder = nest.folder('second')
    const second = nest.start({ ...founder, folder, ...(await ticketOf(nest.start(founder))) })
    await assert.rejects(second.ended, /a ticket joins an existing run, but anser is the first peer/)
    assert.ok(!existsSync(folder))
  })
})

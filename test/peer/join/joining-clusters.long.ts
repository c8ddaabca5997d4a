// Whole peers in clusters under a swarm: clusters report, merge, and outlive the peer that speaks for them.
import assert from 'node:assert/strict'
import { writeRevokeRequest } from '../../../src/peer/status/revoke-requests.js'
import { peerPaths } from '../../../src/peer/store/run-paths.js'
import { addressOf, hierarchy, nest } from '../clusters.js'
import { endless, type RunningPeer } from '../peers.js'

describe('A peer that joins a hierarchical run without a file', () => {
  let [anser, branta]: readonly RunningPeer[] = []
  /** All that the peer is given: the address of the member in the south. */
  let southern: string
  // One run, with a peer in the north and one in the south, for all tests.
  before(async () => {
    await nest.open()
    const swarm = hierarchy(endless, [
      ['anser', 'north'],
      ['branta', 'south'],
    ])
    anser = nest.start({ name: 'anser', founder: true, swarm })
    branta = nest.start({ name: 'branta', bootstrap: [await addressOf(anser)], swarm })
    southern = await addressOf(branta)
    await branta.next('leader', ({ swarm: of }) => of === 'south')
  })
  after(() => nest.close())

  const trains = (leader: RunningPeer, worker: string, cluster: string) =>
    leader.next('applied', (record) => record.swarm === cluster && record.worker === worker)

  it('trains in the cluster of the member that answers, and says so', async () => {
    const cygnus = nest.start({ name: 'cygnus', bootstrap: [southern] })
    const { message } = await cygnus.next('warning', (record) => record.message.includes('cluster'))
    assert.match(
      message,
      /joins cluster south, that of the first member to answer\. .* --cluster with one of north, south\./,
    )
    assert.equal((await cygnus.next('run-started')).cluster, 'south')
    await trains(branta, 'cygnus', 'south')
    await cygnus.stop()
  })

  it('trains in the cluster that it asks for, and stays there when it is restarted', async () => {
    const start = (resume: boolean, cluster: string | null) =>
      nest.start({ name: 'olor', bootstrap: [southern], cluster, resume })
    const first = start(false, 'north')
    assert.equal((await first.next('run-started')).cluster, 'north')
    await first.next('contributed', ({ swarm }) => swarm === 'north')
    await first.stop()
    await assert.rejects(start(true, 'south').ended, /olor was in cluster north, and its files in/)
    const again = start(true, null)
    assert.equal((await again.next('run-started')).cluster, 'north')
    await again.next('contributed', ({ swarm }) => swarm === 'north')
  })

  it("is told the run's clusters if it asks for one that does not exist", async () => {
    const atratus = nest.start({ name: 'atratus', bootstrap: [southern], cluster: 'west' })
    await assert.rejects(atratus.ended, /the run has no cluster west, only north, south/)
  })

  it('is dropped by its own cluster once an upper voter has revoked it, and not admitted by any other', async () => {
    const tadorna = nest.start({ name: 'tadorna', bootstrap: [southern], cluster: 'south' })
    const { id } = await branta.next('joined', ({ name }) => name === 'tadorna')
    writeRevokeRequest(peerPaths(nest.folder('anser'), 'anser').orders, {
      shutOut: id,
      reason: 'its key was stolen',
    })
    const { reason } = await branta.next('left', ({ name }) => name === 'tadorna')
    assert.equal(reason, 'it was revoked in the upper swarm')
    await assert.rejects(tadorna.ended, /revoked/)
    // The voter's own cluster is also told by the upper swarm, and that is when the voter's user hears of it.
    await anser.next(
      'refused',
      ({ swarm: of, what, from }) => of === 'north' && what === 'peer' && from === id,
    )
    const again = nest.start({ name: 'tadorna', bootstrap: [southern], resume: true })
    await assert.rejects(again.ended, /revoked/)
  })
})

describe('A cluster of a hierarchical run whose first peer has not started', () => {
  before(() => nest.open())
  after(() => nest.close())

  it('is founded once by the peers that name it, and its first peer joins them', async () => {
    const swarm = hierarchy({ ...endless, replicas: 1 }, [
      ['anser', 'north'],
      ['branta', 'south'],
    ])
    const anser = nest.start({ name: 'anser', founder: true, swarm })
    const bootstrap = [await addressOf(anser)]
    const south = ['cygnus', 'olor'].map((name) => nest.start({ name, bootstrap, cluster: 'south' }))
    await anser.next('applied', ({ worker }) => worker === 'south')
    south.push(nest.start({ name: 'branta', bootstrap, swarm }))
    await Promise.all(south.map((peer) => peer.next('contributed', (record) => record.swarm === 'south')))
    const leaders = south.flatMap((peer) => peer.of('leader')).filter((record) => record.swarm === 'south')
    assert.equal(new Set(leaders.map(({ peer }) => peer)).size, 1)
  })
})

// Many peers that start at the same time.
import assert from 'node:assert/strict'
import type { PeerId } from '../../../src/base/ids.js'
import { unretriedDials } from '../../../src/lab/bench/network/unretried-dials.js'
import type { Attempt } from '../../../src/protocol/ports/paths.js'
import { closePeers, startPeer, until } from '../peers.js'
import { MeshPeer } from './mesh-peer.js'
import { onBed } from './on-bed.js'

describe('Peers that start at the same time', () => {
  it('all reach the peer whose address they were given: 64 in one process', async () => {
    const host = await startPeer()
    const guests = await Promise.all(
      Array.from({ length: 63 }, async () => {
        const attempts: Attempt[] = []
        const attempted = (attempt: Attempt) => attempts.push(attempt)
        const { mesh } = await startPeer({ bootstrap: [host.mesh.addresses()[0]], attempted })
        return { mesh, self: mesh.self, attempts }
      }),
    )
    await until(() => host.mesh.peers().length === 63)
    await until(() => guests.every((guest) => guest.mesh.peers().includes(host.mesh.self)))
    const attempts = guests.flatMap((guest) => guest.attempts)
    const failed = attempts.filter(({ outcome }) => outcome === 'failed')
    console.log(`      ${attempts.length} calls, ${failed.length} failed`)
    assert.deepEqual(unretriedDials(guests), [])
    await closePeers()
  })
})

describe('Processes that start at the same time', () => {
  const bed = onBed()

  it('all reach each other: 16 on one network, which retry failed connections', async () => {
    bed().network('lan', '192.168.5')
    const hosts = Array.from({ length: 16 }, (_, i) => bed().host(`h${i}`, 'lan', i + 2))
    const peers = await Promise.all(
      hosts.map((host) => MeshPeer.start(bed(), host, { mdns: true, reach: null })),
    )
    const startedMs = performance.now()
    for (const peer of peers) {
      for (const other of peers) if (other !== peer) await peer.reaches(other, 'lan')
    }
    const callers = peers.map(({ self, told }) => ({
      self: self as PeerId,
      attempts: told.filter(({ what }) => what === 'attempt') as unknown as readonly Attempt[],
    }))
    const calls = callers.flatMap(({ attempts }) => attempts)
    const failed = calls.filter(({ outcome }) => outcome === 'failed')
    console.log(
      `      all reach all ${Math.round(performance.now() - startedMs)} ms after the last was up; ${failed.length} of ${calls.length} calls failed`,
    )
    assert.deepEqual(unretriedDials(callers), [])
  })
})

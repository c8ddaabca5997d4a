// The connections and the layout that the live page draws.

import assert from 'node:assert/strict'
import { peerId, runId } from '../../../src/base/ids.js'
import type { PeerStatus } from '../../../src/protocol/ports/status.js'
import { connectionsOf, type LocalPeer } from '../../../src/views/web/connections.js'
import { layoutOf, nameHeight, roomForName } from '../../../src/views/web/layout.js'
import { blankStatus } from '../../peer/status/blank-status.js'

const noNames = { names: {} }
const nowMs = Date.parse('2026-01-01T00:01:00.000Z')
const clusters = { anser: 'north', branta: 'north', cygnus: 'south' }
type Name = keyof typeof clusters
const names = Object.keys(clusters) as Name[]
const id = (name: string) => peerId(`id-${name}`)

/** A peer with connections to all others. */
function local(name: Name, { isRunning = true, silentMs = 0 } = {}): LocalPeer {
  const status: PeerStatus = {
    ...blankStatus,
    name,
    id: id(name),
    cluster: clusters[name],
    pid: 1,
    run: runId('0'.repeat(64)),
    time: new Date(nowMs - silentMs).toISOString(),
    members: names.map((member) => ({
      name: member,
      id: id(member),
      cluster: clusters[member],
      replica: true,
      present: true,
      reach: 'none',
    })),
    revoked: [],
    addresses: [],
    paths: names
      .filter((other) => other !== name)
      .map((other) => ({ id: id(other), kind: 'lan', roundTripMs: 2, bytesPerSecond: 1_000 })),
    refusals: {},
    phase: 'training',
  }
  return { isRunning, status }
}

describe('The connections of the peers', () => {
  const between = (peers: readonly LocalPeer[]) =>
    connectionsOf(peers, noNames, nowMs)
      .ways.map((way) => way.between.join(' '))
      .sort()

  it('include each pair of peers once, whichever of them reports it', () => {
    assert.deepEqual(between([local('anser'), local('branta')]), [
      'anser branta',
      'anser cygnus',
      'branta cygnus',
    ])
  })

  it('leave out a peer whose process is dead, whatever its folder still says', () => {
    const peers = [local('anser'), local('branta', { isRunning: false }), local('cygnus')]
    assert.deepEqual(between(peers), ['anser cygnus'])
    const here = connectionsOf(peers, noNames, nowMs).places.filter(({ isHere }) => isHere)
    assert.deepEqual(here.map(({ name }) => name).sort(), ['anser', 'cygnus'])
  })

  it('leave out those of a peer that hangs', () => {
    assert.deepEqual(between([local('anser', { silentMs: 60_000 })]), [])
  })
})

describe('The layout of the clusters', () => {
  const placesOf = (peers: number, clusters: number) =>
    Array.from({ length: peers }, (_, at) => ({
      name: `peer-${at}`,
      cluster: `cluster-${at % clusters}`,
      isHere: true,
    }))

  for (const [peers, clusters, width] of [
    [3, 2, 320],
    [9, 3, 320],
    [200, 4, 320],
    [200, 4, 600],
    [1, 1, 600],
  ])
    it(`keeps ${peers} peers in ${clusters} clusters apart and inside their boxes, at a width of ${width} px`, () => {
      const { boxes, spots, height } = layoutOf(placesOf(peers, clusters), width)
      assert.equal(spots.size, peers)
      for (const { x, y, cluster } of spots.values()) {
        const box = boxes.find((one) => one.cluster === cluster)!
        assert.ok(x > box.x && x < box.x + box.width && y > box.y && y < box.y + box.height)
        assert.ok(box.x + box.width <= width + 0.01 && box.y + box.height <= height + 0.01)
      }
      const all = [...spots.values()]
      for (const one of all)
        for (const other of all)
          if (one !== other) assert.ok(Math.hypot(one.x - other.x, one.y - other.y) > 12, one.name)
    })

  it('gives every name room of its own', () => {
    for (const width of [330, 650])
      for (let peers = 1; peers <= 20; peers++) {
        const layout = layoutOf(placesOf(peers, 2), width)
        const rooms = [...layout.spots.values()].map((spot) => ({ ...spot, ...roomForName(spot, layout) }))
        for (const one of rooms) {
          assert.ok(one.width >= 60 && one.x >= 0 && one.x + one.width <= width + 0.01)
          const beside = rooms.filter(
            (other) => other !== one && other.x >= one.x && Math.abs(other.y - one.y) < nameHeight,
          )
          assert.ok(beside.every(({ x }) => one.x + one.width <= x + 0.01))
        }
      }
  })

  it('puts peer-2 before peer-10', () => {
    const { spots } = layoutOf(placesOf(11, 1), 600)
    assert.deepEqual([...spots.keys()].slice(1, 4), ['peer-1', 'peer-2', 'peer-3'])
  })
})

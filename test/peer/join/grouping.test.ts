import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import {
  localSubnets,
  maxAutomaticClusters,
  placeNewcomer,
  type Resident,
} from '../../../src/peer/join/grouping.js'
import { ungrouped } from '../../../src/protocol/core/ledger/crowd.js'
import { maxCandidates, maxSubnets, maxTried, type Newcomer } from '../../../src/protocol/ports/placement.js'

const at = (ip: string) => `/ip${ip.includes(':') ? 6 : 4}/${ip}/tcp/4001`
const resident = (name: string, cluster: string, ...addresses: string[]): Resident => ({
  id: peerId(name),
  name,
  cluster,
  addresses,
})
const attic: Newcomer = {
  name: 'attic',
  cluster: null,
  addresses: [],
  subnets: ['127.0.0.1/8', '10.0.2.7/24', '2001:db8::7/64'],
  machine: 'here',
  tried: [],
}

/** The cluster, or the names of the peers to try first. */
function place(residents: Resident[], changes: Partial<Newcomer> = {}, clusters: string[] = []) {
  const placement = placeNewcomer({ ...attic, ...changes }, residents, clusters)
  assert.ok(placement.kind !== 'taken')
  return placement.kind === 'granted' ? placement.cluster : placement.peers.map(({ name }) => name)
}

describe('A newcomer that names no cluster', () => {
  const lab = ['a', 'b', 'c'].map((name, i) => resident(name, 'south', at(`10.0.2.${i + 1}`)))

  it('tries one peer of each cluster with an address on its subnets', () => {
    assert.deepEqual(place([...lab, resident('d', 'east', at('2001:db8::9'))]), ['a', 'd'])
  })

  it('tries a second peer, and then takes them for another network with the same addresses', () => {
    assert.deepEqual(place(lab, { tried: [lab[0].id] }), ['b'])
    assert.equal(place(lab, { tried: [lab[0].id, lab[1].id] }), 'attic-lan')
  })

  it('still tries a cluster after two peers of another have failed', () => {
    const residents = [...lab, resident('d', 'east', `${at('10.0.2.9')}/ws/p2p/d`)]
    assert.deepEqual(place(residents, { tried: [lab[0].id, lab[1].id] }), ['d'])
  })

  it('tries only the addresses on its subnets, since a distant peer answers at the others too', () => {
    const near = [at('127.0.0.1'), at('10.0.2.1')]
    assert.deepEqual(placeNewcomer(attic, [resident('a', 'south', at('203.0.113.5'), ...near)], []), {
      kind: 'candidates',
      peers: [resident('a', 'south', ...near)],
    })
  })

  it('gets no more candidates than an answer and its next request can hold', () => {
    const many = Array.from({ length: maxCandidates + 1 }, (_, i) =>
      resident(`p${i}`, `lab-${i}`, at('10.0.2.1')),
    )
    const tried = Array.from({ length: maxTried }, (_, i) => peerId(`gone-${i}`))
    assert.equal(place(many).length, maxCandidates)
    assert.deepEqual(place(many, { tried: tried.slice(1) }), ['p0'])
    assert.equal(place(many, { tried }), 'attic-lan')
  })

  const far = {
    'on a routed private subnet': resident('a', 'north', at('10.0.1.7')),
    'behind a relay on its network': resident('a', 'north', `${at('10.0.2.1')}/p2p/relay/p2p-circuit/p2p/a`),
    'at the end of an SSH tunnel': { ...resident('a', 'north', at('127.0.0.1')), machine: 'there' },
    'that is ungrouped': resident('a', ungrouped, at('10.0.2.1')),
    'with a malformed address': resident('a', 'north', at('goose')),
  }
  for (const [where, peer] of Object.entries(far))
    it(`is not grouped with a peer ${where}`, () => assert.equal(place([peer]), 'attic-lan'))

  it('gets a valid name that no other cluster has', () => {
    assert.equal(place([resident('a', 'attic-lan-2')], {}, ['attic-lan']), 'attic-lan-3')
    assert.equal(place([], { name: 'x'.repeat(32) }), `${'x'.repeat(25)}-lan`)
    assert.equal(place([], { name: '--' }), 'peer-lan')
  })

  it('gets a cluster with an unused name, however many have become empty', () => {
    const empty = ['attic-lan', ...Array.from({ length: maxAutomaticClusters }, (_, i) => `lab-${i}`)]
    assert.deepEqual(placeNewcomer(attic, [], [], empty), { kind: 'granted', cluster: 'attic-lan-2' })
  })

  it('stays ungrouped in a run with many clusters, unless it has a neighbour', () => {
    const clusters = Array.from({ length: maxAutomaticClusters }, (_, i) => `lab-${i}`)
    assert.equal(place([], {}, clusters.slice(1)), 'attic-lan')
    assert.equal(place([], {}, clusters), ungrouped)
    assert.deepEqual(place(lab, {}, clusters), ['a'])
  })
})

describe('The local subnets of a machine', () => {
  const card = (cidr: string) => ({ cidr, mac: '02:42:ac:11:00:02', internal: false })

  it('fit into a request', () => {
    const eth0 = Array.from({ length: maxSubnets + 1 }, (_, i) => card(`10.0.${i}.1/24`))
    assert.equal(localSubnets({ eth0 }).length, maxSubnets)
    assert.deepEqual(localSubnets({ eth0: [{ ...eth0[0], cidr: null }] }), [])
  })

  it('leave out VPNs', () => {
    const tunnel = (cidr: string) => ({ ...card(cidr), mac: '00:00:00:00:00:00' })
    const interfaces = {
      lo: [{ ...tunnel('127.0.0.1/8'), internal: true }],
      eth0: [card('192.168.0.7/24'), card('fe80::1/64')],
      wg0: [tunnel('10.8.0.2/24')],
      ztabc: [card('10.147.17.2/24')],
      'OpenVPN TAP-Windows6': [card('10.9.0.2/24')],
    }
    assert.deepEqual(localSubnets(interfaces), ['127.0.0.1/8', '192.168.0.7/24'])
  })
})

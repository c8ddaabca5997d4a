// Both sides of placement, over a scripted mesh.

import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { type PeerId, peerId, runId } from '../../../src/base/ids.js'
import {
  type Answering,
  announceCluster,
  findCluster,
  placementAnswers,
} from '../../../src/peer/join/placement.js'
import { ungrouped } from '../../../src/protocol/core/ledger/crowd.js'
import type { PeerState } from '../../../src/protocol/core/state.js'
import type { Mesh } from '../../../src/protocol/ports/mesh.js'
import type { Newcomer, Placement, Referral } from '../../../src/protocol/ports/placement.js'
import type { Genesis } from '../../../src/protocol/swarmfile/genesis.js'
import { founder, join, leading, other, third, voter } from '../../protocol/core/driven.js'

const RUN = runId('ab'.repeat(32))
const at = (ip: string) => `/ip4/${ip}/tcp/4001`
const meshWith = (parts: Partial<Mesh>) =>
  ({ self: founder, addresses: () => [at('127.0.0.1'), at('10.0.1.1')], ...parts }) as Mesh
const referral: Referral = { kind: 'referral', leader: third, leaderAddresses: [at('10.0.1.3')] }
const granted = (cluster: string): Placement => ({ kind: 'granted', cluster })
const following = () => voter(other, [founder, other, third]).state

/** Its answers are shortened to the cluster, the names of the peers to try, or their kind. */
function answering(changes: Partial<Answering> = {}) {
  const connected = new Set([other, third])
  const source = placementAnswers({
    mesh: meshWith({ peers: () => [...connected] }),
    run: RUN,
    genesis: {
      clusters: [{ name: 'lake' }, { name: 'listed-lan' }],
    } as unknown as Genesis,
    name: 'founder',
    cluster: 'lake',
    founds: changes.state === undefined,
    state: () => undefined,
    leader: () => referral,
    ...changes,
  })
  const ask = (from: PeerId, request: Newcomer) => {
    const answer = source(from, request)
    if (answer.kind === 'candidates') return answer.peers.map(({ name }) => name)
    return answer.kind === 'granted' ? answer.cluster : answer.kind
  }
  const group = (from: PeerId, ip: string, more: Partial<Newcomer> = {}) =>
    ask(from, {
      name: from.slice(3),
      cluster: null,
      addresses: [at(ip)],
      subnets: [`${ip}/24`],
      machine: from,
      tried: [],
      ...more,
    })
  return {
    source,
    connected,
    ask,
    group,
  }
}

describe('A peer that is asked for a cluster', () => {
  it('decides only if it leads the run, or is about to found one', () => {
    const answer = (...args: Parameters<typeof answering>) => answering(...args).group(other, '10.0.2.1')
    assert.equal(answer(), 'other-lan')
    assert.equal(answer({ state: () => leading().state }), 'other-lan')
    assert.equal(answer({ founds: false }), 'referral')
    assert.equal(answer({ founds: true, state: () => following() }), 'referral')
  })

  it('offers its loopback address only to its own machine', () => {
    const driven = leading()
    join(driven, founder, { addresses: [at('127.0.0.1')] })
    const { ask, group } = answering({ state: () => driven.state })
    assert.deepEqual(group(other, '10.0.1.2'), ['founder'])
    assert.equal(group(other, '127.0.0.1'), 'other-lan')
    const { asking, requests } = scripted([referral])
    announceCluster(RUN, 'attic', 'south', asking.mesh)
    assert.deepEqual(ask(third, { ...requests[0], cluster: null }), ['founder'])
  })

  it('offers a newcomer to its neighbours for as long as it is connected', () => {
    const { group, connected } = answering()
    assert.equal(group(other, '10.0.2.1', { cluster: 'south' }), 'south')
    assert.deepEqual(group(third, '10.0.2.2'), ['other'])
    connected.delete(other)
    assert.equal(group(third, '10.0.2.2'), 'third-lan')
  })

  it('gives different clusters to distant newcomers with the same name', () => {
    const { group } = answering()
    group(other, '10.0.2.1')
    assert.equal(group(third, '10.0.3.1', { name: 'other' }), 'other-lan-2')
  })

  it('gives the same answer to a newcomer that asks again', () => {
    const { group } = answering()
    assert.deepEqual([group(other, '10.0.2.1'), group(other, '10.0.2.1')], ['other-lan', 'other-lan'])
  })

  it('goes by the ledger once a newcomer is admitted, and offers nobody to itself', () => {
    const driven = leading()
    const { group } = answering({ state: () => driven.state })
    group(other, '10.0.2.1')
    join(driven, other, { name: 'member', cluster: 'south', addresses: [at('10.0.2.1')] })
    assert.deepEqual(group(third, '10.0.2.2'), ['member'])
    assert.equal(group(other, '10.0.2.1'), 'other-lan')
  })

  it('offers no member that has left, and reuses no name of an empty cluster', () => {
    const driven = leading()
    const { group } = answering({ state: () => driven.state })
    join(driven, other, { cluster: 'third-lan', addresses: [at('10.0.2.1')] })
    driven.from(other, { type: 'leave', reason: 'bye' })
    assert.equal(group(third, '10.0.2.2'), 'third-lan-2')
    assert.equal(group(third, '10.0.2.2', { name: 'listed' }), 'listed-lan-2')
  })
})

describe('A place that an earlier leader granted', () => {
  const elected = (beats: number): PeerState => {
    const { state } = leading()
    const lead = { ...(state.lead ?? assert.fail()), beats }
    return { ...state, term: 2, lead }
  }
  const askAsNeighbour = ({ group }: ReturnType<typeof answering>) => group(third, '10.0.2.2')
  let stopping: AbortController
  beforeEach(() => {
    stopping = new AbortController()
  })
  afterEach(() => stopping.abort())

  /** Gets a place from these peers. The emitter reports each later request that one of them has answered. */
  async function place(peers: ReturnType<typeof answering>[]): Promise<EventEmitter> {
    const asked = new EventEmitter()
    const mesh = meshWith({
      addresses: () => [at('10.0.2.1')],
      peers: () => peers.map((_, i) => peerId(`${i}`)),
      askPlacement: async (peer, request) => {
        const answer = peers[Number(peer)].source(other, request)
        asked.emit('answered')
        return answer
      },
      answersAt: async () => false,
      call: () => {},
    })
    const asking = { mesh, reporter: { note: () => {}, warn: () => {} }, stop: stopping.signal }
    assert.ok(await findCluster(RUN, 'attic', asking))
    return asked
  }

  it('is known to the follower that leads next', async () => {
    let state = following()
    const next = answering({ state: () => state })
    await place([answering(), next])
    state = elected(100)
    assert.deepEqual(askAsNeighbour(next), ['attic'])
  })

  it('reaches a restarted leader, which grants nothing at first', async () => {
    const peers = [answering()]
    const asked = await place(peers)
    let state = elected(1)
    peers[0] = answering({ state: () => state })
    assert.equal(askAsNeighbour(peers[0]), 'referral')
    await once(asked, 'answered')
    state = elected(100)
    assert.deepEqual(askAsNeighbour(peers[0]), ['attic'])
  })

  it('need not be announced once the ledger has it', () => {
    const { state } = leading({}, [other])
    const { group } = answering({ state: () => state })
    assert.equal(group(other, '10.0.2.1', { cluster: 'south' }), 'taken')
  })
})

/** A newcomer's mesh, which gives these answers in turn. Only the peers in `near` answer on its network. */
function scripted(answers: (Placement | Referral)[], near: readonly string[] = []) {
  const [requests, told, calls] = [[] as Newcomer[], [] as string[], [] as string[]]
  const stopping = new AbortController()
  const mesh = meshWith({
    peers: () => [other],
    askPlacement: async (_, request) => {
      requests.push(structuredClone(request))
      return answers.shift() ?? { kind: 'taken' }
    },
    answersAt: async (peer) => near.includes(peer),
    call: (peer) => void calls.push(`call ${peer}`),
    askForPeers: (peer) => {
      calls.push(`ask ${peer}`)
      return Promise.reject(new Error('gone'))
    },
  })
  const tell = (text: string) => void told.push(text)
  const asking = { mesh, reporter: { note: tell, warn: tell }, stop: stopping.signal }
  return { asking, requests, told, calls, stopping, find: () => findCluster(RUN, 'attic', asking) }
}

describe('A peer that asks for its cluster', () => {
  const candidates = (...names: string[]): Placement => ({
    kind: 'candidates',
    peers: names.map((name) => ({ id: peerId(name), name, cluster: `${name}-lan`, addresses: [] })),
  })

  it('joins the first candidate that answers on its network', async () => {
    const { find, told } = scripted([candidates('a', 'b', 'c')], ['b', 'c'])
    assert.equal(await find(), 'b-lan')
    assert.match(told.join(), /joins cluster b-lan, because b is on its local network.*--cluster NAME/)
  })

  it('reports all that did not answer, and starts a cluster', async () => {
    const { find, told, requests } = scripted([candidates('a', 'b'), candidates('c'), granted('attic-lan')])
    assert.equal(await find(), 'attic-lan')
    assert.deepEqual(
      requests.filter(({ cluster }) => cluster === null).map(({ tried }) => tried.join('')),
      ['', 'ab', 'abc'],
    )
    assert.match(told.join(), /starts cluster attic-lan/)
  })

  it('says why it stays ungrouped', async () => {
    const { find, told } = scripted([granted(ungrouped)])
    assert.equal(await find(), ungrouped)
    assert.match(told.join(), /stays ungrouped .* 32 clusters/)
  })

  it('looks for the leader until it gets a decision', async () => {
    const { find, calls } = scripted([referral, granted('attic-lan')])
    assert.equal(await find(), 'attic-lan')
    assert.deepEqual(calls, [`call ${third}`, `ask ${other}`])
  })

  it('takes no cluster once it is stopped', async () => {
    const { find, stopping } = scripted([granted('attic-lan')])
    stopping.abort()
    await assert.rejects(find(), { name: 'AbortError' })
  })

  it('announces a cluster that its user named, with its addresses', () => {
    const { asking, requests } = scripted([referral])
    announceCluster(RUN, 'attic', 'south', asking.mesh)
    assert.equal(requests[0].cluster, 'south')
    assert.ok(requests[0].addresses.includes(at('10.0.1.1')))
  })
})

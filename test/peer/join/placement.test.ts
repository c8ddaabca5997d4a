// Both sides of placement, over a scripted mesh.

import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { type PeerId, peerId, runId } from '../../../src/base/ids.js'
import {
  type Answering,
  announceCluster,
  findCluster,
  mayFound,
  placementAnswers,
} from '../../../src/peer/join/placement.js'
import { clusterPeer } from '../../../src/peer/runtime/upper/speakers.js'
import { ungrouped } from '../../../src/protocol/core/ledger/crowd.js'
import type { PeerState } from '../../../src/protocol/core/state.js'
import type { Mesh } from '../../../src/protocol/ports/mesh.js'
import type {
  Newcomer,
  Placement,
  PlacementRequest,
  Referral,
} from '../../../src/protocol/ports/placement.js'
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
function answering(changes: Partial<Answering> = {}, hierarchy?: object) {
  const connected = new Set([other, third])
  const source = placementAnswers({
    mesh: meshWith({ peers: () => [...connected] }),
    run: RUN,
    genesis: {
      run: { hierarchy },
      clusters: [{ name: 'lake' }, { name: 'listed-lan' }],
    } as unknown as Genesis,
    name: 'founder',
    cluster: 'lake',
    founds: changes.states === undefined,
    states: () => [],
    leader: () => referral,
    ...changes,
  })
  const ask = (from: PeerId, request: PlacementRequest) => {
    const answer = source(from, request)
    if (answer.kind === 'candidates') return answer.peers.map(({ name }) => name)
    return answer.kind === 'granted' ? answer.cluster : answer.kind
  }
  const group = (from: PeerId, ip: string, more: Partial<Newcomer> = {}) =>
    ask(from, {
      kind: 'group',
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
    found: (from: PeerId, cluster: string) => ask(from, { kind: 'found', cluster }),
  }
}

describe('A peer that is asked for a cluster', () => {
  it('decides only if it leads a flat run, or is about to found one', () => {
    const answer = (...args: Parameters<typeof answering>) => answering(...args).group(other, '10.0.2.1')
    assert.equal(answer(), 'other-lan')
    assert.equal(answer({ states: () => [leading().state] }), 'other-lan')
    assert.equal(answer({ founds: false }), 'referral')
    assert.equal(answer({ founds: true, states: () => [following()] }), 'referral')
    assert.equal(answer({}, {}), 'referral')
  })

  it('offers its loopback address only to its own machine', () => {
    const driven = leading()
    join(driven, founder, { addresses: [at('127.0.0.1')] })
    const { ask, group } = answering({ states: () => [driven.state] })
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
    const { group } = answering({ states: () => [driven.state] })
    group(other, '10.0.2.1')
    join(driven, other, { name: 'member', cluster: 'south', addresses: [at('10.0.2.1')] })
    assert.deepEqual(group(third, '10.0.2.2'), ['member'])
    assert.equal(group(other, '10.0.2.1'), 'other-lan')
  })

  it('offers no member that has left, and reuses no name of an empty cluster', () => {
    const driven = leading()
    const { group } = answering({ states: () => [driven.state] })
    join(driven, other, { cluster: 'third-lan', addresses: [at('10.0.2.1')] })
    driven.from(other, { type: 'leave', reason: 'bye' })
    assert.equal(group(third, '10.0.2.2'), 'third-lan-2')
    assert.equal(group(third, '10.0.2.2', { name: 'listed' }), 'listed-lan-2')
  })
})

describe('The swarm of a cluster in a hierarchy', () => {
  const among = (...states: PeerState[]) => answering({ states: () => states }, {})

  it('is founded by the first peer that asks, or by the next if that one disconnects', () => {
    const { found, connected } = answering({}, {})
    assert.deepEqual(
      [found(other, 'south'), found(third, 'south'), found(third, 'east')],
      ['south', 'taken', 'east'],
    )
    connected.delete(other)
    assert.equal(found(third, 'south'), 'south')
  })

  it('is not founded again if one of its peers knows that it has begun', () => {
    assert.equal(answering({}, {}).found(other, 'lake'), 'taken')
    assert.equal(among(following()).found(other, 'lake'), 'taken')
    assert.equal(among({ ...following(), term: 0 }, following()).found(other, 'lake'), 'taken')
    assert.equal(among().found(other, 'lake'), 'referral')
  })

  it('is granted only by the upper leader, and only once', () => {
    const driven = leading({}, [clusterPeer('south'), other])
    assert.equal(among(driven.state).found(other, 'east'), 'referral')
    const { found } = among({ ...driven.state, setup: { ...driven.setup, isUpper: true } })
    assert.deepEqual(
      [found(other, 'south'), found(other, 'east'), found(third, 'east')],
      ['taken', 'east', 'taken'],
    )
  })
})

for (const hierarchy of [undefined, {}])
  describe(`A place that an earlier leader granted in a ${hierarchy ? 'hierarchy' : 'flat run'}`, () => {
    const elected = (beats: number): PeerState => {
      const { state } = leading()
      const lead = { ...(state.lead ?? assert.fail()), beats }
      return { ...state, term: 2, lead, setup: { ...state.setup, isUpper: hierarchy !== undefined } }
    }
    const respected = hierarchy ? 'taken' : ['attic']
    const askAsNeighbour = ({ found, group }: ReturnType<typeof answering>) =>
      hierarchy ? found(third, 'south') : group(third, '10.0.2.2')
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
      assert.ok(await (hierarchy ? mayFound('south', asking) : findCluster(RUN, 'attic', asking)))
      return asked
    }

    it('is known to the follower that leads next', async () => {
      let state = following()
      const next = answering({ states: () => [state] }, hierarchy)
      await place([answering({}, hierarchy), next])
      state = elected(100)
      assert.deepEqual(askAsNeighbour(next), respected)
    })

    it('reaches a restarted leader, which grants nothing at first', async () => {
      const peers = [answering({}, hierarchy)]
      const asked = await place(peers)
      let state = elected(1)
      peers[0] = answering({ states: () => [state] }, hierarchy)
      assert.equal(askAsNeighbour(peers[0]), 'referral')
      await once(asked, 'answered')
      state = elected(100)
      assert.deepEqual(askAsNeighbour(peers[0]), respected)
    })

    it('need not be announced once the ledger has it', () => {
      const { state, setup } = leading({}, [clusterPeer('south'), other])
      const { ask, group } = answering(
        { states: () => [{ ...state, setup: { ...setup, isUpper: true } }] },
        hierarchy,
      )
      const answer = hierarchy
        ? ask(other, { kind: 'found', cluster: 'south', isGranted: true })
        : group(other, '10.0.2.1', { cluster: 'south' })
      assert.equal(answer, 'taken')
    })
  })

/** A newcomer's mesh, which gives these answers in turn. Only the peers in `near` answer on its network. */
function scripted(answers: (Placement | Referral)[], near: readonly string[] = []) {
  const [requests, told, calls] = [[] as Newcomer[], [] as string[], [] as string[]]
  const stopping = new AbortController()
  const mesh = meshWith({
    peers: () => [other],
    askPlacement: async (_, request) => {
      if (request.kind === 'group') requests.push(structuredClone(request))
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

  it('founds a swarm only if that is granted', async () => {
    const { asking } = scripted([{ kind: 'taken' }, granted('south')])
    assert.deepEqual([await mayFound('south', asking), await mayFound('south', asking)], [false, true])
  })
})

// Which peers are asked for others, with a mocked clock.
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { type PeerId, peerId } from '../../../src/base/ids.js'
import { PeerRefresh } from '../../../src/peer/status/peer-refresh.js'
import type { EntryBody } from '../../../src/protocol/core/ledger/entries.js'
import type { Address } from '../../../src/protocol/core/messages.js'
import type { Mesh } from '../../../src/protocol/ports/mesh.js'
import { admission, founder, ledgerOf, other, third, voter } from '../../protocol/core/driven.js'

describe('A peer looking for others', () => {
  before(() => mock.timers.enable({ apis: ['setInterval'] }))
  after(() => mock.timers.reset())

  /** The peers that it asks within half a minute, with the second. */
  function askedBy(driven: ReturnType<typeof voter>, peers: readonly PeerId[]) {
    const asked: { second: number; peer: PeerId }[] = []
    let second = 0
    const mesh: Partial<Mesh> = {
      tellRelayCandidates: () => {},
      relays: () => [],
      peers: () => peers,
      tellPeers: () => {},
      askForPeers: async (peer) => {
        asked.push({ second, peer })
        return []
      },
    }
    const acquaintances = new PeerRefresh(mesh as Mesh, () => driven.state)
    for (second = 1; second <= 30; second++) mock.timers.tick(1_000)
    acquaintances.close()
    return asked
  }

  it('asks one of a few every 15 seconds, in turn, and none if it knows enough', () => {
    const driven = voter(other, [founder, third], { learners: [other] })
    assert.deepEqual(askedBy(driven, [founder, third]), [
      { second: 0, peer: founder },
      { second: 15, peer: third },
      { second: 30, peer: founder },
    ])
    const many = ['a', 'b', 'c', 'd'] as unknown as PeerId[]
    assert.deepEqual(askedBy(driven, many), [])
  })

  it('asks all of them every three seconds while there is no quorum', () => {
    const driven = voter(other, [founder, third], { learners: [other] })
    driven.event({ type: 'disconnected', peer: founder })
    const here = ['a', 'b'] as unknown as PeerId[]
    const asked = askedBy(driven, here).filter(({ second }) => second > 0)
    assert.deepEqual(
      asked,
      [3, 6, 9, 12, 15, 18, 21, 24, 27, 30].flatMap((second) => [
        { second, peer: here[(2 * (second / 3) - 1) % 2] },
        { second, peer: here[(2 * (second / 3)) % 2] },
      ]),
    )
  })

  const [open, campus] = ['/ip4/45.0.0.1/tcp/1', '/ip4/10.0.0.1/tcp/1']
  const worker = (name: string, ...addresses: string[]) => ({
    ...admission(peerId(`id-${name}`), false),
    addresses,
  })

  /**
   * Whom a voter dials that has these entries in its log, uncommitted.
   *
   * @param relays those that it has at each check
   */
  function dialedBy(
    entries: readonly EntryBody[],
    relays: readonly string[][],
    hasQuorum: boolean,
  ): string[] {
    const voters = [founder, other, third]
    const log = entries.map((entry, at) => ({ ...entry, term: 1, index: ledgerOf(voters).index + 1 + at }))
    const driven = voter(other, voters, { log })
    if (!hasQuorum) for (const peer of [founder, third]) driven.event({ type: 'disconnected', peer })
    const dialed: string[] = []
    let check = 0
    const mesh: Partial<Mesh> = {
      tellRelayCandidates: () => {},
      peers: () => [],
      tellPeers: () => {},
      relays: () => relays[check],
      call: (peer) => void dialed.push(peer.slice(3)),
    }
    const refresh = new PeerRefresh(mesh as Mesh, () => driven.state)
    for (; check < relays.length; check++) mock.timers.tick(3_000)
    refresh.close()
    return dialed
  }

  it('dials a worker that could relay if it has lost its relay, or has neither relay nor quorum', () => {
    const log = [worker('open', open)]
    assert.deepEqual(dialedBy(log, [['relay'], []], true), ['open'])
    assert.deepEqual(dialedBy(log, [[]], false), ['open'])
    assert.deepEqual(dialedBy(log, [[]], true), [])
    assert.deepEqual(dialedBy(log, [['relay']], false), [])
  })

  it('meets the replicas at the same worker if it has no ledger, with many neighbours and after a restart', async () => {
    const log = [{ ...worker('open', open), term: 1, index: ledgerOf([founder]).index + 1 }]
    const { state } = voter(founder, [founder], { log })
    const neighbours = ['a', 'b', 'c', 'd'].map(peerId)
    const sources: (() => readonly Address[])[] = []
    const dialed: Address[] = []
    const asked: PeerId[] = []
    let hasRelay = true
    const mesh: Partial<Mesh> = {
      peers: () => (hasRelay ? [...neighbours, founder] : neighbours),
      relays: () => (hasRelay ? ['relay'] : []),
      tellPeers: () => {},
      tellRelayCandidates: (source) => void sources.push(source),
      askForRelayCandidates: async (peer) => (peer === founder ? sources[0]() : []),
      askForPeers: async (peer) => {
        asked.push(peer)
        return []
      },
      call: (peer, addresses) => void dialed.push({ peer, addresses }),
    }
    new PeerRefresh(mesh as Mesh, () => state).close()
    const plain = { ...state, replica: null, lead: null, replicas: [{ peer: founder, addresses: [] }] }
    let stored: readonly Address[] = []
    const store = {
      load: async () => stored,
      keep: (candidates: readonly Address[]) => {
        stored = candidates
      },
    }
    const refresh = new PeerRefresh(mesh as Mesh, () => plain, store)
    for (let tick = 0; tick < 5; tick++) mock.timers.tick(3_000)
    await setImmediate()
    assert.deepEqual([dialed, asked], [[], []])
    hasRelay = false
    mock.timers.tick(3_000)
    refresh.close()
    assert.deepEqual(dialed, [{ peer: 'id-open', addresses: [open] }])
    assert.deepEqual(asked, ['a'])
    const restarted = new PeerRefresh(mesh as Mesh, () => ({ ...plain, replicas: [] }), store)
    await setImmediate()
    mock.timers.tick(3_000)
    restarted.close()
    assert.deepEqual(dialed, [dialed[0], dialed[0]])
  })

  it('prefers present and public workers, skips those that left or cannot be dialed, and dials eight at most', () => {
    const evicted = (name: string, left: boolean): EntryBody[] => [
      worker(name, open),
      { kind: 'evict', peer: peerId(`id-${name}`), left, reason: 'because' },
    ]
    const log = [
      ...evicted('silent', false),
      ...evicted('gone', true),
      worker('local', '/ip4/127.0.0.1/tcp/1'),
      worker('relayed', campus, `${open}/p2p-circuit`),
      worker('campus', campus),
      worker('open', open),
    ]
    assert.deepEqual(dialedBy(log, [[]], false), ['open', 'campus', 'silent'])
    const crowd = Array.from({ length: 20 }, (_, at) => worker(`w${at}`, open))
    assert.equal(dialedBy(crowd, [[]], false).length, 8)
  })
})

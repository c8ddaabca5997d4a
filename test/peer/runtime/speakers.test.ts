// Which peers may speak for a cluster in the upper swarm.
import assert from 'node:assert/strict'
import { type PeerId, peerId } from '../../../src/base/ids.js'
import {
  clusterAddresses,
  clusterOfPeer,
  clusterPeer,
  type LeaderView,
  Speakers,
} from '../../../src/peer/runtime/upper/speakers.js'
import { applyEntry } from '../../../src/protocol/core/ledger/apply-entry.js'
import type { EntryBody } from '../../../src/protocol/core/ledger/entries.js'
import { emptyLedger, type LedgerState } from '../../../src/protocol/core/ledger/ledger.js'
import { alice, bob } from '../fakes.js'

const carol = peerId('carol')
const mallory = peerId('mallory')
const claimIn = (term: number, generation = 0, cluster = 'north') => ({ cluster, epoch: generation, term })

const admission = (replicas: readonly PeerId[]): EntryBody => ({
  kind: 'admit',
  peer: clusterPeer('north'),
  name: 'north',
  cluster: 'north',
  replica: false,
  role: 'worker',
  speed: null,
  addresses: clusterAddresses(replicas),
  through: null,
})

/** The upper swarm, which a test can extend, and what replicas answer when asked. */
class World {
  ledger: LedgerState = emptyLedger([1], alice)
  readonly asked: PeerId[] = []
  at = 0
  readonly follows = new Map<PeerId, LeaderView>()
  readonly speakers = new Speakers({
    clusters: ['north', 'south'],
    ledger: () => this.ledger,
    ask: (replica) => {
      this.asked.push(replica)
      const followed = this.follows.get(replica)
      return followed === undefined
        ? Promise.reject(new Error('It has disconnected.'))
        : Promise.resolve(followed)
    },
    now: () => this.at,
  })

  write(body: EntryBody): this {
    this.ledger = applyEntry(this.ledger, { ...body, index: this.ledger.index + 1, term: 1 })
    return this
  }
}

/** An upper swarm that has admitted the cluster north with these replicas. */
const known = (...replicas: readonly PeerId[]) => new World().write(admission(replicas))

describe('A cluster in the upper swarm', () => {
  it('is a single peer there, whoever speaks for it', () => {
    assert.equal(clusterOfPeer(clusterPeer('north')), 'north')
    assert.equal(clusterOfPeer(alice), null)
  })

  it('is represented by the leader of the newest term in its newest recovery generation', () => {
    const { speakers } = known(alice, bob)
    assert.equal(speakers.speakerOf('north'), null)
    assert.ok(speakers.acceptClaim(claimIn(2), alice))
    assert.ok(speakers.acceptClaim(claimIn(3), bob))
    assert.equal(speakers.speakerOf('north'), bob)
    assert.ok(!speakers.acceptClaim(claimIn(2), alice), 'its term is over')
    assert.ok(speakers.acceptClaim(claimIn(1, 1), alice), 'the cluster has been recovered since')
    assert.ok(!speakers.acceptClaim(claimIn(3), bob))
    assert.equal(speakers.speakerOf('north'), alice)
  })

  it('is not represented by a second peer that claims to lead the same term', () => {
    const { speakers } = known(alice, bob)
    assert.ok(speakers.acceptClaim(claimIn(2), alice))
    assert.ok(!speakers.acceptClaim(claimIn(2), bob))
    assert.ok(speakers.acceptClaim(claimIn(2), alice), 'however often it speaks')
    assert.deepEqual(speakers.clustersOf(alice), ['north'])
    assert.deepEqual(speakers.clustersOf(bob), [])
  })

  it('cannot be taken over by a peer that is not one of its replicas, whatever term the peer claims', async () => {
    const { speakers, follows } = known(alice, bob)
    follows.set(bob, { leader: alice, generation: 0, term: 2 })
    assert.ok(speakers.acceptClaim(claimIn(2), alice))
    for (let i = 0; i < 3; i++) {
      assert.ok(!speakers.acceptClaim(claimIn(1_000, 9), mallory))
      await settled()
    }
    assert.equal(speakers.speakerOf('north'), alice)
    assert.ok(speakers.acceptClaim(claimIn(3), bob))
  })

  it('can be represented by an unlisted peer that a listed replica confirms as its leader', async () => {
    const { speakers, follows, asked } = known(alice, bob)
    assert.ok(speakers.acceptClaim(claimIn(2), alice))
    follows.set(bob, { leader: carol, generation: 0, term: 3 })
    assert.ok(!speakers.acceptClaim(claimIn(3), carol))
    assert.ok(!speakers.acceptClaim(claimIn(3), carol))
    assert.deepEqual(asked, [alice, bob], 'only one round of questions at a time')
    await settled()
    assert.ok(speakers.acceptClaim(claimIn(3), carol))
    assert.equal(speakers.speakerOf('north'), carol)
  })

  it('has its replicas queried at a limited rate, however many peers claim to lead it', async () => {
    const world = known(alice, bob)
    const { speakers, follows, asked } = world
    const claim = async (peer: PeerId, term: number) => {
      const isHeard = speakers.acceptClaim(claimIn(term), peer)
      await settled()
      return isHeard
    }
    for (let i = 0; i < 20; i++) assert.ok(!(await claim(peerId(`mallory-${i}`), 1_000 + i)))
    assert.deepEqual(asked, [alice, bob])
    follows.set(bob, { leader: carol, generation: 0, term: 3 })
    world.at += 3_000
    assert.ok(!(await claim(mallory, 1_000)))
    assert.deepEqual(asked, [alice, bob, alice, bob])
    assert.ok(!(await claim(carol, 4)), 'it follows her in a different term')
    assert.ok(await claim(carol, 3), 'answers to questions about one peer count for another')
  })

  it('is reached through all its replicas until one of them has spoken', () => {
    const { speakers } = known(alice, bob)
    assert.deepEqual(speakers.recipientsFor('north'), [alice, bob])
    speakers.acceptClaim(claimIn(2), bob)
    assert.deepEqual(speakers.recipientsFor('north'), [bob])
    assert.deepEqual(speakers.recipientsFor('south'), [])
  })

  it('is represented by the first peer to speak for it, until it is admitted with other replicas', () => {
    const world = new World()
    assert.ok(world.speakers.acceptClaim(claimIn(1_000), mallory))
    world.write(admission([alice, bob]))
    assert.equal(world.speakers.speakerOf('north'), null)
    assert.ok(world.speakers.acceptClaim(claimIn(2), alice))
  })

  it('cannot be represented by a revoked peer, or at all if it is not part of the run', async () => {
    const world = known(alice, bob).write({ kind: 'revoke', who: alice, reason: 'stolen' })
    const { speakers, follows } = world
    follows.set(bob, { leader: alice, generation: 0, term: 2 })
    for (let i = 0; i < 2; i++) {
      assert.ok(!speakers.acceptClaim(claimIn(2), alice))
      await settled()
    }
    assert.ok(!speakers.acceptClaim(claimIn(2, 0, 'west'), bob))
  })
})

/** Lets pending answers arrive. */
const settled = () => new Promise((resolve) => setImmediate(resolve))

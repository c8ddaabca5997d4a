// Which chunk is requested from which donor: invariants that hold whatever the donors do, and preferences.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { type PeerId, peerId } from '../../../src/base/ids.js'
import { ChunkSet } from '../../../src/network/bulk/chunk-list.js'
import { Schedule } from '../../../src/network/bulk/schedule.js'

const [self, a, b, c] = ['me', 'a', 'b', 'c'].map(peerId)
const some = (count: number, indices: readonly number[]): ChunkSet => {
  const set = new ChunkSet(count)
  for (const index of indices) set.add(index)
  return set
}
const schedule = (count: number, me: PeerId = self) => new Schedule(me, new ChunkSet(count), () => 0.5)
const all = (from: Schedule, peer: PeerId): number[] => {
  const taken: number[] = []
  for (let index = from.next(peer); index !== null; index = from.next(peer)) taken.push(index)
  return taken
}
const sorted = (numbers: readonly number[]) => [...numbers].sort((x, y) => x - y)

describe('A schedule', () => {
  it('asks donors only for chunks that they hold, and completes even if donors leave', async () => {
    const step = fc.record({ donor: fc.nat(2), does: fc.constantFrom('ask', 'bring', 'leave', 'return') })
    await fc.assert(
      fc.property(fc.integer({ min: 1, max: 40 }), fc.array(step, { maxLength: 200 }), (count, steps) => {
        const plan = schedule(count)
        const peers = [a, b, c]
        const has = (peer: PeerId, index: number) => peer === a || index % 2 === (peer === b ? 0 : 1)
        const held = (peer: PeerId) =>
          some(
            count,
            Array.from({ length: count }, (_, i) => i).filter((i) => has(peer, i)),
          )
        const asked = new Map<PeerId, number[]>(peers.map((peer) => [peer, []]))
        const arrived = new Set<number>()
        const bring = (peer: PeerId) => {
          const index = asked.get(peer)?.shift()
          if (index === undefined) return
          arrived.add(index)
          for (const other of plan.arrived(index)) {
            asked.set(
              other,
              (asked.get(other) ?? []).filter((one) => one !== index),
            )
          }
        }
        const ask = (peer: PeerId) => {
          plan.measured(peer, 1)
          const index = plan.next(peer)
          if (index === null) return
          assert(has(peer, index) && !arrived.has(index))
          asked.get(peer)?.push(index)
        }
        for (const peer of peers) plan.addDonor(peer, held(peer), true)
        for (const { donor, does } of steps) {
          const peer = peers[donor]
          if (does === 'ask') ask(peer)
          else if (does === 'bring') bring(peer)
          else if (does === 'leave') {
            plan.removeDonor(peer)
            asked.set(peer, [])
          } else {
            plan.addDonor(peer, held(peer), true)
            asked.set(peer, [])
          }
        }
        plan.removeDonor(b)
        plan.removeDonor(c)
        plan.addDonor(a, held(a), true)
        asked.set(a, all(plan, a))
        while (asked.get(a)?.length) bring(a)
        assert(plan.isComplete && plan.isIdle)
        assert.equal(arrived.size, count)
      }),
    )
  })

  it('requests the rarest chunk first', () => {
    const plan = schedule(4)
    plan.addDonor(a, ChunkSet.all(4), true)
    plan.addDonor(b, some(4, [0, 1, 3]), true)
    assert.equal(plan.next(a), 2)
    plan.chunkGained(b, 2)
    assert.deepEqual(sorted(all(plan, b)), [0, 1, 3])
  })

  it('does not ask other clusters for chunks that its own cluster holds', () => {
    const plan = schedule(4)
    plan.addDonor(a, ChunkSet.all(4), false)
    plan.addDonor(b, ChunkSet.all(4), true)
    assert.equal(plan.next(a), null)
    assert.equal(all(plan, b).length, 4)
    plan.removeDonor(b)
    assert.deepEqual(sorted(all(plan, a)), [0, 1, 2, 3])
  })

  it('divides chunks from other clusters among the peers of a cluster, so that each crosses once', () => {
    const crossing = [a, b, c].map((me) => {
      const plan = schedule(9, me)
      plan.addDonor(self, ChunkSet.all(9), false)
      for (const fellow of [a, b, c]) if (fellow !== me) plan.addDonor(fellow, new ChunkSet(9), true)
      return all(plan, self)
    })
    assert.deepEqual(sorted(crossing.flat()), [0, 1, 2, 3, 4, 5, 6, 7, 8])
    assert.deepEqual(
      crossing.map(({ length }) => length),
      [3, 3, 3],
    )
  })

  it('requests all missing chunks from another cluster if fellows do not deliver their share', () => {
    const plan = schedule(4)
    plan.addDonor(a, ChunkSet.all(4), false)
    plan.addDonor(b, new ChunkSet(4), true)
    assert.equal(all(plan, a).length, 2)
    plan.giveUpShares()
    assert.equal(all(plan, a).length, 2)
  })

  it('requests chunks twice only towards the end, and rarely', () => {
    const plan = schedule(100)
    plan.addDonor(a, ChunkSet.all(100), true)
    plan.addDonor(b, ChunkSet.all(100), true)
    plan.measured(a, 1)
    plan.measured(b, 1)
    const asked = all(plan, a)
    assert.equal(asked.length, 100, 'everything is requested from the first donor')
    assert.deepEqual(
      all(plan, b),
      asked.reverse().slice(0, 5),
      'and the last chunks from the second one, too',
    )
  })

  it('does not duplicate a request to a donor that is not much faster', () => {
    const plan = schedule(1)
    plan.addDonor(a, ChunkSet.all(1), true)
    plan.addDonor(b, ChunkSet.all(1), true)
    plan.measured(a, 1)
    plan.measured(b, 1.5)
    assert.equal(plan.next(a), 0)
    assert.equal(plan.next(b), null)
    plan.measured(b, 3)
    assert.equal(plan.next(b), 0)
    assert.deepEqual([...plan.arrived(0)].sort(), [a, b].sort())
  })
})

// Voter sets: majorities of one set and of two, and the set that the leader prefers.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { type PeerId, peerId } from '../../../src/base/ids.js'
import {
  allVoters,
  betterVoters,
  describeFaultTolerance,
  isMajority,
  isVoter,
  quorumValue,
  type VoterCandidate,
} from '../../../src/protocol/core/ledger/configuration.js'
import type { Configuration } from '../../../src/protocol/core/ledger/ledger.js'

const ids = Array.from({ length: 9 }, (_, i) => peerId(`id-${i}`))
const [a, b, c, d, e, f] = ids
const of = (voters: readonly PeerId[], next: readonly PeerId[] | null = null): Configuration => ({
  voters,
  next,
  index: 0,
  epoch: 0,
})
const someOf = (least: number) => fc.subarray(ids, { minLength: least })
const voterSet = fc.shuffledSubarray(ids, { minLength: 1, maxLength: 5 })

describe('A majority', () => {
  it('is more than half: two of two, two of three, three of four, three of five', () => {
    for (const [size, needed] of [
      [1, 1],
      [2, 2],
      [3, 2],
      [4, 3],
      [5, 3],
    ]) {
      const voters = ids.slice(0, size)
      assert.ok(isMajority(of(voters), voters.slice(0, needed)), `${needed} of ${size}`)
      assert.ok(!isMajority(of(voters), voters.slice(0, needed - 1)), `${needed - 1} of ${size}`)
    }
  })

  it('cannot consist of peers that do not vote', () => {
    assert.ok(!isMajority(of([a, b, c]), [a, d, e, f]))
  })

  it('shares a voter with every other majority', async () => {
    await fc.assert(
      fc.property(voterSet, someOf(0), someOf(0), (voters, one, another) => {
        if (!isMajority(of(voters), one) || !isMajority(of(voters), another)) return
        assert.ok(voters.some((voter) => one.includes(voter) && another.includes(voter)))
      }),
    )
  })

  it('of a joint configuration shares a voter with every majority of either set (section 6)', async () => {
    await fc.assert(
      fc.property(voterSet, voterSet, someOf(0), someOf(0), (voters, next, both, alone) => {
        if (!isMajority(of(voters, next), both)) return
        for (const set of [voters, next])
          if (isMajority(of(set), alone))
            assert.ok(set.some((voter) => both.includes(voter) && alone.includes(voter)))
      }),
      { numRuns: 500 },
    )
  })
})

describe('The value that a majority has reached', () => {
  it('is the largest that every voter of some majority has at least', async () => {
    const reached = fc.array(fc.nat(9), { minLength: ids.length, maxLength: ids.length })
    await fc.assert(
      fc.property(voterSet, fc.option(voterSet), reached, (voters, next, values) => {
        const valueAt = (voter: PeerId) => values[ids.indexOf(voter)]
        const set = of(voters, next)
        const value = quorumValue(set, valueAt)
        const having = (least: number) => ids.filter((id) => valueAt(id) >= least)
        assert.ok(isMajority(set, having(value)))
        assert.ok(!isMajority(set, having(value + 1)))
      }),
    )
  })
})

describe('During a change of voters', () => {
  it('the voters of both sets vote, each once', () => {
    const joint = of([a, b, c], [b, c, d])
    assert.deepEqual(allVoters(joint), [a, b, c, d])
    assert.deepEqual(
      [a, d, e].map((peer) => isVoter(joint, peer)),
      [true, true, false],
    )
  })
})

describe('The preferred voter set', () => {
  const sound = { present: true, left: false, proved: true }
  const candidate = (
    id: PeerId,
    cluster = 'lake',
    changes: Partial<VoterCandidate> = {},
  ): VoterCandidate => ({
    id,
    cluster,
    ...sound,
    ...changes,
  })
  const gone = { present: false, proved: false }
  const left = { ...gone, left: true }
  const votersOf = (voters: readonly PeerId[], replicas: readonly VoterCandidate[], most = 5) =>
    betterVoters(of(voters), a, replicas, most)?.voters ?? null

  it('has three voters once three replicas are reliable, and five once five are', () => {
    assert.equal(votersOf([a], [candidate(a), candidate(b)]), null)
    assert.deepEqual(votersOf([a], [candidate(a), candidate(b), candidate(c)]), [a, b, c])
    assert.equal(
      votersOf(
        [a, b, c],
        [a, b, c, d].map((id) => candidate(id)),
      ),
      null,
    )
    assert.deepEqual(
      votersOf(
        [a, b, c],
        [a, b, c, d, e].map((id) => candidate(id)),
      ),
      [a, b, c, d, e],
    )
    assert.deepEqual(
      votersOf(
        [a],
        [a, b, c, d, e].map((id) => candidate(id)),
        3,
      ),
      [a, b, c],
    )
  })

  it('prefers replicas in clusters that have no voter yet', () => {
    const replicas = [candidate(a), candidate(b), candidate(c), candidate(d, 'meadow')]
    assert.deepEqual(votersOf([a], replicas), [a, d, b])
  })

  it('replaces a voter that disappeared, and says why', () => {
    const replicas = [candidate(a), candidate(b), candidate(c, 'lake', gone), candidate(d)]
    const better = betterVoters(of([a, b, c]), a, replicas, 3)
    assert.deepEqual(better?.voters, [a, b, d])
    assert.match(better?.reason ?? '', /disappeared \(2 of 3 were present\)/)
  })

  it('stays the same while voters are silent and no one can replace them', () => {
    const replicas = [candidate(a), candidate(b, 'lake', gone), candidate(c, 'lake', gone)]
    assert.equal(votersOf([a, b, c], replicas), null)
  })

  it('shrinks if voters announce that they leave', () => {
    assert.deepEqual(votersOf([a, b, c], [candidate(a), candidate(b, 'lake', left), candidate(c)]), [a])
    const five = [
      candidate(a),
      candidate(b, 'lake', left),
      candidate(c, 'lake', left),
      candidate(d),
      candidate(e),
    ]
    assert.deepEqual(votersOf([a, b, c, d, e], five), [a, d, e])
  })

  it('does not change during another change, or if the leader is not a voter', () => {
    const replicas = [a, b, c].map((id) => candidate(id))
    assert.equal(betterVoters(of([a], [a, b, c]), a, replicas, 5), null)
    assert.equal(betterVoters(of([b]), a, replicas, 5), null)
  })

  const swarm = fc
    .record({
      voters: fc.shuffledSubarray(ids.slice(1), { maxLength: 4 }),
      kinds: fc.array(fc.constantFrom(sound, { ...sound, proved: false }, gone, left), {
        minLength: ids.length,
        maxLength: ids.length,
      }),
      clusters: fc.array(fc.constantFrom('lake', 'meadow', 'shore'), {
        minLength: ids.length,
        maxLength: ids.length,
      }),
      most: fc.integer({ min: 1, max: 7 }),
    })
    .map(({ voters, kinds, clusters, most }) => ({
      // Sets as they occur in practice: one, three or five voters, including the leader at any position.
      voters: [...voters.slice(0, 1), a, ...voters.slice(1)].slice(0, [0, 1, 1, 3, 3, 5][voters.length + 1]),
      replicas: ids.map((id, i) => candidate(id, clusters[i], id === a ? sound : kinds[i])),
      most,
    }))
    .filter(({ voters }) => voters.includes(a))

  it('has an odd number of distinct voters, includes the leader, and adds only reliable replicas', async () => {
    await fc.assert(
      fc.property(swarm, ({ voters, replicas, most }) => {
        const better = votersOf(voters, replicas, most)
        if (better === null) return
        assert.equal(better.length % 2, 1)
        assert.equal(new Set(better).size, better.length)
        assert.ok(better.includes(a))
        for (const id of better)
          if (!voters.includes(id)) assert.ok(replicas.some((one) => one.id === id && one.proved))
        assert.ok(better.length <= Math.max(most, voters.length))
      }),
      { numRuns: 1_000 },
    )
  })

  it('only shrinks by voters that left', async () => {
    await fc.assert(
      fc.property(swarm, ({ voters, replicas, most }) => {
        const better = votersOf(voters, replicas, most)
        if (better === null || better.length >= voters.length) return
        const leaving = voters.filter((id) => replicas.some((one) => one.id === id && one.left)).length
        assert.ok(leaving > 0)
        // The largest odd number among those who stayed.
        assert.ok(better.length + 2 > voters.length - leaving)
      }),
      { numRuns: 1_000 },
    )
  })

  it('keeps every voter that is present, unless the set shrinks', async () => {
    await fc.assert(
      fc.property(swarm, ({ voters, replicas, most }) => {
        const better = votersOf(voters, replicas, most)
        if (better === null || better.length < voters.length) return
        const here = voters.filter((id) => replicas.some((one) => one.id === id && one.present))
        for (const id of here) assert.ok(better.includes(id), `${id} of ${voters} is not in ${better}`)
      }),
      { numRuns: 1_000 },
    )
  })

  it('does not change again when it is recomputed', async () => {
    await fc.assert(
      fc.property(swarm, ({ voters, replicas, most }) => {
        const better = votersOf(voters, replicas, most)
        if (better === null) return
        const then = betterVoters(of(better), a, replicas, most)
        assert.equal(then, null, `${voters} -> ${better} -> ${then?.voters} (${then?.reason})`)
      }),
      { numRuns: 1_000 },
    )
  })
})

describe('The fault tolerance of a voter set', () => {
  it('is described in words', () => {
    assert.equal(describeFaultTolerance(1), 'one voter: not fault-tolerant')
    assert.equal(describeFaultTolerance(2), '2 voters: not fault-tolerant')
    assert.equal(describeFaultTolerance(3), 'the run survives the loss of one voter')
    assert.equal(
      describeFaultTolerance(4),
      'the run survives the loss of one voter, the same as with one voter fewer',
    )
    assert.equal(describeFaultTolerance(5), 'the run survives the loss of 2 voters')
  })
})

describe('Five voters, one of which leaves,', () => {
  const voters = [...'abcde'].map(peerId)
  function remaining(silent: string): string | undefined {
    const all = voters.map((id) => ({
      id,
      cluster: 'lake',
      present: id !== 'e',
      left: id === 'e',
      proved: false,
      silent: silent.includes(id),
    }))
    return betterVoters({ voters, next: null, epoch: 0, index: 1 }, voters[0], all, 5)?.voters.join('')
  }

  it('shrink to three, preferring those that answer', () => assert.equal(remaining('bc'), 'adb'))

  it('stay five if no set of three would have a responsive majority', () =>
    assert.equal(remaining('bcd'), undefined))
})

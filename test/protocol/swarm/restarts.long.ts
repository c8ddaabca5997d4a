// Peers that die and come back: the leader, a worker or everyone, with and without their disks.
import assert from 'node:assert/strict'
import { quietNetwork } from '../../../src/lab/simulator/network.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { moments } from './moments.js'
import { appliedSince, outcomes, simulate } from './swarms.js'

const everyone = ['alice', 'bob', 'carol']
const finished = { alice: 'finished', bob: 'finished', carol: 'finished' }

/** Long enough for everyone to take part again after the first rounds. */
const short = { stop: { versions: 15 } }

/** A trio whose leader dies at `atMs` and is back after `forMs`. */
async function leaderRestart(atMs: number, forMs: number, changes: Record<string, unknown> = {}) {
  const swarm = await simulate({ changes }).startAll().run(atMs)
  swarm.crash('alice')
  await swarm.run(atMs + forMs)
  swarm.start('alice')
  return swarm
}

describe('A leader that is the only voter, dies and comes back', () => {
  it('continues from its log with every worker, whenever it died', async () => {
    // Every 23 ms over two rounds: between contribution, flush, outer step and the next assignment.
    for (const atMs of moments(900, 2_500, 23)) {
      const swarm = await (await leaderRestart(atMs, 300, short)).run(120_000)
      assert.deepEqual(outcomes(swarm), finished, `died at ${atMs} ms`)
      assert.deepEqual([...appliedSince(swarm, atMs + 300)].sort(), everyone, `died at ${atMs} ms`)
      assert.equal(swarm.of('run-finished')[0].versions, 15)
    }
  })

  it('starts a new term with a no-op, and its workers follow it there', async () => {
    const swarm = await (await leaderRestart(1_500, 300)).run(6_000)
    const terms = swarm.of('leader').map(({ term, reason }) => [term, reason])
    assert.deepEqual(terms, [
      [1, 'it founded the run; it was the only voter'],
      [2, 'there was no leader; it was the only voter'],
    ])
    for (const name of everyone) assert.equal(swarm.state(name).term, 2)
    const second = swarm.invariants.committed.find(({ term }) => term === 2)
    assert.equal(second?.kind, 'no-op')
  })

  it('does not mistake the time since its return for the duration of a round', async () => {
    // Contributions for rounds assigned before the crash arrive milliseconds after it.
    const swarm = await (await leaderRestart(1_850, 2_000)).run(120_000)
    const speeds = { alice: 10, bob: 1 / 0.15, carol: 4 }
    for (const { worker, speed } of swarm.of('applied'))
      assert.ok(speed <= 1.01 * speeds[worker as keyof typeof speeds], `${worker} at ${speed} steps/s`)
    for (const { worker, steps } of swarm.of('assigned'))
      assert.equal(steps, { alice: 10, bob: 6, carol: 4 }[worker], worker)
  })

  it('loses no round that its workers continued during its absence, however long that was', async () => {
    for (const absenceMs of [500, 5_000, 30_000, 120_000]) {
      const swarm = await (await leaderRestart(1_450, absenceMs)).run(400_000)
      assert.deepEqual(outcomes(swarm), finished)
      const lost = swarm.of('expired').filter(({ worker }) => worker !== 'alice')
      assert.deepEqual(lost, [], `away for ${absenceMs} ms`)
    }
  })

  it('offers its own contribution again if it was finished before', async () => {
    const swarm = simulate().startAll()
    await swarm.runUntil(() => recordOf(swarm, 'alice') !== undefined)
    const held = recordOf(swarm, 'alice')
    swarm.crash('alice')
    swarm.start('alice')
    await swarm.run(swarm.clock.now + 200)
    assert.ok(swarm.of('applied').some(({ assignment }) => assignment === held))
  })

  it('is followed by a worker that waited for its first assignment', async () => {
    const swarm = await (await leaderRestart(25, 100)).run(120_000)
    assert.deepEqual(outcomes(swarm), finished)
    assert.equal(appliedSince(swarm, 0).size, 3)
  })
})

describe('A run that is stopped and resumed', () => {
  it('continues with the same versions and finishes', async () => {
    const swarm = await simulate().startAll().run(6_000)
    for (const name of ['carol', 'bob', 'alice']) swarm.stop(name)
    await swarm.run(7_000)
    assert.deepEqual(outcomes(swarm), { alice: 'stopped', bob: 'stopped', carol: 'stopped' })
    const resumedAt = swarm.clock.now
    const before = committedVersions(swarm)
    await swarm.startAll().run(120_000)
    assert.deepEqual(outcomes(swarm), finished)
    const [end] = swarm.of('run-finished')
    assert.equal(end.versions, 24)
    assert.ok(before > 0 && end.at > resumedAt)
    // Entries not yet known to be committed are committed again: each is in the ledger once, whoever leads.
    assert.equal(committedVersions(swarm), 24)
  })

  it('is not affected by the exact time at which a peer was stopped', async () => {
    for (const name of everyone) {
      for (const atMs of moments(0, 2_500, 97)) {
        const swarm = await simulate({ changes: short }).startAll().run(atMs)
        swarm.stop(name)
        await swarm.run(atMs + 500)
        // The only voter hands over its vote, and may need two heartbeats to learn that a replica has caught up.
        if (name === 'alice') await swarm.runUntil(() => swarm.peer(name).outcome !== null, atMs + 1_500)
        assert.equal(swarm.peers.get(name)?.outcome, 'stopped')
        swarm.start(name)
        await swarm.run(120_000)
        assert.deepEqual(outcomes(swarm), finished, `${name} stopped at ${atMs} ms`)
        assert.ok(appliedSince(swarm, atMs).has(name), `${name} stopped at ${atMs} ms`)
      }
    }
  })

  it('is not ended again by the finish entry in its ledger', async () => {
    const swarm = await simulate({ changes: { stop: { versions: 6 } } })
      .startAll()
      .run(60_000)
    assert.deepEqual(outcomes(swarm), finished)
    swarm.stopAt({ versions: 12 })
    const resumedAt = swarm.clock.now
    await swarm.startAll().run(resumedAt + 60_000)
    assert.deepEqual(outcomes(swarm), finished)
    assert.equal(swarm.of('run-finished').at(-1)?.versions, 12)
    assert.equal(appliedSince(swarm, resumedAt).size, 3)
  })
})

describe('A worker that dies and comes back', () => {
  it('offers the contribution on its disk again, which is applied once', async () => {
    const swarm = simulate({
      network: { ...quietNetwork, betweenMs: 400 },
    })
    await swarm.startAll().runUntil(() => recordOf(swarm, 'carol') !== undefined)
    const held = recordOf(swarm, 'carol')
    swarm.crash('carol')
    await swarm.run(swarm.clock.now + 50)
    swarm.start('carol')
    await swarm.run(120_000)
    assert.equal(swarm.of('applied').filter(({ assignment }) => assignment === held).length, 1)
    assert.deepEqual(outcomes(swarm), finished)
  })

  it('starts its round again if there was none on its disk', async () => {
    const swarm = await simulate({ changes: { localSteps: 30 } })
      .startAll()
      .run(2_000)
    const open = openOf(swarm, 'carol')
    swarm.crash('carol')
    await swarm.run(2_500)
    swarm.start('carol')
    await swarm.run(120_000)
    assert.deepEqual(outcomes(swarm), finished)
    assert.deepEqual(swarm.of('expired'), [])
    assert.ok(swarm.of('applied').some(({ assignment }) => assignment === open))
  })

  it('joins as a new peer with the same name if it has lost its disk, and its round expires', async () => {
    const swarm = await simulate({ changes: { localSteps: 30 } })
      .startAll()
      .run(2_000)
    const open = openOf(swarm, 'carol')
    swarm.crash('carol')
    await swarm.run(2_500)
    swarm.wipe('carol')
    swarm.start('carol')
    await swarm.run(120_000)
    assert.deepEqual(outcomes(swarm), finished)
    const [expired] = swarm.of('expired')
    assert.deepEqual([expired.assignment, expired.reason], [open, 'another peer took its name'])
    assert.deepEqual(
      swarm.invariants.committed.flatMap((entry) => (entry.kind === 'admit' ? [entry.peer] : [])).slice(3),
      ["id-carol'"],
    )
    assert.ok(appliedSince(swarm, 2_500).has('carol'))
  })

  it('is evicted after twenty heartbeats of silence, and its data interval is assigned to another worker', async () => {
    const swarm = await simulate({ changes: { stop: { versions: 40 } } })
      .startAll()
      .run(2_000)
    swarm.crash('carol')
    await swarm.run(120_000)
    const [left] = swarm.of('left')
    assert.equal(left.name, 'carol')
    assert.ok(left.at > 11_000 && left.at < 14_000, `${left.at} ms`)
    assert.equal(swarm.of('expired').length, 1)
    assert.equal(swarm.of('run-finished')[0].versions, 40)
    assert.equal(swarm.peers.get('alice')?.outcome, 'finished')
  })

  it('is admitted again after an eviction', async () => {
    const swarm = await simulate({ changes: { stop: { versions: 80 } } })
      .startAll()
      .run(2_000)
    swarm.crash('carol')
    await swarm.run(15_000)
    swarm.start('carol')
    const backAt = swarm.clock.now
    await swarm.run(120_000)
    assert.deepEqual(outcomes(swarm), finished)
    assert.ok(appliedSince(swarm, backAt).has('carol'))
    const joined = swarm.of('joined').map(({ name }) => name)
    assert.deepEqual([joined.slice(0, 3).sort(), joined.slice(3)], [everyone, ['carol']])
  })

  it('learns of the end of the run if it comes back while the others are finishing', async () => {
    const swarm = simulate().startAll()
    await swarm.runUntil(() => swarm.state('alice').lead?.proposed.version === 23)
    swarm.crash('carol')
    await swarm.runUntil(() => swarm.state('alice').finishing !== null)
    swarm.start('carol')
    await swarm.run(swarm.clock.now + 9_000)
    assert.deepEqual(outcomes(swarm), finished)
  })
})

describe('A worker cut off from the others', () => {
  it('keeps its round if it is back before the round expires', async () => {
    const swarm = await simulate({ changes: { localSteps: 30 } })
      .startAll()
      .run(2_000)
    swarm.cut('carol')
    await swarm.run(8_000)
    swarm.mend('carol')
    await swarm.run(120_000)
    assert.deepEqual(outcomes(swarm), finished)
    assert.deepEqual(swarm.of('left'), [])
  })

  it('asks to rejoin after an eviction, and learns the verdict on its contribution', async () => {
    const forgotten: string[] = []
    const swarm = await simulate({
      changes: { stop: { versions: 80 } },
      trace: ({ peer, effects }) => {
        for (const effect of effects)
          if (peer === 'carol' && effect.type === 'forget-contribution')
            forgotten.push(`${effect.assignment} ${effect.outcome}`)
      },
    })
      .startAll()
      .run(2_000)
    const open = openOf(swarm, 'carol')
    swarm.cut('carol')
    await swarm.run(20_000)
    swarm.mend('carol')
    await swarm.run(120_000)
    assert.deepEqual(outcomes(swarm), finished)
    assert.ok(appliedSince(swarm, 20_000).has('carol'))
    assert.ok(forgotten.includes(`${open} expire`))
  })
})

/** The assignment whose contribution is on a peer's disk. */
const recordOf = (swarm: SimulatedSwarm, name: string) =>
  [...(swarm.peers.get(name)?.disk.contributions.keys() ?? [])].at(-1)

const openOf = (swarm: SimulatedSwarm, name: string) =>
  [...(swarm.state('alice').lead?.proposed.open?.values() ?? [])].find(
    ({ worker }) => worker === `id-${name}`,
  )?.id

const committedVersions = (swarm: SimulatedSwarm) =>
  swarm.invariants.committed.filter(({ kind }) => kind === 'apply').length

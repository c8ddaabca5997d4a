// Membership of a run: late joiners, rejected peers, workers that are not replicas, and validators.
import assert from 'node:assert/strict'
import { quietNetwork } from '../../../src/lab/simulator/network.js'
import type { TraceLine } from '../../../src/lab/simulator/options.js'
import { moments } from './moments.js'
import { appliedSince, equalDevices, outcomes, record, simulate, trio, votersOf } from './swarms.js'

describe('A late joiner', () => {
  it('trains within one round of joining, whenever it joins', async () => {
    for (const atMs of moments(2_000, 3_500, 50)) {
      const swarm = simulate({ changes: { startPeers: 2 } })
      swarm.start('alice')
      swarm.start('bob')
      await swarm.run(atMs)
      swarm.start('carol')
      await swarm.run(60_000)
      const assigned = swarm.of('assigned').find(({ worker }) => worker === 'carol')
      assert.ok(assigned !== undefined)
      assert.ok(assigned.at - atMs <= 1_100, `joined at ${atMs} ms, assigned after ${assigned.at - atMs} ms`)
      assert.ok(appliedSince(swarm, atMs).has('carol'))
    }
  })

  it('takes part in an open grace window instead of closing it', async () => {
    const swarm = simulate({ changes: { startPeers: 2, grace: 5 } })
    swarm.start('alice')
    swarm.start('bob')
    // Alice and Bob need 1.0 s and 0.9 s for the round, so Bob has opened the window.
    await swarm.runUntil(() => swarm.state('alice').lead?.rounds.window != null)
    swarm.start('carol')
    await swarm.run(10_000)
    const carol = swarm.of('assigned').find(({ worker }) => worker === 'carol')
    const same = swarm.of('assigned').filter(({ window }) => window === carol?.window)
    assert.deepEqual(same.map(({ worker }) => worker).sort(), ['alice', 'bob', 'carol'])
    assert.equal(new Set(same.map(({ version }) => version)).size, 1)
  })
})

describe('A swarm with fewer peers than startPeers', () => {
  it('begins with those present once the waiting time is over', async () => {
    const swarm = simulate()
    swarm.start('alice')
    swarm.start('bob')
    await swarm.run(29_000)
    assert.deepEqual(swarm.of('assigned'), [])
    await swarm.run(120_000)
    assert.deepEqual([...appliedSince(swarm, 0)].sort(), ['alice', 'bob'])
    assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished', carol: null })
  })
})

describe('A peer that may not join', () => {
  it('is turned away if its name is taken', async () => {
    const swarm = simulate({ devices: trio })
    await swarm.startAll().run(1_000)
    swarm.inject('carol', 'alice', {
      type: 'join',
      name: 'bob',
      cluster: 'meadow',
      role: 'replica',
      speed: null,
      holding: [],
      log: null,
      addresses: [],
      through: null,
    })
    await swarm.run(2_000)
    assert.equal(swarm.peers.get('carol')?.outcome, 'turned-away')
    assert.match(swarm.of('refused')[0].reason, /another peer in this run is already named 'bob'/)
  })

  it('is turned away if its cluster has no valid name', async () => {
    const swarm = simulate()
    await swarm.startAll().run(1_000)
    swarm.inject('carol', 'alice', {
      type: 'join',
      name: 'carol',
      cluster: 'dark forest',
      role: 'replica',
      speed: null,
      holding: [],
      log: null,
      addresses: [],
      through: null,
    })
    await swarm.run(2_000)
    assert.equal(swarm.peers.get('carol')?.outcome, 'turned-away')
    assert.match(
      swarm.of('refused')[0].reason,
      /this run has no cluster 'dark forest'; choose one of: lake, meadow/,
    )
  })

  it('gets the model and is told that the run is over if it joins after the end', async () => {
    const swarm = simulate({ changes: { startPeers: 2 } })
    swarm.start('alice')
    swarm.start('bob')
    await swarm.runUntil(() => swarm.state('alice').replica?.ledger.finished != null)
    // Bob's totals never arrive, so the leader is still waiting when Carol asks.
    swarm.crash('bob')
    swarm.start('carol')
    await swarm.run(swarm.clock.now + 5_000)
    const { version } = swarm.invariants.ledger
    assert.ok(swarm.of('digest').some((digest) => digest.peer === 'carol' && digest.version === version))
    assert.equal(swarm.invariants.ledger.members.get(swarm.peer('carol').id), undefined)
    await swarm.run(60_000)
    assert.equal(swarm.peers.get('carol')?.outcome, 'finished')
  })
})

describe('A member that is cut off as the run ends', () => {
  for (const [when, forMs] of [
    ['at once', 0],
    ['when the voters have left', 5_000],
  ] as const)
    it(`ends with the run even after ten seconds of silence, if it is back ${when}`, async () => {
      const swarm = simulate({
        devices: equalDevices(4),
        changes: { replicas: 3, stop: { versions: 4_000 } },
      })
      await swarm.startAll().run(12_000)
      const worker = [...swarm.peers.keys()].find((name) => !votersOf(swarm).includes(name)) ?? assert.fail()
      swarm.cut(worker)
      await swarm.run(swarm.clock.now + 9_500)
      swarm.stopAt({ versions: swarm.invariants.ledger.version + 1 })
      await swarm.runUntil(() => swarm.invariants.ledger.finished !== null)
      assert.equal(swarm.invariants.ledger.members.get(swarm.peer(worker).id)?.present, true)
      await swarm.run(swarm.clock.now + forMs)
      swarm.mend(worker)
      await swarm.run(swarm.clock.now + 5_000)
      const all = Object.values(outcomes(swarm))
      assert.deepEqual(all, ['finished', 'finished', 'finished', 'finished'])
    })
})

describe('A peer that leaves', () => {
  it('returns its round at once', async () => {
    const swarm = await simulate({ changes: { localSteps: 30 } })
      .startAll()
      .run(2_000)
    swarm.stop('carol')
    await swarm.run(2_100)
    const [left] = swarm.of('left')
    assert.deepEqual([left.name, left.reason], ['carol', 'stopped by its user'])
    await swarm.run(120_000)
    assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished', carol: 'stopped' })
  })

  it('does not leave the others waiting in a grace window that was open only for it', async () => {
    for (const atMs of moments(900, 2_400, 25)) {
      const swarm = await simulate({ changes: { grace: 600 } })
        .startAll()
        .run(atMs)
      swarm.stop('carol')
      await swarm.run(120_000)
      assert.equal(swarm.peers.get('alice')?.outcome, 'finished', `left at ${atMs} ms`)
      assert.ok(swarm.clock.now < 60_000, `left at ${atMs} ms, finished at ${swarm.clock.now} ms`)
    }
  })
})

describe('Workers that are not replicas', () => {
  const lossy = { ...quietNetwork, latencyMs: 2, betweenMs: 20, jitterMs: 30, loss: 0.2, duplication: 0.1 }

  it('finish even if a fifth of all gossip is lost, as assignments, verdicts and the end are sent again', async () => {
    for (const seed of [1, 2, 3, 4, 5]) {
      const swarm = await simulate({ network: lossy, seed, changes: { replicas: 1 } })
        .startAll()
        .run(600_000)
      assert.deepEqual(
        outcomes(swarm),
        { alice: 'finished', bob: 'finished', carol: 'finished' },
        `seed ${seed}`,
      )
      assert.equal(appliedSince(swarm, 0).size, 3)
      for (const name of ['bob', 'carol'])
        assert.deepEqual(
          swarm.of('digest').filter(({ peer, stateDigest }) => peer === name && stateDigest !== null),
          [],
          'holds theta alone',
        )
    }
  })

  it('fetch a version once, however many follow meanwhile', async () => {
    const lines: TraceLine[] = []
    const network = { ...quietNetwork, betweenMs: 900 }
    const swarm = await simulate({ network, trace: record(lines) })
      .startAll()
      .run(120_000)
    const fetches = lines
      .filter(({ peer }) => peer === 'carol')
      .flatMap(({ effects }) =>
        effects.flatMap((effect) => (effect.type === 'fetch-theta' ? [effect.version] : [])),
      )
    const assigned = swarm.of('assigned').filter(({ worker }) => worker === 'carol')
    assert.ok(fetches.length <= assigned.length, `${fetches.length} fetches for ${assigned.length} rounds`)
  })

  it('get a round from a newer version if theirs is no longer available', async () => {
    const swarm = await simulate({ changes: { replicas: 1 } })
      .startAll()
      .run(1_500)
    // The leader only has its latest version when it comes back, while Carol asks for an older one.
    swarm.crash('carol')
    swarm.crash('alice')
    swarm.start('alice')
    await swarm.run(3_000)
    swarm.start('carol')
    await swarm.run(120_000)
    assert.ok(appliedSince(swarm, 3_000).has('carol'))
    assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished', carol: 'finished' })
  })
})

describe('A validator that is not the leader', () => {
  it('measures the first version, those that are due and the final one, and the leader uses its losses in the summary', async () => {
    const swarm = await simulate({ changes: { validation: { by: 'carol', everyVersions: 6 }, replicas: 1 } })
      .startAll()
      .run(120_000)
    const by = swarm.of('validated')
    assert.deepEqual([...new Set(by.map(({ peer }) => peer))], ['carol'])
    assert.ok([6, 12, 18, 24].every((version) => by.some((report) => report.version === version)))
    const [end] = swarm.of('run-finished')
    assert.equal(end.loss, by.at(-1)?.loss)
    assert.equal(end.lossBefore, by[0].loss)
    assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished', carol: 'finished' })
  })

  it('is not waited for if it never joined', async () => {
    const swarm = simulate({ changes: { validation: { by: 'dora' } } }).startAll()
    await swarm.runUntil(() => swarm.state('alice').finishing !== null)
    const endsAt = swarm.clock.now
    await swarm.run(120_000)
    assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished', carol: 'finished' })
    assert.ok(swarm.clock.now - endsAt < 2_000)
    assert.equal(swarm.of('run-finished')[0].loss, null)
  })
})

describe('The stop rule', () => {
  for (const [stop, check] of [
    [{ versions: 7 }, { versions: 7 }],
    [{ steps: 100 }, {}],
    [{ tokens: 640 }, {}],
    [{ loss: 0.05 }, {}],
    [{ minutes: 0.2 }, {}],
  ] as const) {
    it(`ends the run at ${JSON.stringify(stop)}, and not a version later`, async () => {
      const swarm = await simulate({ changes: { stop } }).startAll().run(600_000)
      assert.deepEqual(outcomes(swarm), { alice: 'finished', bob: 'finished', carol: 'finished' })
      const [end] = swarm.of('run-finished')
      assert.equal(swarm.of('applied').length, end.versions)
      for (const [key, value] of Object.entries(check)) assert.equal(end[key as 'versions'], value)
      const before = swarm
        .of('applied')
        .slice(0, -1)
        .reduce((sum, { steps }) => sum + steps, 0)
      if ('steps' in stop) assert.ok(before < stop.steps && end.steps >= stop.steps)
      if ('tokens' in stop) assert.ok(before * 8 < stop.tokens && end.tokens >= stop.tokens)
      if ('loss' in stop) assert.ok(end.loss !== null && end.loss <= stop.loss)
      if ('minutes' in stop) assert.ok(end.seconds >= 12 && end.seconds < 15)
    })
  }

  it('is met exactly even if all contributions arrive at the same time', async () => {
    const swarm = simulate({ devices: equalDevices(8), changes: { startPeers: 8, stop: { versions: 13 } } })
    await swarm.startAll().run(60_000)
    assert.equal(swarm.of('run-finished')[0].versions, 13)
  })
})

describe('A swarm with more peers than replicas', () => {
  it('survives the loss of its voters one after the other, as another member replaces each', async () => {
    const swarm = simulate({ devices: equalDevices(6), changes: { stop: { versions: 100_000 } } }).startAll()
    await swarm.run(12_000)
    for (let losses = 0; losses < 3; losses++) {
      const voters = votersOf(swarm)
      assert.equal(voters.length, 3)
      const lost = voters[0]
      swarm.crash(lost)
      await swarm.run(swarm.clock.now + 25_000)
      const after = votersOf(swarm)
      assert.ok(after.length === 3 && !after.includes(lost), `${lost} is lost, and ${after.join()} vote`)
    }
    const before = swarm.invariants.ledger.version
    await swarm.run(swarm.clock.now + 5_000)
    assert.ok(swarm.invariants.ledger.version > before)
  })
})

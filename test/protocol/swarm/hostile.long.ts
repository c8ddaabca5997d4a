// Forged, stale or out-of-turn messages change nothing, and the reason for refusing them is reported.
import assert from 'node:assert/strict'
import { assignmentId, type Hash, hash, peerId } from '../../../src/base/ids.js'
import type { Entry } from '../../../src/protocol/core/ledger/entries.js'
import type { LeaderMessage, Manifest, Message } from '../../../src/protocol/core/messages.js'
import { outcomes, simulate } from './swarms.js'

const digest = hash('0'.repeat(64))
const finished = { alice: 'finished', bob: 'finished', carol: 'finished' }

function manifestOf(changes: Partial<Manifest>): Manifest {
  return {
    assignment: assignmentId(1),
    base: 0,
    steps: 10,
    codec: 'fp32',
    payload: digest,
    bytes: 32,
    chunkBytes: 32,
    chunks: [digest],
    norm: 1,
    speed: 10,
    loss: 1,
    ...changes,
  }
}

/**
 * A run in which `from` sends `message` to `to` every 100 ms, and what `to` reported as refused from it. Only
 * Alice is a replica, as workers are expected to lie, but replicas are not.
 */
async function runWithForgedMessages(
  from: string,
  to: string,
  make: (swarm: ReturnType<typeof simulate>) => Message,
) {
  const swarm = await simulate({ changes: { replicas: 1 } })
    .startAll()
    .run(1_300)
  const before = swarm.of('applied').length
  for (let i = 0; i < 10; i++) {
    swarm.inject(from, to, make(swarm))
    await swarm.run(swarm.clock.now + 100)
  }
  const refused = swarm.of('refused').filter(({ peer }) => peer === to)
  await swarm.run(120_000)
  assert.ok(swarm.of('applied').length > before)
  assert.deepEqual(outcomes(swarm), finished)
  assert.equal(swarm.of('run-finished')[0].versions, 24)
  return { swarm, refused }
}

const openOf = (swarm: ReturnType<typeof simulate>, worker: string) =>
  [...(swarm.state('alice').lead?.proposed.open?.values() ?? [])].find(
    (assignment) => assignment.worker === worker,
  )

describe('A message that only a leader may send', () => {
  const fenced = { epoch: 0, term: 9 }
  const beat = { index: 999, version: 999, beat: 0, elapsedMs: 0, replicasAt: 0 }
  const finish: Entry = { kind: 'finish', index: 999, term: 9, reason: 'because', ok: false }
  const evict: Entry = {
    kind: 'evict',
    index: 999,
    term: 9,
    peer: peerId('id-carol'),
    left: true,
    reason: 'because',
  }
  const snapshot = { version: 7, stateDigest: digest }
  const forged: [string, LeaderMessage][] = [
    ['a heartbeat with a higher term', { type: 'heartbeat', ...fenced, ...beat }],
    ['a heartbeat with a later recovery generation', { type: 'heartbeat', ...fenced, ...beat, epoch: 3 }],
    ['a finish', { type: 'entries', ...fenced, entries: [finish] }],
    ['an eviction', { type: 'entries', ...fenced, entries: [evict] }],
    [
      'entries for its log',
      { type: 'append', ...fenced, prev: { index: 2, term: 1 }, entries: [], commit: 999 },
    ],
    [
      'a welcome',
      { type: 'welcome', ...fenced, replica: true, replicas: [], replicasAt: 0, revoked: [], snapshot },
    ],
    ['a refusal', { type: 'turned-away', ...fenced, reason: 'because' }],
    [
      'a verdict',
      { type: 'settled', ...fenced, assignment: assignmentId(1), outcome: 'refuse', version: null },
    ],
    ['a version', { type: 'version', ...fenced, version: 1, digest, stateDigest: digest }],
    ['a request to recover', { type: 'heal', ...fenced, version: 1, stateDigest: digest }],
    ['a request to take over', { type: 'take-over', ...fenced }],
  ]
  for (const [what, message] of forged) {
    it(`is refused from a worker, by workers and by the leader: ${what}`, async () => {
      for (const to of ['carol', 'alice']) {
        const { swarm, refused } = await runWithForgedMessages('bob', to, () => message)
        assert.equal(refused.length, 10)
        assert.ok(refused.every(({ reason }) => reason === 'it is not a voter'))
        assert.deepEqual(swarm.of('left'), [])
        assert.deepEqual(swarm.of('deposed'), [])
      }
    })
  }

  it("is refused from a worker that uses the current leader's term", async () => {
    const { refused } = await runWithForgedMessages('bob', 'carol', () => ({
      type: 'heartbeat',
      ...fenced,
      ...beat,
      term: 1,
    }))
    assert.equal(refused.length, 10)
    assert.ok(refused.every(({ reason }) => reason === 'it is not the leader'))
  })

  it('is refused once its term is over', async () => {
    const swarm = await simulate().startAll().run(1_500)
    swarm.crash('alice')
    swarm.start('alice')
    await swarm.run(4_000)
    swarm.inject('alice', 'carol', { type: 'entries', ...fenced, term: 1, entries: [{ ...finish, term: 1 }] })
    await swarm.run(4_010)
    assert.match(swarm.of('refused')[0].reason, /term 1 is over; term 2 has begun/)
    await swarm.run(120_000)
    assert.deepEqual(outcomes(swarm), finished)
  })
})

describe('An election', () => {
  const last = { index: 1e6, term: 1e6 }
  const ask: Message = { type: 'ask-vote', epoch: 0, term: 99, pre: false, transfer: true, last }
  const vote: Message = { type: 'vote', epoch: 0, term: 99, pre: false, granted: false, reason: '' }

  it('cannot be started, won or disturbed by peers that do not vote', async () => {
    for (const message of [ask, vote]) {
      const { swarm, refused } = await runWithForgedMessages('bob', 'alice', () => message)
      assert.equal(refused.length, 10)
      assert.ok(refused.every(({ from, reason }) => from === 'bob' && reason === 'it is not a voter'))
      assert.deepEqual([swarm.state('alice').term, swarm.of('deposed')], [1, []])
    }
  })

  it('cannot be forced by redirects, as the peer named has to answer for itself', async () => {
    const { swarm } = await runWithForgedMessages('bob', 'carol', () => ({
      type: 'redirect',
      epoch: 0,
      term: 99,
      leader: peerId('id-bob'),
      replicas: [],
    }))
    assert.equal(swarm.state('carol').term, 1)
  })
})

describe('A contribution', () => {
  it('is refused for an assignment that belongs to another worker', async () => {
    const { refused } = await runWithForgedMessages('bob', 'alice', (swarm) => ({
      type: 'offer',
      manifest: manifestOf({ assignment: openOf(swarm, 'id-carol')?.id ?? assignmentId(1) }),
    }))
    assert.ok(refused.length > 0)
    assert.ok(refused.every(({ from, what }) => from === 'bob' && what.startsWith('contribution')))
  })

  it('is refused for an assignment that never existed', async () => {
    const { refused } = await runWithForgedMessages('bob', 'alice', () => ({
      type: 'offer',
      manifest: manifestOf({ assignment: assignmentId(12345) }),
    }))
    assert.equal(refused[0].reason, 'a12345: there is no such open assignment')
  })

  it('is downloaded one payload at a time, however many are offered for its assignment', async () => {
    let count = 0
    const pulls: number[] = []
    const swarm = simulate({
      changes: { localSteps: 50 },
      trace: ({ peer, effects }) => {
        if (peer === 'alice') pulls.push(effects.filter(({ type }) => type === 'pull-contribution').length)
      },
    })
    await swarm.startAll().run(1_000)
    for (let i = 0; i < 500; i++) {
      const payload = String(count++).padStart(64, '0') as Hash
      const { id, base, steps } = openOf(swarm, 'id-bob') ?? assert.fail('bob has no round')
      swarm.inject('bob', 'alice', {
        type: 'offer',
        manifest: manifestOf({ assignment: id, base, steps, payload }),
      })
    }
    await swarm.run(1_005)
    assert.equal(
      pulls.reduce((sum, pull) => sum + pull, 0),
      1,
    )
    await swarm.run(120_000)
    assert.deepEqual(outcomes(swarm), finished)
  })
})

describe('A worker', () => {
  it("cannot give up another worker's round", async () => {
    const { swarm } = await runWithForgedMessages('bob', 'alice', (running) => ({
      type: 'give-up',
      assignment: openOf(running, 'id-carol')?.id ?? assignmentId(1),
      reason: 'because',
    }))
    assert.deepEqual(swarm.of('expired'), [])
  })

  it('cannot validate unless the run names it as the validator', async () => {
    const { swarm, refused } = await runWithForgedMessages('bob', 'alice', () => ({
      type: 'validated',
      version: 1e9,
      loss: 1e-9,
    }))
    assert.equal(refused.length, 10)
    assert.ok(
      refused.every(
        ({ what, reason }) => what === 'validation' && reason === 'a replica is the validator of this run',
      ),
    )
    assert.ok(swarm.of('run-finished')[0].loss !== 1e-9)
  })

  it('cannot report the loss of a version that does not exist, even as the validator', async () => {
    const swarm = simulate({ changes: { validation: { by: 'bob' }, stop: { loss: 1e-6, versions: 24 } } })
    await swarm.startAll().run(1_300)
    swarm.inject('bob', 'alice', { type: 'validated', version: 1_000, loss: 1e-9 })
    await swarm.run(120_000)
    assert.match(swarm.of('refused')[0].reason, /version 1000 does not exist yet/)
    assert.equal(swarm.of('run-finished')[0].versions, 24)
  })

  it('has its pulses and final statistics ignored unless it is a member', async () => {
    const stranger = simulate()
    stranger.start('alice')
    await stranger.run(500)
    stranger.inject('carol', 'alice', {
      type: 'pulse',
      epoch: 0,
      term: 1,
      beat: 0,
      index: 0,
      held: { version: 0, stateDigest: digest },
      phase: 'idle',
      assignments: [],
      step: 0,
    })
    stranger.inject('carol', 'alice', {
      type: 'farewell',
      utilisation: 1,
      emulated: 0,
      bytesSent: {},
      interClusterBytes: 0,
    })
    await stranger.run(600)
    const lead = stranger.state('alice').lead
    assert.deepEqual([...(lead?.heardAt?.keys() ?? [])], ['id-alice'])
    assert.equal(lead?.ending.finalStats.size, 0)
  })

  it('loses no round by joining repeatedly', async () => {
    const join: Message = {
      type: 'join',
      name: 'bob',
      cluster: 'lake',
      role: 'replica',
      speed: 7,
      holding: [],
      log: null,
      addresses: [],
      through: null,
    }
    const { swarm } = await runWithForgedMessages('bob', 'alice', () => join)
    assert.deepEqual(swarm.of('expired'), [])
    assert.equal(swarm.of('joined').length, 3)
  })
})

describe('A flipped bit in the memory', () => {
  const withThreeVoters = () => {
    const swarm = simulate({ changes: { stop: { versions: 60 } } }).startAll()
    return swarm.runUntil(() => swarm.state('alice').replica?.ledger.configuration.voters.length === 3)
  }
  const last = (swarm: ReturnType<typeof simulate>, name: string) =>
    swarm.of('digest').findLast(({ peer }) => peer === name)?.stateDigest

  it("of a voter is found by comparing digests, and the voter recovers from the leader's snapshot", async () => {
    const swarm = await withThreeVoters()
    swarm.corrupt('carol')
    await swarm.run(120_000)
    const wrong = swarm.of('refused').filter(({ what }) => what === 'own outer state')
    assert.deepEqual(
      wrong.map(({ peer }) => peer),
      ['carol'],
    )
    assert.match(wrong[0].reason, /version \d+ has digest \w{12} here, but \w{12} on most voters; recovering/)
    assert.equal(last(swarm, 'carol'), last(swarm, 'alice'))
    assert.deepEqual(outcomes(swarm), finished)
  })

  it('of a voter is repaired even if the voter later falls back to a snapshot with that bit', async () => {
    const changes = { stop: { versions: 90 }, checkpoints: { everyVersions: 1 } }
    const swarm = simulate({ changes }).startAll()
    await swarm.runUntil(() => swarm.state('alice').replica?.ledger.configuration.voters.length === 3)
    const { disk } = swarm.peer('carol')
    swarm.corrupt('carol')
    const digestOf = (version: number) =>
      swarm.of('digest').find((one) => one.peer === 'alice' && one.version === version)?.stateDigest
    const isWrong = (at: number) => {
      const kept = disk.snapshots.at(at)
      return kept !== undefined && kept.stateDigest !== digestOf(kept.ledger.version)
    }
    await swarm.runUntil(() => isWrong(-2) && !isWrong(-1))
    swarm.crash('carol')
    disk.damageNewestSnapshot()
    assert.ok(isWrong(-1))
    await swarm.run(swarm.clock.now + 5_000)
    disk.slowness = 300
    swarm.start('carol')
    await swarm.run(swarm.clock.now + 3_000)
    disk.slowness = 1
    await swarm.run(180_000)
    assert.equal(last(swarm, 'carol'), last(swarm, 'alice'))
    assert.deepEqual(outcomes(swarm), finished)
  })

  it('of the leader makes it step down and recover like any other replica, and the run continues', async () => {
    const swarm = await withThreeVoters()
    swarm.corrupt('alice')
    await swarm.run(120_000)
    const [deposed] = swarm.of('deposed')
    assert.equal(deposed.peer, 'alice')
    assert.match(
      deposed.reason,
      /version \d+ differs from that of the majority \((bob and carol|carol and bob)\)/,
    )
    assert.notEqual(swarm.of('run-finished').at(-1)?.peer, 'alice')
    assert.equal(last(swarm, 'alice'), last(swarm, 'bob'))
    assert.deepEqual(outcomes(swarm), finished)
  })
})

// Rounds assigned in advance: workers continue without a leader, and no work is lost or done twice.
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import type { TraceLine } from '../../../src/lab/simulator/options.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import type { EffectOf } from '../../../src/protocol/core/events.js'
import { applyEntry } from '../../../src/protocol/core/ledger/apply-entry.js'
import { emptyLedger } from '../../../src/protocol/core/ledger/ledger.js'
import { record, simulate } from './swarms.js'

const changes = { stop: { versions: 120 } }
/** Enough time for three voters. */
const settledMs = 15_000

const trainings = (lines: readonly TraceLine[], peer: string): EffectOf<'train'>[] =>
  lines
    .filter((line) => line.peer === peer)
    .flatMap(({ effects }) => effects.filter((effect) => effect.type === 'train'))

function assertNoDataLost(swarm: SimulatedSwarm): void {
  const { shards: length } = swarm.options.run.data
  const empty = emptyLedger(
    Array.from({ length }, () => 1_000),
    peerId('id-alice'),
  )
  swarm.invariants.work.checkIntervals(swarm.invariants.committed.reduce(applyEntry, empty))
}

/** Leaves Alice without a majority for a while. */
async function leaderless(roundsAhead: number) {
  const swarm = simulate({ changes: { ...changes, roundsAhead } })
  await swarm.startAll().run(settledMs)
  await swarm.runUntil(() => swarm.state('alice').worker.now.phase === 'training')
  for (const name of ['bob', 'carol']) swarm.crash(name)
  const aloneFrom = swarm.clock.now
  await swarm.run(aloneFrom + 20_000)
  const finished = swarm.of('contributed').filter(({ at, peer }) => peer === 'alice' && at > aloneFrom)
  for (const name of ['bob', 'carol']) swarm.start(name)
  const backAt = swarm.clock.now
  await swarm.run(backAt + 200_000)
  assertNoDataLost(swarm)
  return { swarm, finished: finished.map(({ assignment }) => assignment) }
}

describe('A worker whose leader is gone', () => {
  let threeAhead: Awaited<ReturnType<typeof leaderless>>
  before(async () => {
    threeAhead = await leaderless(3)
  })

  it('finishes its current round and waits if it has no rounds in advance', async () => {
    assert.equal((await leaderless(0)).finished.length, 1)
  })

  for (const ahead of [1, 3]) {
    it(`continues for ${ahead} more round(s), as many as were assigned in advance, and no further`, async () => {
      const { finished } = ahead === 3 ? threeAhead : await leaderless(ahead)
      assert.equal(finished.length, 1 + ahead)
    })
  }

  it('has all its work applied once a leader is back', () => {
    const { swarm, finished } = threeAhead
    const applied = swarm.invariants.committed.flatMap((entry) =>
      entry.kind === 'apply' ? [entry.assignment] : [],
    )
    for (const assignment of finished)
      assert.equal(applied.filter((id) => id === assignment).length, 1, `${assignment} was applied`)
    assert.equal(swarm.of('run-finished').at(-1)?.versions, 120)
  })
})

describe('A round that continues another', () => {
  it("starts from a version minus the worker's own contributions that this version lacks", async () => {
    const lines: TraceLine[] = []
    const swarm = simulate({ changes: { ...changes, roundsAhead: 2 }, trace: record(lines) })
    await swarm.startAll().run(settledMs)
    const madeBy = new Map(
      swarm.invariants.committed.flatMap((entry) =>
        entry.kind === 'apply' ? [[entry.assignment, entry.version]] : [],
      ),
    )
    for (const peer of ['alice', 'bob', 'carol']) {
      const rounds = trainings(lines, peer)
      assert.ok(
        rounds.some(({ without }) => without.length > 0),
        `${peer} went on before a verdict`,
      )
      for (const [i, { base, without }] of rounds.entries()) {
        const own = rounds.slice(0, i).map(({ assignment }) => assignment.id)
        const lacking = own.filter((id) => (madeBy.get(id) ?? Number.POSITIVE_INFINITY) > base)
        assert.deepEqual([...without].sort(), lacking.sort())
      }
    }
  })

  it('counts its staleness from the version it started from', async () => {
    const swarm = simulate({ changes: { ...changes, roundsAhead: 1 } })
    await swarm.startAll().run(settledMs)
    assert.ok(swarm.invariants.committed.some((entry) => entry.kind === 'apply' && entry.staleness > 0))
    for (const entry of swarm.invariants.committed)
      if (entry.kind === 'apply') assert.ok(entry.staleness >= 0 && entry.staleness < entry.version)
  })

  it('keeps workers busy, as they train while waiting for verdicts', async () => {
    const share = async (roundsAhead: number) => {
      const swarm = simulate({
        changes: { ...changes, roundsAhead, stop: { versions: 60 } },
        network: {
          latencyMs: 200,
          betweenMs: 400,
          jitterMs: 0,
          loss: 0,
          duplication: 0,
          bytesPerSecond: 1e9,
        },
      })
      await swarm.startAll().run(300_000)
      const end = swarm.of('run-finished')[0]?.at ?? assert.fail('the run ended')
      return swarm.of('run-finished')[0].steps / end
    }
    const [ahead, waiting] = [await share(1), await share(0)]
    assert.ok(ahead > 1.2 * waiting, `${ahead} steps per ms against ${waiting}`)
  })
})

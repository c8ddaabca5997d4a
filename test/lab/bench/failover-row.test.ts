// The cost of losing a leader, computed from generated events; and the conditions for killing the next one.
import assert from 'node:assert/strict'
import { assignmentId, hash, peerId } from '../../../src/base/ids.js'
import { LeaderKills } from '../../../src/lab/bench/failover-kills.js'
import {
  failoverRowSchema,
  failoverRows,
  failoverSummary,
  failoverSummarySchema,
} from '../../../src/lab/bench/failover-row.js'
import type { EventRecord, Report } from '../../../src/protocol/core/reports.js'

const START_MS = Date.UTC(2026, 0, 1)
const at = (ms: number, peer: string, report: Report): EventRecord => ({
  time: new Date(START_MS + ms).toISOString(),
  peer,
  ...report,
})
const leads = (ms: number, peer: string, term: number) =>
  at(ms, peer, { type: 'leader', term, leader: peer, id: peerId(peer), reason: 'chosen' })
const applied = (ms: number, version: number, peer = 'a') =>
  at(ms, peer, {
    type: 'applied',
    version,
    term: 1,
    index: version,
    worker: 'b',
    assignment: assignmentId(version),
    staleness: 0,
    steps: 1,
    loss: 1,
    speed: 1,
  })
const contributed = (ms: number, number: number, peer: string) =>
  at(ms, peer, {
    type: 'contributed',
    assignment: assignmentId(number),
    bytes: 4,
    codec: 'fp32',
    norm: 1,
    loss: 1,
  })
const step = (ms: number, peer: string, took: number) =>
  at(ms, peer, {
    type: 'step-loss',
    assignment: assignmentId(1),
    version: 0,
    step: 1,
    steps: 2,
    loss: 1,
    ms: took,
  })
const digest = (ms: number, version: number, text: string) =>
  at(ms, 'b', { type: 'digest', version, digest: hash(text), stateDigest: null })
const voters = (names: readonly string[]) =>
  at(0, 'a', { type: 'voters', voters: names, next: null, reason: 'they have proved themselves' })

const kill = { atMs: START_MS + 10_000, peer: 'a', term: 1, calmSinceMs: START_MS + 6_000 }

/**
 * A version appears every second. a dies at 10 s, and b becomes
 * leader at 10.4 s and applies the next version at 12.5 s.
 */
const records: readonly EventRecord[] = [
  voters(['a', 'b', 'c']),
  leads(0, 'a', 1),
  ...[1, 2, 3, 4, 5, 6, 7, 8, 9].map((second) => applied(1000 * second, second)),
  ...Array.from({ length: 20 }, (_, n) => step(500 * n, 'b', 500)),
  ...Array.from({ length: 20 }, (_, n) => step(500 * n, 'c', 500)),
  contributed(9_500, 10, 'b'),
  leads(10_400, 'b', 2),
  // A version that the dead leader had already applied is reported again, which is not a new version.
  applied(10_450, 9, 'b'),
  step(11_250, 'b', 1250),
  applied(12_500, 10, 'b'),
]

describe('A row of bench failover', () => {
  it('contains the times from the kill to the next leader and to the next new version', () => {
    const [row] = failoverRows(records, [kill])
    assert.equal(row.killed, 'a')
    assert.deepEqual([row.electedMs, row.nextVersionMs], [400, 2500])
    failoverRowSchema.parse(row)
  })

  it('subtracts the usual time between versions while all peers are alive', () => {
    // Versions 7, 8 and 9 appeared between 6 s and 10 s.
    const [{ beyondMs }] = failoverRows(records, [kill])
    assert.equal(Math.round(beyondMs), Math.round(2500 - 4000 / 3))
  })

  it('contains how much less than usual the others trained', () => {
    // Usually they train all the time, except for the last half of
    // four seconds. Then b trained half the time, and c not at all.
    const [{ trainingLost }] = failoverRows(records, [kill])
    assert.ok(Math.abs(trainingLost - (0.75 - 0.125)) < 0.001, String(trainingLost))
  })

  it('assigns lost contributions and versions with different results to the nearest kill', () => {
    const more = [
      ...records,
      contributed(13_000, 11, 'b'),
      contributed(14_000, 12, 'b'),
      digest(11_000, 4, 'one'),
      digest(11_500, 4, 'two'),
    ]
    const later = { ...kill, atMs: kill.atMs + 60_000, peer: 'b', term: 2 }
    const after = [leads(71_000, 'c', 3), applied(72_000, 11, 'c')]
    const rows = failoverRows([...more, ...after], [kill, later])
    assert.deepEqual(
      rows.map(({ contributionsLost, unequalDigests }) => [contributionsLost, unequalDigests]),
      [
        // a12 is b's newest contribution and may still be pending.
        [0, 1],
        [0, 0],
      ],
    )
    const without = [...more, ...after].filter((record) => record.type !== 'applied' || record.version !== 11)
    assert.equal(failoverRows([...without, applied(72_000, 13, 'c')], [kill, later])[0].contributionsLost, 1)
  })

  const lossesWith = (...more: EventRecord[]) => failoverSummary([...records, ...more], [], []).losses

  it("counts a refused contribution, even if it is its worker's newest", () => {
    const refusal = at(13_100, 'b', {
      type: 'refused',
      what: 'contribution',
      from: 'c',
      reason: 'a11: too large',
      assignment: 'a11',
    })
    assert.deepEqual(lossesWith(contributed(13_000, 11, 'c'), refusal), ['a11 of c was refused: too large'])
  })

  it('credits a version that no leader logged to only one contribution, which was pending then', () => {
    const made = [
      contributed(13_000, 11, 'b'),
      contributed(13_100, 12, 'c'),
      contributed(15_000, 13, 'b'),
      contributed(15_100, 14, 'c'),
    ]
    assert.deepEqual(lossesWith(...made, digest(13_200, 11, 'one')), ['a12 of c has no verdict in the log'])
    for (const ms of [12_900, 15_200]) assert.equal(lossesWith(...made, digest(ms, 11, 'one')).length, 2)
  })

  it('is omitted if the run stopped before the recovery', () => {
    assert.deepEqual(failoverRows(records.slice(0, -1), [kill]), [])
  })

  it('is summarised with medians and worst cases', () => {
    const summary = failoverSummary(records, [kill], failoverRows(records, [kill]))
    const { kills, voters: count, medianMs, worstMs, lost, unequal, brokenPromises } = summary
    assert.deepEqual([kills, count, medianMs, worstMs, lost, unequal], [1, 3, 2500, 2500, 0, 0])
    assert.deepEqual(brokenPromises, [])
    failoverSummarySchema.parse(summary)
  })
})

describe('The kills of bench failover', () => {
  it('wait for all voters, and then for a new leader, a new version, and training by the killed peer', () => {
    const log: string[] = []
    const waiting: (() => void)[] = []
    let nowMs = 0
    const kills = new LeaderKills({
      kills: 2,
      voters: 3,
      kill: (peer) => log.push(`kill ${peer}`),
      restart: (peer) => log.push(`restart ${peer}`),
      progressed: (done) => log.push(`done ${done}`),
      later: (_, run) => void waiting.push(run),
      now: () => START_MS + nowMs,
    })
    const run = () => waiting.shift()?.()
    for (const record of [leads(0, 'a', 1), applied(1, 20)]) kills.heard(record)
    assert.equal(waiting.length, 0)
    kills.heard(voters(['a', 'b', 'c']))
    nowMs = 10_000
    run()
    run()
    assert.deepEqual(log, ['done 0', 'kill a', 'restart a'])
    // A version that appears before the new leader still belongs to the dead one.
    for (const record of [applied(10_010, 21), step(13_000, 'a', 1), leads(13_000, 'b', 2)])
      kills.heard(record)
    assert.equal(waiting.length, 0)
    kills.heard(applied(14_000, 22, 'b'))
    assert.equal(waiting.length, 1)
    nowMs = 20_000
    run()
    assert.deepEqual(log.slice(3), ['done 1', 'kill b'])
    assert.deepEqual(
      kills.done.map(({ peer, term }) => [peer, term]),
      [
        ['a', 1],
        ['b', 2],
      ],
    )
  })
})

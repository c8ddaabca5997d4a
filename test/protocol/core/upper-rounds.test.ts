// A cluster as a worker of the upper swarm: what its leader merges from there, and what it reports.
import assert from 'node:assert/strict'
import { assignmentId, type Generation } from '../../../src/base/ids.js'
import type { Entry, EntryBody, MergeEntry, UpperRound } from '../../../src/protocol/core/ledger/entries.js'
import { digestOf, elected, founder, ledgerOf, manifestOf } from './driven.js'
import { apply, assign, round as assignment } from './joined.js'

const first = ledgerOf([founder]).index + 1
const round: UpperRound = { id: assignmentId(90), base: 5, steps: 1 }
const next: UpperRound = { ...round, id: assignmentId(95), base: 6 }
const report = manifestOf({ ...assignment, ...round })
const verdict = { assignment: round.id, outcome: 'apply' } as const

const merge: MergeEntry = {
  kind: 'merge',
  round,
  payload: null,
  sent: null,
  afresh: false,
  version: 0,
}
const recovered = (generation: Generation): EntryBody => {
  return { kind: 'configure', voters: [founder], next: null, epoch: generation, reason: 'recovered by force' }
}

/** The only voter of a cluster with this log, once it leads. */
function leader(bodies: readonly EntryBody[], generation: Generation = 0) {
  const log = bodies.map((body, i): Entry => ({ ...body, index: first + i, term: 1 }))
  const changes = { hierarchy: { contributions: 1 } }
  return elected([founder], { log, hard: { term: 1, vote: null, epoch: generation }, changes })
}

type Led = ReturnType<typeof leader>

const merges = (driven: Led) =>
  driven.entries().flatMap((entry) => {
    if (entry.kind !== 'merge') return []
    const { payload, sent, afresh } = entry
    return [{ payload, sent, afresh }]
  })

/** The upper swarm has applied the cluster's report and assigns another round, whose theta has arrived. */
const offered = (driven: Led, digest = digestOf(6)) =>
  driven
    .clear()
    .event({ type: 'payload-held', payload: digest })
    .event({ type: 'upper-round', round: next, digest, verdict })

describe('A cluster that is assigned its next round in the upper swarm', () => {
  const reported = [merge, { kind: 'report', manifest: report } as const]

  it('fetches the payload of its last report, which is subtracted from its progress', () => {
    const driven = offered(leader(reported))
    assert.deepEqual(
      driven.of('hold-payload').map(({ payload }) => payload),
      [report.payload],
    )
    driven.timer('heartbeat')
    const sent = { payload: report.payload, codec: report.codec }
    assert.deepEqual(merges(driven), [{ payload: digestOf(6), sent, afresh: false }])
  })

  it('starts over after a forced recovery, as the report may be lost and its verdict unknown', () => {
    const driven = offered(leader([...reported, recovered(1)], 1))
    assert.deepEqual(driven.of('hold-payload'), [])
    assert.deepEqual(merges(driven), [{ payload: digestOf(6), sent: null, afresh: true }])
  })

  it('starts over only once, and then continues as usual', () => {
    const driven = offered(leader([...reported, recovered(1)], 1)).clear()
    const later = { ...next, id: assignmentId(99), base: 7 }
    const digest = digestOf(7)
    driven.event({ type: 'payload-held', payload: digest })
    driven.event({ type: 'upper-round', round: later, digest, verdict: null })
    assert.deepEqual(merges(driven), [{ payload: digest, sent: null, afresh: false }])
  })

  it('starts over with its current round if that is still open in the upper swarm', () => {
    const driven = leader([merge, recovered(1)], 1)
    const digest = digestOf(5)
    driven.event({ type: 'payload-held', payload: digest })
    driven.event({ type: 'upper-round', round, digest, verdict: null })
    assert.deepEqual(merges(driven), [{ payload: digest, sent: null, afresh: true }])
  })

  it('reports nothing after a forced recovery until it has started over', () => {
    const id = assignmentId(first + 1)
    const given = assign({ ...assignment, id, worker: founder }, first + 1)
    const applied = apply(first + 2, id)
    for (const [log, generation, reporting] of [
      [[merge, given, applied], 0, round.id],
      [[merge, given, applied, recovered(1)], 1, null],
    ] as const) {
      const driven = leader(log, generation).timer('heartbeat')
      assert.equal(driven.lead.upper.reporting, reporting)
    }
  })
})

// A replica follows the leader's log (Raft, section 5.3): it only accepts entries that continue its own log,
// with their payloads.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { assignmentId, type PeerId } from '../../../src/base/ids.js'
import type { Assignment, Entry, EntryBody } from '../../../src/protocol/core/ledger/entries.js'
import { lastPoint } from '../../../src/protocol/core/ledger/log.js'
import type { Appended } from '../../../src/protocol/core/messages.js'
import {
  type Driven,
  digestOf,
  founder,
  ledgerOf,
  manifestOf,
  other,
  payloadOf,
  third,
  voter,
} from './driven.js'
import { gossiped } from './joined.js'

const three = [founder, other, third]
const start = ledgerOf(three).index

const validate = (index: number, term = 2, loss = 1): Entry => {
  return { kind: 'validate', version: 0, loss, index, term }
}
const body = (index: number, kind: 'assign' | 'apply'): EntryBody => {
  const id = assignmentId(index - (kind === 'apply' ? 1 : 0))
  const round: Assignment = {
    id,
    worker: founder,
    after: null,
    base: 0,
    baseDigest: digestOf(0),
    shard: 0,
    position: 0,
    steps: 10,
    deadlineMs: 60_000,
  }
  if (kind === 'assign') return { kind, assignment: round, speed: null, fastest: null, window: 1 }
  const applied = { assignment: id, worker: founder, payload: payloadOf(id), version: 1, staleness: 0 }
  return { kind, codec: 'fp32', ...applied, weight: 1, steps: 10, speed: 10, loss: 1 }
}
const entry = (index: number, kind: 'assign' | 'apply', term = 2): Entry => ({
  ...body(index, kind),
  index,
  term,
})

/** Delivers an `append` message from the leader to the replica. */
function append(
  driven: Driven,
  entries: readonly Entry[],
  { prev = { index: start, term: 1 }, commit = 0, term = 2, from = founder as PeerId } = {},
): Driven {
  return driven.from(from, { type: 'append', epoch: 0, term, prev, entries, commit })
}

const answers = (driven: Driven, to = founder): [boolean, number][] =>
  driven.sent(to, 'appended').map(({ ok, index }: Appended) => [ok, index])

describe('Entries from the leader', () => {
  it('are accepted if they continue the log, and acknowledged once they are durable (5.3)', () => {
    const driven = voter(other, three)
    driven.completesAtOnce = false
    append(driven, [validate(start + 1), validate(start + 2)])
    assert.deepEqual(answers(driven), [])
    driven.flush()
    assert.deepEqual(answers(driven), [[true, start + 2]])
    assert.deepEqual(lastPoint(driven.replica), { index: start + 2, term: 2 })
  })

  it('are rejected if the previous entry is missing, and the leader is told where to start', () => {
    const driven = append(voter(other, three), [validate(start + 5)], { prev: { index: start + 4, term: 2 } })
    assert.deepEqual(answers(driven), [[false, start]])
    assert.deepEqual(driven.entries(), [])
  })

  it('are rejected if the previous entry is from another term', () => {
    const driven = append(voter(other, three), [validate(start + 1, 2)]).clear()
    append(driven, [validate(start + 2, 3)], { prev: { index: start + 1, term: 3 }, term: 3 })
    assert.deepEqual(answers(driven), [[false, start]])
    assert.deepEqual(driven.entries(), [])
  })

  it('that are already present are acknowledged but not written again', () => {
    const driven = append(voter(other, three), [validate(start + 1), validate(start + 2)]).clear()
    append(driven, [validate(start + 1), validate(start + 2)])
    append(driven, [validate(start + 1)])
    assert.deepEqual(driven.entries(), [])
    assert.deepEqual(answers(driven), [
      [true, start + 2],
      [true, start + 1],
    ])
    assert.deepEqual(
      lastPoint(driven.replica),
      { index: start + 2, term: 2 },
      'a late copy does not truncate the log',
    )
  })

  it('replace uncommitted entries left by another leader (5.3)', () => {
    const driven = append(voter(other, three), [validate(start + 1), validate(start + 2)])
    const noop: Entry = { kind: 'no-op', leader: third, reason: '', elapsedMs: 0, index: start + 1, term: 3 }
    append(driven.clear(), [noop], { term: 3, from: third })
    assert.deepEqual(driven.replica.log, [noop])
    assert.deepEqual(driven.entries(), [noop])
    assert.deepEqual(answers(driven, third), [[true, start + 1]])
  })

  it('make the replica discard its log and rejoin if they contradict a committed entry', () => {
    const driven = append(voter(other, three), [validate(start + 1)], { commit: start + 1 })
    append(driven.clear(), [validate(start + 1, 3)], { term: 3, from: third })
    assert.equal(driven.state.replica, null)
    const [{ what, reason }] = driven.refused()
    assert.equal(what, 'own ledger')
    assert.match(
      reason,
      /entry \d+ is committed here, and the leader has another; joining the run again from scratch/,
    )
  })

  it('from an earlier term are rejected, and the sender is told of the later one (5.1)', () => {
    const driven = append(voter(other, three, { hard: { term: 5, vote: null, epoch: 0 } }), [
      validate(start + 1),
    ])
    assert.deepEqual(driven.entries(), [])
    const [{ term, ok }] = driven.sent(founder, 'appended')
    assert.deepEqual([term, ok], [5, false])
    assert.match(driven.refused()[0].reason, /term 2 is over; term 5 has begun/)
  })

  it('put their configuration into force at once, and undo it when they are replaced (section 6)', () => {
    const driven = voter(other, three)
    const configure: Entry = {
      kind: 'configure',
      voters: three,
      next: [other],
      epoch: 0,
      reason: '',
      index: start + 1,
      term: 2,
    }
    append(driven, [configure])
    assert.deepEqual(driven.replica.configuration.next, [other])
    append(driven, [validate(start + 1, 3)], { term: 3, from: third })
    assert.deepEqual(driven.replica.configuration.next, null)
  })
})

describe('Entries that name a payload', () => {
  const round = [entry(start + 1, 'assign'), entry(start + 2, 'apply'), validate(start + 3)]

  it('are acknowledged only once the payload is durable, without delaying earlier entries', () => {
    const driven = voter(other, three)
    driven.completesAtOnce = false
    append(driven, round).flush()
    assert.deepEqual(answers(driven), [[true, start + 1]])
    const [wanted] = driven.of('hold-payload')
    assert.equal(wanted.payload, payloadOf(assignmentId(start + 1)))
    assert.deepEqual(wanted.donors, [founder, third])
    driven.clear().event({ type: 'payload-held', payload: wanted.payload })
    assert.deepEqual(answers(driven), [])
    driven.flush()
    assert.deepEqual(answers(driven), [[true, start + 3]])
  })

  it('do not wait if the payload arrived first', () => {
    const driven = voter(other, three)
    driven.completesAtOnce = false
    gossiped(driven, assignmentId(start + 1))
    append(driven, round).flush()
    assert.deepEqual([driven.of('hold-payload'), answers(driven)], [[], [[true, start + 3]]])
  })

  it('stop waiting when the payload arrives with its contribution', () => {
    const driven = voter(other, three)
    driven.completesAtOnce = false
    append(driven, round)
    const { assignment } = body(start + 1, 'assign') as { assignment: Assignment }
    driven.event({ type: 'contribution', from: founder, manifest: manifestOf(assignment), problem: null })
    driven.flush()
    assert.deepEqual(answers(driven).at(-1), [true, start + 3])
  })

  it('request the payload once, however many entries follow meanwhile', () => {
    const driven = voter(other, three)
    driven.completesAtOnce = false
    append(driven, round)
    append(driven, [validate(start + 4)], { prev: { index: start + 3, term: 2 } })
    assert.equal(driven.of('hold-payload').length, 1)
    driven.event({ type: 'payload-held', payload: payloadOf(assignmentId(start + 1)) }).flush()
    assert.deepEqual(answers(driven).at(-1), [true, start + 4])
  })

  it('replace the entries of an earlier leader once the payload has arrived', () => {
    const driven = voter(other, three)
    driven.completesAtOnce = false
    append(driven, [round[0], validate(start + 2), validate(start + 3)]).flush()
    append(driven, [entry(start + 2, 'apply', 3)], {
      prev: { index: start + 1, term: 2 },
      term: 3,
      from: third,
    })
    driven.event({ type: 'payload-held', payload: payloadOf(assignmentId(start + 1)) }).flush()
    assert.deepEqual(lastPoint(driven.replica), { index: start + 2, term: 3 })
    assert.deepEqual(answers(driven, third).at(-1), [true, start + 2])
  })

  it('request the payload again if it could not be fetched', () => {
    const driven = voter(other, three)
    driven.completesAtOnce = false
    append(driven, round)
    const payload = payloadOf(assignmentId(start + 1))
    driven.event({ type: 'payload-failed', payload, reason: 'no reachable peer has it' }).clear()
    append(driven, [], { prev: { index: start + 3, term: 2 } })
    assert.deepEqual(answers(driven), [[false, start + 1]])
    append(driven, round)
    assert.equal(driven.of('hold-payload').length, 1)
  })

  it('are discarded if the leader changes while they wait', () => {
    const driven = voter(other, three)
    driven.completesAtOnce = false
    append(driven, round).flush()
    append(driven, [validate(start + 2, 3)], {
      prev: { index: start + 1, term: 2 },
      term: 3,
      from: third,
    }).flush()
    driven
      .clear()
      .event({ type: 'payload-held', payload: payloadOf(assignmentId(start + 1)) })
      .flush()
    assert.deepEqual([driven.entries(), driven.outbox], [[], []])
    assert.deepEqual(lastPoint(driven.replica), { index: start + 2, term: 3 })
  })
})

describe('The committed part of a log', () => {
  it('is what the leader has committed and this log is known to share with it', () => {
    const driven = append(voter(other, three), [validate(start + 1), validate(start + 2)], {
      commit: start + 1,
    })
    assert.equal(driven.replica.ledger.index, start + 1)
    append(driven, [], { prev: { index: start + 2, term: 2 }, commit: start + 9 })
    assert.equal(driven.replica.ledger.index, start + 2)
  })

  it('excludes entries of an earlier leader until the new one confirms that it shares them', () => {
    const driven = append(voter(other, three), [validate(start + 1)])
    driven.from(third, {
      type: 'heartbeat',
      epoch: 0,
      term: 3,
      index: start + 1,
      version: 0,
      beat: 0,
      elapsedMs: 0,
      replicasAt: 0,
    })
    assert.equal(driven.replica.ledger.index, start, 'entry and index alone prove nothing')
    append(driven, [], { prev: { index: start + 1, term: 2 }, commit: start + 1, term: 3, from: third })
    assert.equal(driven.replica.ledger.index, start + 1)
  })

  it('covers only the snapshot after a restart, as the disk may hold uncommitted entries', () => {
    const driven = voter(other, three, { log: [validate(start + 1, 1)] })
    assert.equal(driven.replica.ledger.index, start)
    append(driven, [], { prev: { index: start + 1, term: 1 }, commit: start + 1 })
    assert.equal(driven.replica.ledger.index, start + 1)
  })

  it("only grows, and the log matches some leader's, whatever messages arrive late, twice or never", async () => {
    // Three leaders in a row. Each has the entries committed by the one before, and others of its own.
    const logs = [2, 3, 4].map((term) => {
      const shared = [2, 3]
        .filter((earlier) => earlier < term)
        .map((earlier, i) => validate(start + 1 + i, earlier))
      const own = Array.from({ length: 4 }, (_, i) => validate(start + 1 + shared.length + i, term, term))
      return [...shared, ...own]
    })
    const message = fc.record({
      leader: fc.nat(2),
      from: fc.nat(4),
      count: fc.nat(4),
      committed: fc.nat(1),
      payload: fc.boolean(),
    })
    await fc.assert(
      fc.property(fc.array(message, { maxLength: 30 }), (messages) => {
        const driven = voter(other, three)
        for (const { leader, from, count, committed } of messages) {
          const log = logs[leader]
          const prev = from === 0 ? { index: start, term: 1 } : log[from - 1]
          // A leader has committed everything it shares with the next one, or one entry less.
          const commit = start + Math.max(0, leader + 1 - committed)
          const before = driven.replica.ledger.index
          append(driven, log.slice(from, from + count), {
            prev: { index: prev.index, term: prev.term },
            commit,
            term: leader + 2,
            from: three[leader === 1 ? 2 : 0],
          })
          const { replica } = driven
          assert.ok(replica.ledger.index >= before)
          const here = replica.log.map(({ index, term }) => `${term}.${index}`)
          assert.ok(
            logs.some((one) => here.every((text, i) => text === `${one[i].term}.${one[i].index}`)),
            here.join(' '),
          )
          for (const { index, term } of replica.log.slice(0, replica.ledger.index - start))
            assert.equal(
              term,
              logs[2][index - start - 1].term,
              "everything committed is in the last leader's log",
            )
        }
      }),
    )
  })
})

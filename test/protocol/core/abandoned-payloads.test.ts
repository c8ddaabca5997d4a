// Tests that a replica deletes the payloads of entries that it held back or replaced.

import assert from 'node:assert/strict'
import { assignmentId } from '../../../src/base/ids.js'
import type { Entry } from '../../../src/protocol/core/ledger/entries.js'
import { founder, payloadOf, third } from './driven.js'
import { append, apply, heartbeat, member, start } from './joined.js'

describe('The payload of an entry that is queued behind a missing payload', () => {
  it('is kept while the entry waits, and deleted when a new term discards the entry', () => {
    const driven = member(true)
    driven.completesAtOnce = false
    const payload = payloadOf(assignmentId(start + 2))
    append(driven, [apply(start + 1), apply(start + 2)]).event({ type: 'payload-held', payload })
    assert.deepEqual(driven.of('drop-payloads'), [])
    driven.from(third, heartbeat({ term: 2 }))
    assert.deepEqual(driven.of('drop-payloads'), [{ type: 'drop-payloads', payloads: [payload] }])
  })

  it('is dropped if too many entries are queued before it', () => {
    const driven = member(true)
    driven.completesAtOnce = false
    const indexes = Array.from({ length: 30 }, (_, i) => start + 1 + i)
    append(
      driven,
      indexes.map((index) => apply(index)),
    )
    const payloads = indexes.map((index) => payloadOf(assignmentId(index)))
    for (const payload of payloads.slice(1)) driven.event({ type: 'payload-held', payload })
    append(
      driven,
      indexes.map((index) => apply(index)),
    )
    assert.deepEqual(driven.state.replica?.payloads, payloads.slice(1, 8))
  })
})

describe('A replica deletes the payload', () => {
  const payload = payloadOf(assignmentId(start + 1))
  const prev = { index: start, term: 1 }
  const appended = (term: number, entry: Entry) =>
    ({ type: 'append', epoch: 0, term, prev, entries: [entry], commit: 0 }) as const

  it('that arrives after its entry was discarded', () => {
    const driven = member(true)
    driven.completesAtOnce = false
    driven.from(founder, appended(1, apply(start + 1))).from(third, heartbeat({ term: 2 }))
    assert.deepEqual(driven.event({ type: 'payload-held', payload }).state.replica?.payloads, [])
  })

  it('of a replaced entry, but only once the replacement is durable', () => {
    const driven = member(true)
    driven.completesAtOnce = false
    driven.from(founder, appended(1, apply(start + 1))).event({ type: 'payload-held', payload })
    const point = { index: start + 1, term: 2 }
    driven.from(third, appended(2, { kind: 'no-op', leader: third, reason: '', elapsedMs: 0, ...point }))
    assert.deepEqual(driven.event({ type: 'persisted', ...point, term: 1 }).state.replica?.payloads, [
      payload,
    ])
    assert.deepEqual(driven.event({ type: 'persisted', ...point }).state.replica?.payloads, [])
  })
})

// Payloads of entries that a replica held back and never accepted.
import assert from 'node:assert/strict'
import { assignmentId } from '../../src/base/ids.js'
import { payloadOf, third } from './driven.js'
import { append, apply, heartbeat, member, start } from './joined.js'

describe('The payload of an entry that waits behind another', () => {
  it('is kept while the entry waits, and deleted when a new term discards the entry', () => {
    const driven = member(true)
    driven.prompt = false
    const payload = payloadOf(assignmentId(start + 2))
    append(driven, [apply(start + 1), apply(start + 2)]).event({ type: 'payload-held', payload })
    assert.deepEqual(driven.of('drop-payloads'), [])
    driven.from(third, heartbeat({ term: 2 }))
    assert.deepEqual(driven.of('drop-payloads'), [{ type: 'drop-payloads', payloads: [payload] }])
  })

  it('is not kept if many others wait before it', () => {
    const driven = member(true)
    driven.prompt = false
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

// Contributions travel by gossip only to replicas that can use them.
import assert from 'node:assert/strict'
import { assignmentId } from '../../../src/base/ids.js'
import { Driven, founder, other, payloadOf, setupOf } from './driven.js'
import { apply, asReplica, fenced, installed, start, welcome } from './joined.js'

/** The number of clusters whose contributions a peer gets. */
function subscriptions(driven: Driven): number {
  const count = (type: 'subscribe' | 'unsubscribe') =>
    driven.of(type).filter(({ topic }) => topic.kind === 'gradients').length
  return count('subscribe') - count('unsubscribe')
}

const promoted = () => new Driven(setupOf(other)).start(founder).from(founder, welcome(asReplica))

describe('A replica gets no contributions by gossip', () => {
  it('until it has its first snapshot', () => {
    const driven = promoted()
    assert.equal(subscriptions(driven), 0)
    assert.equal(subscriptions(driven.event(installed)), 2)
  })

  it('while it fetches another snapshot to catch up', () => {
    const snapshot = { ...asReplica.snapshot, version: 50 }
    const driven = promoted()
      .event(installed)
      .from(founder, welcome({ replica: true, snapshot }))
    assert.equal(subscriptions(driven), 0)
    assert.equal(subscriptions(driven.event(installed)), 2)
  })

  it('while it has more than 16 earlier ones to fetch', () => {
    const entries = Array.from({ length: 17 }, (_, i) => apply(start + 1 + i, undefined, 1 + i))
    const driven = promoted().event(installed)
    driven.completesAtOnce = false
    driven.from(founder, { type: 'append', ...fenced, prev: { index: start, term: 1 }, entries, commit: 0 })
    assert.equal(subscriptions(driven), 0)
    driven.event({ type: 'payload-held', payload: payloadOf(assignmentId(start + 1)) })
    assert.equal(subscriptions(driven), 2)
  })

  it('once it has become a plain worker', () => {
    assert.equal(subscriptions(promoted().event(installed).from(founder, welcome())), 0)
  })
})

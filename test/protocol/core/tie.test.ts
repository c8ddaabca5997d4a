// Tests that a run does not wait forever if two voters disagree about the outer state and no other can break the tie.
import assert from 'node:assert/strict'
import { type PeerId, peerId } from '../../../src/base/ids.js'
import { heartbeatMs, silenceMs, steadyMs, unresponsiveMs } from '../../../src/protocol/core/deadlines.js'
import { acknowledge, type Driven, digestOf, elected, founder, join, other, pulse, third } from './driven.js'

const three = [founder, other, third]
const [right, wrong] = [digestOf(0), digestOf(99)]
const spare = peerId('id-spare')
const differing = { held: { version: 0, stateDigest: wrong } }

function disputed(voters = three, learners: readonly PeerId[] = []): Driven {
  const driven = elected(voters, { learners })
  return driven.from(other, pulse(driven, other, differing)).clear()
}

/**
 * Advances the clock while `other` keeps reporting a different digest, and calls `meanwhile` after each of its pulses.
 */
function keepDisagreeing(driven: Driven, ms: number, meanwhile: () => void): void {
  for (let passed = 0; passed < ms; passed += heartbeatMs) {
    acknowledge(driven.advanceTime(heartbeatMs, [other], differing), other)
    meanwhile()
  }
}

const wasOfferedSnapshot = (driven: Driven, peer: PeerId) =>
  driven.sent(peer, 'welcome').some(({ snapshot }) => snapshot !== null)
const replyWithoutDigest = (driven: Driven, peer: PeerId) =>
  driven.from(peer, { type: 'digest-of', epoch: 0, term: 2, version: 0, stateDigest: null })

describe('A leader whose state differs from that of one voter', () => {
  it('replaces a deciding voter that is gone, and assigns no rounds until the new one has answered', () => {
    const driven = disputed(three, [spare])
    keepDisagreeing(driven, silenceMs - heartbeatMs, () => join(driven, spare))
    assert.ok(!wasOfferedSnapshot(driven, spare), 'the voter may still return')
    keepDisagreeing(driven, heartbeatMs, () => join(driven, spare))
    assert.ok(wasOfferedSnapshot(driven, spare))
    assert.ok(!driven.kinds().includes('assign'))
    keepDisagreeing(driven, steadyMs + unresponsiveMs, () =>
      acknowledge(driven, spare).from(spare, pulse(driven, spare)),
    )
    assert.deepEqual(driven.replica.configuration.voters, [founder, other, spare])
    assert.equal(driven.sent(other, 'heal')[0].stateDigest, right)
  })

  it('is still overruled by a deciding voter that returns late', () => {
    const driven = disputed()
    keepDisagreeing(driven, 2 * silenceMs, () => {})
    assert.ok(!driven.kinds().includes('assign'))
    driven.from(third, { type: 'digest-of', epoch: 0, term: 2, version: 0, stateDigest: wrong })
    assert.equal(driven.state.lead, null)
  })

  it('offers a snapshot to a deciding voter that has no state, even if the dispute keeps recurring', () => {
    const driven = replyWithoutDigest(disputed(), third)
    const ask = () => join(replyWithoutDigest(driven, third), third)
    keepDisagreeing(driven, unresponsiveMs - heartbeatMs, ask)
    assert.ok(!wasOfferedSnapshot(driven, third))
    keepDisagreeing(driven, heartbeatMs, ask)
    assert.ok(wasOfferedSnapshot(driven, third))
  })

  it('abandons the inquiry if one voter does not know the version and another is gone', () => {
    const [fourth, gone] = [peerId('id-fourth'), peerId('id-gone')]
    const driven = replyWithoutDigest(disputed([...three, fourth, gone]), third)
    const later = { held: { version: 1, stateDigest: wrong } }
    driven
      .from(fourth, pulse(driven, fourth, differing))
      .advanceTime(silenceMs, [other, third, fourth], later)
    assert.equal(driven.lead.inquiry, null)
  })
})

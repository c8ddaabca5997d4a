// The ledger of a run whose members keep changing.
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import { maxFormerMembers } from '../../../src/protocol/core/leading/membership/forgetting.js'
import { memberList, memberOf, mostSteps, withMember } from '../../../src/protocol/core/ledger/ledger.js'
import { Driven, founder, heldAfter, join, ledgerOf, setupOf } from './driven.js'

const former = (i: number) => peerId(`id-former-${i}`)
const once = { invitation: peerId('id-once'), by: former(2), limits: { uses: 1 } }
const special = [{ steps: 90 }, { revokedAlone: 'faulty' }, {}, { through: once }, { evictedAt: 2 }]

/** A leader whose stored ledger has five former members too many. */
function crowded(): Driven {
  let ledger = ledgerOf([founder])
  const gone = { ...memberOf(ledger, founder), present: false, left: true, replica: false }
  for (let i = 0; i < maxFormerMembers + 5; i++)
    ledger = withMember(ledger, { ...gone, id: former(i), ...special[i] })
  const driven = new Driven(setupOf(founder, { replicas: 1 }, heldAfter(ledger))).start()
  join(driven, peerId('id-new'))
  return driven
}

describe('The records of former members', () => {
  it('do not grow beyond their limit as members come and go', () => {
    const driven = crowded()
    for (let i = 0; i < 30; i++) {
      join(driven, peerId(`id-tab-${i}`))
      assert.equal(memberList(driven.replica.ledger.members, 'absent').length, maxFormerMembers)
      driven
        .from(peerId(`id-tab-${i}`), { type: 'leave', reason: 'closed' })
        .advanceTime(500, [peerId('id-new')])
    }
  })

  it('are deleted oldest first, except those that the count of steps or a revocation needs', () => {
    const driven = crowded()
    const forgotten = driven.entries().flatMap((entry) => (entry.kind === 'forget' ? entry.peer : []))
    assert.deepEqual(forgotten, [3, 5, 6, 7, 8].map(former))
    assert.equal(mostSteps(driven.replica.ledger), 90)
  })

  it("leave a ticket's use with a forgotten member, which can return", () => {
    const driven = crowded()
    for (const peer of [peerId('id-thief'), former(3)]) join(driven, peer, { through: once })
    assert.match(driven.sent(peerId('id-thief'), 'turned-away')[0].reason, /used up/)
    assert.equal(driven.sent(former(3), 'welcome').length, 1)
  })
})

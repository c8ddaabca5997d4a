// Who gets a ticket's uses, and which members may say so.
import assert from 'node:assert/strict'
import { type PeerId, peerId } from '../../../src/base/ids.js'
import { TicketChecks } from '../../../src/peer/runtime/ticket-checks.js'
import { inheritedFrom } from '../../../src/peer/stages/succession.js'
import { leaseMs } from '../../../src/protocol/core/deadlines.js'
import { applyEntry } from '../../../src/protocol/core/ledger/apply-entry.js'
import { ledgerFromJson, ledgerToJson } from '../../../src/protocol/core/ledger/stored.js'
import { type Applicant, type Roster, ticketProblem } from '../../../src/protocol/core/ledger/tickets.js'
import {
  acknowledge,
  type Driven,
  elected,
  founder,
  join,
  leading,
  other,
  third,
  voter,
} from '../../protocol/core/driven.js'
import { coreOf } from './members.js'

const three = [founder, other, third]
const unlimited = { invitation: peerId('id-any'), by: founder }
const once = { invitation: peerId('id-once'), by: founder, limits: { uses: 1 } }
const [first, second] = ['first', 'second'].map((name) => ({
  id: peerId(`id-${name}`),
  through: once,
  signers: [],
}))
const guest = { ...second, through: unlimited }

/** Its clock advances whenever it waits. */
function checksOf(driven: Driven): TicketChecks {
  const later = (ms: number, run: () => void) => {
    const timer = setImmediate(() => {
      driven.at += ms
      run()
    })
    return () => clearImmediate(timer)
  }
  return Object.assign(new TicketChecks({ now: () => driven.at, later }), { core: coreOf(driven) })
}

const show = (checks: TicketChecks, applicant: Applicant, isVisit = false, candidates: PeerId[] = []) =>
  checks.check({ applicant, isVisit, candidates, ask: () => new Promise(() => {}) })

describe("A ticket's last use", () => {
  it('goes to one of two machines that race for it, as often as that one asks', async () => {
    const driven = elected(three).clear()
    const verdicts = Promise.all([first, second, first].map((one) => show(checksOf(driven), one)))
    acknowledge(driven, other)
    assert.deepEqual(await verdicts, ['confirmed', 'used-up', 'confirmed'])
    assert.deepEqual(driven.kinds(), ['redeem'])
  })

  it('is neither granted nor denied before it is committed', async () => {
    const checks = checksOf(elected(three))
    assert.deepEqual(await Promise.all([show(checks, first), show(checks, second)]), [
      'unconfirmed',
      'unconfirmed',
    ])
  })

  it('is not taken by a visit', async () => {
    const checks = checksOf(leading())
    const verdicts = [
      await show(checks, second, true),
      await show(checks, first),
      await show(checks, second, true),
    ]
    assert.deepEqual(verdicts, ['confirmed', 'confirmed', 'used-up'])
  })

  it('stays taken in a snapshot and in the next stage', async () => {
    const driven = leading()
    await show(checksOf(driven), first)
    const next = inheritedFrom(ledgerFromJson(ledgerToJson(driven.replica.ledger)))
    assert.deepEqual([ticketProblem(next, first), ticketProblem(next, second)], [null, 'used-up'])
  })

  it("belongs to a stored run's member, and not to a machine that got a certificate there but was turned away", () => {
    const driven = leading()
    join(driven, first.id, { through: once })
    const invitedBy = (signer: Applicant) => ({
      id: third,
      through: { ...unlimited, by: signer.id },
      signers: [signer],
    })
    const problems = [first, invitedBy(first), second, invitedBy(second)].map((one) =>
      checksOf(driven).problem(one),
    )
    assert.deepEqual(problems, [null, null, 'used-up', 'used-up'])
  })
})

describe('The ticket of a revoked machine', () => {
  const [attic, friend, newcomer] = ['attic', 'friend', 'newcomer'].map((name) => ({
    id: peerId(`id-${name}`),
    through: unlimited,
    signers: [],
    showsTicket: true,
  }))
  const ownTicket = { invitation: peerId('id-own'), by: attic.id }
  const invited = { id: third, through: ownTicket, signers: [attic], showsTicket: true }

  /** The ledger once attic is revoked, and what the next two stages inherit of it. */
  function rosters(alone?: true): Roster[] {
    const driven = leading()
    for (const { id, through } of [attic, friend, invited]) join(driven, id, { through })
    const { ledger } = driven.replica
    const place = { index: ledger.index + 1, term: driven.state.term, epoch: driven.state.generation }
    const after = applyEntry(ledger, { ...place, kind: 'revoke', who: attic.id, reason: 'faulty', alone })
    return [after, inheritedFrom(after), inheritedFrom(inheritedFrom(after))]
  }

  it('admits only those who came with it before, or have a certificate', () => {
    for (const roster of [...rosters(), ...rosters(true)])
      assert.deepEqual(
        [attic, friend, newcomer, { ...newcomer, showsTicket: false }].map((one) =>
          ticketProblem(roster, one),
        ),
        ['revoked', null, 'closed', null],
      )
  })

  it('cannot be replaced by a faulty worker whose guests stay, with a ticket or certificate of its own', () => {
    const newKey = { ...newcomer, signers: [attic], showsTicket: false }
    for (const roster of rosters(true))
      assert.deepEqual(
        [invited, { ...invited, id: newcomer.id }, newKey].map((one) => ticketProblem(roster, one)),
        [null, 'revoked', 'revoked'],
      )
  })

  it('is closed in a later stage too, if the machine is revoked only there', () => {
    const driven = leading()
    join(driven, attic.id, { through: unlimited })
    const later = { ...inheritedFrom(driven.replica.ledger), revoked: { [attic.id]: 'stolen' } }
    assert.equal(ticketProblem(later, newcomer), 'closed')
  })
})

describe('A ticket without limits', () => {
  it('is not confirmed by a leader whose lease has expired, which may have missed a revocation', async () => {
    const driven = elected(three)
    assert.equal(await show(checksOf(driven), guest), 'confirmed')
    driven.at += leaseMs + 1
    assert.equal(await show(checksOf(driven), guest), 'unconfirmed')
  })

  it('is not confirmed by a follower that is alone or gets no answer', async () => {
    for (const candidates of [[], [founder]])
      assert.equal(await show(checksOf(voter(other, three)), guest, false, candidates), 'unconfirmed')
  })

  it('is confirmed by a founder that is still starting, unlike one with limits, but not once the run has begun', async () => {
    const checks = Object.assign(checksOf(voter(founder, three)), { hasFounded: true })
    assert.equal(await show(checks, guest), 'unconfirmed')
    checks.core = null
    assert.deepEqual([await show(checks, guest), await show(checks, first)], ['confirmed', 'unconfirmed'])
  })
})

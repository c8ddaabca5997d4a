// Admission to a run: who is let in, and what the others are told.

import assert from 'node:assert/strict'
import { type PeerId, runId } from '../../../src/base/ids.js'
import { keyPairOfIdentity } from '../../../src/network/admission/signatures.js'
import { invite } from '../../../src/peer/join/membership.js'
import { withTicketLimits } from '../../../src/peer/setup.js'
import { multicastWorks } from '../../network/multicast.js'
import { startPeer } from '../../network/peers.js'
import { closeAll } from '../../network/raw.js'
import {
  alone,
  coming,
  enter,
  founding,
  hello,
  joined,
  knock,
  lead,
  refusedWith,
  ticketOf,
} from './members.js'

const hour = 3_600_000

describe('Admission to a run', () => {
  afterEach(closeAll)

  it('is granted to the holder of a ticket, who becomes a member, and both can communicate', async () => {
    const host = await founding()
    const guest = await joined(host, host.genesis)
    await Promise.all([guest.heard('connected'), host.heard('connected')])
    assert.equal(guest.kept.length, 1)
    assert.equal(guest.kept[0].length, 1)
    host.mesh.send(guest.mesh.self, { type: 'leave', reason: 'x' })
    assert.equal((await guest.heard('message')).from, host.mesh.self)
    const { invitation, by } = host.membership.invitationOf(guest.mesh.self) ?? assert.fail('no passage')
    assert.equal(by, host.mesh.self)
    assert.deepEqual(guest.membership.invitationOf(guest.mesh.self), { invitation, by })
  })

  it('is granted between members by their certificates, without a ticket', async () => {
    const host = await founding()
    const [a, b] = [await joined(host, host.genesis), await joined(host, host.genesis)]
    await host.mesh.close()
    await a.mesh.dial(b.mesh.addresses()[0])
    await Promise.all([
      a.heard('connected', ({ peer }) => peer === b.mesh.self),
      b.heard('connected', ({ peer }) => peer === a.mesh.self),
    ])
    a.mesh.send(b.mesh.self, { type: 'leave', reason: 'x' })
    assert.equal((await b.heard('message')).from, a.mesh.self)
  })

  it('is granted again to a peer with certificates, even after its ticket has expired', async () => {
    const host = await founding()
    const guest = await joined(host, host.genesis)
    await guest.mesh.close()
    const again = await coming({ run: host.run, chain: guest.kept[0], key: guest.key })
    assert.equal((await knock(again, host)).accepted, true)
  })

  it("is granted by a member's ticket after the founder has left", async () => {
    const host = await founding()
    const member = await joined(host, host.genesis)
    await host.mesh.close()
    lead(member.membership)
    const guest = await joined(member, host.genesis)
    assert.equal(guest.kept[0].length, 2)
    assert.deepEqual(member.membership.invitationOf(guest.mesh.self)?.by, member.mesh.self)
  })

  it('gives a shorter chain to a member that has a longer one', async () => {
    const host = await founding()
    const member = await joined(host, host.genesis)
    const guest = await joined(member, host.genesis)
    assert.equal((await knock(guest, host)).accepted, true)
    assert.deepEqual([guest.kept[0].length, guest.kept.at(-1)?.length], [2, 1])
    assert.deepEqual(guest.membership.invitationOf(guest.mesh.self)?.by, member.mesh.self)
  })

  it('works with a restricted ticket, whose holder cannot admit others', async () => {
    const host = await founding()
    const key = keyPairOfIdentity(host.key)
    const invitation = await invite(host.run, key, [], null, { role: 'worker', invites: false })
    const guest = await coming({ run: host.run, invitation })
    assert.equal((await knock(guest, host)).accepted, true)
    enter(guest, host.genesis)
    assert.deepEqual(host.membership.invitationOf(guest.mesh.self)?.limits, {
      role: 'worker',
      invites: false,
    })
    assert.equal(await guest.membership.invite(null), null)
    // A peer that comes to it with someone else's ticket is admitted, but gets its certificates elsewhere.
    const other = await coming({ run: host.run, invitation: await ticketOf(host) })
    assert.equal((await knock(other, guest)).accepted, true)
    assert.equal(other.kept.length, 0)
  })

  it('does not let a mere worker train without a leader, as that would be in vain', async () => {
    const host = await founding()
    const invitation = await invite(host.run, keyPairOfIdentity(host.key), [], null, { role: 'worker' })
    const guest = await coming({ run: host.run, invitation })
    await knock(guest, host)
    enter(guest, host.genesis)
    const genesis = { ...host.genesis, run: { ...host.genesis.run, apart: 'train' } } as const
    const rules = [host, guest].map(
      ({ membership, mesh }) => withTicketLimits(genesis, membership.invitationOf(mesh.self)).run.apart,
    )
    assert.deepEqual(rules, ['train', 'wait'])
  })

  it("cannot be extended beyond a worker's role by a peer that is only a worker itself", async () => {
    const host = await founding()
    const invitation = await invite(host.run, keyPairOfIdentity(host.key), [], null, { role: 'worker' })
    const guest = await coming({ run: host.run, invitation })
    assert.equal((await knock(guest, host)).accepted, true)
    enter(guest, host.genesis)
    const second = await coming({ run: host.run, invitation: await guest.membership.invite(null) })
    assert.equal((await knock(second, host)).accepted, true)
    assert.deepEqual(host.membership.invitationOf(second.mesh.self)?.limits, { role: 'worker' })
    // A peer with more rights gets its certificates from others, so that it does not become a mere worker.
    const free = await coming({ run: host.run, invitation: await ticketOf(host) })
    assert.equal((await knock(free, guest)).accepted, true)
    assert.equal(free.kept.length, 0)
  })

  it('is refused without a ticket, with a reason that only that peer sees', async () => {
    const host = await founding()
    await refusedWith(await coming(), host, /only admits peers with a ticket, and this one has none/)
    const guest = await startPeer({ run: null })
    await guest.mesh.dial(host.mesh.addresses()[0])
    const answer = await guest.mesh.hello(host.mesh.self, hello)
    assert(!answer.accepted)
    assert.match(answer.reason, /only peers that have a ticket/)
    await guest.heard('disconnected')
    assert.equal(host.told.filter(({ what }) => what === 'connected').length, 0)
  })

  it('is refused with a ticket for a different run', async () => {
    const [host, other] = [await founding(), await founding()]
    const guest = await coming({ run: other.run, invitation: await ticketOf(other) })
    await refusedWith(guest, host, new RegExp(`does not belong to run ${other.run.slice(0, 12)}`))
    assert.deepEqual(
      host.told,
      [],
      'the member reports nothing, because there may be many runs on one network',
    )
  })

  it('is refused with a ticket for this run that an outsider has signed', async () => {
    const [host, stranger] = [await founding(), await coming()]
    const key = keyPairOfIdentity(stranger.key)
    const invitation = await invite(host.run, key, [], null)
    await refusedWith(await coming({ run: host.run, invitation }), host, /does not accept this ticket/)
  })

  it('is refused with a ticket whose key is missing', async () => {
    const host = await founding()
    const invitation = { ...(await ticketOf(host)), seed: new Uint8Array(32) }
    await refusedWith(await coming({ run: host.run, invitation }), host, /does not accept this ticket/)
  })

  it('is refused with an expired ticket, and the day is given', async () => {
    const host = await founding()
    const invitation = await ticketOf(host, Date.parse('2026-01-02T03:04:05Z'))
    const guest = await coming({ run: host.run, invitation })
    await refusedWith(guest, host, /^the ticket expired on 2026-01-02 03:04 UTC$/)
  })

  it('mentions the clocks if they differ', async () => {
    const host = await founding({ now: () => Date.parse('2026-01-02T06:00:00Z') })
    const invitation = await ticketOf(host, Date.parse('2026-01-02T03:00:00Z'))
    const now = () => Date.parse('2026-01-02T02:00:00Z')
    const guest = await coming({ run: host.run, invitation, now })
    await refusedWith(
      guest,
      host,
      /expired on .*its clock says .* 06:00 UTC and this machine's says .* difference of 4 h$/,
    )
  })

  it('tolerates clocks that differ by a few minutes', async () => {
    const host = await founding()
    const invitation = await ticketOf(host, Date.now() - 60_000)
    assert.equal((await knock(await coming({ run: host.run, invitation }), host)).accepted, true)
  })

  it('is refused with a revoked ticket, and peers that joined with it are disconnected', async () => {
    const host = await founding()
    const invitation = await ticketOf(host, Date.now() + hour)
    const guest = await coming({ run: host.run, invitation })
    await knock(guest, host)
    await host.heard('connected')
    const passage = host.membership.invitationOf(guest.mesh.self) ?? assert.fail('no passage')
    host.membership.revocations.add([{ who: passage.invitation }])
    host.mesh.reconsider()
    await host.heard('disconnected')
    await refusedWith(
      await coming({ run: host.run, invitation }),
      host,
      /or the member that signed it was revoked/,
    )
  })

  it('ends for a revoked peer, whose tickets become invalid', async () => {
    const host = await founding()
    const member = await joined(host, host.genesis)
    const invitation = await ticketOf(member)
    host.membership.revocations.add([{ who: member.mesh.self }])
    host.mesh.reconsider()
    await host.heard('disconnected', ({ peer }) => peer === member.mesh.self)
    await refusedWith(await coming({ run: host.run, invitation }), host, /was revoked/)
  })

  for (const isKnown of [true, false])
    it(`is ${isKnown ? '' : 'not '}in doubt if ${isKnown ? 'a remembered replica' : 'a stranger'} says that it was revoked`, async () => {
      const host = await founding()
      const member = await joined(host, host.genesis)
      await member.mesh.close()
      host.membership.revocations.add([{ who: member.mesh.self }])
      const again = await coming({ run: host.run, chain: member.kept[0], key: member.key })
      if (isKnown) again.membership.checks.contacts = [host.mesh.self]
      await refusedWith(again, host, /was revoked/)
      const senders = again.told.flatMap((told) => (told.what === 'revoked' ? [told.by] : []))
      assert.deepEqual(senders, isKnown ? [host.mesh.self] : [])
    })

  it('is not gained by being dialed, with a ticket that is used up', async () => {
    const host = await founding()
    lead(host.membership)
    const invitation = await host.membership.invite(null, { uses: 1 })
    assert.equal((await knock(await coming({ run: host.run, invitation }), host)).accepted, true)
    const late = await coming({ run: host.run, invitation })
    enter(late, host.genesis)
    await host.mesh.dial(late.mesh.addresses()[0])
    await late.heard('disconnected')
    assert(!host.told.some((told) => told.what === 'connected' && told.peer === late.mesh.self))
  })

  it('needs no leader for a known replica that still shows its ticket, but earns it no certificate', async () => {
    const host = await founding()
    const member = await joined(host, host.genesis)
    const replica = await coming({ run: host.run, invitation: await ticketOf(host) })
    await host.mesh.close()
    assert.equal((await knock(replica, member)).refusal, 'unconfirmed')
    member.membership.checks.contacts = [replica.mesh.self]
    assert.deepEqual([(await knock(replica, member)).accepted, replica.kept], [true, []])
  })

  it('is refused to a revoked member by a newcomer that has not met the leader yet', async () => {
    const host = await founding()
    const faulty = await joined(host, host.genesis)
    host.membership.revocations.add([{ who: faulty.mesh.self, alone: true }])
    const { membership, mesh } = await joined(host, host.genesis)
    const credential = faulty.membership.show(mesh.self) ?? assert.fail()
    const decision = await membership.judge(faulty.mesh.self, credential, alone)
    assert.equal('refusal' in decision && decision.refusal.kind, 'revoked')
  })

  it('cannot be requested again immediately after a refusal', async () => {
    const host = await founding()
    const guest = await coming({ run: host.run, invitation: await ticketOf(host, 0) })
    await refusedWith(guest, host, /expired/)
    await assert.rejects(knock(guest, host))
  })

  it('is postponed if a peer asks before the run exists', async () => {
    const host = await coming()
    const guest = await coming({ run: runId('c'.repeat(64)) })
    const answer = await knock(guest, host)
    assert(!answer.accepted && answer.later)
  })

  it('cannot be faked by an impostor that answers in place of a member', async () => {
    const host = await founding()
    const impostor = await coming()
    enter(impostor, { ...host.genesis, nonce: 'another' })
    const guest = await coming({ run: host.run, invitation: await ticketOf(host) })
    await refusedWith(guest, impostor, /does not belong to run/)
  })

  it('keeps two runs apart that find each other by mDNS', async function () {
    if (!(await multicastWorks())) this.skip()
    const hosts = [await founding({ mdns: true }), await founding({ mdns: true })]
    const guests = await Promise.all(
      hosts.map(async (host) => coming({ run: host.run, invitation: await ticketOf(host), mdns: true })),
    )
    // Each guest says hello to every peer that appears, as during a search for a run.
    const found = guests.map(
      (guest) =>
        new Promise<PeerId>((resolve) => {
          const greet = (peer: PeerId) =>
            void guest.mesh
              .hello(peer, hello)
              .then((answer) => answer.accepted && resolve(peer))
              .catch(() => {})
          guest.membership.search = { greet, lost: () => {} }
          for (const peer of guest.membership.arrivals) greet(peer)
        }),
    )
    assert.deepEqual(
      await Promise.all(found),
      hosts.map(({ mesh }) => mesh.self),
    )
    for (const [i, host] of hosts.entries())
      for (const told of host.told)
        if (told.what === 'connected') assert.equal(told.peer, guests[i].mesh.self)
  })
})

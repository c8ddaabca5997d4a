// Which tickets open which of a founder's runs.

import assert from 'node:assert/strict'
import { sha256 } from '../../../src/base/node/sha256.js'
import { type KeyPair, keyPairOfIdentity } from '../../../src/network/admission/signatures.js'
import { generateIdentity } from '../../../src/network/identity.js'
import { invite, Membership, type MembershipParts } from '../../../src/peer/join/membership.js'
import { asNextStage, isSignedByFounder } from '../../../src/peer/stages/succession.js'
import { usesLastVersion } from '../../../src/protocol/recipe/choices.js'
import { type Genesis, genesisText, runIdOf } from '../../../src/protocol/swarmfile/genesis.js'
import { compareStages, offerOf } from '../../../src/protocol/swarmfile/stages.js'
import {
  certify,
  GROUP,
  type Invitation,
  type Scope,
  scopeOf,
} from '../../../src/protocol/wire/certificates.js'
import { readTicket, writeTicket } from '../../../src/protocol/wire/ticket.js'
import { alone, genesisOf, lead } from '../join/members.js'

const nobody = () => ({ leader: null, leaderAddresses: [] })
const newKey = async () => keyPairOfIdentity(await generateIdentity())

const founderKey = await newKey()
const following = (previous: Genesis, isOffer: boolean) =>
  asNextStage(genesisOf(founderKey.id), previous, founderKey.sign, { isOffer })
const first = genesisOf(founderKey.id)
const firstContinued = following(first, false)
const second = following(firstContinued, true)
const secondContinued = following(second, false)
const third = following(secondContinued, true)
const stages = { first, firstContinued, second, secondContinued, third }
const run = runIdOf(first, sha256)

interface Machine {
  readonly key: KeyPair
  readonly membership: Membership
}

async function machine(parts: Partial<MembershipParts>, genesis?: Genesis): Promise<Machine> {
  const key = parts.self ?? (await newKey())
  const membership = await Membership.of({
    self: key,
    run,
    invitation: null,
    chain: null,
    keep() {},
    now: () => 0,
    ...parts,
  })
  if (genesis !== undefined) membership.enter(genesis, nobody)
  return { key, membership }
}

const founderIn = (genesis: Genesis) => machine({ self: founderKey }, genesis)
const credentialOf = ({ membership }: Machine, to = founderKey) => membership.show(to.id) ?? assert.fail()
const ticketWith = (scope: Scope) => invite(run, founderKey, [], null, undefined, scope)
const holderOf = (invitation: Invitation | null) =>
  machine({ invitation: readTicket(writeTicket({ run, name: 'x', addresses: [], invitation })).invitation })

async function ask(guest: Machine, host: Machine): Promise<string> {
  const answer = await host.membership.judge(guest.key.id, credentialOf(guest, host.key), alone)
  if ('refusal' in answer) return answer.refusal.kind
  return (await guest.membership.accept(host.key.id, answer.admission, alone)) === null
    ? 'admitted'
    : 'declined'
}

async function memberOf(genesis: Genesis, scope: Scope): Promise<Machine> {
  const member = await holderOf(await ticketWith(scope))
  assert.equal(await ask(member, await founderIn(genesis)), 'admitted')
  member.membership.enter(genesis, nobody)
  lead(member.membership)
  return member
}

/** The stages whose genesis a machine is told, by the founder or by a member of the group. */
async function opened(guest: Machine): Promise<string[]> {
  const names: string[] = []
  for (const [name, genesis] of Object.entries(stages)) {
    const hosts = [await founderIn(genesis), await memberOf(genesis, GROUP)]
    const answers = [await ask(guest, hosts[0]), await ask(guest, hosts[1])]
    if (answers.some((answer) => ['admitted', 'declined'].includes(answer))) names.push(name)
  }
  return names
}

describe("Of a founder's runs", () => {
  it('a group ticket opens all, and an ordinary ticket only its own with the later stages', async () => {
    assert.deepEqual(await opened(await holderOf(await ticketWith(GROUP))), Object.keys(stages))
    for (const name of ['first', 'second'] as const)
      for (const issuer of [
        await founderIn(stages[name]),
        await memberOf(stages[name], GROUP),
        await memberOf(stages[name], offerOf(stages[name])),
      ])
        assert.deepEqual(await opened(await holderOf(await issuer.membership.invite(null))), [
          name,
          `${name}Continued`,
        ])
  })

  it('the ticket of one that failed to start opens none', async () => {
    assert.deepEqual(
      await opened(await holderOf(await ticketWith(offerOf(following(firstContinued, true))))),
      [],
    )
  })

  it('a member passes on no more than its own, and cannot invite to the group', async () => {
    const [ordinary, staying, self] = [
      await memberOf(first, undefined),
      await memberOf(first, GROUP),
      await newKey(),
    ]
    const signedBy = async (by: Machine, scope: Scope) =>
      holderOf(await invite(run, by.key, credentialOf(by).chain, null, undefined, scope))
    assert.deepEqual(await opened(await signedBy(staying, GROUP)), [])
    const [own] = credentialOf(ordinary).chain
    for (const scope of [GROUP, offerOf(second)]) {
      const body = { holder: self.id, kind: 'member', expires: null, through: null, scope } as const
      const vouched = await machine({
        self,
        chain: [own, certify(run, ordinary.key.id, body, ordinary.key.sign)],
      })
      const altered = await machine({ self: ordinary.key, chain: [{ ...own, scope }] })
      for (const guest of [await signedBy(ordinary, scope), vouched, altered])
        assert.deepEqual(await opened(guest), [])
    }
  })

  it('a machine neither gains nor loses any through the member that admits it', async () => {
    for (const [own, ofHost] of [
      [GROUP, undefined],
      [undefined, GROUP],
      [GROUP, GROUP],
    ]) {
      const guest = await holderOf(await ticketWith(own))
      assert.equal(await ask(guest, await memberOf(first, ofHost)), 'admitted')
      assert.equal(scopeOf(credentialOf(guest).chain), own)
    }
  })

  it('an ordinary member does not get into a later one by being dialed', async () => {
    const ordinary = await memberOf(first, undefined)
    const claim = {
      genesis: genesisText(second),
      ...nobody(),
      credential: credentialOf(ordinary),
      membership: null,
    }
    assert.deepEqual(await (await founderIn(second)).membership.accept(ordinary.key.id, claim, alone), {
      kind: 'refused',
    })
  })

  it('an ordinary member gets all once it has a group ticket', async () => {
    const member = await memberOf(first, undefined)
    const invited = await machine({
      self: member.key,
      chain: credentialOf(member).chain,
      invitation: await ticketWith(GROUP),
    })
    assert.deepEqual(await opened(invited), Object.keys(stages))
  })

  it('a revoked machine gets no later one, even from a member that has no ledger yet', async () => {
    const member = await memberOf(first, GROUP)
    const next = asNextStage(genesisOf(founderKey.id), first, founderKey.sign, {
      isOffer: true,
      revoked: [member.key.id],
    })
    assert.equal(await ask(member, await memberOf(next, GROUP)), 'revoked')
    const continues = next.continues ?? assert.fail()
    for (const removed of [{ revoked: undefined }, { offer: undefined }])
      assert.equal(isSignedByFounder({ ...next, continues: { ...continues, ...removed } }), false)
  })

  it('a machine that stays enters only the one that it has checked', async () => {
    const guest = await machine({ invitation: await ticketWith(GROUP), only: runIdOf(second, sha256) })
    assert.deepEqual(
      [await ask(guest, await founderIn(third)), await ask(guest, await founderIn(second))],
      ['declined', 'admitted'],
    )
  })

  it('only a continuation loses early stopping, and it never overtakes a later run', () => {
    assert.deepEqual(Object.values(stages).map(usesLastVersion), [false, true, false, true, false])
    assert.ok(compareStages(following(following(firstContinued, false), false), second) < 0)
  })
})

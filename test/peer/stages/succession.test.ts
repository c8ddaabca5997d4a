// A later stage of a run admits the same members, and only its founder can begin one.

import assert from 'node:assert/strict'
import { sha256 } from '../../../src/base/node/sha256.js'
import { type KeyPair, keyPairOfIdentity } from '../../../src/network/admission/signatures.js'
import { generateIdentity } from '../../../src/network/identity.js'
import { Membership } from '../../../src/peer/join/membership.js'
import { asNextStage } from '../../../src/peer/stages/succession.js'
import { type Genesis, genesisText, runIdOf } from '../../../src/protocol/swarmfile/genesis.js'
import { certify } from '../../../src/protocol/wire/certificates.js'
import { alone, genesisOf } from '../join/members.js'

const nobody = () => ({ leader: null, leaderAddresses: [] })
const newKey = async () => keyPairOfIdentity(await generateIdentity())

async function twoStages() {
  const [founder, friend, other] = await Promise.all([newKey(), newKey(), newKey()])
  const first = genesisOf(founder.id)
  const run = runIdOf(first, sha256)
  const second = asNextStage(genesisOf(founder.id), first, founder.sign)
  const heard: Genesis[] = []
  const memberIn = async (self: KeyPair, genesis: Genesis | null) => {
    const body = { holder: self.id, kind: 'member', expires: null, through: null } as const
    const chain = [certify(run, founder.id, body, founder.sign)]
    const superseded = (next: Genesis) => void heard.push(next)
    const member = await Membership.of({
      self,
      run,
      invitation: null,
      chain,
      keep() {},
      now: () => 0,
      superseded,
    })
    if (genesis !== null) member.enter(genesis, nobody)
    return member
  }
  /** Whether the friend accepts what another member answers. */
  const accepts = async (own: Genesis | null, theirs: Genesis) => {
    const credential = (await memberIn(other, theirs)).show(friend.id) ?? assert.fail()
    const admission = { genesis: genesisText(theirs), ...nobody(), credential, membership: null }
    return (await (await memberIn(friend, own)).accept(other.id, admission, alone)) === null
  }
  return { founder, other, first, second, heard, accepts }
}

describe('A later stage of a run', () => {
  it('has its own id, and accepts the certificates of the first', async () => {
    const { first, second, accepts } = await twoStages()
    assert.notEqual(runIdOf(second, sha256), runIdOf(first, sha256))
    assert.deepEqual([await accepts(null, second), await accepts(second, second)], [true, true])
  })

  it('is followed by a member of any earlier stage, but not the other way round', async () => {
    const { founder, first, second, heard, accepts } = await twoStages()
    const third = asNextStage(genesisOf(founder.id), second, founder.sign)
    assert.deepEqual([await accepts(second, first), await accepts(first, third)], [false, false])
    assert.deepEqual(heard.map(genesisText), [genesisText(third)])
  })

  it('cannot be made up or altered by another member', async () => {
    const { founder, other, first, second, heard, accepts } = await twoStages()
    const madeUp = [founder, other].map(({ id }) => asNextStage(genesisOf(id), first, other.sign))
    for (const genesis of [...madeUp, { ...second, name: 'altered' }])
      assert.deepEqual([await accepts(null, genesis), await accepts(first, genesis)], [false, false])
    assert.deepEqual(heard, [])
  })
})

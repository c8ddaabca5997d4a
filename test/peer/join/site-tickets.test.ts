// Only a site's own machines can admit another one to it.

import assert from 'node:assert/strict'
import { createHmac } from 'node:crypto'
import { keyPairOfIdentity } from '../../../src/network/admission/signatures.js'
import { generateIdentity } from '../../../src/network/identity.js'
import { loadSiteKey } from '../../../src/peer/join/site-key.js'
import { peerPaths } from '../../../src/peer/store/run-paths.js'
import { genesisText } from '../../../src/protocol/swarmfile/genesis.js'
import { certify, siteInChain } from '../../../src/protocol/wire/certificates.js'
import { closeAll } from '../../network/raw.js'
import { alone, coming, enter, founding, joined, knock } from './members.js'

describe('A ticket for a site', () => {
  afterEach(closeAll)

  async function run() {
    const host = await founding()
    const first = await joined(host, host.genesis)
    const site = first.mesh.self
    const invitedBy = async (by: typeof first) =>
      coming({ run: host.run, invitation: await by.membership.invite(null, { site }) })
    return { host, first, site, invitedBy }
  }

  it('is accepted by every member, but only the site exchanges it for a certificate', async () => {
    const { host, first, site, invitedBy } = await run()
    const second = await invitedBy(first)
    await knock(second, host)
    for (const { membership } of [host, second])
      assert.equal(membership.invitationOf(second.mesh.self)?.limits?.site, site)
    assert.equal(second.kept.length, 0)
    await knock(second, first)
    assert.equal(siteInChain(second.kept[0], second.mesh.self), site)
  })

  it('can come from any of its machines, whose ordinary tickets make new sites', async () => {
    const { host, first, site, invitedBy } = await run()
    const second = await invitedBy(first)
    await knock(second, first)
    enter(second, host.genesis)
    const [third, other] = [await invitedBy(second), await joined(second, host.genesis)]
    for (const one of [third, other]) await knock(one, host)
    assert.deepEqual(
      [third, other].map(({ mesh }) => host.membership.invitationOf(mesh.self)?.limits?.site),
      [site, undefined],
    )
  })

  it('is refused if another member signed it, even the founder', async () => {
    const { host, invitedBy } = await run()
    assert.equal((await knock(await invitedBy(host), host)).accepted, false)
  })

  it('cannot be made by editing an ordinary one', async () => {
    const { host, first, site } = await run()
    const { seed, chain } = (await first.membership.invite(null, { uses: 1 })) ?? assert.fail('no ticket')
    const invitation = { seed, chain: chain.with(1, { ...chain[1], limits: { uses: 1, site } }) }
    assert.equal((await knock(await coming({ run: host.run, invitation }), host)).accepted, false)
  })

  it('is the only way in: a member ignores a certificate that moves it to another site', async () => {
    const { host, first } = await run()
    const { id, sign } = keyPairOfIdentity(host.key)
    const through = { invitation: id, by: id, limits: { site: id } }
    const membership = [
      certify(host.run, id, { holder: first.mesh.self, kind: 'member', expires: null, through }, sign),
    ]
    const credential = { chain: [], bearer: null }
    assert.equal(
      await first.membership.accept(
        id,
        {
          genesis: genesisText(host.genesis),
          leader: null,
          leaderAddresses: [],
          credential,
          membership,
        },
        alone,
      ),
      null,
    )
    assert.equal(first.membership.invitationOf(first.mesh.self)?.limits, undefined)
  })

  it('has a key that hashes like the identity, so that stored runs keep their epoch counts', async () => {
    const identity = await generateIdentity()
    const hash = (key: Uint8Array) => createHmac('sha256', key).update('data').digest('hex')
    assert.equal(hash(await loadSiteKey(peerPaths('run', 'a'), identity)), hash(identity))
  })
})

// Which peers `skein revoke` refuses to revoke.
import assert from 'node:assert/strict'
import { peerId, type RunId } from '../../src/base/ids.js'
import { checkRevocable } from '../../src/cli/revocation.js'
import type { PeerStatus } from '../../src/protocol/ports/status.js'
import { blankStatus } from '../peer/status/blank-status.js'

const idOf = (name: string) => peerId(`id-${name}`)
const named = (name: string) => ({ name, id: idOf(name) })

interface Swarm {
  readonly voters: readonly string[]
  readonly next?: readonly string[]
  readonly gone?: readonly string[]
}

/** The status of a peer in a run with these voters. */
function statusOf(name: string, { voters, next, gone = [] }: Swarm): PeerStatus {
  return {
    ...blankStatus,
    ...named(name),
    cluster: 'lake',
    pid: 1,
    run: 'a'.repeat(64) as RunId,
    time: '',
    voters: voters.map(named),
    next: next?.map(named) ?? null,
    members: voters.map((voter) => {
      return { ...named(voter), cluster: 'lake', replica: true, present: !gone.includes(voter), reach: 'lan' }
    }),
    revoked: [],
    addresses: [],
    paths: [],
    refusals: {},
    phase: 'training',
  }
}

const check = (who: string, ...peers: readonly PeerStatus[]) =>
  checkRevocable(idOf(who), idOf('anser'), peers)

describe('skein revoke', () => {
  it('refuses to revoke the founder', () => {
    assert.throws(
      () => check('anser', statusOf('anas', { voters: ['anser', 'anas', 'aythya'] })),
      /the founder/,
    )
  })

  it('refuses to revoke the only voter of a run, and says what to do', () => {
    assert.throws(() => check('anas', statusOf('anas', { voters: ['anas'] })), {
      message: /^anas is the only voter of the run: /,
      remedy: /once others vote/,
    })
  })

  it('still counts a peer as the only voter while others are about to become voters', () => {
    const status = statusOf('anas', { voters: ['anas'], next: ['anas', 'anser', 'aythya'] })
    assert.throws(() => check('anas', status), /^UserError: anas is the only voter of the run: /)
  })

  it('does not list the peer to be revoked among the missing ones', () => {
    const voters = ['anser', 'anas', 'aythya']
    const status = statusOf('anser', { voters, gone: ['anas', 'aythya'] })
    assert.throws(() => check('anas', status), /anas is needed: without it and aythya, the voters/)
  })

  it('refuses to revoke a voter that is needed for a majority, and names the missing ones', () => {
    const voters = ['anser', 'anas', 'aythya']
    const status = statusOf('anser', { voters, gone: ['aythya'] })
    assert.throws(
      () => check('anas', status),
      /without it and aythya, the voters of the run have no majority/,
    )
    check('aythya', status)
    check('anas', statusOf('anser', { voters }))
    check('branta', statusOf('anser', { voters: ['anser'] }))
  })
})

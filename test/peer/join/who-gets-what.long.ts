// Everything that a peer serves, crossed with every kind of visitor, at a leader, a worker and a member that lags.
import assert from 'node:assert/strict'
import { existsSync, readFileSync } from 'node:fs'
import { mock } from 'node:test'
import { type PeerId, type RunId, runId } from '../../../src/base/ids.js'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { keyPairOfIdentity } from '../../../src/network/admission/signatures.js'
import { generateIdentity, identityOf } from '../../../src/network/identity.js'
import { invite } from '../../../src/peer/join/membership.js'
import { writeRevokeRequest } from '../../../src/peer/status/revoke-requests.js'
import { peerPaths } from '../../../src/peer/store/run-paths.js'
import type { Limits } from '../../../src/protocol/core/ledger/entries.js'
import { certify, scopeOf } from '../../../src/protocol/wire/certificates.js'
import { readTicket } from '../../../src/protocol/wire/ticket.js'
import { until } from '../../network/peers.js'
import { endless, Nest, type RunningPeer, tinySwarm } from '../peers.js'
import { type Caller, Callers, handshakes, type Outcome } from './callers.js'

/** The columns of the manual's table, with their protocols. */
const services = {
  status: ['/skein/status/1'],
  'connection tests, relaying': [
    '/ipfs/id/1.0.0',
    '/ipfs/ping/1.0.0',
    '/skein/sounding/1',
    '/skein/call-back/1',
    '/skein/route/1',
    '/libp2p/circuit/relay/0.2.0/hop',
    '/webrtc-signaling/0.0.1',
  ],
  // Bulk transfers also carry the base model, replay, snapshots, and the models of peers without a leader.
  'dataset, model, history': ['/skein/bulk/2', '/skein/history/1'],
  "the run's messages": [
    '/skein/control/1',
    '/skein/steps/2',
    '/meshsub/1.0.0',
    '/meshsub/1.1.0',
    '/meshsub/1.2.0',
    '/skein/status/brief/1',
    '/skein/ticket/1',
    '/skein/placement/1',
    '/skein/peers/1',
    '/skein/relay-candidates/1',
    '/skein/duplicates/1',
    '/skein/kad/1',
    '/ipfs/id/push/1.0.0',
    '/libp2p/circuit/relay/0.2.0/stop',
  ],
}
type Service = keyof typeof services
const columns = Object.keys(services) as Service[]

/** The rows of the manual's table. */
const rows = {
  member: { label: 'a member, also with a ticket for workers', gets: columns },
  visitor: { label: '`status` or `doctor` with a valid ticket', gets: columns.slice(0, 2) },
  outsider: { label: 'anyone else', gets: [] as Service[] },
}

/** The answer of a member that reaches the leader, and of one that is alone and has missed the latest changes. */
const answers = {
  'an ordinary ticket': ['admitted', 'unconfirmed'],
  'a ticket for workers': ['admitted', 'unconfirmed'],
  'a ticket with a use left': ['admitted', 'unconfirmed'],
  'a certificate': ['admitted', 'admitted'],
  'a question and a ticket': ['admitted', 'admitted'],
  'a question and a ticket with a use left': ['admitted', 'unconfirmed'],
  'a question and a used-up ticket': ['used-up', 'unconfirmed'],
  'no ticket': ['refused', 'refused'],
  'an expired ticket': ['expired', 'expired'],
  'a used-up ticket': ['used-up', 'unconfirmed'],
  'a ticket that was just revoked': ['revoked', 'unconfirmed'],
  'a revoked certificate': ['revoked', 'revoked'],
  "the founder's certificate for a revoked member's guest": ['revoked', 'revoked'],
  'a ticket for another run': ['refused', 'refused'],
  "a ticket for another of the founder's runs": ['out-of-scope', 'out-of-scope'],
} as const
type Kind = keyof typeof answers
const kinds = Object.keys(answers) as Kind[]

describe('Who gets what', () => {
  const [nest, callers] = [new Nest(100), new Callers()]
  // With a WebSocket, a peer also runs the services for other networks.
  const listen = ['/ip4/127.0.0.1/tcp/0', '/ip4/127.0.0.1/tcp/0/ws']
  let [leader, worker]: RunningPeer[] = []
  let run: RunId
  let visitors: Record<Kind, () => Promise<Caller>>

  const paths = () => peerPaths(nest.folder('anser'), 'anser')
  const founderKey = () => keyPairOfIdentity(readFileSync(paths().key))
  const ticket = (limits?: Limits, expires: number | null = null, scope?: string) =>
    invite(run, founderKey(), [], expires, limits, scope)
  const holding = async (
    invitation: Caller['invitation'] | Promise<Caller['invitation']>,
    more: Partial<Caller> = {},
  ): Promise<Caller> => ({
    key: await generateIdentity(),
    run,
    invitation: await invitation,
    chain: null,
    ...more,
  })
  const call = async (peer: RunningPeer, caller: Caller) =>
    callers.call(
      (await peer.next('listening')).addresses.find((one) => !one.includes('/ws')) ?? '',
      caller,
      [leader, worker].includes(peer),
    )
  const certified = async (caller: Caller) => ({
    ...caller,
    chain: (await call(leader, caller)).certificate ?? assert.fail(),
  })

  /** It has not connected yet, or its revocation would ban it from even asking for some seconds. */
  async function memberInvitedBy(by: PeerId): Promise<Caller> {
    const [caller, { id, sign }] = [await holding(null), founderKey()]
    const through = { invitation: identityOf(await generateIdentity()), by }
    const body = { holder: identityOf(caller.key), kind: 'member', expires: null, through } as const
    return { ...caller, chain: [certify(run, id, body, sign)] }
  }

  /** Someone with a ticket that this caller has signed, under the best chain that it has. */
  function guestOf({ key, run: its, chain, invitation }: Caller): Promise<Caller> {
    const own = chain ?? invitation?.chain ?? []
    const scope = own.length === 0 ? undefined : scopeOf(own)
    return holding(invite(its ?? run, keyPairOfIdentity(key), own, null, undefined, scope))
  }

  /** Resolves once these members have stored the revocation. */
  async function revoke(shutOut: PeerId, ...members: string[]): Promise<void> {
    writeRevokeRequest(paths().orders, { shutOut, reason: 'stolen' })
    const files = members.map((name) => peerPaths(nest.folder(name), name).revoked)
    await until(() => files.every((file) => existsSync(file) && readFileSync(file, 'utf8').includes(shutOut)))
  }

  before(async () => {
    await Promise.all([nest.open(), callers.watch()])
    leader = nest.start({
      name: 'anser',
      founder: true,
      listen,
      swarm: tinySwarm({ membership: 'ticket', ...endless }),
    })
    const {
      addresses: bootstrap,
      invitation,
      run: id,
    } = readTicket((await leader.next('listening')).ticket ?? '')
    run = id
    const workers = ['branta', 'cygnus'].map((name) =>
      nest.start({ name, role: 'worker', listen, run, bootstrap, invitation }),
    )
    worker = workers[0]
    for (const one of workers) await one.next('contributed')
    const member = await certified(await holding(ticket()))
    const banned = await memberInvitedBy(founderKey().id)
    const bannedGuest = await memberInvitedBy(identityOf(banned.key))
    await revoke(identityOf(banned.key), 'branta', 'cygnus')
    await workers[1].stop()
    const [usedUp, leaked] = [await ticket({ uses: 1 }), await ticket()]
    await certified(await holding(usedUp))
    await revoke(leaked?.chain[0].holder ?? assert.fail(), 'anser')
    const [isVisitor, elsewhere] = [true, runId('c'.repeat(64))]
    visitors = {
      'an ordinary ticket': () => holding(ticket()),
      'a ticket for workers': () => holding(ticket({ role: 'worker' })),
      'a ticket with a use left': () => holding(ticket({ uses: 1 })),
      'a certificate': async () => member,
      'a question and a ticket': () => holding(ticket(), { isVisitor }),
      'a question and a ticket with a use left': () => holding(ticket({ uses: 1 }), { isVisitor }),
      'a question and a used-up ticket': () => holding(usedUp, { isVisitor }),
      'no ticket': () => holding(null),
      'an expired ticket': () => holding(ticket(undefined, 0)),
      'a used-up ticket': () => holding(usedUp),
      'a ticket that was just revoked': () => holding(leaked),
      'a revoked certificate': async () => banned,
      "the founder's certificate for a revoked member's guest": async () => bannedGuest,
      'a ticket for another run': () =>
        holding(invite(elsewhere, founderKey(), [], null), { run: elsewhere }),
      "a ticket for another of the founder's runs": () => holding(ticket(undefined, null, 'an-offer')),
    }
  })
  after(async () => {
    await nest.close()
    mock.restoreAll()
  })

  it('has a row for every protocol', () => {
    assert.deepEqual([...callers.protocols].sort(), [...handshakes, ...Object.values(services).flat()].sort())
  })

  it('is what the manual says', () => {
    const lines = Object.values(rows).map(({ label, gets }) => [
      label,
      ...columns.map((one) => (gets.includes(one) ? 'yes' : 'no')),
    ])
    const manual = readFileSync(new URL('docs/friends.md', packageRoot), 'utf8')
    for (const cells of [['who', ...columns], ...lines])
      assert.ok(manual.includes(`| ${cells.join(' | ')} |`), String(cells))
  })

  const hosts = {
    'the leader': async () => leader,
    'a worker': async () => worker,
    'a restarted member that lags and has no leader': async () => {
      await worker.stop()
      await leader.stop()
      return nest.start({ name: 'cygnus', role: 'worker', listen, resume: true })
    },
  }
  for (const [place, start] of Object.entries(hosts))
    describe(`at ${place}`, () => {
      const hasLeader = !place.includes('no leader')
      const outcomes = new Map<Kind, Promise<{ own: Outcome; guest: Outcome }>>()
      before(async () => {
        const host = await start()
        const visit = async (caller: Caller) => {
          const own = await call(host, caller)
          return {
            own,
            guest: await call(host, await guestOf({ ...caller, chain: own.certificate ?? caller.chain })),
          }
        }
        // Together, because a peer takes seconds to hang up on some of them.
        for (const kind of kinds) outcomes.set(kind, visitors[kind]().then(visit))
        await Promise.allSettled(outcomes.values())
      })

      for (const kind of kinds) {
        const answer = answers[kind][hasLeader ? 0 : 1]
        const row = answer !== 'admitted' ? 'outsider' : kind.startsWith('a question') ? 'visitor' : 'member'
        const guestRow = row === 'member' && hasLeader ? 'member' : 'outsider'
        it(`with ${kind}: ${row}, and whom that machine invites: ${guestRow}`, async () => {
          const { own, guest } = await (outcomes.get(kind) ?? assert.fail())
          assert.equal(own.answer, answer)
          for (const [{ served, certificate }, as] of [
            [own, row],
            [guest, guestRow],
          ] as const) {
            assert.deepEqual([...served].sort(), rows[as].gets.flatMap((one) => services[one]).sort())
            if (as !== 'member') assert.equal(certificate, null)
          }
          assert.equal(guest.answer === 'admitted', guestRow === 'member')
        })
      }
    })
})

// The search for a run: which peers it asks, which it believes and when it gives up.
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { type PeerId, runId } from '../../../src/base/ids.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { UserError } from '../../../src/base/user-error.js'
import { causes, failedFor } from '../../../src/network/internet/causes.js'
import { RunSearch } from '../../../src/peer/join/joining.js'
import type { PeerOptions } from '../../../src/peer/options/peer-options.js'
import { Reporter } from '../../../src/peer/reporter.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import type { HelloAnswer, Mesh } from '../../../src/protocol/ports/mesh.js'
import { type Genesis, genesisText, runIdOf } from '../../../src/protocol/swarmfile/genesis.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { PROTOCOL_VERSION } from '../../../src/protocol/wire/envelope.js'
import { alice, bob, fakeMesh } from '../fakes.js'

const genesis: Genesis = {
  format: 1,
  name: 'trio',
  run: runSchema.parse({}),
  data: { content: 'a'.repeat(64), vocabulary: 256, trainTokens: 900, heldOutTokens: 100 },
  clusters: [{ name: 'lake' }],
  founder: alice,
  nonce: '1',
}
const welcome: HelloAnswer = {
  accepted: true,
  genesis: genesisText(genesis),
  leader: alice,
  leaderAddresses: [],
}
const refusal = (later: boolean): HelloAnswer => ({
  accepted: false,
  reason: 'the configurations differ',
  later,
})

const optionsWith = (changes: Partial<PeerOptions>) =>
  ({ swarm: null, run: null, name: 'carol', bootstrap: [], ...changes }) as PeerOptions
const searchWith = (changes: Partial<PeerOptions> = {}) =>
  new RunSearch(optionsWith(changes), new Reporter('carol', []))
const running = new AbortController().signal

/** A mesh whose peers give these answers, and which records who was asked. */
function meshOf(answers: Partial<Record<PeerId, () => HelloAnswer>>, methods: Partial<Mesh> = {}) {
  const asked: PeerId[] = []
  const hello = async (peer: PeerId) => {
    asked.push(peer)
    return answers[peer]?.() ?? assert.fail(`${peer} should not be asked`)
  }
  return { asked, mesh: fakeMesh({ hello, call: () => {}, ...methods }) }
}
const settled = () => new Promise(setImmediate)

describe('The search for a run', () => {
  beforeEach(() => mock.timers.enable({ apis: ['setTimeout', 'setInterval'] }))
  afterEach(() => mock.timers.reset())

  it('ends with the first peer that admits it, whatever others said', async () => {
    const { mesh } = meshOf({ [bob]: () => refusal(false), [alice]: () => welcome })
    const search = searchWith()
    const found = search.run(mesh, running)
    search.greet(mesh, bob)
    await settled()
    search.greet(mesh, alice)
    assert.deepEqual(await found, genesis)
  })

  it('dials the leader if the peer that answered knows it', async () => {
    const called: unknown[] = []
    const leaderAddresses = ['/ip4/10.0.0.7/tcp/4001']
    const call: Mesh['call'] = (peer, addresses) => called.push(peer, addresses)
    const { mesh } = meshOf({ [bob]: () => ({ ...welcome, leaderAddresses }) }, { call })
    const search = searchWith()
    const found = search.run(mesh, running)
    search.greet(mesh, bob)
    await found
    assert.deepEqual(called, [alice, leaderAddresses])
  })

  it('also ends with a peer of the run that knows no leader', async () => {
    const { mesh } = meshOf({ [bob]: () => ({ ...welcome, leader: null }) })
    const search = searchWith()
    const found = search.run(mesh, running)
    search.greet(mesh, bob)
    assert.deepEqual(await found, genesis)
  })

  it('keeps asking a peer that has not joined a run yet, until it has', async () => {
    let times = 0
    const { mesh, asked } = meshOf({ [alice]: () => (++times < 3 ? refusal(true) : welcome) })
    const search = searchWith()
    const found = search.run(mesh, running)
    search.greet(mesh, alice)
    for (let i = 0; i < 3; i++) {
      await settled()
      mock.timers.tick(1_000)
    }
    assert.deepEqual(await found, genesis)
    assert.equal(asked.length, 3)
  })

  it('does not ask a peer again after it has disconnected', async () => {
    const { mesh, asked } = meshOf({ [alice]: () => refusal(true) })
    const search = searchWith()
    search.greet(mesh, alice)
    await settled()
    search.lost(alice)
    mock.timers.tick(60_000)
    await settled()
    assert.equal(asked.length, 1)
  })

  it('ends with the reason if the peer that it was told to dial refuses it', async () => {
    const { mesh } = meshOf({ [alice]: () => refusal(false) }, { dial: () => Promise.resolve(alice) })
    await assert.rejects(
      searchWith({ bootstrap: ['/ip4/10.0.0.7/tcp/4001'] }).run(mesh, running),
      (error) =>
        error instanceof UserError && error.kind === 'refused' && /configurations differ/.test(error.message),
    )
  })

  it('ends with the machine to upgrade if a member has another protocol version', async () => {
    for (const [answer, otherVersion, remedy] of [
      [welcome, PROTOCOL_VERSION - 1, `upgrade that machine to skein 0.${PROTOCOL_VERSION}`],
      [refusal(false), PROTOCOL_VERSION + 1, `upgrade this machine to skein 0.${PROTOCOL_VERSION + 1}`],
    ] as const) {
      const { mesh } = meshOf({ [alice]: () => ({ ...answer, otherVersion }) }, { dial: async () => alice })
      const search = searchWith({ bootstrap: ['/ip4/127.0.0.1/tcp/4001'] })
      await assert.rejects(search.run(mesh, running), { kind: 'refused', remedy })
    }
  })

  it('joins the run of its ticket and no other', async () => {
    const { mesh } = meshOf({ [alice]: () => welcome })
    const other = searchWith({ run: runId('f'.repeat(64)) })
    let found = false
    const stop = new AbortController()
    const looking = other.run(mesh, stop.signal).then(() => (found = true))
    other.greet(mesh, alice)
    await settled()
    assert.equal(found, false)
    stop.abort()
    await assert.rejects(looking, { name: 'AbortError' })
    const same = searchWith({ run: runIdOf(genesis, sha256) })
    const joined = same.run(mesh, running)
    same.greet(mesh, alice)
    assert.deepEqual(await joined, genesis)
  })

  it('gives up after a minute without an answer, with the addresses and reasons', async () => {
    const dial = () => Promise.reject(new Error('connection refused'))
    const search = searchWith({ bootstrap: ['/ip4/10.0.0.7/tcp/4001'] }).run(fakeMesh({ dial }), running)
    search.catch(() => {})
    await settled()
    mock.timers.tick(60_000)
    await assert.rejects(search, /within 60 s: \/ip4\/10\.0\.0\.7\/tcp\/4001: connection refused/)
  })

  it('then reports where every dialled address came from, and why it failed', async () => {
    const dial = () => Promise.reject(new Error('connection refused'))
    const failed = { outcome: 'failed', reason: 'nobody answered in time', ms: 3000 } as const
    const attempts = () => [
      { peer: alice, address: '/ip4/10.0.0.8/tcp/1', by: 'mdns', ...failed } as const,
      { peer: null, address: '/ip4/10.0.0.9/tcp/1', by: 'dht', ...failed } as const,
    ]
    const given = { bootstrap: ['/ip4/10.0.0.7/tcp/4001'] }
    const search = searchWith(given).run(fakeMesh({ dial, attempts }), running)
    search.catch(() => {})
    await settled()
    mock.timers.tick(60_000)
    await assert.rejects(search, (error: Error) => {
      assert.deepEqual(error.message.split('\n').slice(1), [
        `  /ip4/10.0.0.8/tcp/1, peer ${alice} (found on this network) failed after 3000 ms: nobody answered in time`,
        '  /ip4/10.0.0.9/tcp/1 (found through the DHT) failed after 3000 ms: nobody answered in time',
      ])
      return true
    })
  })

  for (const [way, dial] of [
    ['refused', () => Promise.reject(new Error('connection refused'))],
    ['without an answer', () => new Promise<never>(() => {})],
  ] as const)
    it(`reports within 3 s that a ticket is for another home if connections are ${way}, and continues`, async () => {
      const told: EventRecord[] = []
      const options = optionsWith({ bootstrap: ['/ip6/fd12:3456::7/tcp/4001'], run: runId('a'.repeat(64)) })
      const stop = new AbortController()
      const search = new RunSearch(options, new Reporter('carol', [(record) => told.push(record)]))
      const found = search.run(fakeMesh({ dial }), stop.signal)
      await settled()
      mock.timers.tick(3_000)
      const warnings = told.flatMap((record) => (record.type === 'warning' ? [record.message] : []))
      assert.deepEqual(warnings, [
        'the ticket only leads to another home network: fd12:3456::7; ask for one from a peer started with --internet, --relay, --upnp or --announce',
      ])
      stop.abort()
      await assert.rejects(found, { name: 'AbortError' })
    })

  it('judges each address by its own error, and ends with the cause if there is no route', async () => {
    const bootstrap = ['/ip4/127.0.0.1/tcp/4001', '/ip4/203.0.113.5/tcp/4001']
    const fail = (code: string) => Promise.reject(new UserError('network', `connect ${code}`, ''))
    const mesh = fakeMesh({
      dial: () => fail('ECONNREFUSED'),
      dialExactly: (address) => fail(address === bootstrap[0] ? 'ECONNREFUSED' : 'ENETUNREACH'),
    })
    const found = searchWith({ bootstrap, run: runId('a'.repeat(64)) }).run(mesh, running)
    await settled()
    mock.timers.tick(60_000)
    await assert.rejects(found, {
      message: 'this machine has no route to 203.0.113.5',
      remedy: /HTTPS_PROXY .*tls\/ws/,
    })
  })

  describe('with a ticket whose machine cannot be reached by its key', () => {
    const ticket = { bootstrap: [`/hyperdht/${'A'.repeat(43)}/p2p/${alice}`], run: runIdOf(genesis, sha256) }
    const dial = () => Promise.reject(failedFor(causes.twoRandomizing))
    const cause = { message: causes.twoRandomizing.what }

    async function pass(seconds: number): Promise<void> {
      for (let second = 0; second < seconds; second++) {
        await settled()
        mock.timers.tick(1_000)
      }
    }

    function start(isPunching: () => boolean) {
      const { mesh } = meshOf({ [bob]: () => welcome }, { dial, isPunching })
      const search = searchWith(ticket)
      const found = search.run(mesh, running)
      found.catch(() => {})
      return { found, connect: () => search.greet(mesh, bob) }
    }

    it('ends with the cause after 20 s if no other member answers', async () => {
      const { found } = start(() => false)
      await pass(20)
      await assert.rejects(found, cause)
    })

    it('waits for a hole to be punched to another member', async () => {
      const { found, connect } = start(() => true)
      await pass(299)
      connect()
      assert.deepEqual(await found, genesis)
    })

    it('ends soon after that member has stopped answering', async () => {
      let answers = true
      const { found } = start(() => answers)
      await pass(70)
      answers = false
      await pass(5)
      await assert.rejects(found, cause)
    })

    it('keeps trying for a minute if a hole could not be punched, as the next attempt may succeed', async () => {
      const { mesh } = meshOf(
        {},
        { dial: () => Promise.reject(failedFor(causes.noHole)), isPunching: () => false },
      )
      let error: Error | undefined
      searchWith(ticket)
        .run(mesh, running)
        .catch((thrown) => (error = thrown))
      await pass(59)
      assert.equal(error?.message, undefined)
      await pass(2)
      assert.equal(error?.message, causes.noHole.what)
    })

    it('does not ask whether a peer is up that has accepted the connection', async () => {
      const hello = () => Promise.reject(new Error('timeout'))
      const found = searchWith(ticket).run(
        fakeMesh({ dial: async () => alice, hello, isPunching: () => false }),
        running,
      )
      found.catch(() => {})
      await pass(61)
      await assert.rejects(found, { message: /is connected, but has not admitted/, remedy: /large packets/ })
    })

    it('ends after five minutes if no hole is ever punched', async () => {
      const { found } = start(() => true)
      await pass(300)
      await assert.rejects(found, cause)
    })
  })

  it('ends immediately if an address is malformed', async () => {
    const dial = () =>
      Promise.reject(new UserError('usage', 'nonsense is not an address', 'give a multiaddr'))
    await assert.rejects(
      searchWith({ bootstrap: ['nonsense'] }).run(fakeMesh({ dial }), running),
      /not an address/,
    )
  })
})

// Hello: which peers may join, and what the others are told.
import assert from 'node:assert/strict'
import { type PeerId, peerId, type RunId } from '../../../src/base/ids.js'
import { CONTROL_PROTOCOL } from '../../../src/network/direct/control.js'
import { HELLO_PROTOCOL } from '../../../src/network/direct/hello.js'
import { readFrame } from '../../../src/network/direct/request-response.js'
import { InboundMessages } from '../../../src/network/inbound-messages.js'
import type { Message } from '../../../src/protocol/core/messages.js'
import type { Hello, MeshHandlers } from '../../../src/protocol/ports/mesh.js'
import { encode } from '../../../src/protocol/wire/codec.js'
import { PROTOCOL_VERSION, seal } from '../../../src/protocol/wire/envelope.js'
import { helloAnswerSchema } from '../../../src/protocol/wire/schemas.js'
import { join, OTHER_RUN, RUN, startPeer, until } from '../peers.js'
import { closeAll, framed, startRaw } from '../raw.js'

describe('Hello', () => {
  afterEach(closeAll)

  it('is answered with the genesis and the leader when a peer without a run asks a member', async () => {
    const asked: Hello[] = []
    const host = await startPeer({
      hello: (_from, hello) => {
        asked.push(hello)
        return {
          accepted: true,
          genesis: '{"seed":1}',
          leader: null,
          leaderAddresses: ['/ip4/1.2.3.4/tcp/5'],
        }
      },
    })
    const guest = await startPeer({ run: null })
    await join(guest, host)
    const hello = { run: null, config: '{"name":"trio"}', name: 'bee' }
    assert.deepEqual(await guest.mesh.hello(host.mesh.self, hello), {
      accepted: true,
      genesis: '{"seed":1}',
      leader: null,
      leaderAddresses: ['/ip4/1.2.3.4/tcp/5'],
    })
    assert.deepEqual(asked, [hello])
  })

  it('tells a peer of another run what differs, and both disconnect for good', async () => {
    const reason = 'It is run aaaa, you are in run bbbb: the seeds differ.'
    const host = await startPeer({ hello: () => ({ accepted: false, reason, later: false }) })
    const guest = await startPeer({ run: OTHER_RUN })
    await join(guest, host)
    const answer = await guest.mesh.hello(host.mesh.self, { run: OTHER_RUN, config: null, name: 'bee' })
    assert.deepEqual(answer, { accepted: false, reason, later: false })
    await guest.heard('disconnected')
    const refused = await host.heard('refused')
    assert.deepEqual([refused.from, refused.thing, refused.reason], [guest.mesh.self, 'hello', reason])
    await host.heard('disconnected')
  })

  it('tells a peer with another protocol version which machine to upgrade', async () => {
    const host = await startPeer({
      hello: () => assert.fail('a hello of another version must not be interpreted'),
    })
    const raw = await startRaw()
    const stream = await raw.open(host, HELLO_PROTOCOL)
    stream.send(framed(encode({ skein: PROTOCOL_VERSION + 1, hello: 'in other words', more: true })))
    const answer = await readFrame(stream, helloAnswerSchema)
    assert.ok(!answer.accepted)
    assert.match(
      answer.reason,
      new RegExp(
        `version ${PROTOCOL_VERSION}, and this machine version ${PROTOCOL_VERSION + 1}; upgrade that machine`,
      ),
    )
  })

  it('learns the protocol version of an older release that refuses it', async () => {
    const [guest, older] = [await startPeer(), await startRaw('skein/15')]
    await older.handle(HELLO_PROTOCOL, async (stream) => {
      await until(() => older.identifiedPeers() > 0)
      stream.send(framed(encode({ accepted: false, reason: 'install the same version', later: false })))
      await stream.close()
    })
    const peer = await guest.mesh.dial(older.address.toString())
    assert.equal((await guest.mesh.hello(peer, { run: null, config: null, name: 'guest' })).otherVersion, 15)
  })

  it('keeps the connection if the answer is to try again later', async () => {
    let ready = false
    const host = await startPeer({
      hello: () =>
        ready
          ? { accepted: true, genesis: '{}', leader: null, leaderAddresses: [] }
          : { accepted: false, reason: 'not in a run yet', later: true },
    })
    const guest = await startPeer({ run: null })
    await join(guest, host)
    const hello = { run: null, config: null, name: 'bee' }
    assert.equal((await guest.mesh.hello(host.mesh.self, hello)).accepted, false)
    ready = true
    assert.equal((await guest.mesh.hello(host.mesh.self, hello)).accepted, true)
  })

  it('lets a refused peer try again with a different request', async () => {
    const host = await startPeer({
      hello: (_from, { run }) =>
        run === RUN
          ? { accepted: true, genesis: '{}', leader: null, leaderAddresses: [] }
          : { accepted: false, reason: 'another run', later: false },
    })
    const guest = await startPeer({ run: null })
    await join(guest, host)
    await guest.mesh.hello(host.mesh.self, { run: OTHER_RUN, config: null, name: 'bee' })
    await guest.heard('disconnected')
    await guest.mesh.dial(host.mesh.addresses()[0])
    assert.equal(
      (await guest.mesh.hello(host.mesh.self, { run: RUN, config: null, name: 'bee' })).accepted,
      true,
    )
  })

  it('that is malformed is dropped, and its sender reported', async () => {
    const host = await startPeer()
    const raw = await startRaw()
    const stream = await raw.open(host, HELLO_PROTOCOL)
    stream.send(framed(Uint8Array.of(0xc1, 1, 2, 3)))
    const refused = await host.heard('refused')
    assert.deepEqual([refused.from, refused.thing], [raw.id, 'hello'])
    assert.match(refused.reason, /not msgpack|expected/i)
  })

  it('fails with a reason if the peer is not connected', async () => {
    const peer = await startPeer()
    const other = await startPeer()
    await assert.rejects(
      peer.mesh.hello(other.mesh.self, { run: RUN, config: null, name: 'bee' }),
      /it is not connected/,
    )
  })
})

describe('A message from an older release', () => {
  afterEach(closeAll)

  it('is reported with the machine to upgrade', async () => {
    const [peer, older] = [await startPeer(), await startRaw('skein/15')]
    const stream = await older.open(peer, CONTROL_PROTOCOL)
    stream.send(framed(encode({ skein: 15, run: RUN, message: {} })))
    assert.match((await peer.heard('refused')).reason, /version 15, .*; upgrade that machine/)
  })
})

describe('A message from another run', () => {
  afterEach(closeAll)

  it('is dropped, and the report names that run', async () => {
    const peer = await startPeer()
    const stranger = await startPeer({ run: OTHER_RUN })
    await join(stranger, peer)
    stranger.mesh.send(peer.mesh.self, { type: 'leave', reason: 'x' })
    const refused = await peer.heard('refused')
    assert.deepEqual([refused.from, refused.reason], [stranger.mesh.self, `run ${OTHER_RUN}, ours is ${RUN}`])
    assert.equal(peer.told.filter(({ what }) => what === 'message').length, 0)
  })

  it('is ignored without penalty by a peer that has not entered a run', () => {
    const told: string[] = []
    const handlers = {
      contribution: () => {},
      incomplete: () => {},
      refused: () => told.push('refused'),
      message: (_: PeerId, { type }: Message) => told.push(type),
    } as unknown as MeshHandlers
    const run: { id: RunId | null } = { id: null }
    const parts = [handlers, {}, {}, run, {}] as unknown as ConstructorParameters<typeof InboundMessages>
    const inbound = new InboundMessages(...parts)
    const arrives = () => inbound.received(peerId('anser'), seal(RUN, { type: 'leave', reason: 'x' }))
    arrives()
    assert.deepEqual(told, [])
    run.id = RUN
    arrives()
    assert.deepEqual(told, ['leave'])
  })
})

// Gossip: what arrives, whom it is attributed to, and what is not forwarded.
import assert from 'node:assert/strict'
import { sha256 } from '../../../src/base/node/sha256.js'
import { inflate } from '../../../src/network/compression.js'
import { topicName } from '../../../src/network/gossip/topics.js'
import { encode } from '../../../src/protocol/wire/codec.js'
import { seal } from '../../../src/protocol/wire/envelope.js'
import {
  contributionOf,
  gossips,
  join,
  numbered,
  numberOf,
  OTHER_RUN,
  payloadOf,
  RUN,
  startPeer,
  until,
} from '../peers.js'
import { closeAll, startRaw } from '../raw.js'

const ledger = { kind: 'ledger' } as const
const ledgerName = topicName(RUN, ledger)

describe('Gossip', () => {
  afterEach(closeAll)

  it('is attributed to the author who signed it, even if another peer forwarded it', async () => {
    const [author, middle, end] = await Promise.all([startPeer(), startPeer(), startPeer()])
    for (const peer of [author, middle, end]) peer.mesh.subscribe(ledger)
    await join(author, middle)
    await join(end, middle)
    await gossips(author, ledger, [middle, end])
    author.mesh.publish(ledger, numbered(42))
    const { from } = await end.heard('message', ({ message }) => message.type === 'want-digest')
    assert.equal(from, author.mesh.self)
    assert(!end.mesh.peers().includes(author.mesh.self))
  })

  it('arrives in the order in which it was published', async () => {
    const [author, reader] = await Promise.all([startPeer(), startPeer()])
    reader.mesh.subscribe(ledger)
    await join(author, reader)
    await gossips(author, ledger, [reader])
    for (let from = 0; from < 100; from++) author.mesh.publish(ledger, numbered(from))
    const messages = await reader.heardTimes('message', 100, ({ message }) => message.type === 'want-digest')
    assert.deepEqual(
      messages.map(({ message }) => numberOf(message)),
      Array.from({ length: 100 }, (_, index) => index),
    )
  })

  it('reaches all of 14 peers that share an IP address and dial at the same time', async () => {
    const leader = await startPeer()
    // By default, libp2p refuses more than five connections a second, and gossipsub ignores more than ten
    // peers per IP address.
    const workers = await Promise.all(Array.from({ length: 14 }, () => startPeer({ listen: [] })))
    for (const worker of workers) worker.mesh.subscribe(ledger)
    await Promise.all(workers.map((worker) => join(worker, leader)))
    assert.equal(leader.mesh.peers().length, 14)
    await gossips(leader, ledger, workers)
    // Also test the other direction: a peer with a low score because of its shared address would not be
    // heard.
    for (const worker of workers) worker.mesh.publish(ledger, { type: 'leave', reason: 'over' })
    leader.mesh.subscribe(ledger)
    await Promise.all(workers.map((worker) => gossips(worker, ledger, [leader])))
  })

  it('is dropped and not forwarded if it is malformed, too large or from another run, and counts against the sender', async () => {
    const [near, far] = await Promise.all([startPeer(), startPeer()])
    for (const peer of [near, far]) peer.mesh.subscribe(ledger)
    await join(far, near)
    const raw = await startRaw()
    await raw.dial(near)
    await until(() => raw.gossip.getSubscribers(ledgerName).length === 1)
    await raw.gossip.publish(ledgerName, payloadOf(200))
    await raw.gossip.publish(ledgerName, encode({ skein: 1, run: RUN, message: { type: 'leave' } }))
    await raw.gossip.publish(ledgerName, seal(OTHER_RUN, { type: 'leave', reason: 'x' }))
    await raw.gossip.publish(ledgerName, payloadOf(100_000))
    const refused = await near.heardTimes('refused', 4)
    assert(refused.every(({ from, thing }) => from === raw.id && thing === `gossip of ${raw.id}`))
    assert.match(refused[3].reason, /100000 bytes, but at most 65536 are allowed/)
    await raw.gossip.publish(ledgerName, seal(RUN, { type: 'leave', reason: 'good' }))
    await far.heard('message')
    assert.equal(far.told.filter(({ what }) => what === 'message').length, 1)
    assert.equal(far.told.filter(({ what }) => what === 'refused').length, 0)
  })

  it('still reaches a connected peer whose own stream has broken', async () => {
    const [peer, raw] = [await startPeer(), await startRaw()]
    raw.gossip.subscribe(ledgerName)
    const arrived: Uint8Array[] = []
    raw.gossip.addEventListener('message', ({ detail }) => arrived.push(detail.data))
    const delivered = (number: number) =>
      until(() => {
        peer.mesh.publish(ledger, numbered(number))
        return arrived.some((bytes) => Buffer.from(inflate(bytes)).equals(seal(RUN, numbered(number))))
      })
    const connection = await raw.dial(peer)
    // Identifying the peer would open another stream.
    await until(() => raw.identifiedPeers() === 1)
    await delivered(1)
    connection.streams
      .find(({ protocol, direction }) => direction === 'outbound' && raw.gossip.protocols.includes(protocol))!
      .abort(new Error('broken'))
    // After this round trip, the peer has seen the reset.
    await assert.rejects(raw.open(peer, '/test/unknown/1'))
    await delivered(2)
  })

  it('that is always invalid costs a peer its connection', async () => {
    const peer = await startPeer()
    peer.mesh.subscribe(ledger)
    const raw = await startRaw()
    await raw.dial(peer)
    await until(() => raw.gossip.getSubscribers(ledgerName).length === 1)
    for (let i = 0; i < 12; i++) await raw.gossip.publish(ledgerName, payloadOf(50, i))
    await peer.heard('disconnected', ({ peer: id }) => id === raw.id)
  })

  it('that is too large fails at the publisher', async () => {
    const peer = await startPeer()
    const manifest = { ...contributionOf(payloadOf(10)), chunks: new Array(2000).fill(sha256(payloadOf(3))) }
    assert.throws(
      () => peer.mesh.publish(ledger, { type: 'offer', manifest }),
      /at most 65536 can be sent; split it/,
    )
  })

  it('requires a run to be entered first', async () => {
    const peer = await startPeer({ run: null })
    assert.throws(() => peer.mesh.subscribe(ledger), /No run has been entered yet/)
  })
})

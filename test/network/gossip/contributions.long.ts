// Contributions published in chunks over gossip, and what happens if chunks are lost.

import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { MAX_CHUNK_BYTES, MAX_CHUNKS, nameOfChunks, splitIntoChunks } from '../../../src/base/content.js'
import { assignmentId, type Hash, type PeerId } from '../../../src/base/ids.js'
import { contentName } from '../../../src/base/node/content-name.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { inflate } from '../../../src/network/compression.js'
import { CONTROL_PROTOCOL } from '../../../src/network/direct/control.js'
import { Assembler } from '../../../src/network/gossip/assembler.js'
import { topicName } from '../../../src/network/gossip/topics.js'
import { NoSubscribers } from '../../../src/protocol/ports/mesh.js'
import { open, seal } from '../../../src/protocol/wire/envelope.js'
import { FRAME_CAP_BYTES, gradientFrameSchema } from '../../../src/protocol/wire/frames.js'
import { contributionOf, gossips, join, type Peer, payloadOf, RUN, startPeer, until } from '../peers.js'
import { closeAll, framed, startRaw } from '../raw.js'

const gradients = { kind: 'gradients', cluster: 'here' } as const
const BYTES = 4_000_000

/**
 * Resolves when the contribution arrives by gossip. If it were given up it would never arrive, as nobody
 * fetches it here.
 */
async function arrivalAt(replica: Peer) {
  const told = await Promise.race([replica.heard('contribution'), replica.heard('incomplete')])
  assert(told.what === 'contribution', 'a chunk did not arrive in time')
  return told
}

describe('A contribution', () => {
  afterEach(closeAll)

  it('of 4 MB reaches three meshed subscribers intact, from a worker without subscriptions', async () => {
    const worker = await startPeer()
    const replicas = await Promise.all([startPeer(), startPeer(), startPeer()])
    for (const replica of replicas) replica.mesh.subscribe(gradients)
    await join(replicas[0], replicas[1])
    await join(replicas[1], replicas[2])
    for (const replica of replicas) await join(worker, replica)
    await gossips(worker, gradients, replicas)
    const payload = payloadOf(BYTES)
    const manifest = contributionOf(payload)
    await worker.mesh.publishContribution(gradients, manifest, payload)
    for (const replica of replicas) {
      const arrived = await arrivalAt(replica)
      assert.equal(arrived.from, worker.mesh.self)
      assert.deepEqual(arrived.manifest, manifest)
      assert.equal(contentName(arrived.payload), manifest.payload)
      assert.equal(replica.told.filter(({ what }) => what === 'incomplete' || what === 'refused').length, 0)
    }
  })

  it('is not sent to a replica that has unsubscribed', async () => {
    const [worker, replica] = await Promise.all([startPeer(), startPeer()])
    replica.mesh.subscribe(gradients)
    await join(worker, replica)
    await gossips(worker, gradients, [replica])
    replica.mesh.unsubscribe(gradients)
    replica.told.length = 0
    // Changes of subscriptions arrive in order.
    replica.mesh.subscribe({ kind: 'ledger' })
    await gossips(worker, { kind: 'ledger' }, [replica])
    const payload = payloadOf(1_000)
    await assert.rejects(
      worker.mesh.publishContribution(gradients, contributionOf(payload), payload),
      NoSubscribers,
    )
  })

  it('reaches a replica that the worker does not know, through one that it does', async () => {
    const [worker, near, far] = await Promise.all([startPeer(), startPeer(), startPeer()])
    for (const replica of [near, far]) replica.mesh.subscribe(gradients)
    await join(worker, near)
    await join(far, near)
    await gossips(worker, gradients, [near, far])
    const payload = payloadOf(BYTES / 2)
    await worker.mesh.publishContribution(gradients, contributionOf(payload), payload)
    const { from, payload: arrived } = await arrivalAt(far)
    assert.equal(from, worker.mesh.self)
    assert.equal(sha256(arrived), sha256(payload))
  })

  it('reaches a subscriber to which the worker has no gossip stream, through another subscriber', async () => {
    const [worker, near, deaf] = await Promise.all([startPeer(), startPeer(), startRaw()])
    /** The bytes of the payload in each message. */
    const heard: number[] = []
    deaf.gossip.addEventListener('message', ({ detail: { data } }) => {
      const frame = open(inflate(data), RUN, gradientFrameSchema, FRAME_CAP_BYTES)
      heard.push(frame.type === 'chunk' ? frame.bytes.length : 0)
    })
    const hearsWorker = async () => {
      const before = heard.length
      await until(() => {
        worker.mesh.publish(gradients, { type: 'leave', reason: 'ping' })
        return heard.length > before
      })
    }
    deaf.gossip.subscribe(topicName(RUN, gradients))
    near.mesh.subscribe(gradients)
    await join(worker, near)
    await deaf.dial(worker)
    await hearsWorker()
    await deaf.deafenTo(worker)
    const control = await deaf.open(worker, CONTROL_PROTOCOL)
    control.send(framed(seal(RUN, { type: 'leave', reason: 'behind the reset' })))
    await worker.heard('message', ({ from }) => from === deaf.id)
    await deaf.dial(near)
    await hearsWorker()
    const payload = payloadOf(BYTES / 4)
    const manifest = contributionOf(payload)
    await worker.mesh.publishContribution(gradients, manifest, payload)
    await until(() => heard.reduce((sum, bytes) => sum + bytes) === manifest.bytes)
  })

  it('does not wait for a subscriber on a slow link, which receives it later', async () => {
    const worker = await startPeer({
      links: [{ between: ['here', 'far'], bytesPerSecond: 4e5, latencyMs: 0 }],
    })
    const [near, far] = await Promise.all([startPeer(), startPeer({ cluster: 'far' })])
    for (const replica of [near, far]) {
      replica.mesh.subscribe(gradients)
      await join(worker, replica)
    }
    await gossips(worker, gradients, [near, far])
    const payload = payloadOf(BYTES / 4)
    const order: string[] = []
    const arrivals = [near, far].map(async (replica, i) => {
      const { payload: arrived } = await arrivalAt(replica)
      assert.equal(sha256(arrived), sha256(payload))
      order.push(['near', 'far'][i])
    })
    await worker.mesh.publishContribution(gradients, contributionOf(payload), payload)
    order.push('published')
    await Promise.all(arrivals)
    assert.equal(order.at(-1), 'far')
    assert.deepEqual(
      far.told.filter(({ what }) => what === 'incomplete'),
      [],
    )
  })

  it('with a lost chunk is reported as incomplete, and can be fetched from the worker', async () => {
    const [worker, replica] = await Promise.all([startPeer(), startPeer()])
    replica.mesh.subscribe(gradients)
    await join(worker, replica)
    await gossips(worker, gradients, [replica])
    const payload = payloadOf(BYTES / 2)
    const manifest = contributionOf(payload)
    const damaged = payload.slice()
    damaged[manifest.chunkBytes + 5] ^= 1
    worker.mesh.serve((name) => (name.kind === 'payload' && name.hash === manifest.payload ? payload : null))
    await worker.mesh.publishContribution(gradients, manifest, damaged)
    const lost = await replica.heard('incomplete')
    assert.deepEqual([lost.from, lost.manifest], [worker.mesh.self, manifest])
    const refused = await replica.heard('refused')
    assert.deepEqual([refused.thing, refused.reason], ['chunk 1 of a7', 'wrong-hash'])
    const pulled = await replica.mesh.fetch({ kind: 'payload', hash: manifest.payload }, [lost.from], null)
    assert.equal(contentName(pulled), manifest.payload)
    assert.equal(replica.told.filter(({ what }) => what === 'contribution').length, 0)
  })

  it('whose chunks are too large for gossip is only announced, so that it is fetched at once', async () => {
    const [worker, replica] = await Promise.all([startPeer(), startPeer()])
    replica.mesh.subscribe(gradients)
    await join(worker, replica)
    await gossips(worker, gradients, [replica])
    const chunkBytes = 2 * MAX_CHUNK_BYTES
    const chunks = new Array<Hash>(MAX_CHUNKS / 2 + 1).fill(sha256(new Uint8Array(chunkBytes)))
    const bytes = chunks.length * chunkBytes
    const cut = { payload: nameOfChunks(bytes, chunks, sha256), bytes, chunkBytes, chunks }
    const manifest = { ...contributionOf(payloadOf(10)), ...cut }
    await worker.mesh.publishContribution(gradients, manifest, new Uint8Array(bytes))
    await until(
      () => replica.mesh.arriving(cut.payload) || replica.told.some(({ what }) => what === 'incomplete'),
    )
    assert.equal(replica.mesh.arriving(cut.payload), false)
    assert.deepEqual((await replica.heard('incomplete')).manifest, manifest)
  })

  it('without subscribers is rejected instead of being silently lost', async () => {
    const [worker, other] = await Promise.all([startPeer(), startPeer()])
    await join(worker, other)
    const payload = payloadOf(1000)
    await assert.rejects(
      worker.mesh.publishContribution(gradients, contributionOf(payload), payload),
      NoSubscribers,
    )
  })

  it('is not published if its manifest does not match the payload', async () => {
    const worker = await startPeer()
    await assert.rejects(
      worker.mesh.publishContribution(gradients, contributionOf(payloadOf(1000)), payloadOf(999)),
      /its payload has the wrong length/,
    )
  })
})

/** Blocks this whole process for a while. */
const standStill = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

describe('Reassembled contributions', () => {
  const author = 'author' as PeerId
  const stranger = 'stranger' as PeerId
  const payload = payloadOf(600_000)
  const manifest = contributionOf(payload)
  const chunks = splitIntoChunks(payload, manifest.chunkBytes).map((bytes, index) => ({
    type: 'chunk' as const,
    payload: manifest.payload,
    index,
    bytes,
    reached: [],
  }))
  let assembler: Assembler
  beforeEach(() => {
    assembler = new Assembler(({ bytes }) => bytes < 2 ** 30)
  })
  afterEach(() => assembler.close())

  const completed = () =>
    new Promise<PeerId>((resolve) => assembler.once('complete', (from) => resolve(from)))

  it('include chunks that overtook their manifest', async () => {
    const complete = completed()
    for (const chunk of chunks.toReversed()) assembler.chunk(author, chunk)
    assembler.begin(author, manifest)
    assert.equal(await complete, author)
  })

  it('take several chunks from one message, and verify each', () => {
    const told: unknown[] = []
    assembler.on('refused', (_from, what, reason) => told.push(`${what}: ${reason}`))
    assembler.on('complete', (_from, _manifest, whole) => told.push(contentName(whole)))
    const damaged = payload.slice()
    damaged[manifest.chunkBytes + 5] ^= 1
    assembler.begin(author, manifest)
    assembler.chunk(author, { ...chunks[0], bytes: damaged })
    assert.deepEqual(told, ['chunk 1 of a7: wrong-hash'])
    assembler.chunk(author, { ...chunks[1], bytes: payload.subarray(manifest.chunkBytes) })
    assert.deepEqual(told.slice(1), [manifest.payload])
  })

  it('count as arriving from their announcement until they are complete', async () => {
    const complete = completed()
    assert.equal(assembler.arriving(manifest.payload), false)
    assembler.begin(author, manifest)
    assert.equal(assembler.arriving(manifest.payload), true)
    for (const chunk of chunks) assembler.chunk(author, chunk)
    await complete
    assert.equal(assembler.arriving(manifest.payload), false)
  })

  it('are not awaited if they are announced while the peer is closing', () => {
    assembler.close()
    assembler.begin(author, manifest)
    assert.equal(assembler.arriving(manifest.payload), false)
  })

  it('contain only chunks from their own author', async () => {
    const refused: string[] = []
    assembler.on('refused', (from, what) => refused.push(`${from}: ${what}`))
    const complete = completed()
    assembler.begin(author, manifest)
    for (const chunk of chunks) assembler.chunk(stranger, { ...chunk, bytes: new Uint8Array(5) })
    for (const chunk of chunks) assembler.chunk(author, chunk)
    assert.equal(await complete, author)
    assert.deepEqual(refused, [])
  })

  it('are refused if the chunks do not add up to the payload in the manifest', async () => {
    const other = { ...manifest, payload: sha256(payloadOf(5)) }
    const refused = new Promise((resolve) =>
      assembler.once('refused', (from, what, reason) => resolve([from, what, reason])),
    )
    assembler.begin(author, other)
    for (const chunk of chunks) assembler.chunk(author, { ...chunk, payload: other.payload })
    assert.deepEqual(await refused, [
      author,
      'manifest',
      'the hashes of its chunks do not match the hash of its payload',
    ])
  })

  it('are not given up because the receiver itself was suspended', async () => {
    const told: string[] = []
    assembler.on('incomplete', () => told.push('incomplete'))
    assembler.on('complete', () => told.push('complete'))
    assembler.begin(author, manifest)
    assembler.chunk(author, chunks[0])
    standStill(1_100)
    // Lets due timers run first, then reads what has arrived in the meantime.
    await setTimeout(0)
    for (const chunk of chunks.slice(1)) assembler.chunk(author, chunk)
    assert.deepEqual(told, ['complete'])
  })

  it('are received again if they are announced again', async () => {
    for (let time = 0; time < 2; time++) {
      const complete = completed()
      assembler.begin(author, manifest)
      for (const chunk of chunks) assembler.chunk(author, chunk)
      assert.equal(await complete, author)
    }
  })

  it('are reported as incomplete at once, without reserving memory, if the manifest claims 1.6 GB', () => {
    const bytes = 767 * 2 ** 21
    const claims = Array.from({ length: 767 }, (_, index) => sha256(Uint8Array.of(index >> 8, index & 255)))
    const made = nameOfChunks(bytes, claims, sha256)
    const huge = { ...manifest, bytes, chunkBytes: 2 ** 21, chunks: claims, payload: made }
    const told: string[] = []
    assembler.on('incomplete', (from) => told.push(from))
    assembler.on('refused', (_from, _what, reason) => told.push(reason))
    const before = process.memoryUsage().arrayBuffers
    assembler.begin(author, huge)
    for (const chunk of chunks) assembler.chunk(author, { ...chunk, payload: made })
    assert(process.memoryUsage().arrayBuffers - before < 50e6)
    assert.deepEqual(told, [author])
    assert.equal(assembler.arriving(made), false)
  })

  it('are given up, oldest first, if an author starts too many', () => {
    const lost: string[] = []
    assembler.on('incomplete', (_from, { assignment }) => lost.push(assignment))
    for (let index = 0; index < 6; index++) {
      const payload = payloadOf(100, index)
      assembler.begin(author, { ...contributionOf(payload), assignment: assignmentId(index) })
    }
    assert.deepEqual(lost, ['a0', 'a1'])
  })
})

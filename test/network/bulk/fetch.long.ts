// Bulk transfers: verified by chunk, from several donors, resumable, and limited by the reader.

import assert from 'node:assert/strict'
import { mkdtemp, open, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import * as lengthPrefixed from 'it-length-prefixed'
import { CHUNK_BYTES, chunkBytesOf, chunkCountOf, splitIntoChunks } from '../../../src/base/content.js'
import { contentName } from '../../../src/base/node/content-name.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { ChunkList } from '../../../src/network/bulk/chunk-list.js'
import { BULK_PROTOCOL, PIECE, PIECE_BYTES, PIECE_HEADER_BYTES } from '../../../src/network/bulk/donor.js'
import { HASHED_PER_REPORT, viewOf } from '../../../src/network/bulk/offers.js'
import { sink, source } from '../../../src/network/flow/streams.js'
import { minParametersOnDisk } from '../../../src/protocol/outer/memory.js'
import type { FetchProgress } from '../../../src/protocol/ports/mesh.js'
import { CONTROL_CAP_BYTES, decode, encode } from '../../../src/protocol/wire/codec.js'
import { bulkAnswerSchema } from '../../../src/protocol/wire/frames.js'
import { join, OTHER_RUN, payloadOf, RUN, startPeer, until } from '../peers.js'
import { closeAll, framed, startRaw } from '../raw.js'

const name = { kind: 'theta', version: 3 } as const
const slowly = [{ between: ['here', 'there'] as [string, string], bytesPerSecond: 8e6, latencyMs: 0 }]

/**
 * Fetches content from two donors: a liar that announces this many bytes without any hashes, and an honest
 * one.
 */
async function withLiar(content: Uint8Array, announced: number) {
  const [taker, liar, honest] = await Promise.all([startPeer(), startRaw(), startPeer()])
  await liar.dial(taker)
  await join(taker, honest)
  honest.mesh.serve(() => content)
  await liar.handle(BULK_PROTOCOL, async (stream) => {
    const chunks = new Uint8Array(32 * chunkCountOf(announced))
    stream.send(framed(encode({ found: true, bytes: announced, chunks, held: null, fellows: [] })))
  })
  return { taker, liar, donors: [liar.id, honest.mesh.self] }
}

describe('A fetch', () => {
  afterEach(closeAll)

  it('returns the verified bytes of a version', async () => {
    const [taker, donor] = await Promise.all([startPeer(), startPeer()])
    await join(taker, donor)
    const bytes = payloadOf(5_000_001)
    donor.mesh.serve((asked) => (asked.kind === 'theta' && asked.version === 3 ? bytes : null))
    const fetched = await taker.mesh.fetch(name, [donor.mesh.self], contentName(bytes))
    assert.equal(contentName(fetched), contentName(bytes))
    assert.equal(fetched.byteOffset, 0)
    assert(donor.mesh.traffic().sent.bulk > bytes.byteLength)
  })

  it('downloads only chunks that differ from existing content, and detects one that does not match', async () => {
    const [taker, donor] = await Promise.all([startPeer(), startPeer()])
    await join(taker, donor)
    const bytes = payloadOf(6 * 2 ** 20)
    donor.mesh.serve(() => bytes)
    // Two chunks differ, and the last one is truncated.
    const deltaBase = bytes.slice(0, -1)
    for (const index of [3, 9]) deltaBase[index * CHUNK_BYTES + 7] ^= 1
    const fetched = await taker.mesh.fetch(name, [donor.mesh.self], contentName(bytes), { deltaBase })
    assert.equal(contentName(fetched), contentName(bytes))
    const { bulk } = taker.mesh.traffic().received
    assert(bulk > 3 * CHUNK_BYTES && bulk < 3.2 * CHUNK_BYTES, `${bulk} bytes received`)
  })

  it('can return just a part, verified like the whole', async () => {
    const [taker, donor] = await Promise.all([startPeer(), startPeer()])
    await join(taker, donor)
    const bytes = payloadOf(40 * CHUNK_BYTES + 5)
    donor.mesh.serve(() => bytes)
    const only = { from: 10 * CHUNK_BYTES + 100, to: 13 * CHUNK_BYTES + 100 }
    const told: FetchProgress[] = []
    const progress = (now: FetchProgress) => void told.push(now)
    const fetched = await taker.mesh.fetch(name, [donor.mesh.self], contentName(bytes), { only, progress })
    assert.deepEqual(fetched.subarray(only.from, only.to), bytes.subarray(only.from, only.to))
    const { bulk } = taker.mesh.traffic().received
    assert(bulk > 4 * CHUNK_BYTES && bulk < 4.2 * CHUNK_BYTES, `${bulk} bytes received`)
    assert.deepEqual(told.at(-1), { bytes: 3 * CHUNK_BYTES, total: 3 * CHUNK_BYTES, donors: 1 })
  })

  it('returns nothing for empty content', async () => {
    const [taker, donor] = await Promise.all([startPeer(), startPeer()])
    await join(taker, donor)
    donor.mesh.serve(() => new Uint8Array(0))
    assert.equal((await taker.mesh.fetch(name, [donor.mesh.self], null)).byteLength, 0)
  })

  it('continues from a second donor if the first one dies', async () => {
    const taker = await startPeer({ cluster: 'there' })
    const [first, second] = await Promise.all([startPeer({ links: slowly }), startPeer()])
    await join(taker, first)
    await join(taker, second)
    const bytes = payloadOf(12 * 2 ** 20)
    for (const donor of [first, second]) donor.mesh.serve(() => bytes)
    const fetched = taker.mesh.fetch(name, [first.mesh.self, second.mesh.self], contentName(bytes))
    await until(() => taker.mesh.traffic().received.bulk > 2 * 2 ** 20)
    await first.mesh.close()
    assert.equal(contentName(await fetched), contentName(bytes))
    assert(taker.mesh.traffic().received.bulk < 1.15 * bytes.byteLength)
  })

  it('reports a donor whose chunk list belongs to other content, and uses the next donor', async () => {
    const bytes = payloadOf(1_000_000)
    const { taker, liar, donors } = await withLiar(bytes, bytes.byteLength)
    const fetched = await taker.mesh.fetch(name, donors, contentName(bytes))
    assert.equal(contentName(fetched), contentName(bytes))
    const refused = await taker.heard('refused')
    assert.deepEqual([refused.from, refused.thing], [liar.id, 'theta of version 3'])
    assert.match(refused.reason, /its content is/)
  })

  it('of a payload accepts only what its name says, even if no hash is given', async () => {
    const bytes = payloadOf(600_000)
    const payload = { kind: 'payload', hash: contentName(bytes) } as const
    const { taker, liar, donors } = await withLiar(bytes, bytes.byteLength)
    await assert.rejects(taker.mesh.fetch(payload, [liar.id], null), /its content is/)
    const forger = await startPeer()
    await join(taker, forger)
    const chunks = splitIntoChunks(bytes).map(sha256)
    forger.mesh.serve(() => ({ ...viewOf(payloadOf(600_000, 2)), chunks }))
    await assert.rejects(taker.mesh.fetch(payload, [forger.mesh.self], null), /chunk \d has the SHA-256/)
    assert.deepEqual(await taker.mesh.fetch(payload, donors, null), bytes)
  })

  it('is served without hashing by a donor that was given the chunks, or has downloaded the payload', async () => {
    const [maker, middle, end] = await Promise.all([startPeer(), startPeer(), startPeer()])
    for (const peer of [maker, end]) await join(peer, middle)
    const bytes = payloadOf(600_000)
    const payload = { kind: 'payload', hash: contentName(bytes) } as const
    let readBytes = 0
    const read = (from: number, to: number) => {
      readBytes += to - from
      return bytes.subarray(from, to)
    }
    maker.mesh.serve(() => ({ bytes: bytes.length, read, chunks: splitIntoChunks(bytes).map(sha256) }))
    middle.mesh.serve(() => ({ bytes: bytes.length, read }))
    await middle.mesh.fetch(payload, [maker.mesh.self], null)
    assert.deepEqual(await end.mesh.fetch(payload, [middle.mesh.self], null), bytes)
    assert.equal(readBytes, 2 * bytes.length)
  })

  it('reserves no memory for a donor that claims 2 GB where the limit is 1 MB, and uses the next donor', async () => {
    const bytes = payloadOf(1_000_000)
    const { taker, liar, donors } = await withLiar(bytes, 2e9)
    let most = 0
    const before = process.memoryUsage().arrayBuffers
    const watch = setInterval(() => {
      most = Math.max(most, process.memoryUsage().arrayBuffers - before)
    }, 1)
    const fetched = await taker.mesh.fetch(name, donors, null, { atMost: bytes.byteLength })
    clearInterval(watch)
    assert.equal(contentName(fetched), contentName(bytes))
    const refused = await taker.heard('refused')
    assert.deepEqual([refused.from, refused.thing], [liar.id, 'theta of version 3'])
    assert.equal(refused.reason, 'it announces 2000000000 bytes, but the limit is 1000000')
    assert(most < 50e6, `${most} bytes were reserved`)
  })

  it('reports a donor that sends a wrong chunk, and gets that chunk from the honest donor', async () => {
    const [taker, liar, honest] = await Promise.all([startPeer(), startPeer(), startPeer()])
    await join(taker, liar)
    await join(taker, honest)
    const bytes = payloadOf(4 * 2 ** 20)
    // The list of chunks is correct, and so is every chunk when it is first read.
    const reads = new Map<number, number>()
    const forged = (start: number, end: number) => {
      const times = (reads.get(start) ?? 0) + 1
      reads.set(start, times)
      return times === 1 ? bytes.subarray(start, end) : new Uint8Array(end - start)
    }
    liar.mesh.serve(() => ({ bytes: bytes.byteLength, read: forged }))
    honest.mesh.serve(() => bytes)
    // Hashes are computed in larger steps than chunks, so the second read from the start of a chunk is the
    // upload.
    for (let start = 0; start < bytes.byteLength; start += 2 ** 18)
      reads.set(start, start % 2 ** 20 === 0 ? 0 : 1)
    const donors = [liar.mesh.self, honest.mesh.self]
    const fetched = await taker.mesh.fetch(name, donors, contentName(bytes))
    assert.equal(contentName(fetched), contentName(bytes))
    const refused = await taker.heard('refused')
    assert.deepEqual([refused.from, refused.thing], [liar.mesh.self, 'theta of version 3'])
    assert.match(refused.reason, /^chunk \d+ has the SHA-256/)
  })

  it('downloads different chunks from three donors at the same time', async () => {
    const taker = await startPeer({ cluster: 'there' })
    const donors = await Promise.all([1, 2, 3].map(() => startPeer({ links: slowly })))
    const bytes = payloadOf(8 * 2 ** 20)
    for (const donor of donors) {
      donor.mesh.serve(() => bytes)
      await join(taker, donor)
    }
    const ids = donors.map(({ mesh }) => mesh.self)
    const steps: number[] = []
    const progress = ({ bytes: now }: { bytes: number }) => void steps.push(now)
    const fetched = await taker.mesh.fetch(name, ids, contentName(bytes), { progress })
    assert.equal(contentName(fetched), contentName(bytes))
    for (const { mesh } of donors) assert(mesh.traffic().sent.bulk > bytes.byteLength / 8)
    const sent = donors.reduce((sum, { mesh }) => sum + mesh.traffic().sent.bulk, 0)
    assert(sent < 1.1 * bytes.byteLength, `${sent} bytes sent`)
    assert.deepEqual(
      steps,
      [...steps].sort((a, b) => a - b),
    )
    assert.equal(steps.at(-1), bytes.byteLength)
  })

  it('crosses a slow link only once for all peers of a cluster', async () => {
    const link = [{ between: ['east', 'west'] as [string, string], bytesPerSecond: 6e6, latencyMs: 0 }]
    const donor = await startPeer({ cluster: 'east', links: link })
    const takers = await Promise.all([1, 2, 3].map(() => startPeer({ cluster: 'west', links: link })))
    const bytes = payloadOf(8 * 2 ** 20)
    donor.mesh.serve(() => bytes)
    for (const taker of takers) {
      await join(taker, donor)
    }
    const fetched = await Promise.all(
      takers.map((taker) => taker.mesh.fetch(name, [donor.mesh.self], contentName(bytes))),
    )
    for (const one of fetched) assert.equal(contentName(one), contentName(bytes))
    const crossed = donor.mesh.traffic().interClusterSent
    assert(crossed < 1.5 * bytes.byteLength, `${crossed / bytes.byteLength} times the bytes crossed`)
  })

  it('gets chunks from a fellow that had not opened its download when it was first asked', async () => {
    const links = [{ between: ['east', 'west'] as [string, string], bytesPerSecond: 5e5, latencyMs: 0 }]
    const [donor, first, late] = await Promise.all(
      ['east', 'west', 'west'].map((cluster) => startPeer({ cluster, links })),
    )
    const bytes = payloadOf(8 * 2 ** 20)
    donor.mesh.serve(() => bytes)
    for (const other of [donor, late]) await join(first, other)
    let hasBegun = false
    let wasAsked = false
    const progress = () => {
      hasBegun = true
    }
    const fetching = first.mesh.fetch(name, [donor.mesh.self], contentName(bytes), { progress })
    await until(() => hasBegun)
    late.mesh.serve(() => {
      wasAsked = true
      return null
    })
    // The late peer has all but the first chunks, and reads them only after it has refused the first peer.
    const own = bytes.slice().fill(0, 0, 8 * CHUNK_BYTES)
    const read = (start: number, end: number) => until(() => wasAsked).then(() => own.subarray(start, end))
    const deltaBase = () => ({ bytes: own.length, read })
    await Promise.all([fetching, late.mesh.fetch(name, [first.mesh.self], contentName(bytes), { deltaBase })])
    assert(late.mesh.traffic().sent.bulk > CHUNK_BYTES)
  })

  it('takes only the hashes from another cluster if a neighbour has the same content', async () => {
    const [donor, neighbour, taker] = await Promise.all(
      ['east', 'west', 'west'].map((cluster) => startPeer({ cluster })),
    )
    const bytes = payloadOf(2 * 2 ** 20)
    for (const holder of [donor, neighbour]) {
      holder.mesh.serve(() => bytes)
      await join(taker, holder)
    }
    const fetch = async () => contentName(await taker.mesh.fetch({ kind: 'replay' }, [donor.mesh.self], null))
    assert.equal(await fetch(), contentName(bytes))
    assert(donor.mesh.traffic().sent.bulk < CHUNK_BYTES)

    neighbour.mesh.serve(() => payloadOf(bytes.byteLength, 2))
    assert.equal(await fetch(), contentName(bytes))
  })

  it("spares a donor's slow uplink when its neighbors want the same content, as the simulator assumes", async () => {
    const links = [{ within: 'home', bytesPerSecond: 4e6, latencyMs: 0 }]
    const [donor, ...takers] = await Promise.all(
      [0, 1, 2, 3].map(() => startPeer({ cluster: 'home', links })),
    )
    const bytes = payloadOf(16 * 2 ** 20)
    donor.mesh.serve(() => bytes)
    for (const taker of takers) await join(taker, donor)
    await Promise.all(takers.map(({ mesh }) => mesh.fetch(name, [donor.mesh.self], contentName(bytes))))
    const copies = donor.mesh.traffic().sent.bulk / bytes.byteLength
    assert(copies < 2.5, `the donor sent ${copies} copies for three peers`)
  })

  it('resumes from disk after the peer was killed, even if part of the data is damaged', async () => {
    const partial = await mkdtemp(inFolder(tmpdir(), 'skein-partial-'))
    const bytes = payloadOf(12 * 2 ** 20)
    const [donor, first] = await Promise.all([
      startPeer({ links: slowly }),
      startPeer({ cluster: 'there', partial }),
    ])
    donor.mesh.serve(() => bytes)
    await join(first, donor)
    const interrupted = first.mesh.fetch(name, [donor.mesh.self], contentName(bytes))
    const rejected = assert.rejects(interrupted, /closed/)
    await until(() => first.mesh.traffic().received.bulk > 8 * 2 ** 20)
    await first.mesh.close()
    await rejected
    const [part] = await readdir(partial)
    const file = await open(inFolder(partial, part), 'r+')
    await file.write(Uint8Array.of(1, 2, 3), 0, 3, 0)
    await file.close()
    const [second, other] = await Promise.all([startPeer({ partial }), startPeer()])
    other.mesh.serve(() => bytes)
    await join(second, other)
    const fetched = await second.mesh.fetch(name, [other.mesh.self], contentName(bytes))
    assert.equal(contentName(fetched), contentName(bytes))
    assert(other.mesh.traffic().sent.bulk < bytes.byteLength - 6 * 2 ** 20)
    assert.deepEqual(await readdir(partial), [])
    await rm(partial, { recursive: true })
  })

  it('of something as large as a large model leaves it in a file without a name, and uses existing chunks', async () => {
    const partial = await mkdtemp(inFolder(tmpdir(), 'skein-large-'))
    const [taker, donor] = await Promise.all([startPeer({ partial }), startPeer()])
    await join(taker, donor)
    const bytes = payloadOf(4 * minParametersOnDisk)
    donor.mesh.serve(() => bytes)
    const deltaBase = bytes.slice(0, -CHUNK_BYTES).fill(0, 0, 9)
    const fetched = await taker.mesh.fetchLarge(name, [donor.mesh.self], contentName(bytes), { deltaBase })
    assert.ok(!(fetched instanceof Uint8Array))
    assert.deepEqual(await readdir(partial), [])
    assert.equal(contentName(await fetched.read(0, fetched.bytes)), contentName(bytes))
    fetched.close()
    assert(taker.mesh.traffic().received.bulk < 2.2 * CHUNK_BYTES)
    await rm(partial, { recursive: true })
  })

  it('takes more than 4 GiB, in chunks that gossip could not carry', async () => {
    const partial = await mkdtemp(inFolder(tmpdir(), 'skein-large-'))
    const [taker, donor] = await Promise.all([startPeer({ partial }), startRaw()])
    await donor.dial(taker)
    await taker.heard('connected')
    // Only the last chunk is fetched, so the file is mostly a hole.
    const only = { from: 2 ** 32, to: 2 ** 32 + 2 ** 23 }
    const chunk = payloadOf(chunkBytesOf(only.to))
    const list = new ChunkList(only.to, new Array(chunkCountOf(only.to)).fill(sha256(chunk)))
    const header = Uint8Array.of(PIECE, (list.count - 1) >> 8, (list.count - 1) & 255)
    await donor.handle(BULK_PROTOCOL, async (stream) => {
      const requests = lengthPrefixed.decode(source(stream))
      await requests.next()
      stream.send(
        framed(encode({ found: true, bytes: list.bytes, chunks: list.packed(), held: null, fellows: [] })),
      )
      await requests.next()
      const pieces = splitIntoChunks(chunk, PIECE_BYTES.most)
      await sink(stream)(pieces.map((piece) => framed(Buffer.concat([header, piece]))))
    })
    const fetched = await taker.mesh.fetchLarge(name, [donor.id], list.name, { only, atMost: only.to })
    assert.ok(!(fetched instanceof Uint8Array))
    assert.equal(sha256(await fetched.read(only.from, only.to)), list.hashes[0])
    fetched.close()
    await rm(partial, { recursive: true })
  })

  it('to a file creates it only once the content is complete', async () => {
    const folder = await mkdtemp(inFolder(tmpdir(), 'skein-file-'))
    const [taker, donor] = await Promise.all([startPeer(), startPeer()])
    await join(taker, donor)
    const bytes = payloadOf(3_000_001)
    donor.mesh.serve(() => bytes)
    const path = inFolder(folder, 'theta')
    await taker.mesh.fetchFile(name, [donor.mesh.self], contentName(bytes), path)
    assert.equal(contentName(await readFile(path)), contentName(bytes))
    assert.deepEqual(await readdir(folder), ['theta'])
    await rm(folder, { recursive: true })
  })

  it('that fails gives the answer of every donor', async () => {
    const [taker, empty, elsewhere, gone] = await Promise.all([
      startPeer(),
      startPeer(),
      startPeer({ run: OTHER_RUN }),
      startPeer(),
    ])
    await join(taker, empty)
    await join(taker, elsewhere)
    const donors = [empty.mesh.self, elsewhere.mesh.self, gone.mesh.self]
    await assert.rejects(taker.mesh.fetch(name, donors, null), (error: Error) => {
      assert.match(error.message, /^could not fetch theta of version 3: /)
      assert.match(error.message, new RegExp(`${empty.mesh.self}: it does not hold this content; `))
      assert.match(
        error.message,
        new RegExp(`${elsewhere.mesh.self}: it is in run ${OTHER_RUN}, not in run ${RUN}`),
      )
      assert.match(error.message, new RegExp(`${gone.mesh.self}: `))
      return true
    })
    await assert.rejects(taker.mesh.fetch(name, [], null), /no donors were given/)
  })

  it('in progress fails with a reason when the peer closes', async () => {
    const [taker, donor] = await Promise.all([startPeer({ cluster: 'there' }), startPeer({ links: slowly })])
    await join(taker, donor)
    donor.mesh.serve(() => payloadOf(8 * 2 ** 20))
    const fetched = taker.mesh.fetch(name, [donor.mesh.self], null)
    const rejected = assert.rejects(fetched, /closed/)
    await until(() => taker.mesh.traffic().received.bulk > 2 ** 20)
    await taker.mesh.close()
    await rejected
  })
})

describe('A donor', () => {
  afterEach(closeAll)

  it('never sends more than was requested, however slowly the other peer reads', async () => {
    const donor = await startPeer()
    const bytes = payloadOf(13 * 2 ** 20)
    donor.mesh.serve(() => bytes)
    const raw = await startRaw()
    const stream = await raw.open(donor, BULK_PROTOCOL)
    const frames = lengthPrefixed.decode(source(stream), { maxDataLength: 2 ** 20 })
    stream.send(framed(encode({ run: RUN, name, content: null, list: true })))
    const answer = decode((await frames.next()).value!.subarray(), bulkAnswerSchema, CONTROL_CAP_BYTES)
    assert(answer.found && answer.chunks !== null)
    assert.deepEqual([answer.bytes, answer.held, answer.fellows], [bytes.byteLength, null, []])
    assert.equal(ChunkList.from(answer.bytes, answer.chunks).name, contentName(bytes))
    const before = donor.mesh.traffic().sent.bulk
    for (let asked = 1; asked <= 5; asked++) {
      stream.send(framed(encode({ want: [10 * asked], drop: [] })))
      let received = 0
      while (received < CHUNK_BYTES) {
        const frame = (await frames.next()).value!
        received += frame.byteLength - PIECE_HEADER_BYTES
        assert.equal(frame.get(2), 10 * asked)
      }
      assert.equal(received, CHUNK_BYTES)
      const sent = donor.mesh.traffic().sent.bulk - before
      assert(sent < asked * (CHUNK_BYTES + 1000), `${sent} bytes sent for ${asked} requested chunks`)
    }
  })

  it('keeps its receiver waiting while it hashes a large file, but only up to the expected size', async () => {
    const [donor, receiver] = await Promise.all([startPeer(), startPeer()])
    await join(receiver, donor)
    const bytes = new Uint8Array(HASHED_PER_REPORT + 1)
    donor.mesh.serve(() => viewOf(bytes))
    const fetched = await receiver.mesh.fetch(name, [donor.mesh.self], null, { atMost: bytes.length })
    assert.equal(fetched.length, bytes.length)
    const other = { ...name, version: 4 }
    await assert.rejects(
      receiver.mesh.fetch(other, [donor.mesh.self], null, { atMost: 1000 }),
      /its copy is larger than the 1000 bytes/,
    )
  })

  it('that is listed twice is asked once', async () => {
    const [donor, receiver] = await Promise.all([startPeer(), startPeer()])
    let requests = 0
    donor.mesh.serve(() => {
      requests++
      return null
    })
    await join(receiver, donor)
    await assert.rejects(receiver.mesh.fetch(name, [donor.mesh.self, donor.mesh.self], null), /does not hold/)
    assert.equal(requests, 1)
  })

  it('with too many uploads says that it is busy and asks to try again later', async () => {
    const donor = await startPeer()
    donor.mesh.serve(() => payloadOf(1000))
    const raw = await startRaw()
    const ask = async () => {
      const stream = await raw.open(donor, BULK_PROTOCOL)
      stream.send(framed(encode({ run: RUN, name, content: null, list: false })))
      const frames = lengthPrefixed.decode(source(stream))
      return decode((await frames.next()).value!.subarray(), bulkAnswerSchema, CONTROL_CAP_BYTES)
    }
    const answers = [await ask(), await ask(), await ask(), await ask()]
    assert.deepEqual(
      answers.map((answer) => answer.found || answer.later),
      [true, true, true, true],
    )
    assert.deepEqual(
      answers.map(({ found }) => found),
      [true, true, true, false],
    )
  })

  it('drops a malformed request and reports its sender', async () => {
    const donor = await startPeer()
    const raw = await startRaw()
    const stream = await raw.open(donor, BULK_PROTOCOL)
    stream.send(framed(encode({ run: RUN, name: { kind: 'password' }, content: null, list: true })))
    const refused = await donor.heard('refused')
    assert.deepEqual([refused.from, refused.thing], [raw.id, 'bulk request'])
  })
})

// Emulated links between clusters: traffic counts, delays and priorities.
import assert from 'node:assert/strict'
import type { Stream } from '@libp2p/interface'
import * as fc from 'fast-check'
import * as lengthPrefixed from 'it-length-prefixed'
import * as z from 'zod'
import type { PeerId } from '../../../src/base/ids.js'
import { emulatedBacklog, Links } from '../../../src/network/flow/links.js'
import { CONTROL_CAP_BYTES, decode, encode } from '../../../src/protocol/wire/codec.js'
import { contributionOf, gossips, join, numbered, numberOf, payloadOf, startPeer } from '../peers.js'
import { closeAll } from '../raw.js'

const link = (bytesPerSecond: number, latencyMs: number) => ({
  between: ['east', 'west'] as [string, string],
  bytesPerSecond,
  latencyMs,
})

describe('A link between clusters', () => {
  afterEach(closeAll)

  it('counts the traffic that crosses it in both directions, and nothing else', async () => {
    const [east, neighbour, west] = await Promise.all([
      startPeer({ cluster: 'east', links: [link(50e6, 1)] }),
      startPeer({ cluster: 'east', links: [link(50e6, 1)] }),
      startPeer({ cluster: 'west', links: [link(50e6, 1)] }),
    ])
    await join(east, west)
    await join(east, neighbour)
    const bytes = payloadOf(300_000)
    for (const donor of [neighbour, west]) donor.mesh.serve(() => bytes)
    await east.mesh.fetch({ kind: 'theta', version: 1 }, [neighbour.mesh.self], null)
    assert(east.mesh.traffic().interClusterReceived < 1000, 'more than the initial exchange')
    assert(east.mesh.traffic().received.bulk > bytes.byteLength)
    await east.mesh.fetch({ kind: 'theta', version: 1 }, [west.mesh.self], null)
    const { interClusterReceived, interClusterSent } = east.mesh.traffic()
    assert(interClusterReceived > bytes.byteLength && interClusterReceived < bytes.byteLength + 2000)
    assert(interClusterSent > 0 && interClusterSent < 2000)
    assert.equal(west.mesh.traffic().interClusterSent, interClusterReceived)
  })

  it('keeps messages in order', async () => {
    const [east, west] = await Promise.all([
      startPeer({ cluster: 'east', links: [link(2e5, 3)] }),
      startPeer({ cluster: 'west' }),
    ])
    await join(east, west)
    for (let from = 0; from < 60; from++) east.mesh.send(west.mesh.self, numbered(from))
    const messages = await west.heardTimes('message', 60)
    assert.deepEqual(
      messages.map(({ message }) => numberOf(message)),
      Array.from({ length: 60 }, (_, index) => index),
    )
  })

  it('slows down a contribution, which still arrives intact and lets control messages pass', async () => {
    const gradients = { kind: 'gradients', cluster: 'east' } as const
    const [east, west] = await Promise.all([
      startPeer({ cluster: 'east', links: [link(4e6, 2)] }),
      startPeer({ cluster: 'west' }),
    ])
    west.mesh.subscribe(gradients)
    await join(east, west)
    await gossips(east, gradients, [west])
    const payload = payloadOf(3_000_000)
    const order: string[] = []
    void west.heard('contribution').then(() => order.push('contribution'))
    const published = east.mesh.publishContribution(gradients, contributionOf(payload), payload)
    for (let turn = 0; turn < 4; turn++) {
      east.mesh.send(west.mesh.self, numbered(turn))
      await west.heardTimes('message', turn + 1, ({ message }) => message.type === 'want-digest')
      order.push('control')
    }
    await published
    await west.heard('contribution')
    assert.deepEqual(order, ['control', 'control', 'control', 'control', 'contribution'])
  })

  it('lets control messages overtake queued bulk', async () => {
    const [east, west] = await Promise.all([
      startPeer({ cluster: 'east', links: [link(4e6, 0)] }),
      startPeer({ cluster: 'west' }),
    ])
    await join(west, east)
    const bytes = payloadOf(3_000_000)
    east.mesh.serve(() => bytes)
    const order: string[] = []
    const fetched = west.mesh
      .fetch({ kind: 'theta', version: 1 }, [east.mesh.self], null)
      .then(() => order.push('bulk'))
    for (let turn = 0; turn < 4; turn++) {
      east.mesh.send(west.mesh.self, numbered(turn))
      await west.heardTimes('message', turn + 1)
      order.push('control')
    }
    await fetched
    assert.deepEqual(order, ['control', 'control', 'control', 'control', 'bulk'])
  })
})

describe('An emulated link', () => {
  const peer = 'peer' as PeerId

  /** Just enough of a stream for a link: it accepts writes and 'drain' events. */
  function fakeStream(sent: string[], label: string): Stream {
    const target = new EventTarget()
    const send = ({ byteLength }: { byteLength: number }) => {
      sent.push(`${label} ${byteLength}`)
      return true
    }
    const abort = () => sent.push(`${label} aborted`)
    return Object.assign(target, {
      writeStatus: 'writable',
      status: 'open',
      send,
      abort,
    }) as unknown as Stream
  }

  it('sends urgent packets first, makes other streams wait, and signals when there is room', async () => {
    const links = new Links([link(2e6, 0)], 'east')
    links.setClusterOf(peer, 'west')
    const sent: string[] = []
    const bulk = fakeStream(sent, 'bulk')
    const control = fakeStream(sent, 'control')
    const push = (stream: Stream, urgent: boolean, bytes: number) =>
      links.carry(peer, urgent, stream, new Uint8Array(bytes), stream.send)
    assert.equal(push(bulk, false, 200_000), true)
    assert.equal(push(bulk, false, 200_001), false)
    assert.equal(push(control, true, 10), true)
    assert.equal(emulatedBacklog(bulk), 400_001)
    const drained = new Promise((resolve) => bulk.addEventListener('drain', resolve))
    await drained
    await links.flushed(bulk)
    await links.flushed(control)
    assert.deepEqual(sent, ['bulk 200000', 'control 10', 'bulk 200001'])
    assert.equal(emulatedBacklog(bulk), 0)
  })

  it('that is shared sends packets in turn, and urgent ones at once', async () => {
    const asked: { bytes: number; release: (ms: number) => void }[] = []
    const line = (from: string, to: { cluster: string }, bytes: number) => {
      assert.deepEqual([from, to.cluster], ['east', 'west'])
      return new Promise<number>((release) => asked.push({ bytes, release }))
    }
    const links = new Links([link(1e3, 0)], 'east', line)
    links.setClusterOf(peer, 'west')
    const sent: string[] = []
    const [bulk, control] = [fakeStream(sent, 'bulk'), fakeStream(sent, 'control')]
    for (const bytes of [300, 200]) links.carry(peer, false, bulk, new Uint8Array(bytes), bulk.send)
    for (const bytes of [100, 2]) links.carry(peer, true, control, new Uint8Array(bytes), control.send)
    await links.flushed(control)
    assert.deepEqual([sent, asked.map(({ bytes }) => bytes)], [['control 100', 'control 2'], [300]])
    asked[0].release(0)
    await new Promise((resolve) => bulk.addEventListener('drain', resolve, { once: true }))
    assert.deepEqual(sent.slice(2), ['bulk 300'])
    asked[1].release(0)
    await links.flushed(bulk)
    assert.deepEqual(sent.slice(2), ['bulk 300', 'bulk 200'])
  })

  it('passes everything on at once if none is configured', () => {
    const links = new Links([], 'east')
    const sent: string[] = []
    const stream = fakeStream(sent, 'bulk')
    assert.equal(links.carry(peer, false, stream, new Uint8Array(1e6), stream.send), true)
    assert.deepEqual(sent, ['bulk 1000000'])
  })

  it('that has become faster never reorders a stream', async () => {
    const rates = [link(1e6, 30), { ...link(1e6, 1), between: ['east', 'south'] as [string, string] }]
    const links = new Links(rates, 'east')
    const sent: string[] = []
    const stream = fakeStream(sent, 'bulk')
    for (const [cluster, bytes] of [
      ['west', 2],
      ['south', 100],
    ] as const) {
      links.setClusterOf(peer, cluster)
      links.carry(peer, false, stream, new Uint8Array(bytes), stream.send)
    }
    await links.flushed(stream)
    assert.deepEqual(sent, ['bulk 2', 'bulk 100'])
  })

  it('delivers whole frames or ends the stream, whenever its rate changes or its peer is lost', async () => {
    const rates = [link(1e9, 2), { ...link(1e9, 0), between: ['east', 'south'] as [string, string] }]
    const request = { run: 'r'.repeat(40) }
    // A frame is written in two pieces, its length and its bytes.
    const pieces = [...lengthPrefixed.encode([request, request, request].map(encode))]
    const change = fc.constantFrom('nothing', 'west', 'south', 'lost')
    const changes = fc.array(change, { minLength: pieces.length, maxLength: pieces.length })
    const arrivesWhole = fc.property(changes, async (before) => {
      const links = new Links(rates, 'east')
      const arrived: Uint8Array[] = []
      const stream: Stream = Object.assign(fakeStream([], 'bulk'), {
        abort: () => Object.assign(stream, { writeStatus: 'closed', status: 'aborted' }),
      })
      links.setClusterOf(peer, 'west')
      for (const [at, piece] of pieces.entries()) {
        if (before[at] === 'lost') links.forget(peer)
        else if (before[at] !== 'nothing') links.setClusterOf(peer, before[at])
        if (stream.status === 'open') links.carry(peer, false, stream, piece, () => arrived.push(piece) > 0)
      }
      await links.flushed(stream)
      const whole = stream.status === 'open' ? pieces.length : arrived.length - (arrived.length % 2)
      for (const frame of lengthPrefixed.decode(arrived.slice(0, whole)))
        assert.deepEqual(decode(frame.subarray(), z.unknown(), CONTROL_CAP_BYTES), request)
      assert.deepEqual(arrived.slice(0, whole), pieces.slice(0, whole))
    })
    await fc.assert(arrivesWhole)
  })

  it('drops the packets for a lost peer, and aborts the streams that they belonged to', () => {
    const links = new Links([link(1, 0)], 'east')
    links.setClusterOf(peer, 'west')
    const sent: string[] = []
    const stream = fakeStream(sent, 'bulk')
    for (let i = 0; i < 3; i++) links.carry(peer, false, stream, new Uint8Array(10), stream.send)
    links.forget(peer)
    assert.deepEqual(sent, ['bulk aborted'])
    links.close()
  })
})

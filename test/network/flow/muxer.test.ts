// What the stream multiplexer sends by itself must not end the process when its connection has gone.
import assert from 'node:assert/strict'
import type { Stream } from '@libp2p/interface'
import { muxer, widen } from '../../../src/network/flow/muxer.js'
import { until } from '../peers.js'
import { closeAll, startRaw } from '../raw.js'

const PROTOCOL = '/test/muxer/1'

/** A stream stands in for the encrypted connection: libp2p gives both the same interface. */
async function connection() {
  const [near, far] = await Promise.all([startRaw(), startRaw()])
  await far.handle(PROTOCOL, async () => {})
  return near.openRaw(far, PROTOCOL)
}

describe('The stream multiplexer', () => {
  afterEach(closeAll)

  it('lets 16 MiB of a widened stream be in flight, and no more', async () => {
    const [near, far] = await Promise.all([startRaw(), startRaw()])
    const arrived: Stream[] = []
    await far.handle(PROTOCOL, async (stream) => void arrived.push(widen(stream)))
    const out = await near.openRaw(far, PROTOCOL)
    // The window is granted in answer to the first byte.
    out.send(Uint8Array.of(1))
    await until(() => arrived[0]?.readBufferLength === 1)
    const [into] = arrived
    await into[Symbol.asyncIterator]().next()
    into.pause()
    out.send(new Uint8Array(17 * 2 ** 20))
    await until(() => into.readBufferLength === 16 * 2 ** 20)
    assert.deepEqual([into.status, out.writeBufferLength], ['open', 2 ** 20])
  })

  it('does not answer small messages with window updates', async () => {
    const [near, far] = await Promise.all([startRaw(), startRaw()])
    let arrived = 0
    await far.handle(PROTOCOL, async (stream) => {
      for await (const bytes of stream) stream.send(Uint8Array.of(++arrived, bytes.byteLength))
    })
    const out = await near.openRaw(far, PROTOCOL)
    const answers = out[Symbol.asyncIterator]()
    const windowAfterMessage = async () => {
      out.send(new Uint8Array(100))
      await answers.next()
      return (out as Stream & { sendWindowCapacity: number }).sendWindowCapacity
    }
    assert.equal((await windowAfterMessage()) - (await windowAfterMessage()), 100)
  })

  it('opens no stream on a connection that was closed right after the handshake', async () => {
    const closed = await connection()
    closed.abort(new Error('refused'))
    await assert.rejects(async () => muxer()().createStreamMuxer(closed).createStream(), {
      name: 'MuxerClosedError',
    })
  })

  it('fails the first write of a stream that was opened while the connection was closing', async () => {
    const closing = await connection()
    const streams = muxer()().createStreamMuxer(closing)
    await closing.close()
    const stream = await streams.createStream()
    assert.throws(() => stream.send(new Uint8Array(1)), { name: 'StreamStateError' })
  })
})

// Control messages: sent in order from a bounded queue, over one long-lived stream per peer and direction.
import type { Connection, Stream } from '@libp2p/interface'
import * as lengthPrefixed from 'it-length-prefixed'
import { pipe } from 'it-pipe'
import { type PeerId, peerId } from '../../base/ids.js'
import { CONTROL_CAP_BYTES } from '../../protocol/wire/codec.js'
import { CompressedStream } from '../compression.js'
import { asError } from '../errors.js'
import type { Meter } from '../flow/meter.js'
import { Queue } from '../flow/queue.js'
import { closed, sink, source, waitForRoom } from '../flow/streams.js'

export const CONTROL_PROTOCOL = '/skein/control/1'
/** How many messages may wait for one peer: minutes of heartbeats, or a burst of ledger entries. */
const QUEUED_MESSAGES = 1024
/** Pause before a stream is reopened. Doubles up to the second value. */
const REOPEN_MS = { first: 50, most: 5_000 } as const

interface Outbox {
  readonly queue: Queue<Uint8Array>
  stream: Stream | null
  readonly done: Promise<void>
}

export class Control {
  readonly #outboxes = new Map<PeerId, Outbox>()

  constructor(
    private readonly meter: Meter,
    private readonly connectionTo: (peer: PeerId) => Connection | undefined,
    private readonly deliver: (from: PeerId, bytes: Uint8Array) => void,
    /** Called for frames that are too large or invalid. The stream cannot be used afterwards. */
    private readonly malformed: (from: PeerId, error: unknown) => void,
  ) {}

  /**
   * Queues a message; an empty one is a heartbeat. False if the queue is full or the peer is not connected.
   */
  send(peer: PeerId, bytes: Uint8Array): boolean {
    if (this.connectionTo(peer) === undefined) return false
    return this.#outbox(peer).queue.push(bytes)
  }

  /** Drops the queue of a disconnected peer. */
  forget(peer: PeerId): void {
    const outbox = this.#outboxes.get(peer)
    this.#outboxes.delete(peer)
    outbox?.queue.end()
    outbox?.stream?.abort(new Error('the peer disconnected'))
  }

  /** Closes the stream to a peer, so that the next one uses the best connection available. */
  move(peer: PeerId): void {
    const outbox = this.#outboxes.get(peer)
    outbox?.stream?.close().catch(() => {})
    outbox?.queue.wake()
  }

  /** Sends everything that is queued, then closes the streams. */
  async flush(): Promise<void> {
    const outboxes = [...this.#outboxes.values()]
    for (const { queue } of outboxes) queue.end()
    await Promise.all(outboxes.map(({ done }) => done))
  }

  readonly handle = async (stream: Stream, connection: Connection): Promise<void> => {
    const from = peerId(connection.remotePeer.toString())
    this.meter.attach(stream, from, 'control')
    const framed = (bytes: ReturnType<typeof source>) =>
      lengthPrefixed.decode(bytes, { maxDataLength: CONTROL_CAP_BYTES })
    try {
      await pipe(source(stream), framed, async (frames) => {
        const compressed = new CompressedStream()
        for await (const frame of frames) {
          if (frame.byteLength > 0) this.deliver(from, compressed.inflate(frame.subarray()))
        }
      })
      await stream.close()
    } catch (error) {
      // A broken stream is not the peer's fault, but invalid data is.
      if (stream.status === 'open') this.malformed(from, error)
      stream.abort(asError(error))
    }
  }

  #outbox(peer: PeerId): Outbox {
    const known = this.#outboxes.get(peer)
    if (known !== undefined) return known
    const queue = new Queue<Uint8Array>(QUEUED_MESSAGES)
    const outbox: Outbox = { queue, stream: null, done: Promise.resolve() }
    this.#outboxes.set(peer, outbox)
    return Object.assign(outbox, { done: this.#drain(peer, outbox) })
  }

  /** Sends queued messages until the queue ends, reopening the stream as often as necessary. */
  async #drain(peer: PeerId, outbox: Outbox): Promise<void> {
    for (let pauseMs: number = REOPEN_MS.first; ; pauseMs = Math.min(2 * pauseMs, REOPEN_MS.most)) {
      const connection = this.connectionTo(peer)
      if (connection === undefined) return
      try {
        const stream = await connection.newStream(CONTROL_PROTOCOL, { runOnLimitedConnection: true })
        this.meter.attach(stream, peer, 'control')
        outbox.stream = stream
        stream.addEventListener('close', () => outbox.queue.wake())
        const live = () => stream.writeStatus === 'writable'
        await pipe(outbox.queue.while(live), deflated, lengthPrefixed.encode, sink(stream))
        if (live()) {
          await waitForRoom(stream, 0)
          await stream.close()
          // The peer closes its end after reading everything. If the connection were closed earlier, the rest
          // would be lost.
          await closed(stream)
          return
        }
      } catch {
        // The stream failed to open or broke. It is reopened while the peer is connected.
      }
      if (this.#outboxes.get(peer) !== outbox || outbox.queue.finished) return
      await new Promise((resolve) => setTimeout(resolve, pauseMs))
    }
  }
}

async function* deflated(messages: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const compressed = new CompressedStream()
  for await (const message of messages) yield compressed.deflate(message)
}

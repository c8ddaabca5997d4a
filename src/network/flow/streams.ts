// Connects libp2p streams to byte pipelines, with backpressure in both directions.
import type { Stream } from '@libp2p/interface'
import type { Uint8ArrayList } from 'uint8arraylist'
import { emulatedBacklog, nextEvent } from './links.js'

type Bytes = Uint8Array | Uint8ArrayList

/** Bytes that may be buffered in a stream before its writer has to wait: 200 ms of a 10 Mbit/s line. */
export const BUDGET_BYTES = 256 * 1024

/** Bytes of a stream that have not reached the transport yet. */
export const backlog = (stream: Stream): number => stream.writeBufferLength + emulatedBacklog(stream)

/** Resolves when the stream has room again or is closed. Unlike libp2p's `onDrain()`, it counts the whole backlog. */
export async function waitForRoom(stream: Stream, budgetBytes = BUDGET_BYTES): Promise<void> {
  while (stream.writeStatus === 'writable' && (stream.writableNeedsDrain || backlog(stream) > budgetBytes))
    await nextEvent(stream)
}

/** Resolves when both ends of the stream are closed. */
export async function closed(stream: Stream): Promise<void> {
  if (stream.status !== 'open' && stream.status !== 'closing') return
  await new Promise<void>((resolve) => stream.addEventListener('close', () => resolve(), { once: true }))
}

/** Writes the output of a pipeline, waiting for room after each piece. Rejects once the stream is closed. */
export const sink =
  (stream: Stream) =>
  async (source: AsyncIterable<Bytes> | Iterable<Bytes>): Promise<void> => {
    for await (const bytes of source) {
      if (stream.writeStatus !== 'writable') throw new Error(`the stream is ${stream.status}`)
      stream.send(bytes)
      await waitForRoom(stream)
    }
  }

/**
 * Reads a stream message by message. It is paused while the pipeline is busy, which makes the sender wait.
 */
export async function* source(stream: Stream): AsyncGenerator<Bytes> {
  const arrived: Bytes[] = []
  let failure: Error | null = null
  let isClosed = stream.status !== 'open' && stream.status !== 'closing'
  let wake: (() => void) | null = null
  const onMessage = (event: { data: Bytes }) => {
    arrived.push(event.data)
    pause(stream)
    wake?.()
  }
  const onEnd = () => wake?.()
  const onClose = (event: { error?: Error }) => {
    isClosed = true
    failure = event.error ?? null
    wake?.()
  }
  stream.addEventListener('close', onClose)
  stream.addEventListener('end', onEnd)
  stream.addEventListener('remoteCloseWrite', onEnd)
  stream.addEventListener('message', onMessage)
  try {
    for (;;) {
      const next = arrived.shift()
      if (next !== undefined) {
        yield next
        continue
      }
      // Even after a reset: data that arrived before it is valid.
      resume(stream)
      if (arrived.length > 0) continue
      if (failure !== null) throw failure
      const ended = isClosed || stream.remoteWriteStatus === 'closed'
      if (ended && stream.readBufferLength === 0) return
      await new Promise<void>((resolve) => {
        wake = resolve
      })
      wake = null
    }
  } finally {
    stream.removeEventListener('message', onMessage)
    stream.removeEventListener('end', onEnd)
    stream.removeEventListener('remoteCloseWrite', onEnd)
    stream.removeEventListener('close', onClose)
  }
}

/** Streams being resumed right now, and whether their readers have had enough already. */
const resuming = new WeakMap<Stream, { isFull: boolean }>()

// Both `pause` and `resume` throw a StreamStateError if the stream is closing, which can happen between any
// two events.

export function pause(stream: Stream): void {
  const now = resuming.get(stream)
  if (now !== undefined) now.isFull = true
  else if (stream.readStatus === 'readable') stream.pause()
}

/** Delivers buffered data, and lets the sender continue. A pause during the delivery is applied afterwards. */
export function resume(stream: Stream): void {
  if (stream.readStatus !== 'paused' || resuming.has(stream)) return
  const now = { isFull: false }
  resuming.set(stream, now)
  try {
    stream.resume()
  } catch {
    // The connection was gone when the window update was sent. A 'close' event follows.
  }
  resuming.delete(stream)
  if (now.isFull) pause(stream)
}

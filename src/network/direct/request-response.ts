// A single request and its response on a short-lived stream, for everything that is not a message of the run.
import type { Connection, Stream } from '@libp2p/interface'
import * as lengthPrefixed from 'it-length-prefixed'
import { pipe } from 'it-pipe'
import type * as z from 'zod'
import { type PeerId, peerId } from '../../base/ids.js'
import { CONTROL_CAP_BYTES, decode, encode } from '../../protocol/wire/codec.js'
import { asError } from '../errors.js'
import type { Meter } from '../flow/meter.js'
import { sink, source } from '../flow/streams.js'

/** A peer that takes longer is overloaded or gone. Even a slow link can delay an answer by one heartbeat. */
const TIMEOUT_MS = 10_000

/**
 * Sends a request. Rejects if the response is missing or malformed.
 *
 * @param question undefined if opening the stream is the request
 */
export async function request<Answer>(
  connection: Connection,
  protocol: string,
  question: unknown,
  schema: z.ZodType<Answer>,
  meter: Meter | null,
): Promise<Answer> {
  const signal = AbortSignal.timeout(TIMEOUT_MS)
  const stream = await connection.newStream(protocol, { signal, runOnLimitedConnection: true })
  meter?.attach(stream, peerId(connection.remotePeer.toString()), 'control')
  const abort = () => stream.abort(new Error(`no answer within ${TIMEOUT_MS / 1000} s`))
  signal.addEventListener('abort', abort)
  try {
    if (question !== undefined) await writeFrame(stream, question)
    const answer = await readFrame(stream, schema)
    await stream.close()
    return answer
  } catch (error) {
    stream.abort(asError(error))
    throw error
  } finally {
    signal.removeEventListener('abort', abort)
  }
}

/** Reads a request, and returns its response; undefined to close the stream without one. */
export type Respond = (stream: Stream, from: PeerId, connection: Connection) => Promise<unknown>

/** A handler for libp2p. It aborts the stream if the peer is gone, or its request is malformed. */
export const responder =
  (respond: Respond, meter: Meter | null) =>
  async (stream: Stream, connection: Connection): Promise<void> => {
    const from = peerId(connection.remotePeer.toString())
    meter?.attach(stream, from, 'control')
    try {
      const response = await respond(stream, from, connection)
      if (response !== undefined) await writeFrame(stream, response)
      await stream.close()
    } catch (error) {
      stream.abort(asError(error))
    }
  }

/** Writes one frame. */
export async function writeFrame(stream: Stream, value: unknown): Promise<void> {
  await pipe([encode(value)], lengthPrefixed.encode, sink(stream))
}

/**
 * Reads one frame.
 * @throws MalformedMessage if it does not match the schema
 */
export async function readFrame<T>(stream: Stream, schema: z.ZodType<T>): Promise<T> {
  const frames = lengthPrefixed.decode(source(stream), { maxDataLength: CONTROL_CAP_BYTES })
  for await (const frame of frames) return decode(frame.subarray(), schema, CONTROL_CAP_BYTES)
  throw new Error('the stream ended before a frame arrived')
}

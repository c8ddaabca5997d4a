// Shared steps: the machines of a team send each other their gradients, over one long-lived stream per peer and direction.
import type { Connection, Stream } from '@libp2p/interface'
import * as lengthPrefixed from 'it-length-prefixed'
import pLimit, { type LimitFunction } from 'p-limit'
import type { Uint8ArrayList } from 'uint8arraylist'
import { type PeerId, peerId } from '../../base/ids.js'
import type { StepChannel } from '../../protocol/ports/mesh.js'
import { decode, encode, MalformedMessage } from '../../protocol/wire/codec.js'
import {
  STEP_MESSAGE_CAP_BYTES,
  type StepMessage,
  stepMessageSchema,
} from '../../protocol/wire/shared-steps.js'
import { asError } from '../errors.js'
import type { Flow } from '../flow/flow.js'
import { source, waitForRoom } from '../flow/streams.js'

export const STEPS_PROTOCOL = '/skein/steps/2'
/** The longest message without values is an entry of gloo's store, which grows with the number of ranks. */
const FIELDS_CAP_BYTES = 64 * 1024

/** The values follow in a frame of their own, so that nothing copies them before they are encrypted. */
function framesOf(message: StepMessage): Uint8ArrayList {
  const { single } = lengthPrefixed.encode
  if (!('values' in message)) return single(encode(message))
  const frames = single(encode({ ...message, values: new Uint8Array() }))
  frames.append(single(message.values))
  return frames
}

/** The sender bounds the queue: it holds the messages of one step, and those of a step that was given up are dropped. */
interface Outbox {
  readonly queue: LimitFunction
  stream?: Stream
}

export class StepsProtocol implements StepChannel {
  readonly #outboxes = new Map<PeerId, Outbox>()
  #hear: (from: PeerId, message: StepMessage) => void = () => {}

  constructor(
    private readonly flow: Pick<Flow, 'meter' | 'budget'>,
    private readonly connectionTo: (peer: PeerId) => Connection | undefined,
    private readonly malformed: (from: PeerId, error: unknown) => void,
  ) {}

  listen(hear: (from: PeerId, message: StepMessage) => void): void {
    this.#hear = hear
  }

  send(to: PeerId, message: StepMessage, stale?: AbortSignal): boolean {
    const connection = this.connectionTo(to)
    if (connection === undefined) return false
    const outbox = this.#outboxes.getOrInsertComputed(to, () => ({ queue: pLimit(1) }))
    const { meter, budget } = this.flow
    const write = async () => {
      if (stale?.aborted) return
      if (outbox.stream?.writeStatus !== 'writable')
        outbox.stream = meter.attach(await connection.newStream(STEPS_PROTOCOL), to, 'bulk')
      for (const rest = framesOf(message); rest.byteLength > 0; await waitForRoom(outbox.stream)) {
        await budget.waitForRoom(to)
        const piece = rest.sublist(0, Math.min(rest.byteLength, Math.floor(budget.of(to) / 2)))
        rest.consume(piece.byteLength)
        outbox.stream.send(piece)
      }
    }
    // The team notices a lost message by its deadline, and the next one opens a new stream.
    outbox.queue(write).catch(() => {})
    return true
  }

  forget(peer: PeerId): void {
    this.#outboxes.get(peer)?.stream?.abort(new Error('the peer disconnected'))
    this.#outboxes.delete(peer)
  }

  readonly handle = async (stream: Stream, connection: Connection): Promise<void> => {
    const { meter, budget } = this.flow
    const from = peerId(connection.remotePeer.toString())
    meter.attach(stream, from, 'bulk')
    try {
      const frames = lengthPrefixed.decode(source(stream), { maxDataLength: STEP_MESSAGE_CAP_BYTES })
      for await (const frame of frames) {
        const message = decode(frame.subarray(), stepMessageSchema, FIELDS_CAP_BYTES)
        if ('values' in message) {
          const { done, value } = await frames.next()
          if (done) throw new MalformedMessage('the values of a piece are missing')
          message.values = value.subarray()
          budget.asked(value.byteLength)
        }
        this.#hear(from, message)
        // Nobody has requested this data, so a download limit is kept by reading more slowly.
        if (budget.requestDelayMs > 0)
          await new Promise((resolve) => setTimeout(resolve, budget.requestDelayMs))
      }
      await stream.close()
    } catch (error) {
      // A broken stream is not the peer's fault, but invalid data is.
      if (stream.status === 'open') this.malformed(from, error)
      stream.abort(asError(error))
    }
  }
}

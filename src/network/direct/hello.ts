// Hello: the first exchange between two peers, by which one of them joins a run that is open to everyone.
import type { Connection, Stream } from '@libp2p/interface'
import { type PeerId, peerId } from '../../base/ids.js'
import type { Hello, HelloAnswer } from '../../protocol/ports/mesh.js'
import { checked } from '../../protocol/wire/codec.js'
import { PROTOCOL_VERSION, versionRefusal } from '../../protocol/wire/envelope.js'
import { greetingSchema, helloAnswerSchema, helloSchema } from '../../protocol/wire/schemas.js'
import { asError } from '../errors.js'
import type { Meter } from '../flow/meter.js'
import { readFrame, request, writeFrame } from './request-response.js'

export const HELLO_PROTOCOL = '/skein/hello/1'

export class HelloProtocol {
  constructor(
    private readonly meter: Meter,
    private readonly answer: (from: PeerId, hello: Hello) => HelloAnswer,
    private readonly malformed: (from: PeerId, error: unknown) => void,
  ) {}

  /** Sends a hello. Rejects if the answer is missing or malformed. */
  sendHello(connection: Connection, hello: Hello): Promise<HelloAnswer> {
    const greeting = { skein: PROTOCOL_VERSION, hello }
    return request(connection, HELLO_PROTOCOL, greeting, helloAnswerSchema, this.meter)
  }

  /** Answers a hello. */
  readonly handle = async (stream: Stream, connection: Connection): Promise<void> => {
    const from = peerId(connection.remotePeer.toString())
    this.meter.attach(stream, from, 'control')
    let answer: HelloAnswer
    try {
      const { skein, hello } = await readFrame(stream, greetingSchema)
      // Ignore the rest of a hello from another protocol version: it could mean anything.
      answer =
        skein === PROTOCOL_VERSION ? this.answer(from, checked(hello, helloSchema)) : otherVersion(skein)
    } catch (error) {
      this.malformed(from, error)
      stream.abort(asError(error))
      return
    }
    try {
      await writeFrame(stream, answer)
      await stream.close()
    } catch {
      // The peer is gone. It will say hello again when it reconnects.
    }
  }
}

/** Worded for the other peer, which prints it. */
const otherVersion = (theirs: number): HelloAnswer => ({
  accepted: false,
  reason: versionRefusal(PROTOCOL_VERSION, theirs),
  later: false,
})

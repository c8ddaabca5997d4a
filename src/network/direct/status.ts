// Status: a peer in a run tells what it knows of it. Opening a stream is the request.
import type { Connection, Stream } from '@libp2p/interface'
import { peerId } from '../../base/ids.js'
import type { PeerStatus } from '../../protocol/ports/status.js'
import { peerStatusSchema } from '../../protocol/wire/status.js'
import type { Meter } from '../flow/meter.js'
import { request, writeFrame } from './request-response.js'

export const STATUS_PROTOCOL = '/skein/status/1'
/** Without members and paths. Every member keeps asking its leader, which would cost that one n squared. */
export const BRIEF_STATUS_PROTOCOL = '/skein/status/brief/1'

export class StatusProtocol {
  #source: ((isBrief: boolean) => PeerStatus) | null = null

  constructor(private readonly meter: Meter) {}

  /** Sets the source of the status to report. */
  tell(source: (isBrief: boolean) => PeerStatus): void {
    this.#source = source
  }

  /** Asks another peer. Rejects if the answer is missing or malformed. */
  request(connection: Connection, isBrief = false): Promise<PeerStatus> {
    return request(
      connection,
      isBrief ? BRIEF_STATUS_PROTOCOL : STATUS_PROTOCOL,
      undefined,
      peerStatusSchema,
      this.meter,
    )
  }

  /** Answers any peer that asks. If this peer is in no run yet, it closes the stream without an answer. */
  readonly handle = async (stream: Stream, connection: Connection): Promise<void> => {
    this.meter.attach(stream, peerId(connection.remotePeer.toString()), 'control')
    try {
      if (this.#source !== null)
        await writeFrame(stream, this.#source(stream.protocol === BRIEF_STATUS_PROTOCOL))
      await stream.close()
    } catch {
      // The peer is gone.
    }
  }
}

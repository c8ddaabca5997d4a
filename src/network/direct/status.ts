// Status: a peer in a run tells what it knows of it. Opening a stream requests the full one.

import type { Connection } from '@libp2p/interface'
import type { BriefRequest, PeerStatus, StatusSource } from '../../protocol/ports/status.js'
import { briefRequestSchema, peerStatusSchema } from '../../protocol/wire/status.js'
import type { Meter } from '../flow/meter.js'
import { type Respond, readFrame, request } from './request-response.js'

export const STATUS_PROTOCOL = '/skein/status/1'
/** A status without members and paths. Every member polls the leader, so full answers would cost it O(n²). */
export const BRIEF_STATUS_PROTOCOL = '/skein/status/brief/1'

export class StatusProtocol {
  source: StatusSource | null = null

  constructor(private readonly meter: Meter) {}

  /** Asks another peer. Rejects if the answer is missing or malformed. */
  request(connection: Connection, brief?: BriefRequest): Promise<PeerStatus> {
    const protocol = brief ? BRIEF_STATUS_PROTOCOL : STATUS_PROTOCOL
    return request(connection, protocol, brief, peerStatusSchema, this.meter)
  }

  /** Answers any peer that asks. If this peer is in no run yet, it closes the stream without an answer. */
  readonly respond: Respond = async (stream, from) => {
    const brief =
      stream.protocol === BRIEF_STATUS_PROTOCOL ? await readFrame(stream, briefRequestSchema) : undefined
    return this.source?.(from, brief)
  }
}

// Passes a ticket from the member that it was shown to towards the leader, and the verdict back.

import type { Connection } from '@libp2p/interface'
import type { PeerId } from '../../base/ids.js'
import type {
  AdmissionPolicy,
  ConnectedMembers,
  TicketQuery,
  TicketVerdict,
} from '../../protocol/ports/admission.js'
import {
  packCredential,
  ticketQuerySchema,
  ticketVerdictSchema,
} from '../../protocol/wire/admission-handshake.js'
import { type Respond, readFrame, request } from '../direct/request-response.js'
import type { Meter } from '../flow/meter.js'

export const TICKET_PROTOCOL = '/skein/ticket/1'

export class TicketProtocol implements ConnectedMembers {
  constructor(
    private readonly policy: AdmissionPolicy,
    private readonly meter: Meter,
    readonly peers: () => readonly PeerId[],
    private readonly connectionTo: (peer: PeerId) => Connection | undefined,
  ) {}

  async ask(peer: PeerId, query: TicketQuery): Promise<TicketVerdict> {
    const connection = this.connectionTo(peer)
    if (connection === undefined) throw new Error(`Cannot ask ${peer}: it is not connected.`)
    const packed = { ...query, credential: packCredential(query.credential) }
    return request(connection, TICKET_PROTOCOL, packed, ticketVerdictSchema, this.meter)
  }

  readonly respond: Respond = async (stream) =>
    this.policy.confirm(await readFrame(stream, ticketQuerySchema), this)
}

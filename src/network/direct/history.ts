// History: a member asks another for what its copy of the run's history lacks.

import type { Connection } from '@libp2p/interface'
import type { HistoryAnswer, HistoryRequest, HistorySource } from '../../protocol/ports/history.js'
import { historyAnswerSchema, historyRequestSchema } from '../../protocol/wire/history.js'
import type { Meter } from '../flow/meter.js'
import { type Respond, readFrame, request } from './request-response.js'

export const HISTORY_PROTOCOL = '/skein/history/1'

export class HistoryProtocol {
  source: HistorySource | null = null

  constructor(private readonly meter: Meter) {}

  /** Rejects if the answer is missing or malformed. */
  request(connection: Connection, question: HistoryRequest): Promise<HistoryAnswer> {
    return request(connection, HISTORY_PROTOCOL, question, historyAnswerSchema, this.meter)
  }

  readonly respond: Respond = async (stream, from) => {
    const question = await readFrame(stream, historyRequestSchema)
    return this.source?.(from, question)
  }
}

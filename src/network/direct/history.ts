// History: a member asks another for what its copy of the run's history lacks.

import type { Connection, Stream } from '@libp2p/interface'
import { peerId } from '../../base/ids.js'
import type { HistoryAnswer, HistoryRequest, HistorySource } from '../../protocol/ports/history.js'
import { historyAnswerSchema, historyRequestSchema } from '../../protocol/wire/history.js'
import { asError } from '../errors.js'
import type { Meter } from '../flow/meter.js'
import { readFrame, request, writeFrame } from './request-response.js'

export const HISTORY_PROTOCOL = '/skein/history/1'

export class HistoryProtocol {
  source: HistorySource | null = null

  constructor(private readonly meter: Meter) {}

  /** Rejects if the answer is missing or malformed. */
  request(connection: Connection, question: HistoryRequest): Promise<HistoryAnswer> {
    return request(connection, HISTORY_PROTOCOL, question, historyAnswerSchema, this.meter)
  }

  readonly handle = async (stream: Stream, connection: Connection): Promise<void> => {
    const from = peerId(connection.remotePeer.toString())
    this.meter.attach(stream, from, 'control')
    try {
      const question = await readFrame(stream, historyRequestSchema)
      if (this.source !== null) await writeFrame(stream, await this.source(from, question))
      await stream.close()
    } catch (error) {
      stream.abort(asError(error))
    }
  }
}

// What the live page offers only to the user who started the run: asking the model, and the ticket.

import type { IncomingMessage, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
import { isLoopbackOnly } from '../../protocol/ports/paths.js'
import type { RecordOf } from '../../protocol/records.js'
import { JoinHints, joinCommand } from '../format/join-hints.js'
import {
  type AnswerPart,
  type AskModel,
  askLimits,
  commandHeader,
  ownerOnly,
  problemText,
} from '../questions.js'
import { hasStopped } from '../state/peer-view.js'
import { peerOf, type SwarmState } from '../state/swarm-state.js'
import { isOwner, refuse } from './access.js'

/** In UTF-8, for each unit of a string's length. */
const MAX_BYTES = 3

export class OwnerRoutes {
  static readonly paths: readonly string[] = ['/ask', '/ticket']
  /** The latest record of each local peer that has a ticket. */
  readonly #listening = new Map<string, RecordOf<'listening'>>()
  #isAnswering = false

  constructor(
    private readonly ask: AskModel,
    readonly key: string,
    private readonly state: () => SwarmState,
  ) {}

  listening(record: RecordOf<'listening'>): void {
    if (record.ticket !== null) this.#listening.set(record.peer, record)
  }

  /** A ticket leads to the peer that has issued it, so that peer must be running. */
  #invite(response: ServerResponse): void {
    const running = [...this.#listening.values()].filter(
      ({ peer }) => !hasStopped(peerOf(this.state(), peer)),
    )
    const record = running.find(({ addresses }) => !addresses.every(isLoopbackOnly)) ?? running.at(0)
    const invitation = record && new JoinHints().next(record)
    if (record) response.setHeader(commandHeader, encodeURI(joinCommand(record.ticket ?? '', record)))
    response.end(
      invitation ?? 'No running peer has issued a ticket. To get one, run skein ticket with the run folder.',
    )
  }

  async answer(request: IncomingMessage, response: ServerResponse, path: string): Promise<void> {
    if (!isOwner(request, this.key)) return refuse(response, 403, ownerOnly)
    if (request.method !== 'POST') return refuse(response, 405, 'use POST')
    response.setHeader('content-type', 'text/plain; charset=utf-8')
    if (path === '/ticket') return this.#invite(response)
    const limits = `a question needs 1 to ${askLimits.characters} characters`
    if (!(Number(request.headers['content-length']) <= MAX_BYTES * askLimits.characters))
      return refuse(response, 413, limits)
    const question = await text(request)
    if (question.trim() === '' || question.length > askLimits.characters) return refuse(response, 400, limits)
    if (this.#isAnswering)
      return refuse(response, 429, 'the model is answering another question; ask again when it has finished')
    return this.#stream(question, response)
  }

  /** One line of JSON for each part. A browser that leaves stops the model. */
  async #stream(question: string, response: ServerResponse): Promise<void> {
    this.#isAnswering = true
    const left = new AbortController()
    response.on('close', () => left.abort())
    response.writeHead(200, { 'content-type': 'application/x-ndjson' }).flushHeaders()
    let by: AnswerPart['by'] = 'trained'
    const show = (part: AnswerPart) => {
      by = part.by
      response.write(`${JSON.stringify(part)}\n`)
    }
    await this.ask(question, show, left.signal).catch((error) => show({ by, problem: problemText(error) }))
    this.#isAnswering = false
    response.end()
  }
}

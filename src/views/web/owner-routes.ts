// What the live page offers only to the user who started the run: asking the model, and the ticket.

import { randomBytes } from 'node:crypto'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { text } from 'node:stream/consumers'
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
import { isOwner, refuse } from './access.js'

/** In UTF-8, for each unit of a string's length. */
const MAX_BYTES = 3

export class OwnerRoutes {
  static readonly paths: readonly string[] = ['/ask', '/ticket']
  readonly key = randomBytes(16).toString('base64url')
  readonly #hints = new JoinHints()
  #invitation = 'This peer has not issued a ticket. To get one, run skein ticket with the run folder.'
  #command = ''
  #isAnswering = false

  constructor(private readonly ask: AskModel) {}

  listening(record: RecordOf<'listening'>): void {
    const invitation = this.#hints.next(record)
    if (invitation === null) return
    this.#invitation = invitation
    this.#command = joinCommand(record.ticket ?? '', record)
  }

  async answer(request: IncomingMessage, response: ServerResponse, path: string): Promise<void> {
    if (!isOwner(request, this.key)) return refuse(response, 403, ownerOnly)
    if (request.method !== 'POST') return refuse(response, 405, 'use POST')
    response.setHeader('content-type', 'text/plain; charset=utf-8')
    if (path === '/ticket')
      return void response.setHeader(commandHeader, encodeURI(this.#command)).end(this.#invitation)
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

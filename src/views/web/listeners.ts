// Connected browsers. Each gets the whole history first, then records in batches. One that is too slow gets the history
// again.
import type { ServerResponse } from 'node:http'
import type { History } from './history.js'
import type { PageRecord } from './records.js'

/** Frequent enough to look live, but cheap enough for hundreds of peers and for a machine that is busy training. */
const batchMs = 500
/** Proxies close connections that are silent for long. */
const keepAliveMs = 15_000

export class Listeners {
  readonly #all = new Set<ServerResponse>()
  /** Clients with the owner's key. Only they get tickets: permission to watch is no permission to join. */
  readonly #owners = new WeakSet<ServerResponse>()
  /** The latest `listening` record of each local peer, for owners who connect later. */
  readonly #listening = new Map<string, PageRecord>()
  /**
   * Browsers that are still receiving, and whether they have missed anything since. If so, they get the history again.
   */
  readonly #busy = new Map<ServerResponse, { missed: boolean }>()
  /** The latest message of each event that replaces earlier ones. */
  readonly #latest = new Map<string, string>()
  #batch: PageRecord[] = []
  readonly #timers = [
    setInterval(() => this.flush(), batchMs),
    setInterval(() => this.#sendKeepAlive(), keepAliveMs),
  ]

  constructor(private readonly history: () => History) {
    for (const timer of this.#timers) timer.unref()
  }

  add(response: ServerResponse, isOwner = false): void {
    if (isOwner) this.#owners.add(response)
    response.writeHead(200, {
      'content-type': 'text/event-stream',
      'cache-control': 'no-store',
      // Otherwise a browser could reconnect on it to a server that has closed, and receive nothing.
      connection: 'close',
    })
    // The history already contains the records of this batch.
    this.flush()
    this.#all.add(response)
    response.on('close', () => {
      this.#all.delete(response)
      this.#busy.delete(response)
    })
    response.on('drain', () => {
      const missed = this.#busy.get(response)?.missed === true
      this.#busy.delete(response)
      if (missed) this.#write(response, this.#whole() + this.#ticketsFor(response))
    })
    this.#write(response, this.#whole() + this.#ticketsFor(response))
  }

  record(record: PageRecord): void {
    if (record.type === 'listening') this.#listening.set(record.peer, record)
    if (this.#all.size > 0) this.#batch.push(record)
  }

  /** Sends a message that replaces the previous one with this event name. */
  tell(event: string, content: unknown): void {
    this.flush()
    const text = textOf(event, content)
    this.#latest.set(event, text)
    this.#send(text)
  }

  /** Sends the whole history again. */
  resend(): void {
    this.flush()
    this.#send(this.#whole())
  }

  flush(): void {
    if (this.#batch.length === 0) return
    const batch = latestSteps(this.#batch)
    this.#batch = []
    this.#send(textOf('records', batch.map(withoutTicket)), () => textOf('records', batch))
  }

  close(): void {
    for (const timer of this.#timers) clearInterval(timer)
    this.flush()
    for (const response of this.#all) response.end()
    this.#all.clear()
  }

  #send(text: string, forOwner = () => text): void {
    for (const response of this.#all) {
      const busy = this.#busy.get(response)
      if (busy === undefined) this.#write(response, this.#owners.has(response) ? forOwner() : text)
      else busy.missed = true
    }
  }

  /** Everything that a new browser needs. */
  #whole(): string {
    return [textOf('history', this.history()), ...this.#latest.values()].join('')
  }

  #ticketsFor(response: ServerResponse): string {
    return this.#owners.has(response) && this.#listening.size > 0
      ? textOf('records', [...this.#listening.values()])
      : ''
  }

  #write(response: ServerResponse, text: string): void {
    if (!response.write(text)) this.#busy.set(response, { missed: false })
  }

  #sendKeepAlive(): void {
    for (const response of this.#all) response.write(': alive\n\n')
  }
}

const withoutTicket = (record: PageRecord): PageRecord =>
  record.type === 'listening' ? { ...record, ticket: null } : record

const textOf = (event: string, content: unknown): string =>
  `event: ${event}\ndata: ${JSON.stringify(content)}\n\n`

/**
 * Drops steps that nobody would see: of each peer's steps in a batch, only the latest matters, and the first of a
 * round.
 */
function latestSteps(records: readonly PageRecord[]): readonly PageRecord[] {
  const latest = new Map(
    records.flatMap((record) => (record.type === 'note' ? [] : [[`${record.type} ${record.peer}`, record]])),
  )
  return records.filter(
    (record) =>
      (record.type !== 'step-loss' && record.type !== 'status') ||
      (record.type === 'step-loss' && record.step === 1) ||
      latest.get(`${record.type} ${record.peer}`) === record,
  )
}

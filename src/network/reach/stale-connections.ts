// Finds dead connections when there is reason to suspect them: the peer has connected again, or this machine
// has changed networks. TCP would keep them for a quarter of an hour, and lose everything sent over them.
import type { Connection } from '@libp2p/interface'
import { ECHO_PROTOCOL } from '../flow/budget.js'
import { lastArrival } from '../flow/meter.js'
import { source } from '../flow/streams.js'
import { bestOf } from './paths.js'

/** How long a connection may be silent. Even a saturated line of 2 Mbit/s answers within a second. */
const ANSWER_MS = 2_000
/** Silence is counted in this many intervals, so that a stall of this process counts as only one. */
const INTERVALS = 20
/**
 * Two peers that dial each other at the same time end up with two healthy connections. They are probably
 * busy, so they get more time to answer.
 */
const AT_ONCE_MS = 3_000
const BUSY_FACTOR = 5

export interface StaleConnectionsOptions {
  /** All connections of this peer. */
  connections(): readonly Connection[]
  /** Moves long-lived streams to this connection. */
  moved(connection: Connection): void
  log(message: string): void
}

export class StaleConnections {
  constructor(
    private readonly options: StaleConnectionsOptions,
    private readonly answerMs: number = ANSWER_MS,
  ) {}

  /** A peer that connects again has usually lost its previous connection. Resolves once that is decided. */
  async opened(connection: Connection): Promise<void> {
    const checks = this.#othersLike(connection).map((older) => {
      const isAtOnce = connection.timeline.open - older.timeline.open < AT_ONCE_MS
      return this.#check(older, false, isAtOnce ? BUSY_FACTOR * this.answerMs : this.answerMs)
    })
    await Promise.all(checks)
  }

  /**
   * Checks all connections, because this machine has lost an address and may have lost those that used it.
   */
  async checkAll(): Promise<void> {
    await Promise.all(this.options.connections().map((one) => this.#check(one, true, this.answerMs)))
  }

  /** @param evenIfLast closes a dead connection even if it is the only one to its peer */
  async #check(connection: Connection, evenIfLast: boolean, withinMs: number): Promise<void> {
    const probe = new Probe(connection)
    const isAlive = (await probe.isAnswered(withinMs)) || (!evenIfLast && (await this.#answersLate(probe)))
    probe.close()
    if (isAlive) return
    const other = bestOf(this.#othersLike(connection))
    if (other === undefined && !evenIfLast) return
    this.options.log(`the connection to ${connection.remotePeer} is dead`)
    if (other !== undefined) this.options.moved(other)
    connection.abort(new Error('the connection is dead'))
  }

  /** A busy peer is slow on all its connections, so the probe gets twice the time that another connection takes. */
  async #answersLate(probe: Probe): Promise<boolean> {
    const other = bestOf(this.#othersLike(probe.connection))
    if (other === undefined) return false
    const began = performance.now()
    const comparison = new Probe(other)
    await comparison.isAnswered(BUSY_FACTOR * this.answerMs)
    comparison.close()
    return probe.isAnswered(performance.now() - began)
  }

  #othersLike({ id, remotePeer }: Connection): readonly Connection[] {
    const open = this.options.connections().filter(({ status }) => status === 'open')
    return open.filter((one) => one.id !== id && one.remotePeer.equals(remotePeer))
  }
}

/** Asks for an echo. Any response counts, even that the peer does not support the protocol. */
class Probe {
  readonly #closed = new AbortController()
  #hasAnswer = false

  constructor(readonly connection: Connection) {
    const answered = () => {
      this.#hasAnswer = true
    }
    this.#echo(this.#closed.signal).then(answered, answered)
  }

  /** False after this much silence. While other data arrives, the answer may be queued behind it. */
  async isAnswered(silenceMs: number): Promise<boolean> {
    for (let silent = 0; silent < INTERVALS && !this.#hasAnswer;) {
      const since = performance.now()
      await new Promise((resolve) => setTimeout(resolve, silenceMs / INTERVALS))
      silent = this.connection.streams.some((stream) => lastArrival(stream) >= since) ? 0 : silent + 1
    }
    return this.#hasAnswer
  }

  close(): void {
    if (!this.#hasAnswer) this.#closed.abort()
  }

  async #echo(signal: AbortSignal): Promise<void> {
    const stream = await this.connection.newStream(ECHO_PROTOCOL, { signal, runOnLimitedConnection: true })
    signal.addEventListener('abort', () => stream.abort(new Error('no answer')))
    stream.send(Uint8Array.of(0))
    for await (const _ of source(stream)) break
    await stream.close({ signal })
  }
}

// Measures the round trip of each connection, for the status. libp2p's monitor pings all connections at the same moment.
// On a busy machine with many of them, that takes so long that dials time out behind it.
import type { Connection, Startable, Stream } from '@libp2p/interface'
import type { ConnectionManager } from '@libp2p/interface-internal'
import { asError } from '../errors.js'
import { source } from '../flow/streams.js'

const PING_PROTOCOL = '/ipfs/ping/1.0.0'
const PING_BYTES = 32
/** A tick sends at most one ping, however many connections there are. */
const TICK_MS = 1_000
/** A connection rests for this many ticks before its first ping, and has as long to answer. */
const REST_TICKS = 10
/** Each ping opens a stream, which takes a dozen packets, so later ones are rarer. */
const LATER_TICKS = 60

type Connections = Pick<ConnectionManager, 'getConnections'>

/** To be included in the services of a node. */
export const roundTrips = {
  roundTrips: ({ connectionManager }: { readonly connectionManager: Connections }) =>
    new RoundTrips(connectionManager),
}

export class RoundTrips implements Startable {
  /** The tick from which each connection may be pinged. */
  readonly #dueAt = new WeakMap<Connection, number>()
  #ticks = 0
  #timer: NodeJS.Timeout | undefined

  constructor(private readonly connections: Connections) {}

  start(): void {
    this.#timer = setInterval(() => void this.tick(), TICK_MS)
  }

  stop(): void {
    clearInterval(this.#timer)
  }

  /** Pings the connection that has been due for longest. */
  async tick(): Promise<void> {
    const now = ++this.#ticks
    const all = this.connections.getConnections()
    const dueAt = (one: Connection) => this.#dueAt.getOrInsert(one, now + REST_TICKS)
    const [next] = all.filter((one) => dueAt(one) <= now).sort((a, b) => dueAt(a) - dueAt(b))
    if (next === undefined) return
    this.#dueAt.set(next, now + LATER_TICKS)
    await ping(next)
  }
}

/** Without an answer, the last measurement stays. Heartbeats decide whether a peer is alive. */
async function ping(connection: Connection): Promise<void> {
  const signal = AbortSignal.timeout(REST_TICKS * TICK_MS)
  let sentMs = performance.now()
  let stream: Stream | undefined
  signal.addEventListener('abort', () => stream?.abort(new Error('no answer')))
  try {
    stream = await connection.newStream(PING_PROTOCOL, { signal, runOnLimitedConnection: true })
    sentMs = performance.now()
    stream.send(new Uint8Array(PING_BYTES))
    for await (const _ of source(stream)) {
      connection.rtt = performance.now() - sentMs
      break
    }
    await stream.close({ signal })
  } catch (error) {
    stream?.abort(asError(error))
    // A refusal takes a round trip as well.
    if (asError(error).name === 'UnsupportedProtocolError') connection.rtt = performance.now() - sentMs
  }
}

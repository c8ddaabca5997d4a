// HyperDHT as a libp2p transport. It is loaded only for `--internet`, or a ticket that was made with it.

import {
  type ComponentLogger,
  type Connection,
  type DialTransportOptions,
  type Listener,
  type ListenerEvents,
  type Transport,
  TypedEventEmitter,
  transportSymbol,
  type Upgrader,
} from '@libp2p/interface'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { Stream } from 'hyperdht'
import { LRUCache } from 'lru-cache'
import { raceSignal } from 'race-signal'
import type { PeerId, RunId } from '../../base/ids.js'
import type { Cause } from '../../protocol/ports/probe.js'
import { anotherPeerAnswers, asError } from '../errors.js'
import { identityOf } from '../identity.js'
import { isDirect } from '../reach/paths.js'
import { peerOf } from '../reach/reconnect-queue.js'
import { shuffled } from '../shuffled.js'
import { dialByKeyTimeoutMs, dialTimeoutMs } from '../transports.js'
import { callerAddress, keyIn } from './address.js'
import { DhtConnection } from './connection.js'
import { DhtNode } from './dht-node.js'

/** After a failure, the DHT is left alone for this long, doubled each time. */
const PAUSE_MS = { first: 1_000, most: 15_000 }
/** Members are looked up if the ticket's own addresses take longer than this. */
const SEEK_MS = 3_000
/** How many of them are dialed in a round, and among how many they are chosen. */
const MEMBERS = { dialed: 3, found: 64 }
const MAX_ATTEMPTS = 1_000

export interface InternetOptions {
  /** HOST:PORT of the DHT's bootstrap nodes; empty for the public ones. */
  readonly bootstrap: readonly string[]
  /** Called when calls from other networks cannot reach this peer, and with null once they can again. */
  readonly cutOff?: (cause: Cause | null) => void
}

interface Components {
  readonly logger: ComponentLogger
  readonly upgrader: Upgrader
  readonly connectionManager: { getConnections(): readonly Connection[] }
}

/** The latest attempt to connect to a key. It is shared by all dials until it is over, and outlasts those that give up. */
interface Attempt {
  readonly connection: Promise<Connection>
  isOver: () => boolean
  pauseMs: number
}

export class InternetTransport implements Transport {
  readonly [transportSymbol] = true
  readonly [Symbol.toStringTag] = 'hyperdht'
  readonly #node: DhtNode
  readonly #attempts = new LRUCache<string, Attempt>({ max: MAX_ATTEMPTS })
  readonly #stopped = new AbortController()
  #components!: Components
  #seeking: NodeJS.Timeout | undefined
  #isMember = false

  constructor(
    private readonly privateKey: Uint8Array,
    private readonly options: InternetOptions,
  ) {
    this.#node = new DhtNode(privateKey, options.bootstrap)
  }

  /** For libp2p's list of transports. */
  readonly factory = (components: Components): Transport => {
    this.#components = components
    return this
  }

  /** The address to listen on. */
  get address(): string {
    return this.#node.address
  }

  readonly dialFilter = (addresses: Multiaddr[]): Multiaddr[] =>
    addresses.filter((one) => keyIn(one) !== null)
  readonly listenFilter = this.dialFilter

  async dial(address: Multiaddr, { signal }: DialTransportOptions): Promise<Connection> {
    const peer = peerOf(String(address))
    if (peer === null) throw new Error('an address by key has to end with the id of its peer')
    const connection = await raceSignal(this.#connect(address, peer), signal)
    if (String(connection.remotePeer) !== peer) throw new Error(anotherPeerAnswers)
    return connection
  }

  createListener(): Listener {
    const addresses: Multiaddr[] = []
    const events = new TypedEventEmitter<ListenerEvents>()
    return Object.assign(events, {
      // The address is known beforehand, so a slow DHT does not delay the peer's start.
      listen: async (address: Multiaddr) => {
        addresses.push(address)
        this.#node
          .listen(
            identityOf(this.privateKey),
            (stream) => this.#accept(stream),
            (cause) => this.options.cutOff?.(cause),
          )
          // It ends when the node is closed.
          .catch(() => {})
        events.safeDispatchEvent('listening')
      },
      getAddrs: () => addresses,
      updateAnnounceAddrs: () => {},
      close: async () => void events.safeDispatchEvent('close'),
    })
  }

  /** Looks for members of a run, while this peer has not entered it and is connected to none. */
  seek(run: RunId, isConnected: () => boolean): void {
    if (this.#isMember || this.#stopped.signal.aborted) return
    this.#seeking = setTimeout(async () => {
      const found = isConnected() ? [] : await this.#node.membersOf(run, MEMBERS.found).catch(() => [])
      for (const address of shuffled(found).slice(0, MEMBERS.dialed))
        this.#connect(multiaddr(address), run).catch(() => {})
      this.seek(run, isConnected)
    }, SEEK_MS)
  }

  isPunching(): boolean {
    return this.#node.isPunching()
  }

  enter(run: RunId): void {
    this.#isMember = true
    clearTimeout(this.#seeking)
    this.#node.enter(run)
  }

  async close(): Promise<void> {
    this.#stopped.abort()
    clearTimeout(this.#seeking)
    await this.#node.close()
  }

  #connect(address: Multiaddr, known: PeerId | RunId): Promise<Connection> {
    const key = keyIn(address)!
    const before = this.#attempts.get(key)
    if (before !== undefined && !before.isOver()) return before.connection
    const attempt: Attempt = {
      connection: this.#open(address, key, known),
      isOver: () => false,
      pauseMs: Math.min(PAUSE_MS.most, 2 * (before?.pauseMs ?? 0) || PAUSE_MS.first),
    }
    attempt.connection.then(
      () => this.#attempts.delete(key),
      () => {
        const untilMs = performance.now() + attempt.pauseMs
        attempt.isOver = () => performance.now() >= untilMs
      },
    )
    this.#attempts.set(key, attempt)
    return attempt.connection
  }

  async #open(address: Multiaddr, key: string, known: PeerId | RunId): Promise<Connection> {
    const { upgrader, connectionManager } = this.#components
    const stream = await this.#node.connect(key, known, AbortSignal.timeout(dialByKeyTimeoutMs))
    // A neighbour has usually been reached over the local network by now.
    const direct = connectionManager
      .getConnections()
      .find(
        ({ remotePeer, remoteAddr, status }) =>
          `${remotePeer}` === known && status === 'open' && isDirect(remoteAddr),
      )
    if (direct === undefined)
      return this.#upgrade(stream, address, 'outbound', (...call) => upgrader.upgradeOutbound(...call))
    stream.destroy()
    return direct
  }

  #accept(stream: Stream): void {
    const { remoteHost, remotePort } = stream.rawStream
    const address = multiaddr(callerAddress(remoteHost, remotePort))
    this.#upgrade(stream, address, 'inbound', (...call) =>
      this.#components.upgrader.upgradeInbound(...call),
    ).catch(() => {})
  }

  /** Hands a stream to libp2p for the private network's key, encryption and admission. */
  async #upgrade<Result>(
    stream: Stream,
    remoteAddr: Multiaddr,
    direction: Connection['direction'],
    upgrade: (connection: DhtConnection, options: { signal: AbortSignal }) => Promise<Result>,
  ): Promise<Result> {
    const log = this.#components.logger.forComponent('skein:hyperdht')
    const connection = new DhtConnection(stream, { remoteAddr, direction, log })
    try {
      this.#stopped.signal.throwIfAborted()
      return await upgrade(connection, { signal: AbortSignal.timeout(dialTimeoutMs) })
    } catch (error) {
      connection.abort(asError(error))
      throw error
    }
  }
}

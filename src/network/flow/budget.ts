// Limits the bytes in flight to each peer, for gossip and bulk together, and enforces the caps on this peer's
// total traffic. Senders of large data wait here for room. Control messages are counted but never wait.
import type { Connection, Stream } from '@libp2p/interface'
import { type PeerId, peerId } from '../../base/ids.js'
import type { Purpose } from '../../protocol/ports/mesh.js'
import { CongestionWindow, INITIAL_BUDGET_BYTES, TokenBucket } from './congestion-window.js'
import { source, waitForRoom } from './streams.js'

/**
 * Probes of one byte each are echoed on the same stream. The protocol id dates from when they were called
 * soundings.
 */
export const ECHO_PROTOCOL = '/skein/sounding/1'
/** Peers that receive less than this are not probed: heartbeats and manifests need no budget. */
const PROBE_FROM_BYTES = 64 * 1024
/**
 * How long to wait before trying again if a peer does not answer probes. Until then only the backpressure of
 * its streams slows senders down.
 */
const RETRY_MS = 30_000

/** Limits on all traffic of a peer, in bytes per second; null for no limit. */
export interface Caps {
  readonly uploadBytesPerSecond: number | null
  readonly downloadBytesPerSecond: number | null
}

interface PeerBudget {
  window: CongestionWindow
  /** Carries the probes; null until the first one has returned. */
  stream: Stream | null
  opening: boolean
  unprobedBytes: number
  retryAtMs: number
  readonly waiting: Set<() => void>
}

const newBudget = (): PeerBudget => ({
  window: new CongestionWindow(),
  stream: null,
  opening: false,
  unprobedBytes: 0,
  retryAtMs: 0,
  waiting: new Set(),
})

const now = () => performance.now()
const tokenBucket = (rate: number | null): TokenBucket | null =>
  rate === null ? null : new TokenBucket(rate, now())

export class Budget {
  readonly #peers = new Map<PeerId, PeerBudget>()
  readonly #own = new WeakSet<Stream>()
  readonly #upload: TokenBucket | null
  readonly #download: TokenBucket | null
  #closed = false

  constructor(
    caps: Caps,
    private readonly connectionTo: (peer: PeerId) => Connection | undefined,
    /** Meters the streams that carry probes, too. */
    private readonly attach: (stream: Stream, peer: PeerId, purpose: Purpose) => void,
  ) {
    this.#upload = tokenBucket(caps.uploadBytesPerSecond)
    this.#download = tokenBucket(caps.downloadBytesPerSecond)
  }

  /** Called for everything that is sent. */
  sent(peer: PeerId, purpose: Purpose, stream: Stream, bytes: number): void {
    this.#upload?.take(bytes, now())
    if (purpose === 'control' || this.#own.has(stream) || this.#closed) return
    const state = this.#peers.getOrInsertComputed(peer, newBudget)
    if (state.stream === null) this.#open(peer, state, bytes)
    else if (state.window.send(bytes)) this.#sendProbe(state)
  }

  /** Called for everything that is received. */
  received(purpose: Purpose, bytes: number): void {
    // Bulk was already charged when this peer requested it.
    if (purpose !== 'bulk') this.#download?.take(bytes, now())
  }

  /**
   * Accounts for relayed bytes, which are both received and sent. Returns how long to wait before relaying
   * more, in ms.
   */
  relayed(bytes: number): number {
    this.#upload?.take(bytes, now())
    this.#download?.take(bytes, now())
    return Math.max(this.#upload?.waitMs(now()) ?? 0, this.requestDelayMs)
  }

  /** How long to wait before requesting more, in ms. */
  get requestDelayMs(): number {
    return this.#download?.waitMs(now()) ?? 0
  }

  /** Charges requested bytes to the download cap. */
  asked(bytes: number): void {
    this.#download?.take(bytes, now())
  }

  /** How many bytes may be in flight to a peer. */
  of(peer: PeerId): number {
    return this.#peers.get(peer)?.window.budget ?? INITIAL_BUDGET_BYTES
  }

  /** Resolves when more may be sent to a peer, or when it is gone. */
  async waitForRoom(peer: PeerId): Promise<void> {
    while (!this.#closed) {
      const waitMs = this.#upload?.waitMs(now()) ?? 0
      if (waitMs > 0) {
        await new Promise((resolve) => setTimeout(resolve, waitMs))
        continue
      }
      const state = this.#peers.get(peer)
      if (state === undefined) return
      if (state.stream === null ? !state.opening : state.window.hasRoom) return
      if (state.window.needsProbe) this.#sendProbe(state)
      await new Promise<void>((resolve) => state.waiting.add(resolve))
    }
  }

  /** The receiving end: echoes every probe at once. */
  readonly handle = async (stream: Stream, connection: Connection): Promise<void> => {
    this.#own.add(stream)
    this.attach(stream, peerId(connection.remotePeer.toString()), 'control')
    try {
      for await (const { byteLength } of source(stream)) {
        stream.send(new Uint8Array(byteLength))
        await waitForRoom(stream)
      }
      await stream.close()
    } catch {
      // The sender of the probes reopens the stream if it broke.
      stream.abort(new Error('probing ended'))
    }
  }

  forget(peer: PeerId): void {
    const state = this.#peers.get(peer)
    this.#peers.delete(peer)
    if (state !== undefined) wake(state)
  }

  close(): void {
    this.#closed = true
    for (const state of this.#peers.values()) wake(state)
    this.#peers.clear()
  }

  #sendProbe(state: PeerBudget): void {
    if (state.stream?.writeStatus !== 'writable') return
    state.window.probeSent(now())
    state.stream.send(Uint8Array.of(0))
  }

  #open(peer: PeerId, state: PeerBudget, bytes: number): void {
    state.unprobedBytes += bytes
    if (state.opening || state.unprobedBytes < PROBE_FROM_BYTES || now() < state.retryAtMs) return
    state.opening = true
    this.#runProbes(peer, state)
      .catch(() => {
        state.retryAtMs = now() + RETRY_MS
      })
      .finally(() => {
        state.opening = false
        state.stream = null
        state.unprobedBytes = 0
        state.window = new CongestionWindow()
        wake(state)
      })
  }

  /**
   * Runs until its stream ends. Probes are sent as bulk, so that they queue on emulated links with the data
   * they measure. Senders wait for the first probe: the second one then finds the path empty, and measures
   * the round trip.
   */
  async #runProbes(peer: PeerId, state: PeerBudget): Promise<void> {
    const connection = this.connectionTo(peer)
    if (connection === undefined) throw new Error('not connected')
    const stream = await connection.newStream(ECHO_PROTOCOL, { runOnLimitedConnection: true })
    this.#own.add(stream)
    this.attach(stream, peer, 'bulk')
    stream.send(Uint8Array.of(0))
    for await (const { byteLength } of source(stream)) {
      if (state.stream === null) {
        state.stream = stream
        this.#sendProbe(state)
        wake(state)
        continue
      }
      for (let i = 0; i < byteLength; i++) state.window.probeReturned(now())
      if (state.window.hasRoom) wake(state)
      else if (state.window.needsProbe) this.#sendProbe(state)
    }
    await stream.close()
  }
}

function wake({ waiting }: PeerBudget): void {
  for (const resolve of waiting) resolve()
  waiting.clear()
}

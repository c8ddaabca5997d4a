// Probes the path to a peer: dials single addresses, identifies the peers that answer, and measures the
// connection.
import { connect } from 'node:net'
import type { Connection, Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { Libp2p } from 'libp2p'
import { type PeerId, peerId } from '../../base/ids.js'
import { isByKey, withoutSecret } from '../../protocol/ports/paths.js'
import type {
  AddressProbe,
  DialBackResult,
  DialFailure,
  Echo,
  Introduction,
  Probe,
} from '../../protocol/ports/probe.js'
import { anotherPeerAnswers, asError, diagnosed, messageOf } from '../errors.js'
import { ECHO_PROTOCOL } from '../flow/budget.js'
import type { Meter } from '../flow/meter.js'
import { waitForRoom } from '../flow/streams.js'
import { dialByKeyTimeoutMs } from '../transports.js'
import { versionIn } from '../user-agent.js'
import { requestDialBack } from './dial-back.js'
import { dialExactly } from './exact-dialer.js'
import { bestOf, ipOf, isOnOtherPrivateNetwork, isRelayed, pathKind, portOf } from './paths.js'

/** Dialing through a relay takes several round trips between busy machines. */
const CALL_MS = 10_000
/** On a private network that this machine is not part of there is usually no answer. */
const CALL_AWAY_MS = 3_000
const CONNECT_TIMEOUT_MS = 2_000
/** Timeout for information that arrives right after a peer is admitted. */
const INTRODUCTION_MS = 5_000
/** Timeout for all bursts together. The last one completed in time is the result. */
const ECHO_MS = 4_000
const ROUND_TRIPS = 5
/**
 * Sizes of the bursts in bytes. Each is four times as large as the one before, until one takes long enough
 * for a good measurement.
 */
const BURST = { first: 64 * 1024, most: 4 * 2 ** 20, factor: 4, enoughMs: 400 } as const
const PIECE_BYTES = 64 * 1024

export class NetworkProbe implements Probe {
  readonly #identified = new Map<PeerId, Introduction>()
  readonly #waiting = new Map<PeerId, (introduction: Introduction) => void>()

  /** Must be created before the node dials any peer. */
  constructor(
    private readonly node: Libp2p,
    /** Returns a connection only if the peer has admitted this one. */
    private readonly connectionTo: (peer: PeerId) => Connection | undefined,
    private readonly meter: Meter,
    readonly detour: Probe['detour'],
  ) {
    // Peers identify each other when they connect, so listen for the result. Another request would be
    // refused.
    node.addEventListener('peer:identify', ({ detail: { peerId: id, agentVersion, observedAddr } }) => {
      const peer = peerId(id.toString())
      // An update of a peer's addresses does not say how it sees this one, so keep the earlier value.
      const before = this.#identified.get(peer)?.seenAs ?? null
      const seenAs = observedAddr?.toString().replace(/\/p2p\/[^/]+$/, '') ?? before
      const introduction = { protocolVersion: versionIn(agentVersion), seenAs }
      this.#identified.set(peer, introduction)
      this.#waiting.get(peer)?.(introduction)
    })
  }

  async call(address: string): Promise<AddressProbe> {
    const startedMs = performance.now()
    const ended = () => Math.round(performance.now() - startedMs)
    let target: Multiaddr
    try {
      target = multiaddr(withoutSecret(address))
    } catch (error) {
      const reason = `it is not a valid address: ${messageOf(error)}`
      return { address, peer: null, kind: 'direct', reason, portAnswers: null, ms: ended() }
    }
    const kind = pathKind(target)
    const usualMs = isByKey(address) ? dialByKeyTimeoutMs : CALL_MS
    const timeoutMs = isOnOtherPrivateNetwork(address) ? CALL_AWAY_MS : usualMs
    const timeout = AbortSignal.timeout(timeoutMs)
    try {
      const { remotePeer } = await dialExactly(this.node, [target], timeout)
      return {
        address,
        peer: peerId(remotePeer.toString()),
        kind,
        reason: '',
        portAnswers: null,
        ms: ended(),
      }
    } catch (error) {
      const ms = ended()
      const failure: DialFailure = timeout.aborted
        ? { reason: `nobody answered within ${timeoutMs / 1000} s` }
        : diagnosed(error)
      const { reason, proxy } = failure
      // After these failures, the state of the port would only mislead.
      const isExplained =
        reason === anotherPeerAnswers || proxy !== undefined || reason.includes('ENETUNREACH')
      const [ip, port] = isRelayed(target) || isExplained ? [null, null] : [ipOf(target), portOf(target)]
      const state = ip === null || port === null ? null : await stateOfPort(ip, port)
      return {
        address,
        peer: null,
        kind,
        ...failure,
        portAnswers: state && state === 'open',
        ...(state === 'silent' && { isSilent: true }),
        ms,
      }
    }
  }

  introduce(peer: PeerId): Promise<Introduction> {
    const told = this.#identified.get(peer)
    if (told !== undefined) return Promise.resolve(told)
    return new Promise((resolve, reject) => {
      const late = () => reject(new Error(`it did not identify itself within ${INTRODUCTION_MS / 1000} s`))
      const timer = setTimeout(late, INTRODUCTION_MS)
      this.#waiting.set(peer, (introduction) => {
        clearTimeout(timer)
        resolve(introduction)
      })
    })
  }

  async echo(peer: PeerId): Promise<Echo> {
    const signal = AbortSignal.timeout(ECHO_MS)
    const stream = await this.#connection(peer).newStream(ECHO_PROTOCOL, {
      signal,
      runOnLimitedConnection: true,
    })
    const echoStream = new EchoStream(stream)
    const abort = () => stream.abort(new Error(`the echo was incomplete after ${ECHO_MS / 1000} s`))
    signal.addEventListener('abort', abort)
    let roundTripMs = Number.POSITIVE_INFINITY
    let whole = { bytes: 1, ms: 0 }
    try {
      for (let i = 0; i < ROUND_TRIPS; i++) roundTripMs = Math.min(roundTripMs, await echoStream.send(1))
      whole = { bytes: 1, ms: roundTripMs }
      for (let bytes: number = BURST.first; bytes <= BURST.most; bytes *= BURST.factor) {
        whole = { bytes, ms: await echoStream.send(bytes) }
        if (whole.ms > BURST.enoughMs) break
      }
      await stream.close()
    } catch (error) {
      stream.abort(asError(error))
      // A slow path cannot complete a larger burst in time, but the previous one was measured.
      if (!signal.aborted || roundTripMs === Number.POSITIVE_INFINITY) throw error
    } finally {
      signal.removeEventListener('abort', abort)
    }
    return { roundTripMs, ...whole }
  }

  async callBack(peer: PeerId): Promise<DialBackResult> {
    const connection = bestOf(this.node.getConnections(peerIdFromString(peer)))
    if (connection === undefined) throw new Error('the connection was lost')
    return requestDialBack(connection, this.node.getMultiaddrs().map(String), this.meter)
  }

  #connection(peer: PeerId): Connection {
    const connection = this.connectionTo(peer)
    if (connection === undefined) throw new Error('the connection was lost')
    return connection
  }
}

/** A stream whose other end echoes everything. */
class EchoStream {
  #outstanding = 0
  #back: PromiseWithResolvers<void> | undefined

  constructor(private readonly stream: Stream) {
    stream.addEventListener('message', ({ data }) => {
      this.#outstanding -= data.byteLength
      if (this.#outstanding <= 0) this.#back?.resolve()
    })
    stream.addEventListener('close', ({ error }) =>
      this.#back?.reject(error ?? new Error('the stream was closed')),
    )
  }

  /** Resolves with the time until everything has been echoed, in ms. */
  async send(bytes: number): Promise<number> {
    const startedMs = performance.now()
    this.#outstanding = bytes
    this.#back = Promise.withResolvers()
    // Avoids an unhandled rejection if the stream fails while data is still being sent.
    this.#back.promise.catch(() => {})
    for (let sent = 0; sent < bytes; sent += PIECE_BYTES) {
      if (this.stream.writeStatus !== 'writable') break
      this.stream.send(new Uint8Array(Math.min(PIECE_BYTES, bytes - sent)))
      await waitForRoom(this.stream)
    }
    await this.#back.promise
    return performance.now() - startedMs
  }
}

/** What becomes of a TCP connection to the port. */
function stateOfPort(host: string, port: number): Promise<'open' | 'refusing' | 'silent'> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: CONNECT_TIMEOUT_MS })
    const settle = (state: Parameters<typeof resolve>[0]) => {
      socket.destroy()
      resolve(state)
    }
    socket.once('connect', () => settle('open'))
    socket.once('timeout', () => settle('silent'))
    socket.once('error', ({ code }: NodeJS.ErrnoException) =>
      settle(code === 'ECONNREFUSED' ? 'refusing' : 'silent'),
    )
  })
}

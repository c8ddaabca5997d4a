// Replaces relayed connections with direct ones. A peer with a public address is dialed there. Otherwise hole
// punching over WebRTC is tried through the relay, with increasing pauses. Once it succeeds, all traffic
// moves to the direct connection.
import type { Connection } from '@libp2p/interface'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { type PeerId, peerId } from '../../base/ids.js'
import { type Attempt, isByKey, isByWebRtc, isForBrowsers } from '../../protocol/ports/paths.js'
import { BULK_PROTOCOL } from '../bulk/donor.js'
import { dialFailure } from '../errors.js'
import { dialTimeoutMs } from '../transports.js'
import { beginAttempt } from './attempts.js'
import type { ExactDial } from './exact-dialer.js'
import {
  dialOrder,
  isBetter,
  isDetour,
  isDirect,
  isLoopback,
  isOnLocalNetwork,
  isRelayed,
  pathKind,
} from './paths.js'
import { withPeer } from './reconnect-queue.js'

/**
 * Routers that keep ports let hole punching through at the first or second attempt. Others never do, but a
 * peer may change routers.
 */
const BACKOFF_MS = { first: 1_000, most: 5 * 60_000, factor: 4 } as const
/** Leaves time for data in flight on the relayed connection to arrive. */
const GRACE_MS = 3_000
/** For all addresses of a peer together: one that stays silent leaves time for the next. */
const DIAL_MS = 1.5 * dialTimeoutMs

export interface UpgradeOptions {
  connections(peer: PeerId): readonly Connection[]
  readonly dial: ExactDial
  /** Moves long-lived streams to this connection. */
  moved(connection: Connection): void
  attempted(attempt: Attempt): void
}

/** Plain TCP is preferred to WebSockets, and those to WebRTC. */
const slowness = (address: string): number => Number(isForBrowsers(address)) + Number(isByWebRtc(address))

const isOverDht = (address: Multiaddr): boolean =>
  address.getComponents().some(({ name }) => name === 'hyperdht')

export class Upgrades {
  readonly #timers = new Map<PeerId, NodeJS.Timeout>()
  readonly #graces = new Set<NodeJS.Timeout>()
  /** Peers being dialed at their announced addresses. */
  readonly #dialing = new Set<PeerId>()
  /** The addresses without a relay that each connected peer has announced. */
  readonly #announced = new Map<PeerId, readonly string[]>()
  #closed = false

  constructor(
    private readonly options: UpgradeOptions,
    private readonly canPunch: boolean,
  ) {}

  /** Called for every new connection. */
  opened(connection: Connection): void {
    if (this.#closed) return
    const peer = peerId(connection.remotePeer.toString())
    if (isRelayed(connection.remoteAddr)) {
      // Only the side that dialed tries, as simultaneous attempts would end in two connections.
      const canUpgrade = this.canPunch || isDetour(connection.remoteAddr.toString())
      if (connection.direction === 'outbound' && canUpgrade) this.#schedule(peer, BACKOFF_MS.first)
      return
    }
    this.#forgetTimer(peer)
    const others = this.options.connections(peer).filter(({ id }) => id !== connection.id)
    const kind = pathKind(connection.remoteAddr)
    const worse = others.filter(
      ({ remoteAddr }) =>
        (isRelayed(remoteAddr) || isOverDht(remoteAddr)) && isBetter(kind, pathKind(remoteAddr)),
    )
    if (worse.length === 0) return
    this.options.moved(connection)
    for (const relayed of worse) this.#closeSoon(relayed)
  }

  /** Waits for transfers that started over the relay. */
  #closeSoon(relayed: Connection): void {
    const grace = setTimeout(() => {
      this.#graces.delete(grace)
      if (relayed.streams.some(({ protocol }) => protocol === BULK_PROTOCOL)) return this.#closeSoon(relayed)
      relayed.close().catch(() => relayed.abort(new Error('replaced by a direct connection')))
    }, GRACE_MS)
    this.#graces.add(grace)
  }

  /**
   * A peer that connected through a relay or by hole punching may still have a public address. If so, dial it
   * there. The same goes for private addresses that its user has chosen, such as a container's published port.
   */
  async learned(peer: PeerId, addresses: readonly Multiaddr[]): Promise<void> {
    const open = this.options.connections(peer).filter(({ status }) => status === 'open')
    if (open.length > 0)
      this.#announced.set(peer, addresses.filter((one) => isDirect(one) || isByKey(String(one))).map(String))
    // A peer that simply advertises all its addresses includes the loopback address.
    const areChosen = !addresses.some(isLoopback)
    // Neighbours that have met by their keys may be talking through their router.
    const mayBeNear = open.some(
      ({ remoteAddr, direction }) => isOverDht(remoteAddr) && direction === 'outbound',
    )
    const isNear = (address: Multiaddr) => mayBeNear && isOnLocalNetwork(address) && !isLoopback(address)
    const own = addresses.filter((address) =>
      areChosen
        ? isDirect(address)
        : pathKind(address) === 'direct' || (isDirect(address) && isNear(address)),
    )
    if (open.length === 0 || own.length === 0 || open.some(({ remoteAddr }) => isDirect(remoteAddr))) return
    if (this.#dialing.has(peer)) return
    this.#dialing.add(peer)
    const sorted = own
      .map(String)
      .sort((one, other) => slowness(one) - slowness(other))
      .map((address) => withPeer(address, peer))
    await this.#dial(peer, sorted)
    this.#dialing.delete(peer)
  }

  forget(peer: PeerId): void {
    this.#announced.delete(peer)
    this.#forgetTimer(peer)
  }

  close(): void {
    this.#closed = true
    for (const timer of [...this.#timers.values(), ...this.#graces]) clearTimeout(timer)
  }

  #schedule(peer: PeerId, pauseMs: number): void {
    if (this.#closed || this.#timers.has(peer)) return
    this.#timers.set(
      peer,
      setTimeout(() => void this.#upgrade(peer, pauseMs), pauseMs),
    )
  }

  async #upgrade(peer: PeerId, pauseMs: number): Promise<void> {
    const open = this.options.connections(peer).filter(({ status }) => status === 'open')
    const relayed = open.find(
      ({ remoteAddr, direction }) => isRelayed(remoteAddr) && direction === 'outbound',
    )
    this.#forgetTimer(peer)
    if (relayed === undefined || open.some(({ remoteAddr }) => !isRelayed(remoteAddr))) return
    if (isDetour(relayed.remoteAddr.toString())) {
      // Punching first could win against a better path that the peer is about to announce.
      if (!this.#announced.has(peer) || this.#dialing.has(peer)) return this.#schedule(peer, pauseMs)
      if (await this.#dialAnnounced(peer)) return
    }
    const address = relayed.remoteAddr.toString().replace('/p2p-circuit', '/p2p-circuit/webrtc')
    if (this.canPunch && (await this.#dial(peer, [multiaddr(address)]))) return
    this.#schedule(peer, Math.min(BACKOFF_MS.factor * pauseMs, BACKOFF_MS.most))
  }

  /** A detour may have been taken only because the peer's address was outdated, or its link was down for a moment. */
  async #dialAnnounced(peer: PeerId): Promise<boolean> {
    const addresses = dialOrder(this.#announced.get(peer) ?? [], null).map(({ address }) =>
      withPeer(address, peer),
    )
    return addresses.length > 0 && this.#dial(peer, addresses)
  }

  /** Whether the peer was reached. */
  async #dial(peer: PeerId, addresses: Multiaddr[]): Promise<boolean> {
    const ended = beginAttempt({ peer, address: addresses[0].toString(), by: 'itself' })
    try {
      await this.options.dial(addresses, AbortSignal.timeout(DIAL_MS))
      this.options.attempted(ended('connected'))
      return true
    } catch (error) {
      this.options.attempted(ended('failed', dialFailure(error)))
      return false
    }
  }

  #forgetTimer(peer: PeerId): void {
    clearTimeout(this.#timers.get(peer))
    this.#timers.delete(peer)
  }
}

// Keeps peers connected: dials those that were discovered, configured or connected before, and retries with
// backoff.

import type { PeerInfo } from '@libp2p/interface'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { LRUCache } from 'lru-cache'
import { type PeerId, peerId } from '../../base/ids.js'
import { maxFullMesh } from '../../protocol/core/ledger/crowd.js'
import type { Address } from '../../protocol/core/messages.js'
import type { AddressSource, Attempt } from '../../protocol/ports/paths.js'
import { dialFailure } from '../errors.js'
import { beginAttempt } from './attempts.js'
import { dialOrder, isDetour, sharingOrder } from './paths.js'

/**
 * Pause after a failed attempt, doubled each time. The upper limit brings a lost peer back within half a
 * minute. For peers that are needed, such as voters, it is about as short as an election.
 */
const BACKOFF_MS = { first: 500, most: 30_000, mostIfNeeded: 3_000 } as const
/**
 * If two peers discovered each other and both dialed, there would be two connections. The one with the larger
 * id therefore waits this long.
 */
const TIE_BREAK_MS = 1_500
/**
 * How many dials may run at the same time. If many peers appear at once, more would slow each other down
 * until all of them time out.
 */
const MAX_PARALLEL_DIALS = 8
/** In a crowd, peers that are not needed are dialed only until this many are connected, to download from. */
const NEIGHBOURS = 3
/** For bootstrap addresses without a peer id, which are not ranked. */
const UNKNOWN_PEER_TIMEOUT_MS = 10_000
/** A firewall may leave every address of a peer unanswered. After this long, a detour is tried alongside the remaining ones. */
const DETOUR_AFTER_MS = 3_000
/** Addresses to remember per peer: those on its own networks and at relays, and some earlier ones. */
const MAX_ADDRESSES = 16

/** How many addresses of a peer to share with others. */
const MAX_SHARED_ADDRESSES = 4

export interface ReconnectOptions {
  readonly self: PeerId
  isConnected(peer: PeerId): boolean
  connected(): readonly PeerId[]
  /**
   * Whether this peer itself listens on an address. Other peers may announce the same one, but dialing it
   * would lead back here.
   */
  isOwn(address: string): boolean
  /** False for peers of other runs and for misbehaving ones. */
  mayDial(peer: PeerId): boolean
  /** @param onAnswer is called once somebody has answered there, and the handshake begins */
  dial(address: Multiaddr, signal: AbortSignal, onAnswer: () => void): Promise<unknown>
  /** Connects through another member. Resolves with whether that worked. */
  detour(peer: PeerId): Promise<boolean>
  attempted(attempt: Attempt): void
}

interface KnownPeer {
  /** Each address with its source, newest last. */
  readonly addresses: LRUCache<string, AddressSource>
  /** The address at which the peer was reached last. */
  lastWorkingAddress: string | null
  isNeeded: boolean
  backoffMs: number
  /** Detours have a backoff of their own, because looking for one asks all members. */
  detour: { readonly dueMs: number; readonly backoffMs: number }
  timer: NodeJS.Timeout | null
}

export class ReconnectQueue {
  readonly #known = new Map<PeerId, KnownPeer>()
  readonly #bootstrapAddresses = new Map<string, KnownPeer>()
  readonly #waiting: (() => void)[] = []
  #activeDials = 0
  /** Peers that are being dialed, or wait for their turn. */
  readonly #dialing = new Set<PeerId>()
  readonly #detouring = new Set<PeerId>()
  #closed = false

  constructor(private readonly options: ReconnectOptions) {}

  /**
   * Adds an address from the user. It is dialed until a peer answers, and again whenever that peer is lost.
   */
  addBootstrap(address: string): void {
    const id = peerOf(address)
    if (id !== null) {
      this.#record(id, [address], 'ticket')
      this.#schedule(id, 0)
    } else if (!this.#bootstrapAddresses.has(address)) {
      const entry = newEntry()
      entry.addresses.set(address, 'ticket')
      this.#bootstrapAddresses.set(address, entry)
      void this.#dialBootstrap(address, entry)
    }
  }

  /** Called when a peer is found by mDNS or in the DHT, possibly at new addresses. */
  discovered({ id, multiaddrs }: PeerInfo, by: AddressSource): void {
    const peer = peerId(id.toString())
    if (peer === this.options.self) return
    this.#addAndDial(peer, multiaddrs.map(String), by)
  }

  /** Adds addresses that a peer has announced for itself. */
  addAddresses(peer: PeerId, addresses: readonly string[]): void {
    // Beyond the limit, those recorded first are forgotten.
    this.#record(peer, sharingOrder(addresses).toReversed(), 'itself')
  }

  /** Records an address at which a peer was reached. */
  markReached(peer: PeerId, address: string): void {
    this.#record(peer, isDetour(address) ? [] : [address], 'itself').lastWorkingAddress =
      `${withPeer(address, peer)}`
  }

  /** The most useful addresses of a peer; among equals, the newest first. */
  addressesOf(peer: PeerId, most = MAX_SHARED_ADDRESSES): readonly string[] {
    const entry = this.#known.get(peer)
    return entry === undefined ? [] : sharingOrder(newestFirst(entry)).slice(0, most)
  }

  /**
   * Where to dial a peer: the addresses known here, then those that others have passed on. Ignores addresses
   * that cannot belong to the peer.
   *
   * @param most how many of those known here
   */
  dialAddresses(peer: PeerId, announced: readonly string[], most = MAX_SHARED_ADDRESSES): Multiaddr[] {
    const usable = belongingTo(peer, announced)
    const all = [...this.addressesOf(peer, most), ...usable.map((address) => `${withPeer(address, peer)}`)]
    return [...new Set(all)].map((address) => multiaddr(address))
  }

  /**
   * Adds a peer that is needed, with addresses from other peers. Ignores addresses that cannot belong to it.
   */
  connectTo(peer: PeerId, addresses: readonly string[], by: AddressSource): void {
    if (peer === this.options.self) return
    this.#addAndDial(peer, belongingTo(peer, addresses), by)
    const known = this.#known.get(peer)
    if (known === undefined || known.isNeeded) return
    known.isNeeded = true
    // In a crowd it may have been put off for long.
    this.#resetBackoff(peer)
    this.#schedule(peer, this.#tieBreakMs(peer))
  }

  /** Adds peers that a member has named. In a crowd, any few of them will do. */
  introduced(peers: readonly Address[]): void {
    for (const { peer, addresses } of peers) {
      if (peers.length < maxFullMesh) this.connectTo(peer, addresses, 'exchange')
      else if (peer !== this.options.self) this.#addAndDial(peer, belongingTo(peer, addresses), 'exchange')
    }
  }

  /**
   * Called when this machine has moved to another network, where peers may be reachable that were not before.
   */
  retryAll(): void {
    for (const peer of this.#known.keys()) {
      this.#resetBackoff(peer)
      this.#schedule(peer, this.#tieBreakMs(peer))
    }
  }

  connected(peer: PeerId): void {
    this.#resetBackoff(peer)
    // It may be the way to others.
    for (const entry of this.#known.values()) entry.detour = DETOUR_AT_ONCE
  }

  disconnected(peer: PeerId): void {
    this.#schedule(peer, BACKOFF_MS.first + this.#tieBreakMs(peer))
  }

  close(): void {
    this.#closed = true
    for (const { timer } of [...this.#known.values(), ...this.#bootstrapAddresses.values()]) {
      if (timer !== null) clearTimeout(timer)
    }
  }

  /** Dials a peer at once if there is a new address, no matter how often the others have failed. */
  #addAndDial(peer: PeerId, addresses: readonly string[], by: AddressSource): void {
    const before = this.#known.get(peer)
    const hasNewAddress = addresses.some(
      (address) => before?.addresses.has(`${withPeer(address, peer)}`) !== true,
    )
    this.#record(peer, addresses, by)
    if (hasNewAddress) this.#resetBackoff(peer)
    this.#schedule(peer, this.#tieBreakMs(peer))
  }

  #record(peer: PeerId, addresses: readonly string[], by: AddressSource): KnownPeer {
    const entry = this.#known.getOrInsertComputed(peer, newEntry)
    for (const announced of addresses) {
      const address = `${withPeer(announced, peer)}`
      // Others may pass on outdated addresses, so only the peer itself can make a known address the newest
      // again.
      const before = entry.addresses.peek(address)
      if (before !== undefined && by !== 'itself') continue
      entry.addresses.set(address, before ?? by)
    }
    return entry
  }

  /** Cancels the pending attempt and starts over with a short pause. */
  #resetBackoff(peer: PeerId): void {
    const entry = this.#known.get(peer)
    if (entry === undefined) return
    entry.backoffMs = BACKOFF_MS.first
    if (entry.timer !== null) clearTimeout(entry.timer)
    entry.timer = null
  }

  #tieBreakMs(peer: PeerId): number {
    return this.options.self < peer ? 0 : TIE_BREAK_MS
  }

  #schedule(peer: PeerId, inMs: number): void {
    const entry = this.#known.get(peer)
    if (entry === undefined || entry.timer !== null || this.#dialing.has(peer)) return
    if (this.#closed || this.options.isConnected(peer) || !this.options.mayDial(peer)) return
    entry.timer = setTimeout(() => {
      entry.timer = null
      void this.#dialPeer(peer, entry)
    }, inMs)
  }

  async #dialPeer(peer: PeerId, entry: KnownPeer): Promise<void> {
    if (this.#closed || this.options.isConnected(peer) || !this.options.mayDial(peer)) return
    if (!entry.isNeeded && this.#hasEnough()) return this.#schedule(peer, nextPauseMs(entry))
    this.#dialing.add(peer)
    await this.#tryEveryWay(peer, entry)
    this.#dialing.delete(peer)
    if (!this.options.isConnected(peer)) this.#schedule(peer, nextPauseMs(entry))
  }

  async #tryEveryWay(peer: PeerId, entry: KnownPeer): Promise<void> {
    const detourAtMs = performance.now() + (isDetour(entry.lastWorkingAddress ?? '') ? 0 : DETOUR_AFTER_MS)
    const tried = new Set<string>()
    while (!this.#closed && !this.options.isConnected(peer)) {
      // Read the addresses again each time, as new ones may arrive while one is being dialed.
      const left = newestFirst(entry).filter((one) => !tried.has(one) && !this.options.isOwn(one))
      const next = dialOrder(left, entry.lastWorkingAddress)[0]
      if (next === undefined || performance.now() >= detourAtMs) void this.#detour(peer, entry)
      if (next === undefined) return
      tried.add(next.address)
      const by = entry.addresses.peek(next.address) ?? 'itself'
      if (await this.#dial(peer, multiaddr(next.address), by, next.timeoutMs)) return
    }
  }

  /** Runs beside the dials, which a slow member must not hold up. Only peers that are needed are worth another member's bandwidth. */
  async #detour(peer: PeerId, entry: KnownPeer): Promise<void> {
    const { dueMs, backoffMs } = entry.detour
    if (!entry.isNeeded || performance.now() < dueMs || this.#detouring.has(peer)) return
    entry.detour = {
      dueMs: performance.now() + backoffMs,
      backoffMs: Math.min(2 * backoffMs, BACKOFF_MS.most),
    }
    this.#detouring.add(peer)
    await this.options.detour(peer)
    this.#detouring.delete(peer)
  }

  #hasEnough(): boolean {
    if (this.#known.size < maxFullMesh) return false
    const others = new Set([...this.options.connected(), ...this.#dialing])
    return [...others].filter((peer) => this.#known.get(peer)?.isNeeded !== true).length >= NEIGHBOURS
  }

  async #dialBootstrap(address: string, entry: KnownPeer): Promise<void> {
    // Once a peer has answered, it is redialed by its id.
    if (await this.#dial(null, multiaddr(address), 'ticket', UNKNOWN_PEER_TIMEOUT_MS)) return
    if (this.#closed) return
    entry.timer = setTimeout(() => void this.#dialBootstrap(address, entry), nextPauseMs(entry))
  }

  /** Whether the peer is connected afterwards. Every attempt is reported. */
  async #dial(
    peer: PeerId | null,
    address: Multiaddr,
    by: AddressSource,
    timeoutMs: number,
  ): Promise<boolean> {
    const release = await this.#acquireSlot()
    try {
      if (this.#closed) return false
      // The peer may have connected in the meantime.
      if (peer !== null && this.options.isConnected(peer)) return true
      return await this.#dialNow(peer, address, by, timeoutMs)
    } finally {
      release()
    }
  }

  async #dialNow(
    peer: PeerId | null,
    address: Multiaddr,
    by: AddressSource,
    timeoutMs: number,
  ): Promise<boolean> {
    const ended = beginAttempt({ peer, address: address.toString(), by })
    const late = new AbortController()
    const timer = setTimeout(() => late.abort(), timeoutMs).unref()
    let reason = ''
    try {
      // A handshake has libp2p's longer limit. On a full link, starting it again would only add to the queue.
      await this.options.dial(address, late.signal, () => clearTimeout(timer))
    } catch (error) {
      reason = late.signal.aborted ? 'no answer in time' : dialFailure(error)
    }
    clearTimeout(timer)
    if (this.#closed) return false
    const outcome = reason === '' ? 'connected' : 'failed'
    this.options.attempted(ended(outcome, reason))
    return outcome === 'connected'
  }

  /** Waits until another dial may start. Resolves with a function that ends it. */
  async #acquireSlot(): Promise<() => void> {
    if (this.#activeDials < MAX_PARALLEL_DIALS) this.#activeDials++
    else await new Promise<void>((resolve) => this.#waiting.push(resolve))
    return () => {
      // Hands the slot to the next one in line.
      const next = this.#waiting.shift()
      if (next === undefined) this.#activeDials--
      else next()
    }
  }
}

const DETOUR_AT_ONCE: KnownPeer['detour'] = { dueMs: 0, backoffMs: BACKOFF_MS.first }

const newEntry = (): KnownPeer => ({
  // A peer has only a few addresses at a time, so older ones are stale.
  addresses: new LRUCache({ max: MAX_ADDRESSES }),
  lastWorkingAddress: null,
  isNeeded: false,
  backoffMs: BACKOFF_MS.first,
  detour: DETOUR_AT_ONCE,
  timer: null,
})

const newestFirst = ({ addresses }: KnownPeer): string[] => [...addresses.keys()]

/**
 * The pause before the next attempt. Jitter keeps peers that lost the same one from all returning at once.
 */
function nextPauseMs(entry: KnownPeer): number {
  const most = entry.isNeeded ? BACKOFF_MS.mostIfNeeded : BACKOFF_MS.most
  const pauseMs = entry.backoffMs * (0.75 + 0.5 * Math.random())
  entry.backoffMs = Math.min(most, 2 * entry.backoffMs)
  return pauseMs
}

const belongingTo = (peer: PeerId, addresses: readonly string[]): string[] =>
  addresses.filter((address) => canBelongTo(address, peer))

/** Whether an address passed on by another peer can belong to this one. */
function canBelongTo(address: string, peer: PeerId): boolean {
  try {
    return (peerOf(address) ?? peer) === peer
  } catch {
    return false
  }
}

/** The peer id at the end of an address, which is not that of a relay on the way; null if there is none. */
export function peerOf(address: string): PeerId | null {
  const last = multiaddr(address).getComponents().at(-1)
  return last?.name === 'p2p' && last.value !== undefined ? peerId(last.value) : null
}

export const withPeer = (address: string, peer: PeerId): Multiaddr =>
  multiaddr(peerOf(address) === null ? `${address}/p2p/${peer}` : address)

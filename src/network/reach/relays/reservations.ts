// Keeps reservations at relays, so that peers on other networks can reach this one: at every configured
// relay, and at members, which replace each other when one is lost.
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { messageOf } from '../../errors.js'
import { peerOf } from '../reconnect-queue.js'

/** How often to check for lost reservations. */
const CHECK_MS = 2_000
/** Pause after a failed attempt. The upper limit also bounds how long a restarted relay goes unnoticed. */
const BACKOFF_MS = { first: 1_000, most: 15_000 } as const
/** With this many reservations, losing one cuts nobody off. No further members are asked. */
const ENOUGH_RESERVATIONS = 2

export interface ReservationOptions {
  /** Reserves a slot at a relay and listens there. */
  listen(address: Multiaddr): Promise<unknown>
  /** The addresses at which this peer can be reached now. */
  addresses(): readonly string[]
  /** Members that could serve as relays, best first. */
  members(): readonly string[]
  log(message: string): void
  warn?(message: string): void
}

interface Relay {
  /** The relay's latest known address. */
  address: string
  backoffMs: number
  nextMs: number
  isReserving: boolean
  hasRefused?: true
}

export class Reservations {
  /** By peer id. */
  readonly #relays = new Map<string, Relay>()
  readonly #configured: readonly Relay[]
  #timer: NodeJS.Timeout | undefined
  #closed = false

  /** @param configured relays that are always used, even if members could relay */
  constructor(
    configured: readonly string[],
    private readonly options: ReservationOptions,
    private readonly nowMs: () => number,
  ) {
    this.#configured = configured.map((address) => this.#relayAt(address))
  }

  /** Resolves when every configured relay has answered or failed. */
  async start(): Promise<void> {
    this.#timer = setInterval(() => void this.check(), CHECK_MS)
    await this.check()
  }

  close(): void {
    this.#closed = true
    clearInterval(this.#timer)
  }

  /** The relays at which this peer has a reservation now. */
  held(): readonly string[] {
    return this.#held().map(({ address }) => address)
  }

  /** Requests missing reservations. */
  async check(): Promise<void> {
    // A member's answer may arrive while this peer is closing.
    if (this.#closed) return
    const held = this.#held()
    for (const relay of held) relay.backoffMs = BACKOFF_MS.first
    const members = this.options.members().map((address) => this.#relayAt(address))
    const others = members.filter((relay) => !held.includes(relay) && !this.#configured.includes(relay))
    // Pending requests count towards the missing reservations. Relays that have refused before come last.
    const next = others
      .filter((relay) => relay.isReserving || this.nowMs() >= relay.nextMs)
      .sort((one, other) => one.backoffMs - other.backoffMs)
    const missing = Math.max(0, ENOUGH_RESERVATIONS - held.length)
    const wanted = [...this.#configured.filter((relay) => !held.includes(relay)), ...next.slice(0, missing)]
    await Promise.all(wanted.map((relay) => this.#reserve(relay)))
  }

  /** Called when relays that could not be reached before may be reachable now. */
  retryAll(): void {
    for (const relay of this.#relays.values())
      Object.assign(relay, { backoffMs: BACKOFF_MS.first, nextMs: 0 })
    void this.check()
  }

  #held(): readonly Relay[] {
    const addresses = this.options.addresses()
    // The relay may be listed under any of its addresses.
    const isHeld = (id: string) => addresses.some((address) => address.includes(`/p2p/${id}/p2p-circuit`))
    return [...this.#relays].flatMap(([id, relay]) => (isHeld(id) ? [relay] : []))
  }

  #relayAt(address: string): Relay {
    const id = peerOf(address) ?? address
    const fresh = { address, backoffMs: BACKOFF_MS.first, nextMs: 0, isReserving: false }
    const relay = this.#relays.getOrInsert(id, fresh)
    relay.address = address
    return relay
  }

  async #reserve(relay: Relay): Promise<void> {
    if (relay.isReserving || this.nowMs() < relay.nextMs) return
    relay.isReserving = true
    try {
      await this.options.listen(multiaddr(relay.address).encapsulate('/p2p-circuit'))
      this.options.log(`this peer can be reached through relay ${relay.address}`)
    } catch (error) {
      this.options.log(`no reservation at relay ${relay.address}: ${messageOf(error)}`)
      if (
        !relay.hasRefused &&
        this.#configured.includes(relay) &&
        messageOf(error).includes('PERMISSION_DENIED')
      ) {
        relay.hasRefused = true
        this.options.warn?.(
          `The relay at ${relay.address} keeps no slot for this machine, because its secret is missing or wrong. Give --relay the whole address that \`skein relay\` prints.`,
        )
      }
    }
    // Wait even after a success, because it takes a moment until the new address is listed.
    relay.nextMs = this.nowMs() + relay.backoffMs
    relay.backoffMs = Math.min(2 * relay.backoffMs, BACKOFF_MS.most)
    relay.isReserving = false
  }
}

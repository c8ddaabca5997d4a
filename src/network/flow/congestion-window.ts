// How many bytes are in flight to a peer, and how many may be: as much as it receives in 200 ms at the
// measured rate. A control message therefore never waits behind more than that. Probes tell what has arrived:
// these small frames are sent among the data and echoed at once, so when one returns, everything sent before
// it has arrived. Pure: the caller passes in the time.

/** The target for data in flight, in seconds of sending. */
const BUDGET_SECONDS = 0.2
/**
 * The budget is at least this many times what the path holds (rate times round trip), or a long path would
 * never be full. `growing` applies while each sample beats the previous ones by a quarter, which means that
 * the path can take more than was tried so far.
 */
const OF_ROUND_TRIP = { growing: 3, usual: 1.5 } as const
const GROWTH = 1.25
/** The budget before a rate is known. */
export const INITIAL_BUDGET_BYTES = 128 * 1024
/** The smallest budget, so that no peer starves: 200 ms of a 1 Mbit/s line. */
export const MIN_BUDGET_BYTES = 25_000
/** Minimum time over which a rate is measured; anything shorter is mostly noise. */
const SAMPLE_MS = 100
/**
 * Number of samples to choose the rate from. It is the second best, as the best may be a fluke and samples
 * with little to send say nothing. While the rate is growing, it is the best.
 */
const SAMPLES = 8
/** Probes that return this close together were held up by something other than the path. */
const BATCH_MS = 5
/** Share of the budget after which the next probe is sent, so that several are in flight. */
const PROBE_SHARE = 1 / 8
const MAX_PROBES = 64

interface Probe {
  /** Bytes sent before this probe. */
  readonly position: number
  readonly sentMs: number
}

export class CongestionWindow {
  #sent = 0
  #arrived = 0
  #probedAt = 0
  /** The shortest round trip so far in ms; infinite before the first. */
  #roundTripMs = Number.POSITIVE_INFINITY
  #rates: number[] = []
  #isGrowing = false
  /** The most that has arrived in less time than a sample takes. A fast path may never be busy for longer. */
  #burstBytes = 0
  /** The latest batch of probes that returned together. */
  #lastReturns: { position: number; atMs: number; readonly firstMs: number } | null = null
  #sampleFrom: { readonly position: number; readonly atMs: number } | null = null
  readonly #probes: Probe[] = []

  /** Bytes sent that are not known to have arrived. */
  get inFlight(): number {
    return this.#sent - this.#arrived
  }

  /** Measured rate of the peer in bytes per second; null if unknown. */
  get rate(): number | null {
    if (this.#rates.length === 0) return null
    const best = [...this.#rates].sort((a, b) => b - a)
    return best[this.#isGrowing ? 0 : Math.min(1, best.length - 1)]
  }

  get budget(): number {
    const rate = this.rate
    if (rate === null) return Math.max(INITIAL_BUDGET_BYTES, this.#burstBytes)
    const roundTrip = Number.isFinite(this.#roundTripMs) ? this.#roundTripMs / 1000 : 0
    const times = this.#isGrowing ? OF_ROUND_TRIP.growing : OF_ROUND_TRIP.usual
    return Math.max(MIN_BUDGET_BYTES, rate * Math.max(BUDGET_SECONDS, times * roundTrip))
  }

  get hasRoom(): boolean {
    return this.inFlight < this.budget
  }

  /**
   * Whether the budget is used up with no probe in flight that could free it. This happens when the budget
   * shrinks below what was sent since the last probe.
   */
  get needsProbe(): boolean {
    return !this.hasRoom && this.#probes.length === 0
  }

  /** @returns whether to send a probe after these bytes */
  send(bytes: number): boolean {
    this.#sent += bytes
    if (this.#probes.length >= MAX_PROBES) return false
    return this.#sent - this.#probedAt >= this.budget * PROBE_SHARE || this.#probes.length === 0
  }

  /** Called when a probe is sent. */
  probeSent(nowMs: number): void {
    // A pause in sending says nothing about the path's rate.
    const quietMs = this.#probes.length > 0 ? 0 : nowMs - (this.#lastReturns?.atMs ?? nowMs)
    if (quietMs > BATCH_MS) this.#sampleFrom = this.#lastReturns = null
    this.#probedAt = this.#sent
    this.#probes.push({ position: this.#sent, sentMs: nowMs })
  }

  /** Called when the oldest probe returns. */
  probeReturned(nowMs: number): void {
    const probe = this.#probes.shift()
    if (probe === undefined) return
    this.#arrived = probe.position
    this.#roundTripMs = Math.min(this.#roundTripMs, nowMs - probe.sentMs)
    this.#sample(probe.position, nowMs)
  }

  /** Treats probes that return together as one sample, using the last of them. */
  #sample(position: number, nowMs: number): void {
    if (this.#lastReturns === null || nowMs - this.#lastReturns.firstMs >= BATCH_MS) {
      this.#measure()
      this.#lastReturns = { position, atMs: nowMs, firstMs: nowMs }
    }
    this.#lastReturns.position = position
    this.#lastReturns.atMs = nowMs
    if (this.#probes.length === 0) this.#measure()
  }

  /** The path was busy between two returns, so the bytes sent between them give its rate. */
  #measure(): void {
    if (this.#lastReturns === null) return
    const { position, atMs } = this.#lastReturns
    const from = this.#sampleFrom
    if (from !== null && atMs - from.atMs < SAMPLE_MS) {
      this.#burstBytes = Math.max(this.#burstBytes, position - from.position)
      return
    }
    if (from !== null) {
      const rate = ((position - from.position) / (atMs - from.atMs)) * 1000
      this.#isGrowing = rate > GROWTH * Math.max(0, ...this.#rates)
      this.#rates = [...this.#rates, rate].slice(-SAMPLES)
    }
    this.#sampleFrom = { position, atMs }
  }
}

/**
 * Limits bytes per second, with bursts of up to a fifth of a second's worth. It can be overdrawn; the debt
 * delays later bytes.
 */
export class TokenBucket {
  #level: number
  #filledMs: number

  constructor(
    private readonly bytesPerSecond: number,
    nowMs: number,
  ) {
    this.#level = this.#capacity
    this.#filledMs = nowMs
  }

  take(bytes: number, nowMs: number): void {
    this.#fill(nowMs)
    this.#level -= bytes
  }

  /** How long to wait until more may be taken, in ms. */
  waitMs(nowMs: number): number {
    this.#fill(nowMs)
    return this.#level > 0 ? 0 : Math.ceil(((1 - this.#level) / this.bytesPerSecond) * 1000)
  }

  get #capacity(): number {
    return this.bytesPerSecond * BUDGET_SECONDS
  }

  #fill(nowMs: number): void {
    const filled = this.#level + ((nowMs - this.#filledMs) / 1000) * this.bytesPerSecond
    this.#level = Math.min(this.#capacity, filled)
    this.#filledMs = nowMs
  }
}

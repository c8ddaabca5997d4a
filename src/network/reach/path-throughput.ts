// Estimates the throughput of each path: the most data that it carried within one of the last seconds.
import type { PeerId } from '../../base/ids.js'

/** How many past seconds to consider. */
const WINDOW_S = 60

interface Rate {
  second: number
  bytes: number
  /** Bytes by second, without idle ones. */
  readonly past: Map<number, number>
}

export class PathThroughput {
  readonly #rates = new Map<PeerId, Rate>()

  constructor(private readonly nowMs: () => number) {}

  passed(peer: PeerId, bytes: number): void {
    const second = Math.floor(this.nowMs() / 1000)
    const rate = this.#rates.getOrInsertComputed(peer, () => ({ second, bytes: 0, past: new Map() }))
    if (rate.second !== second) {
      rate.past.set(rate.second, rate.bytes)
      for (const old of rate.past.keys()) if (old < second - WINDOW_S) rate.past.delete(old)
      rate.second = second
      rate.bytes = 0
    }
    rate.bytes += bytes
  }

  bytesPerSecond(peer: PeerId): number | null {
    const rate = this.#rates.get(peer)
    if (rate === undefined) return null
    const since = Math.floor(this.nowMs() / 1000) - WINDOW_S
    const past = [...rate.past].filter(([second]) => second >= since).map(([, bytes]) => bytes)
    return Math.max(...past, rate.second >= since ? rate.bytes : 0)
  }

  forget(peer: PeerId): void {
    this.#rates.delete(peer)
  }
}

// Tests the congestion window and the token bucket on a virtual clock.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import {
  CongestionWindow,
  INITIAL_BUDGET_BYTES,
  MIN_BUDGET_BYTES,
  TokenBucket,
} from '../../../src/network/flow/congestion-window.js'

/** Keeps a simulated path busy for a while. It has this rate, and returns probes after this delay. */
function fill(
  window: CongestionWindow,
  bytesPerSecond: number,
  delayMs: number,
  forMs: number,
  piece = 32 * 1024,
) {
  const queue: { readonly bytes: number; readonly sounds: boolean }[] = []
  // As on real streams: the first probe finds the path empty.
  window.probeSent(0)
  const returning = [delayMs]
  let freeMs = 0
  let most = 0
  for (let nowMs = 0; nowMs < forMs; nowMs++) {
    while (window.hasRoom) {
      const sounds = window.send(piece)
      if (sounds) window.probeSent(nowMs)
      queue.push({ bytes: piece, sounds })
    }
    if (nowMs > forMs / 2) most = Math.max(most, window.inFlight)
    while (queue.length > 0 && freeMs < nowMs + 1) {
      const { bytes, sounds } = queue.shift()!
      freeMs = Math.max(freeMs, nowMs - 1) + (bytes / bytesPerSecond) * 1000
      if (sounds) returning.push(freeMs + delayMs)
    }
    while (returning.length > 0 && returning[0] <= nowMs) {
      returning.shift()
      window.probeReturned(nowMs)
    }
  }
  return most
}

describe('Bytes in flight', () => {
  it('settle at what a path carries in 200 ms, whatever its rate', async () => {
    await fc.assert(
      fc.property(fc.integer({ min: 3, max: 60 }), fc.integer({ min: 0, max: 40 }), (megabytes, delayMs) => {
        const window = new CongestionWindow()
        const rate = megabytes * 1e6
        const most = fill(window, rate, delayMs, 6_000)
        assert(most < 0.26 * rate + 64 * 1024, `${most} in flight at ${rate} per second`)
        assert((window.rate ?? 0) > 0.8 * rate, `measured ${window.rate} instead of ${rate}`)
      }),
      { numRuns: 20 },
    )
  })

  it('grow on a fast path that is never busy long enough for a sample, but not on a slow one', () => {
    const budgetAfter = (bytesPerSecond: number) => {
      const window = new CongestionWindow()
      fill(window, bytesPerSecond, 1, 60)
      assert.equal(window.rate, null)
      return window.budget
    }
    const fast = budgetAfter(100e6)
    assert(fast > 2e6 && fast < 0.2 * 100e6, `${fast} bytes`)
    assert.equal(budgetAfter(1e6), INITIAL_BUDGET_BYTES)
  })

  it('do not suggest a fast path when a busy peer returns several probes at once', () => {
    const window = new CongestionWindow()
    const pending: number[] = []
    let position = 0
    for (let nowMs = 0; nowMs < 8_000; nowMs++) {
      // A path of 1 MB/s that is always busy. Returned probes are read only every 150 ms.
      if (window.send(1000)) {
        window.probeSent(nowMs)
        pending.push(nowMs)
      }
      position += 1000
      if (nowMs % 150 === 0)
        while (pending.length > 1) {
          pending.shift()
          window.probeReturned(nowMs)
        }
    }
    assert((window.rate ?? 0) < 1.4e6, `${window.rate} measured, ${position} sent in 8 s`)
  })

  it('stay below 200 ms of the rate on lines of 1 Mbit/s and more, when sent in small pieces', () => {
    for (const megabits of [1, 2, 5]) {
      const window = new CongestionWindow()
      const rate = megabits * 125_000
      const piece = 4 * 1024
      const most = fill(window, rate, 20, 10_000, piece)
      assert(most < 0.2 * rate + piece, `${most} in flight at ${megabits} Mbit/s`)
    }
  })

  it('are always allowed a minimum, so that a slow path does not starve', () => {
    const window = new CongestionWindow()
    fill(window, 10_000, 10, 60_000, 1_000)
    assert.equal(window.budget, MIN_BUDGET_BYTES)
  })

  it('fill a long path that delivers everything in flight at once', () => {
    const window = new CongestionWindow()
    const rate = 12.5e6
    const most = fill(window, rate, 300, 8_000)
    assert((window.rate ?? 0) > 0.9 * rate, `measured ${window.rate} instead of ${rate}`)
    assert(most < 1.6 * 0.3 * rate, `${most} in flight`)
  })

  it('are acknowledged even if the budget shrinks below what was sent since the last probe', () => {
    const window = new CongestionWindow()
    fill(window, 60e6, 0, 3_000)
    let nowMs = 3_000
    for (; window.hasRoom; nowMs++) if (window.send(1_000)) window.probeSent(nowMs)
    // From now on hardly anything gets through.
    for (let returns = 0; returns < 2_000; returns++) {
      nowMs += 1_000
      window.probeReturned(nowMs)
      if (window.needsProbe) window.probeSent(nowMs)
      else if (window.hasRoom && window.send(1_000)) window.probeSent(nowMs)
    }
    assert(window.hasRoom || !window.needsProbe)
    assert(window.inFlight <= window.budget + 1_000)
  })

  it('stay within the initial budget while no probe returns', () => {
    const window = new CongestionWindow()
    for (let sent = 0; window.hasRoom; sent += 1000) {
      if (window.send(1000)) window.probeSent(0)
      assert(sent <= INITIAL_BUDGET_BYTES)
    }
    assert(window.inFlight >= INITIAL_BUDGET_BYTES)
  })
})

describe('A token bucket', () => {
  it('allows its rate plus a burst of a fifth of a second, and no less to a sender that always waits', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 100_000, max: 1e8 }),
        fc.integer({ min: 1000, max: 300_000 }),
        (rate, piece) => {
          const bucket = new TokenBucket(rate, 0)
          let nowMs = 0
          let taken = 0
          for (let i = 0; i < 500; i++) {
            nowMs += bucket.waitMs(nowMs)
            bucket.take(piece, nowMs)
            taken += piece
          }
          const allowed = rate * (nowMs / 1000 + 0.2) + piece
          assert(taken <= allowed + 1, `took ${taken}, but only ${allowed} are allowed`)
          assert(taken >= (rate * nowMs) / 1000 - 500 * (rate / 1000), `${taken} in ${nowMs} ms`)
        },
      ),
    )
  })
})

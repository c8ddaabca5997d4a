// The world of a peer that runs in real time.
import { monitorEventLoopDelay, performance as nodePerformance } from 'node:perf_hooks'
import { setImmediate } from 'node:timers/promises'
import type { LoopDelay } from './runtime/usage.js'
import type { World } from './runtime/world.js'

/** The longest delay that Node's timers support, 24.8 days; with a longer one they would fire immediately. */
const longestTimerMs = 2 ** 31 - 1

export const realWorld: World = {
  now: () => performance.now(),
  date: () => Date.now(),
  later: (afterMs, run) => {
    const timer = setTimeout(run, Math.min(afterMs, longestTimerMs))
    return () => clearTimeout(timer)
  },
  random: Math.random,
  yieldToEventLoop: () => setImmediate(),
}

/** Sampling period of the event-loop delay. Node's figures include it; ours do not. */
const resolutionMs = 5

export function loopDelay(): LoopDelay {
  const histogram = monitorEventLoopDelay({ resolution: resolutionMs })
  return {
    start: () => histogram.enable(),
    stop: () => histogram.disable(),
    idleMs: () => nodePerformance.eventLoopUtilization().idle,
    p99Ms: () => {
      const p99 = histogram.percentile(99) / 1e6
      return Number.isFinite(p99) ? Math.max(0, p99 - resolutionMs) : 0
    },
  }
}

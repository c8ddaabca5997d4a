// Counts Ctrl-C and similar signals, once per key press.

import type { Io } from '../io.js'

// npm forwards SIGINT, so a single Ctrl-C may arrive twice; a second key press comes later than this.
const SAME_KEY_MS = 400

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
/**
 * Whether the output goes to a terminal. Otherwise SIGHUP is ignored: nohup asks for that, but Node resets the setting,
 * and without a listener the signal would end the process.
 */
const isWatched = (): boolean => process.stdout.isTTY || process.stderr.isTTY
/** By convention, a process ended by signal n exits with 128 + n; SIGINT is 2. */
export const INTERRUPTED = 130
export const STOPPING = 'saving and stopping; press Ctrl-C again to quit at once'
export const ASKED_TO_STOP = 'saving and stopping, as `skein stop` has asked'

/** Calls `handler` with 1 for the first interrupt, 2 for the second and so on. @returns a function to stop listening */
export function onInterrupt(handler: (times: number) => void, sameKeyMs = SAME_KEY_MS): () => void {
  let times = 0
  let last = Number.NEGATIVE_INFINITY
  const listener = (signal: NodeJS.Signals) => {
    if (signal === 'SIGHUP' && !isWatched()) return
    // Only another Ctrl-C cuts saving short; closing the terminal or shutting the machine down must not.
    if (times > 0 && signal !== 'SIGINT') return
    const now = performance.now()
    if (now - last < sameKeyMs) return
    last = now
    times++
    handler(times)
  }
  for (const signal of signals) process.on(signal, listener)
  return () => {
    for (const signal of signals) process.off(signal, listener)
  }
}

/** Runs a task with a signal that aborts at Ctrl-C, or when the output is closed. */
export async function untilInterrupted<Result>(io: Io, task: (signal: AbortSignal) => Promise<Result>) {
  const stop = new AbortController()
  const stopListening = onInterrupt(() => stop.abort())
  io.whenClosed(() => stop.abort())
  try {
    return { result: await task(stop.signal), interrupted: stop.signal.aborted }
  } finally {
    stopListening()
  }
}

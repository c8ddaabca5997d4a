// What the runtime needs from the world around a peer, which is either real or, in simulations, virtual.
import type { JobThread } from '../../base/vectors.js'

export interface World {
  /** The peer's monotonic clock, in ms. */
  readonly now: () => number
  /** The peer's wall clock, in ms since 1970. It can jump, and it keeps running while the machine sleeps. */
  readonly date: () => number
  /** Runs a function after a delay; call the result to cancel it. */
  readonly later: (afterMs: number, run: () => void) => () => void
  /** A new random number in [0, 1) on each call. */
  readonly random: () => number
  /** Called during long computations; resolves once other pending work has had its turn. */
  readonly yieldToEventLoop: () => Promise<void>
  /** Takes the jobs on a large model's vectors. `explain` adds a remedy to an error of any job in another thread. */
  readonly vectorThread?: { readonly run: JobThread; explain(error: unknown): unknown }
}

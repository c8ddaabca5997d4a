// Measures the step time and link speed of a machine that gets no rounds, so that the leader notices if it recovers.

import type { PeerId } from '../../base/ids.js'
import type { EffectOf } from '../../protocol/core/events.js'
import { type Mesh, maxFillerBytes } from '../../protocol/ports/mesh.js'
import { RoundAborted } from '../../protocol/ports/trainer.js'
import type { Dispatch } from './driver.js'
import { reasonOf } from './reason.js'
import type { Rounds } from './rounds.js'
import type { World } from './world.js'

/** The target duration of a benchmark, which is long enough for latency to be negligible. */
const targetMs = 1_000
const maxSteps = 16
/** The first download is this share of a contribution, so that it is brief on a slow link too. */
const firstShare = 1 / 64

interface BenchmarkParts {
  readonly mesh: Pick<Mesh, 'fetch'>
  readonly rounds: Pick<Rounds, 'trial'>
  readonly world: Pick<World, 'now'>
  readonly warn: (message: string) => void
  readonly dispatch: Dispatch
}

export class Benchmarks {
  readonly #running = new Set<PeerId | 'steps'>()
  #hasWarned = false

  constructor(private readonly parts: BenchmarkParts) {}

  timeSteps({ parameters, batch }: EffectOf<'time-steps'>): void {
    const { rounds, dispatch } = this.parts
    const { share = 1, cost = 1 } = batch ?? {}
    const plan = {
      intervals: [{ position: 0, steps: maxSteps * share }],
      rates: { from: 0, to: 0, warmed: 0 },
      forMs: targetMs,
      ...(share < 1 && { batch }),
    }
    this.#run('steps', async () => {
      // Speed does not depend on the parameters, so nothing has to be downloaded.
      const theta = new Float32Array(parameters)
      const result = await rounds.trial({ theta, shard: 0, position: 0, steps: maxSteps, plan })
      dispatch({ type: 'steps-timed', ms: result.trainMs / result.steps / cost })
    })
  }

  /** Downloads growing amounts of filler data, and extrapolates the time for `bytes` from the last download. */
  timeDownload({ from, bytes }: EffectOf<'time-download'>): void {
    const { mesh, world, dispatch } = this.parts
    const maxBytes = Math.min(bytes, maxFillerBytes)
    this.#run(from, async () => {
      for (let size = Math.ceil(firstShare * maxBytes); ;) {
        const beganAt = world.now()
        await mesh.fetch({ kind: 'filler', bytes: size }, [from], null, { atMost: size })
        const ms = world.now() - beganAt
        if (size === maxBytes || ms >= targetMs / 2)
          return dispatch({ type: 'download-timed', from, ms: (ms * bytes) / size })
        size = Math.min(maxBytes, Math.ceil((size * targetMs) / ms))
      }
    })
  }

  /**
   * Runs at most one benchmark per subject at a time. The leader retries failures, so only the first gets a warning.
   */
  #run(subject: PeerId | 'steps', benchmark: () => Promise<void>): void {
    if (this.#running.has(subject)) return
    this.#running.add(subject)
    benchmark()
      .catch((error) => {
        if (error instanceof RoundAborted || this.#hasWarned) return
        this.#hasWarned = true
        const what = subject === 'steps' ? "this machine's speed" : 'the speed of a link'
        this.parts.warn(`Could not measure ${what} (${reasonOf(error)}). It will be tried again.`)
      })
      .finally(() => this.#running.delete(subject))
  }
}

// Times the steps and the link of a machine that takes no rounds.

import type { PeerId } from '../../base/ids.js'
import type { EffectOf } from '../../protocol/core/events.js'
import { maxFillerBytes } from '../../protocol/ports/mesh.js'
import { RoundAborted } from '../../protocol/ports/trainer.js'
import type { Dispatch } from './driver.js'
import { reasonOf } from './reason.js'
import type { SwarmMesh } from './swarm-mesh.js'
import type { Work } from './work.js'
import type { World } from './world.js'

/** A benchmark aims to take this long: enough that latency hardly counts. */
const targetMs = 1_000
const mostSteps = 16
/** The first download is this share of a contribution, so that it is brief on a slow link too. */
const firstShare = 1 / 64

interface BenchmarkParts {
  readonly mesh: Pick<SwarmMesh, 'fetch'>
  readonly rounds: Pick<Work, 'trial'>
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
      intervals: [{ position: 0, steps: mostSteps * share }],
      rates: { from: 0, to: 0, warmed: 0 },
      forMs: targetMs,
      ...(share < 1 && { batch }),
    }
    this.#run('steps', async () => {
      // Speed does not depend on the parameters, so nothing has to be downloaded.
      const theta = new Float32Array(parameters)
      const result = await rounds.trial?.({ theta, shard: 0, position: 0, steps: mostSteps, plan })
      if (result !== undefined) dispatch({ type: 'steps-timed', ms: result.trainMs / result.steps / cost })
    })
  }

  /** Downloads growing amounts of filler, and extrapolates from the last to `bytes`. */
  timeDownload({ from, bytes }: EffectOf<'time-download'>): void {
    const { mesh, world, dispatch } = this.parts
    const most = Math.min(bytes, maxFillerBytes)
    this.#run(from, async () => {
      for (let size = Math.ceil(firstShare * most); ; ) {
        const beganAt = world.now()
        await mesh.fetch({ kind: 'filler', bytes: size }, [from], null, { atMost: size })
        const ms = world.now() - beganAt
        if (size === most || ms >= targetMs / 2)
          return dispatch({ type: 'download-timed', from, ms: (ms * bytes) / size })
        size = Math.min(most, Math.ceil((size * targetMs) / ms))
      }
    })
  }

  /** The leader asks again after a failure, so only the first one is reported. */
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

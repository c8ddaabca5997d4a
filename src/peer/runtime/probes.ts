// Probes a suspect worker's contribution: measures how much a short step along it lowers the validation loss,
// and the same for another worker's contribution. The core compares the two. If a probe cannot be run, the
// contribution is accepted.

import type { Version } from '../../base/ids.js'
import { keep, sliceOf, type Vector, whileKept, wholeOf } from '../../base/vectors.js'
import type { EffectOf } from '../../protocol/core/events.js'
import type { Gains } from '../../protocol/outer/harm.js'
import { isLarge } from '../../protocol/outer/memory.js'
import { type Codec, type CodecName, codecNamed } from '../../protocol/vectors/codec.js'
import { compute } from '../../protocol/vectors/elementwise.js'
import { decodeLazily } from './contents.js'
import type { Contributions } from './contributions.js'
import type { Dispatch } from './driver.js'
import { reasonOf } from './reason.js'

/**
 * The number of base versions to retain: one for suspects in step with the other workers, and one for a slower suspect.
 */
const basesKept = 2

export interface ProbeParts {
  readonly theta: (version: Version) => Promise<Vector | undefined>
  readonly contributions: Pick<Contributions, 'held'>
  readonly codecs: ReadonlyMap<CodecName, Codec>
  readonly evaluate: (theta: Vector, batches: number) => Promise<{ readonly loss: number }>
  readonly warn: (message: string) => void
  readonly dispatch: Dispatch
}

export class Probes {
  readonly #bases = new Map<Version, { readonly theta: Vector; readonly release: () => void }>()

  constructor(private readonly parts: ProbeParts) {}

  /** Retains the version from which a suspect's round starts, so that its contribution can be probed later. */
  keepBase(version: Version): void {
    const retain = (theta: Vector | undefined) => {
      if (theta === undefined || this.#bases.has(version)) return
      this.#bases.set(version, { theta, release: keep(theta) })
      for (const old of [...this.#bases.keys()].slice(0, -basesKept)) this.#drop(old)
    }
    // A failure is ignored, because it only means that a probe is skipped.
    this.parts
      .theta(version)
      .then(retain)
      .catch(() => {})
  }

  clear(): void {
    for (const version of [...this.#bases.keys()]) this.#drop(version)
  }

  probe(effect: EffectOf<'probe'>): void {
    const { warn, dispatch } = this.parts
    void this.#measureGains(effect)
      .catch((error) => {
        warn(
          `Could not test a suspect contribution on the validation set, so it is accepted: ${reasonOf(error)}`,
        )
        return null
      })
      .then((gains) => dispatch({ type: 'probed', assignment: effect.assignment, gains }))
  }

  /**
   * Measures by how much each of the two steps lowers the loss. Returns null if the base version or a payload is gone,
   * which can happen if the worker became a suspect only after its round began.
   */
  async #measureGains({ base, own, other, batches }: EffectOf<'probe'>): Promise<Gains | null> {
    const { contributions, codecs, evaluate } = this.parts
    const theta = this.#bases.get(base)?.theta ?? (await this.parts.theta(base))
    if (theta === undefined) return null
    return whileKept(theta, async () => {
      const stepped: Vector[] = []
      for (const { payload, codec, share } of [own, other]) {
        const bytes = await contributions.held(payload)
        if (bytes === null) return null
        stepped.push(stepAlong(theta, decodeLazily(bytes, theta.length, codecNamed(codecs, codec)), share))
      }
      const losses: number[] = []
      for (const vector of [theta, ...stepped])
        losses.push((await evaluate(isLarge(theta.length) ? vector : await wholeOf(vector), batches)).loss)
      const [before, ...after] = losses
      // A loss of NaN counts as the worst possible result.
      const [ownGain, otherGain] = after.map((loss) => (Number.isNaN(loss) ? -Infinity : before - loss))
      return { own: ownGain, other: otherGain }
    })
  }

  #drop(version: Version): void {
    this.#bases.get(version)?.release()
    this.#bases.delete(version)
  }
}

/** Returns `theta - share * g` as a vector that is computed lazily. */
const stepAlong = (theta: Vector, g: Vector, share: number): Vector => ({
  length: theta.length,
  read: async (from, to, end = new Float32Array(to - from)) => {
    const [start, step] = await Promise.all([sliceOf(theta, from, to), sliceOf(g, from, to)])
    compute('end = start - share * step', { start, share, step }, { end })
    return end
  },
})

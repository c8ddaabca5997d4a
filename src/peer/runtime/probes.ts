// Measures on the validation set what a short step along a contribution does for the model.
import type { Version } from '../../base/ids.js'
import { keep, sliceOf, type Vector, whileKept, wholeOf } from '../../base/vectors.js'
import type { EffectOf } from '../../protocol/core/events.js'
import type { Gains } from '../../protocol/outer/harm.js'
import { isLarge } from '../../protocol/outer/memory.js'
import { type Codec, type CodecName, codecNamed } from '../../protocol/vectors/codec.js'
import { decoded } from './contents.js'
import type { Contributions } from './contributions.js'
import type { Dispatch } from './driver.js'
import { reasonOf } from './reason.js'

/** Suspects that are in step with the others start from one version, and a slower one from another. */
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

  keepBase(version: Version): void {
    const keepIt = (theta: Vector | undefined) => {
      if (theta === undefined || this.#bases.has(version)) return
      this.#bases.set(version, { theta, release: keep(theta) })
      for (const old of [...this.#bases.keys()].slice(0, -basesKept)) this.#drop(old)
    }
    // Without it, only a probe is left out.
    this.parts
      .theta(version)
      .then(keepIt)
      .catch(() => {})
  }

  clear(): void {
    for (const version of [...this.#bases.keys()]) this.#drop(version)
  }

  probe(effect: EffectOf<'probe'>): void {
    const { warn, dispatch } = this.parts
    void this.#gains(effect)
      .catch((error) => {
        warn(
          `Could not test a suspect contribution on the validation set, so it is accepted: ${reasonOf(error)}`,
        )
        return null
      })
      .then((gains) => dispatch({ type: 'probed', assignment: effect.assignment, gains }))
  }

  /** Null if the version or a payload is gone, as when the worker was not suspected before its round. */
  async #gains({ base, own, other, batches }: EffectOf<'probe'>): Promise<Gains | null> {
    const { contributions, codecs, evaluate } = this.parts
    const theta = this.#bases.get(base)?.theta ?? (await this.parts.theta(base))
    if (theta === undefined) return null
    return whileKept(theta, async () => {
      const stepped: Vector[] = []
      for (const { payload, codec, share } of [own, other]) {
        const bytes = await contributions.held(payload)
        if (bytes === null) return null
        stepped.push(along(theta, decoded(bytes, theta.length, codecNamed(codecs, codec)), share))
      }
      const losses: number[] = []
      for (const vector of [theta, ...stepped])
        losses.push((await evaluate(isLarge(theta.length) ? vector : await wholeOf(vector), batches)).loss)
      const [before, ...after] = losses
      // A loss that is no number is as bad as any.
      const [ofOwn, ofOther] = after.map((loss) => (Number.isNaN(loss) ? -Infinity : before - loss))
      return { own: ofOwn, other: ofOther }
    })
  }

  #drop(version: Version): void {
    this.#bases.get(version)?.release()
    this.#bases.delete(version)
  }
}

/** theta - share * g, computed as it is read. */
const along = (theta: Vector, g: Vector, share: number): Vector => ({
  length: theta.length,
  read: async (from, to) => {
    const [start, step] = await Promise.all([sliceOf(theta, from, to), sliceOf(g, from, to)])
    return start.map((value, i) => value - share * step[i])
  },
})

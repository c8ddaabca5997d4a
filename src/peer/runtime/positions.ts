// Vector arithmetic on a worker's position, which means its local parameters. All operations work in slices, so that
// the event loop stays responsive.

import { inSlices } from '../../base/slices.js'
import type { Vector } from '../../base/vectors.js'
import type { Codec } from '../../protocol/vectors/codec.js'
import type { Named } from '../../protocol/vectors/elementwise.js'
import { positionAfter, type Residual } from '../../protocol/vectors/error-feedback.js'
import { type Fragment, fragmentAt, lengthOf } from '../../protocol/vectors/fragments.js'
import { type MixingState, mixIn } from '../../protocol/vectors/mixing.js'
import { decodeLazily } from './contents.js'
import { computeAll, type JobWorld } from './jobs.js'

/** One of the worker's own contributions that theta does not include yet. */
export interface UnmergedContribution {
  readonly payload: Uint8Array
  readonly codec: Codec
  readonly fragment: Fragment
  /** The residual before and after the contribution was encoded, or null if encoding was lossless. */
  readonly residual: Residual<Vector> | null
}

export class Positions {
  constructor(private readonly world: JobWorld) {}

  /**
   * Applies one of the worker's own contributions to `start`, including the part that compression lost. The
   * contribution must cover all parameters.
   */
  applyContribution(
    start: Vector,
    { payload, codec, residual }: UnmergedContribution,
  ): Promise<Float32Array> {
    const sent = decodeLazily(payload, start.length, codec)
    return residual === null
      ? this.endOf(start, sent)
      : this.#build(positionAfter, { start, sent, ...residual })
  }

  /** Returns `start - gradient`, the parameters at the end of a round with this pseudo-gradient. */
  endOf(start: Vector, gradient: Vector): Promise<Float32Array> {
    return this.#build('end = start - gradient', { start, gradient })
  }

  addScaledDifference(start: Vector, share: number, from: Vector, to: Vector): Promise<Float32Array> {
    return this.#build('end = start + share * (to - from)', { start, share, from, to })
  }

  /**
   * Returns theta plus all of the worker's progress that theta lacks: its residual and its pending contributions. If it
   * continued without the progress that it has not sent, it would make that progress again. If the outer step applies
   * contributions unchanged, this position is where the worker's latest round ended.
   *
   * @param unapplied contributions that have left the residual but are not in theta yet
   */
  async continuedFrom(
    theta: Vector,
    residual: Vector | null,
    unapplied: readonly UnmergedContribution[],
  ): Promise<Float32Array> {
    const position = await (residual === null ? this.#copy(theta) : this.endOf(theta, residual))
    for (const { payload, codec, fragment } of unapplied) {
      const part = position.subarray(fragment.start, fragment.end)
      const sent = decodeLazily(payload, lengthOf(fragment), codec)
      await computeAll(this.world, 'part = part - sent', { part, sent }, { part })
    }
    return position
  }

  /**
   * Mixes the worker's own parameters into a position, in place (Streaming DiLoCo). The drift is the resulting offset
   * from the unmixed position. It is recomputed for the updated fragments, and carried over for the others.
   *
   * @param previous the state after the latest round, or null before the first round
   * @param updatedFragments the fragments whose new theta is in this position but was not in the latest round's
   * @returns the new drift
   */
  async mixInPlace(
    position: Float32Array,
    previous: MixingState | null,
    updatedFragments: ReadonlySet<number>,
    { count, mixing }: { readonly count: number; readonly mixing: number },
  ): Promise<Float32Array> {
    const drift = previous === null ? new Float32Array(position.length) : await this.#copy(previous.drift)
    for (let index = 0; index < count; index++) {
      const { start, end } = fragmentAt(position.length, count, index)
      const previousEnd = updatedFragments.has(index) ? (previous?.end ?? null) : null
      await inSlices(this.world, end - start, (from, to) => {
        const at = (values: Float32Array) => values.subarray(start + from, start + to)
        mixIn(at(position), at(drift), previousEnd && at(previousEnd), mixing)
      })
    }
    return drift
  }

  #copy(start: Vector): Promise<Float32Array> {
    return this.#build('end = start', { start })
  }

  /** Returns the vector `end` of a formula. */
  async #build(formula: string, inputs: Named<Vector | number> & { start: Vector }): Promise<Float32Array> {
    const end = new Float32Array(inputs.start.length)
    await computeAll(this.world, formula, inputs, { end })
    return end
  }
}

// Vector arithmetic on a worker's position, which means its local parameters, and on its residual. All operations work
// in slices, so that the event loop stays responsive.

import { inSlices } from '../../base/slices.js'
import { sliceOf, type Vector, type WritableVector } from '../../base/vectors.js'
import type { Codec } from '../../protocol/vectors/codec.js'
import {
  positionAfter,
  type Residual,
  subtractInPlace,
  withoutRound,
} from '../../protocol/vectors/error-feedback.js'
import { type Fragment, fragmentAt, lengthOf } from '../../protocol/vectors/fragments.js'
import { type MixingState, mixIn } from '../../protocol/vectors/mixing.js'
import { subtract } from '../../protocol/vectors/vector.js'
import type { World } from './world.js'

/** One of the worker's own contributions that theta does not include yet. */
export interface UnmergedContribution {
  readonly payload: Uint8Array
  readonly codec: Codec
  readonly fragment: Fragment
  /** The residual before and after the contribution was encoded, or null if encoding was lossless. */
  readonly residual: Residual<Vector> | null
}

export class Positions {
  constructor(private readonly world: Pick<World, 'yieldToEventLoop'>) {}

  /**
   * Applies one of the worker's own contributions to `start`, including the part that compression lost. The
   * contribution must cover all parameters.
   */
  async applyContribution(
    start: Vector,
    { payload, codec, residual }: UnmergedContribution,
  ): Promise<Float32Array> {
    return this.#buildInSlices(start.length, async (from, to) => {
      const sent = codec.decode(payload.subarray(codec.encodedBytes(from), codec.encodedBytes(to)), to - from)
      return positionAfter(
        await sliceOf(start, from, to),
        sent,
        residual && (await sliceResidual(residual, from, to)),
      )
    })
  }

  /** Returns `start - gradient`, the parameters at the end of a round with this pseudo-gradient. */
  endOf(start: Vector, gradient: Vector): Promise<Float32Array> {
    return this.#buildInSlices(start.length, async (from, to) =>
      subtract(await sliceOf(start, from, to), await sliceOf(gradient, from, to)),
    )
  }

  /** Returns `start + share * (to - from)`. */
  async addScaledDifference(
    start: Float32Array,
    share: number,
    from: Float32Array,
    to: Float32Array,
  ): Promise<Float32Array> {
    const moved = new Float32Array(start.length)
    await inSlices(this.world, start.length, (first, end) => {
      for (let i = first; i < end; i++) moved[i] = start[i] + share * (to[i] - from[i])
    })
    return moved
  }

  /** Undoes the change that a refused or expired round made to the residual, and writes the result to `into`. */
  undoResidualChange(residual: Vector, change: Residual<Vector>, into: WritableVector): Promise<void> {
    return inSlices(this.world, residual.length, async (from, to) =>
      into.set(withoutRound(await sliceOf(residual, from, to), await sliceResidual(change, from, to)), from),
    )
  }

  /**
   * Returns theta plus all of the worker's progress that theta lacks: its residual and its pending contributions.
   *
   * @param unapplied contributions that have left the residual but are not in theta yet
   */
  async continuedFrom(
    theta: Vector,
    residual: Vector | null,
    unapplied: readonly UnmergedContribution[],
  ): Promise<Float32Array> {
    const position = await this.#copy(theta)
    if (residual !== null)
      await inSlices(this.world, position.length, async (from, to) =>
        subtractInPlace(position, await sliceOf(residual, from, to), from),
      )
    for (const { payload, codec, fragment } of unapplied)
      await inSlices(this.world, lengthOf(fragment), (from, to) => {
        const slice = payload.subarray(codec.encodedBytes(from), codec.encodedBytes(to))
        subtractInPlace(position, codec.decode(slice, to - from), fragment.start + from)
      })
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

  #copy(values: Vector): Promise<Float32Array> {
    return this.#buildInSlices(values.length, (from, to) => sliceOf(values, from, to))
  }

  async #buildInSlices(
    length: number,
    part: (from: number, to: number) => Promise<Float32Array>,
  ): Promise<Float32Array> {
    const result = new Float32Array(length)
    await inSlices(this.world, length, async (from, to) => result.set(await part(from, to), from))
    return result
  }
}

const sliceResidual = async (
  { before, after }: Residual<Vector>,
  from: number,
  to: number,
): Promise<Residual> => ({
  before: await sliceOf(before, from, to),
  after: await sliceOf(after, from, to),
})

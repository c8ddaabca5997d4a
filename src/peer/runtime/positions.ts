// Computes where a worker starts a round, and the residual that it has not sent yet. Works in
// slices, so that the thread can do other work in between.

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
  /** How encoding it changed the residual; null if it was lossless. */
  readonly residual: Residual<Vector> | null
}

export class Positions {
  constructor(private readonly world: Pick<World, 'yieldToEventLoop'>) {}

  /** The worker's position after a contribution of all parameters that started at `start`. */
  async after(start: Vector, { payload, codec, residual }: UnmergedContribution): Promise<Float32Array> {
    return this.#made(start.length, async (from, to) => {
      const sent = codec.decode(payload.subarray(codec.encodedBytes(from), codec.encodedBytes(to)), to - from)
      return positionAfter(
        await sliceOf(start, from, to),
        sent,
        residual && (await partOf(residual, from, to)),
      )
    })
  }

  /** Where a round ended that started at `start` and moved by `gradient`. */
  endOf(start: Vector, gradient: Vector): Promise<Float32Array> {
    return this.#made(start.length, async (from, to) =>
      subtract(await sliceOf(start, from, to), await sliceOf(gradient, from, to)),
    )
  }

  /** start + share (to - from). */
  async moved(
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

  /** Writes the residual without the share of a round that was not applied. */
  without(residual: Vector, made: Residual<Vector>, into: WritableVector): Promise<void> {
    return inSlices(this.world, residual.length, async (from, to) =>
      into.set(withoutRound(await sliceOf(residual, from, to), await partOf(made, from, to)), from),
    )
  }

  /**
   * The worker's position if it continues from theta plus everything that it moved but did not send.
   *
   * @param unapplied contributions that the residual counts as applied
   */
  async continuedFrom(
    theta: Vector,
    residual: Vector | null,
    unapplied: readonly UnmergedContribution[],
  ): Promise<Float32Array> {
    const position = await this.#copied(theta)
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
   * Removes the drift from a position, in place.
   *
   * @param standing the state after the latest round; null before the first
   * @param takenIn fragments whose new theta is in this position but was not in that of the latest round
   * @returns the new drift
   */
  async mixed(
    position: Float32Array,
    standing: MixingState | null,
    takenIn: ReadonlySet<number>,
    { count, mixing }: { readonly count: number; readonly mixing: number },
  ): Promise<Float32Array> {
    const drift = standing === null ? new Float32Array(position.length) : await this.#copied(standing.drift)
    for (let index = 0; index < count; index++) {
      const { start, end } = fragmentAt(position.length, count, index)
      const stood = takenIn.has(index) ? (standing?.end ?? null) : null
      await inSlices(this.world, end - start, (from, to) => {
        const at = (values: Float32Array) => values.subarray(start + from, start + to)
        mixIn(at(position), at(drift), stood && at(stood), mixing)
      })
    }
    return drift
  }

  #copied(values: Vector): Promise<Float32Array> {
    return this.#made(values.length, (from, to) => sliceOf(values, from, to))
  }

  async #made(
    length: number,
    part: (from: number, to: number) => Promise<Float32Array>,
  ): Promise<Float32Array> {
    const made = new Float32Array(length)
    await inSlices(this.world, length, async (from, to) => made.set(await part(from, to), from))
    return made
  }
}

const partOf = async ({ before, after }: Residual<Vector>, from: number, to: number): Promise<Residual> => ({
  before: await sliceOf(before, from, to),
  after: await sliceOf(after, from, to),
})

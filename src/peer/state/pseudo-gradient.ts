// The pseudo-gradient of an outer step, made slice by slice, so that it never has to exist as a whole.
import { compensated } from '../../protocol/outer/delay-compensation.js'
import { checkLength } from '../../protocol/vectors/blocks.js'
import type { Codec } from '../../protocol/vectors/codec.js'
import { type Fragment, lengthOf } from '../../protocol/vectors/fragments.js'
import type { Slices, VectorIndex, Vectors } from './outer-vectors.js'

/**
 * The values of a payload. Slices have to start a whole number of the codec's blocks into the fragment.
 *
 * @throws Error if the payload has the wrong length
 */
export function decoded(codec: Codec, bytes: Uint8Array, fragment: Fragment): Slices {
  const length = lengthOf(fragment)
  checkLength(codec.name, bytes, length, codec.encodedBytes(length))
  const offset = (at: number) => codec.encodedBytes(at - fragment.start)
  return (from, to) => codec.decode(bytes.subarray(offset(from), offset(to)), to - from)
}

/** Copies of a vector's values. */
export const slicesAt =
  (vectors: Vectors, place: VectorIndex): Slices =>
  (from, to) =>
    vectors.read(place, new Float32Array(to - from), from)

/** Adjusts a pseudo-gradient from its base to the newest theta, using the plain implementation. */
export const adjusted =
  (g: Slices, theta: Slices, base: Slices, lambda: number): Slices =>
  (from, to) =>
    compensated(g(from, to), theta(from, to), base(from, to), lambda)

// Rotary position embeddings: pairs of a head's values are rotated by angles proportional to the position
// (arXiv 2104.09864).
// Shapes: T positions, G pairs of sequence and head, k size of a head.
import { tf } from '../tensorflow.js'
import { withGradient } from './custom-gradient.js'
import { runKernel } from './kernel.js'
import { frequenciesOf, type Rope } from './rope-frequencies.js'

/** Cosines and sines for every position, [T, k / 2]. */
export interface Angles {
  readonly cos: tf.Tensor2D
  readonly sin: tf.Tensor2D
}

export function angles(rope: Rope & { readonly context: number }): Angles {
  const { context: T, headSize: k, amplitude = 1 } = rope
  const frequencies = frequenciesOf(rope)
  const table = (of: (angle: number) => number) =>
    tf.tensor2d(
      Float32Array.from(
        { length: (T * k) / 2 },
        (_, at) => amplitude * of(Math.floor(at / (k / 2)) * frequencies[at % (k / 2)]),
      ),
      [T, k / 2],
    )
  return { cos: table(Math.cos), sin: table(Math.sin) }
}

/** The angles of the given positions, one row for each. */
export function anglesAt(config: Parameters<typeof angles>[0], positions: tf.Tensor): Angles {
  const { cos, sin } = angles(config)
  const positions_N = tf.reshape(positions, [-1])
  return { cos: tf.gather(cos, positions_N), sin: tf.gather(sin, positions_N) }
}

/**
 * The definition, in plain operations: rotates [T, G, k] by the angles of each position. Each value of the first half
 * is paired with one of the second.
 */
export function plainRotate(x_TGk: tf.Tensor3D, { cos, sin }: Angles): tf.Tensor3D {
  const [T, half] = cos.shape
  const [cos_T1h, sin_T1h] = [cos, sin].map((table) => tf.reshape(table, [T, 1, half]))
  const [a, b] = tf.split(x_TGk, 2, 2)
  return tf.concat(
    [tf.sub(tf.mul(a, cos_T1h), tf.mul(b, sin_T1h)), tf.add(tf.mul(b, cos_T1h), tf.mul(a, sin_T1h))],
    2,
  ) as tf.Tensor3D
}

/** Equals plainRotate. The gradient is rotated back. */
export function rotate(x_TGk: tf.Tensor3D, { cos, sin }: Angles): tf.Tensor3D {
  const forward = () => ({ value: rotated(x_TGk, { cos, sin }), saved: [cos, sin] })
  return withGradient([x_TGk], forward, (dy_TGk, [cos, sin]) => [
    rotated(dy_TGk, { cos: cos as tf.Tensor2D, sin: tf.neg(sin as tf.Tensor2D) }),
  ])
}

const rotated = (x: tf.Tensor3D, rotation: Angles): tf.Tensor3D =>
  (runKernel('Rotation', { x, ...rotation })?.[0] as tf.Tensor3D | undefined) ?? plainRotate(x, rotation)

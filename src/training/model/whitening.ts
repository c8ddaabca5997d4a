// Whitens the momentum of LoRA's matrix A. A few directions dominate the inputs of a linear layer, and all tokens share
// them, so a plain gradient changes every answer and tells few examples apart. Whitening shrinks those directions.
//
// The rows of A's gradient are combinations of the layer's inputs, so the optimizer can find the directions by itself.
// It keeps a sketch S of A's shape, where S'S approximates the largest part of the covariance of earlier momenta.
// Shapes: G matrices of rank R for C inputs.
import { inStacks, normalized } from './stacks.js'
import { tf } from './tensorflow.js'

/** The decay of the covariance in one step. */
const DECAY = 0.95
/** This share of the mean variance is added to that of each input, so that rare inputs are not amplified without limit. */
const VARIANCE_FLOOR = 0.1
/** A direction that has this share of the total variance is halved. Stronger ones shrink more. */
const DAMPING = 0.005
/** This much of each momentum enters the sketch in any case, since an empty sketch would otherwise stay empty. */
const LEAK = 0.1

/**
 * The factor on A's learning rate. A whitened step changes the outputs little, and A has to outgrow its random initial
 * value, which is not whitened.
 */
export const WHITENED_RATE = 5

/** Returns the whitened momenta, in an arbitrary scale, and the next sketches. */
export const whitened = (
  momenta: readonly tf.Tensor2D[],
  sketches: readonly tf.Tensor2D[],
): tf.Tensor2D[][] => inStacks([momenta, sketches], whitenedStack)

function whitenedStack(momentum_GRC: tf.Tensor, sketch_GRC: tf.Tensor): tf.Tensor[] {
  const [, R, C] = momentum_GRC.shape
  const identity = tf.eye(R)
  const n_GRC = normalized(momentum_GRC)
  const s_GRC = tf.mul(sketch_GRC, Math.sqrt(DECAY))

  const variance_G1C = tf.sum(tf.add(tf.square(s_GRC), tf.square(n_GRC)), 1, true)
  const floor_G11 = tf.add(tf.mul(tf.mean(variance_G1C, 2, true), VARIANCE_FLOOR), 1e-12)
  const weights_G1C = tf.div(1 / (DAMPING * C), tf.add(variance_G1C, floor_G11))

  // A ridge regression of the momentum on the sketch. By Woodbury's identity, its weighted residual is the momentum
  // times the inverse of the damped covariance.
  const weighted_GRC = tf.mul(s_GRC, weights_G1C)
  const root_GRR = inverseRoot(tf.matMul(weighted_GRC, s_GRC, false, true), identity)
  const fit_GRR = tf.matMul(tf.matMul(n_GRC, weighted_GRC, false, true), tf.matMul(root_GRR, root_GRR))
  const fitted_GRC = tf.matMul(fit_GRR, s_GRC)
  const residual_GRC = tf.sub(n_GRC, fitted_GRC)

  // One step of subspace iteration keeps the R strongest of the 2R directions in the sketch and the momentum.
  const mix_GRR = tf.add(fit_GRR, tf.mul(identity, LEAK))
  // The CPU overwrites the sketch in place. Putting the momentum together again makes that wait for the sketch's last use.
  const mixed_GRC = tf.add(s_GRC, tf.matMul(mix_GRR, tf.add(residual_GRC, fitted_GRC), true))
  const next_GRC = tf.matMul(inverseRoot(tf.matMul(mix_GRR, mix_GRR, true), identity), mixed_GRC)
  return [tf.mul(residual_GRC, weights_G1C), next_GRC]
}

/**
 * (I + X)^(-1/2), by coupled Newton-Schulz steps. The weights keep the eigenvalues of X between 0 and 1 / DAMPING, and
 * for that range ten steps reach the precision of float32.
 */
function inverseRoot(x_GRR: tf.Tensor, identity: tf.Tensor): tf.Tensor {
  const scale = 2 * DAMPING
  const threeHalves = tf.mul(identity, 1.5)
  let root = tf.mul(tf.add(x_GRR, identity), scale)
  let factor = tf.sub(threeHalves, tf.mul(root, 0.5))
  let inverse = factor
  for (let step = 1; step < 10; step++) {
    root = tf.matMul(root, factor)
    factor = tf.sub(threeHalves, tf.mul(tf.matMul(inverse, root), 0.5))
    inverse = tf.matMul(factor, inverse)
  }
  return tf.mul(inverse, Math.sqrt(scale))
}

// Orthogonalizes matrices approximately: five Newton-Schulz steps X <- a X + b (X X')X + c (X X')^2 X bring their
// singular values near 1 (Jordan et al., "Muon: An optimizer for hidden layers in neural networks").
// Shapes: G matrices of R rows and C columns, n the smaller of R and C.
import { newtonSchulzGroups } from '../../protocol/inner/muon-work.js'
import { inStacks, normalized } from './stacks.js'
import { tf } from './tensorflow.js'

const [a, b, c] = [3.4445, -4.775, 2.0315]

/** AdamW's updates have about this root mean square, so its learning rate fits (arXiv 2502.16982, Eq. 4). */
const UPDATE_RMS = 0.2

/** The orthogonalized matrices, each scaled by 0.2 sqrt(its larger side). */
export function orthogonalized(matrices: readonly tf.Tensor2D[]): tf.Tensor2D[] {
  const sides = new Set(matrices.map(({ shape }) => Math.min(...shape)))
  const polynomials = new Map(Array.from(sides, (n) => [n, polynomialOf(n)]))
  return inStacks([matrices], (x_GRC) => [
    iterated(x_GRC, polynomials.get(Math.min(...x_GRC.shape.slice(1)))!),
  ])[0]
}

type Polynomial = (gram_Gnn: tf.Tensor) => tf.Tensor

/** a + b A + c A^2 as a completed square, which takes the fewest passes over A. */
function polynomialOf(n: number): Polynomial {
  const identity = tf.eye(n)
  const [inside, outside] = [b / (2 * c), a - b ** 2 / (4 * c)].map((factor) => tf.mul(identity, factor))
  return (gram_Gnn) => {
    const shifted = tf.add(gram_Gnn, inside)
    return tf.add(tf.mul(tf.matMul(shifted, shifted), c), outside)
  }
}

function iterated(matrices_GRC: tf.Tensor, polynomial: Polynomial): tf.Tensor {
  const [, R, C] = matrices_GRC.shape
  let x_GRC = normalized(matrices_GRC)
  for (const steps of newtonSchulzGroups(Math.min(R, C), Math.max(R, C))) {
    const before = x_GRC
    x_GRC = tf.tidy(() => stretch(before, steps, polynomial))
    before.dispose()
  }
  return tf.mul(x_GRC, UPDATE_RMS * Math.sqrt(Math.max(R, C)))
}

/** A step multiplies X by P, the polynomial of its Gram matrix A. So the next Gram matrix is P A P, without X. */
function stretch(x_GRC: tf.Tensor, steps: number, polynomial: Polynomial): tf.Tensor {
  const isTall = x_GRC.shape[1]! > x_GRC.shape[2]!
  let gram = tf.matMul(x_GRC, x_GRC, isTall, !isTall)
  let factor = polynomial(gram)
  let product = factor
  for (let step = 1; step < steps; step++) {
    gram = tf.matMul(tf.matMul(factor, gram), factor)
    factor = polynomial(gram)
    product = isTall ? tf.matMul(product, factor) : tf.matMul(factor, product)
  }
  return isTall ? tf.matMul(x_GRC, product) : tf.matMul(product, x_GRC)
}

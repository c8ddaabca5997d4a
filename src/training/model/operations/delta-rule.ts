// The gated delta rule, with its gradient as one operation. For each token, a head updates its state S and reads it:
//   S = exp(g) S;   u = beta (v - S^T k);   S += k u^T;   o = S^T q.
// In a tree of conversations S would have to be copied at every branch, so it is never formed. With the tokens as rows,
// G the sums of g along each path, and D[t, s] = exp(G[t] - G[s]) wherever t sees s:
//   A = beta (K K^T * D), strictly below the diagonal;   U = (I + A)^-1 beta V;   O = (Q K^T * D) U.
// As in attention, time and memory grow with the square of a row's length.
// Shapes: B rows, h heads, T tokens. Matrices are [B, h, T, columns].
import type { DeltaInputs } from '../families/family.js'
import { tf } from '../tensorflow.js'
import { withGradient } from './custom-gradient.js'
import { sparseBlocks } from './sparse-attention.js'

/** Smaller factors count as 0. They make no difference, and their products would be denormal numbers, which are slow. */
const MIN_LOG_DECAY = -24

/** D, from the differences G[t] - G[s]. Where t does not see s, those may be positive and would overflow. */
export function decaysOf(differences: tf.Tensor, seen: tf.Tensor): tf.Tensor {
  const counts = tf.mul(tf.cast(tf.greater(differences, MIN_LOG_DECAY), 'float32'), seen)
  return tf.mul(tf.exp(tf.mul(differences, counts)), counts)
}

/** Keeps the sums G small, so that their differences are precise. */
export const limited = (g: tf.Tensor): tf.Tensor => tf.maximum(g, MIN_LOG_DECAY - 1)

/**
 * @param inputs [T B, h size] each
 * @param seen_BTT 1 where a token sees another
 * @param longest the largest T with which the traced graph may run
 */
export function deltaRule(inputs: DeltaInputs, seen_BTT: tf.Tensor, longest: number): tf.Tensor2D {
  const [[N, h], T] = [inputs[3].shape, seen_BTT.shape[1]!]
  const byHead = (x: tf.Tensor) => tf.transpose(tf.reshape(x, [T, N / T, h, -1]), [1, 2, 0, 3])
  const byToken = (x: tf.Tensor): tf.Tensor2D => tf.reshape(tf.transpose(x, [2, 0, 1, 3]), [N, -1])
  const size = Math.ceil(T / sparseBlocks(T))
  const chunks = Array.from(
    { length: Math.ceil(T / size) },
    (_, i): Range => [i * size, Math.min(T, (i + 1) * size)],
  )
  /** The gradient computes these again, as they are larger than everything else that a layer keeps. */
  const squares = ([Q, K, , beta, G, seen]: readonly tf.Tensor[]) => {
    const D = decaysOf(tf.sub(G, asRow(G)), seen)
    const similar = tf.mul(tf.matMul(K, K, false, true), D)
    return { D, similar, A: tf.mul(similar, beta), P: tf.mul(tf.matMul(Q, K, false, true), D) }
  }

  const forward = () => {
    const [Q, K, V, beta, g] = inputs.map(byHead)
    const seen = tf.expandDims(seen_BTT, 1)
    const kept = [Q, K, V, beta, rowSums(tf.mul(seen, asRow(limited(g)))), seen]
    const { A, P } = squares(kept)
    const inverses = diagonalInverses(A, chunks, Math.ceil(longest / sparseBlocks(T)))
    const U = solve(A, inverses, chunks, tf.mul(V, beta), false)
    return { value: byToken(tf.matMul(P, U)), saved: [...kept, U, ...inverses] }
  }
  return withGradient([...inputs], forward, (dy, saved) => {
    const [Q, K, V, beta, , seen, U, ...inverses] = saved
    const { D, similar, A, P } = squares(saved)
    const dO = byHead(dy)
    const R = solve(A, inverses, chunks, tf.matMul(P, dO, true), true)
    const dP = tf.matMul(dO, U, false, true)
    const dA = tf.mul(tf.matMul(R, U, false, true), tf.sub(sameBlock(T, 1), 1))
    const [dQK, dKK] = [tf.mul(dP, D), tf.mul(tf.mul(dA, D), beta)]
    const dBetas = tf.mul(dA, similar)
    const dLogD = tf.add(tf.mul(dP, P), tf.mul(dBetas, beta))
    const dG = tf.sub(rowSums(dLogD), columnSums(dLogD))
    return [
      tf.matMul(dQK, K),
      tf.addN([tf.matMul(dQK, Q, true), tf.matMul(dKK, K), tf.matMul(dKK, K, true)]),
      tf.mul(R, beta),
      tf.add(rowSums(tf.mul(R, V)), rowSums(dBetas)),
      columnSums(tf.mul(seen, dG)),
    ].map(byToken)
  })
}

type Range = readonly [first: number, end: number]

const asRow = (column: tf.Tensor): tf.Tensor => tf.transpose(column, [0, 1, 3, 2])
const rowSums = (x: tf.Tensor): tf.Tensor => tf.sum(x, 3, true)
const columnSums = (x: tf.Tensor): tf.Tensor => tf.expandDims(tf.sum(x, 2), 3)

const part = (x: tf.Tensor, [top, bottom]: Range, [left, right]: Range = [0, x.shape[3]!]): tf.Tensor =>
  tf.slice(x, [0, 0, top, left], [-1, -1, bottom - top, right - left])

/** [n, n]: 1 within the diagonal blocks of this size. */
function sameBlock(n: number, size: number): tf.Tensor {
  const blocks_n = tf.floor(tf.mul(tf.range(0, n), 1 / size))
  return tf.cast(tf.equal(tf.expandDims(blocks_n, 1), blocks_n), 'float32')
}

/**
 * (I + A)^-1 for lower triangular matrices A, whose diagonal is ignored. Each step doubles the size of the diagonal
 * blocks that are inverted. The power series would take as many products, but it is unstable if keys are similar.
 *
 * @param longest an upper bound of their size
 */
export function unitInverse(A: tf.Tensor, longest: number): tf.Tensor {
  const n = A.shape.at(-1)!
  const corners = (size: number) => tf.mul(A, tf.sub(sameBlock(n, 2 * size), sameBlock(n, size)))
  let X = tf.sub(sameBlock(n, 1), corners(1))
  for (let size = 2; size < longest; size *= 2) X = tf.sub(X, tf.matMul(tf.matMul(X, corners(size)), X))
  return X
}

/** Inverts all chunks at once, except for a shorter one at the end. */
function diagonalInverses(A: tf.Tensor, chunks: readonly Range[], longest: number): tf.Tensor[] {
  const blocks = chunks.map((chunk) => part(A, chunk, chunk))
  const equal = blocks.filter(({ size }) => size === blocks[0].size)
  return [
    ...tf.split(unitInverse(tf.concat(equal), longest), equal.length),
    ...blocks.slice(equal.length).map((block) => unitInverse(block, longest)),
  ]
}

/** (I + A)^-1 Y by forward substitution, or with the transpose of A by back substitution. */
function solve(
  A: tf.Tensor,
  inverses: readonly tf.Tensor[],
  chunks: readonly Range[],
  Y: tf.Tensor,
  isTransposed: boolean,
): tf.Tensor {
  const [first, ...others] = isTransposed ? [...chunks.keys()].reverse() : chunks.keys()
  let X = tf.matMul(inverses[first], part(Y, chunks[first]), isTransposed)
  for (const i of others) {
    const chunk = chunks[i]
    const coupling = isTransposed ? part(A, [chunk[1], A.shape[2]!], chunk) : part(A, chunk, [0, chunk[0]])
    const next = tf.matMul(
      inverses[i],
      tf.sub(part(Y, chunk), tf.matMul(coupling, X, isTransposed)),
      isTransposed,
    )
    X = tf.concat(isTransposed ? [next, X] : [X, next], 2)
  }
  return X
}

// The layers that the blocks of all families are made of.
// Shapes: N tokens, D residual width.
import { sum } from '../../base/statistics.js'
import { headOf } from './decoder-model.js'
import { familyOf } from './families/families.js'
import type { Layers, LlamaConfig } from './families/family.js'
import { type Entry, outputsOf } from './families/table.js'
import { inParts } from './gpt-layers.js'
import type { Weights } from './model.js'
import { FrozenMatrix, isInt8, type Matrix, times } from './operations/frozen.js'
import { fusedGeglu, geglu } from './operations/gelu.js'
import { fusedRmsNorm, rmsNorm } from './operations/rms-norm.js'
import { rotate } from './operations/rope.js'
import { fusedSwiglu, silu, swiglu } from './operations/swiglu.js'
import type { Sequence } from './sequence.js'
import { tf } from './tensorflow.js'

/** Added to the sum of squares in an L2 norm. */
const L2_EPSILON = 1e-6

export function layersOf(p: Weights, sequence: Sequence, config: LlamaConfig, layer: number): Layers {
  const { headSize, theta, scaling, hidden, epsilon } = config
  const table = familyOf(config).tensors(config, layer)
  const own = (parameter: string) => p[`block.${layer}.${parameter}`]
  const weight = (name: string) => own(table[name].parameter) as tf.Tensor
  const gated = isInt8(headOf(p)) ? { silu: fusedSwiglu, gelu: fusedGeglu } : { silu: swiglu, gelu: geglu }
  return {
    add: (a, b) => tf.add(a, b),
    mul: (a, b) => tf.mul(a, b),
    exp: tf.exp,
    sigmoid: tf.sigmoid,
    softplus: tf.softplus,
    silu,
    swiglu: gated.silu,
    weight,
    split: (x, ...sizes) =>
      tf.split(tf.reshape(x, [-1, sum(sizes)]), sizes, 1).map((part) => tf.reshape(part, [x.shape[0], -1])),
    repeat: (x, size, times) =>
      times === 1
        ? x
        : tf.reshape(tf.concat(new Array(times).fill(tf.reshape(x, [-1, size])), 1), [x.shape[0], -1]),
    l2Norm: (x, size, length) =>
      normalized(p, x, tf.tensor1d(new Float32Array(size).fill(length / Math.sqrt(size))), L2_EPSILON / size),
    norm: (x, name) => normalized(p, x, gainOf(weight(name), table[name]), epsilon),
    linear(x, ...names) {
      const { parameter } = table[names[0]]
      const sizes = names.flatMap((name) => outputsOf(table[name]))
      const bias = own(parameter.replace(/weight$/, 'bias')) as tf.Tensor1D | undefined
      const products = sideBySide(own(parameter) as Matrix, sizes, x.shape[0])(x)
      return bias ? tf.split(bias, sizes).map((part, i) => tf.add(products[i], part)) : products
    },
    mlp(x_ND, activation) {
      const [first, second] = ['mlp.in.weight', 'mlp.out.weight'].map(own) as Matrix[]
      const gateAndUp = sideBySide(first, [hidden, hidden], x_ND.shape[0])
      const mlp = (x: tf.Tensor2D): tf.Tensor2D => {
        const [gate, up] = gateAndUp(x)
        return times(gated[activation ?? 'silu'](gate, up), second)
      }
      // A frozen matrix would be widened again for every part.
      return first instanceof FrozenMatrix ? mlp(x_ND) : inParts(mlp, x_ND, hidden)
    },
    rope(x, rope) {
      const angles = sequence.angles({ headSize, theta, scaling, ...rope })
      const [T, pairs] = angles.cos.shape
      const heads: tf.Tensor3D = tf.reshape(x, [T, -1, headSize])
      if (2 * pairs === headSize) return tf.reshape(rotate(heads, angles), x.shape)
      const [rotating, rest] = tf.split<tf.Tensor3D>(heads, [2 * pairs, headSize - 2 * pairs], 2)
      return tf.reshape(tf.concat([rotate(rotating, angles), rest], 2), x.shape)
    },
    attention: (q, k, v, options = {}) => sequence.attention(layer, q, k, v, options),
    convolution(x, name) {
      const [channels, , count] = table[name].shape
      // The last tap is that of the token itself.
      const taps = tf.split(tf.transpose(tf.reshape(weight(name), [channels, count])), count).toReversed()
      return [x, ...sequence.earlier(layer, x, count - 1)]
        .map((input, back): tf.Tensor2D => tf.mul(input, taps[back]))
        .reduce((total, term) => tf.add(total, term))
    },
    deltaRule: (inputs) => sequence.deltaRule(layer, inputs),
  }
}

export const gainOf = (weight: tf.Tensor, { isZeroCentered }: Entry) =>
  (isZeroCentered ? tf.add(weight, 1) : weight) as tf.Tensor1D

/** Normalizes as many values at a time as the gain has. */
export function normalized(p: Weights, x: tf.Tensor2D, gain: tf.Tensor1D, epsilon: number): tf.Tensor2D {
  if (x.shape[1] === gain.size) return (isInt8(headOf(p)) ? fusedRmsNorm : rmsNorm)(x, gain, epsilon)
  return tf.reshape(normalized(p, tf.reshape(x, [-1, gain.size]), gain, epsilon), x.shape)
}

/** Multiplies N rows by each of several matrices that are stored as one. Splits whichever is smaller: it or the product. */
function sideBySide(weight_DM: Matrix, sizes: number[], N: number): (x_nD: tf.Tensor2D) => tf.Tensor2D[] {
  if (weight_DM instanceof FrozenMatrix)
    return (x_nD) => {
      const products = weight_DM.products(x_nD)
      return products.length < sizes.length ? tf.split(products[0], sizes, 1) : products
    }
  if (sizes.length === 1) return (x_nD) => [tf.matMul(x_nD, weight_DM)]
  if (N < weight_DM.shape[0]) return (x_nD) => tf.split(tf.matMul(x_nD, weight_DM), sizes, 1)
  const weights = tf.split(weight_DM, sizes, 1)
  return (x_nD) => weights.map((weight) => tf.matMul(x_nD, weight))
}

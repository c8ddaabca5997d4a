// The layers that the blocks of all families are made of.
// Shapes: N tokens, D residual width.
import { headOf } from './decoder-model.js'
import { familyOf } from './families/families.js'
import type { Layers, LlamaConfig } from './families/family.js'
import { inParts } from './gpt-layers.js'
import type { Weights } from './model.js'
import { FrozenMatrix, isInt8, type Matrix, times } from './operations/frozen.js'
import { fusedRmsNorm, rmsNorm } from './operations/rms-norm.js'
import { rotate } from './operations/rope.js'
import { fusedSwiglu, swiglu } from './operations/swiglu.js'
import type { Sequence } from './sequence.js'
import { tf } from './tensorflow.js'

export function layersOf(p: Weights, sequence: Sequence, config: LlamaConfig, layer: number): Layers {
  const { headSize, theta, scaling, hidden, epsilon } = config
  const table = familyOf(config).tensors(config, layer)
  const own = (parameter: string) => p[`block.${layer}.${parameter}`]
  return {
    add: (a, b) => tf.add(a, b),
    norm: (x, name) => normalized(p, x, own(table[name].parameter) as tf.Tensor1D, epsilon),
    linear(x, ...names) {
      const { parameter } = table[names[0]]
      const sizes = names.map((name) => table[name].shape[0])
      const bias = own(parameter.replace(/weight$/, 'bias')) as tf.Tensor1D | undefined
      const products = sideBySide(own(parameter) as Matrix, sizes, x.shape[0])(x)
      return bias ? tf.split(bias, sizes).map((part, i) => tf.add(products[i], part)) : products
    },
    mlp(x_ND) {
      const [first, second] = ['mlp.in.weight', 'mlp.out.weight'].map(own) as Matrix[]
      const gateAndUp = sideBySide(first, [hidden, hidden], x_ND.shape[0])
      const gated = isInt8(first) ? fusedSwiglu : swiglu
      const mlp = (x: tf.Tensor2D): tf.Tensor2D => {
        const [gate, up] = gateAndUp(x)
        return times(gated(gate, up), second)
      }
      // A frozen matrix would be widened again for every part.
      return first instanceof FrozenMatrix ? mlp(x_ND) : inParts(mlp, x_ND, hidden)
    },
    rope(x, rope) {
      const angles = sequence.angles({ headSize, theta, scaling, ...rope })
      return tf.reshape(rotate(tf.reshape(x, [angles.cos.shape[0], -1, headSize]), angles), x.shape)
    },
    attention: (q, k, v, options = {}) => sequence.attention(layer, q, k, v, options),
  }
}

/** Normalizes as many values at a time as the gain has. */
export function normalized(p: Weights, x: tf.Tensor2D, gain: tf.Tensor1D, epsilon: number): tf.Tensor2D {
  if (x.shape[1] === gain.size) return (isInt8(headOf(p)) ? fusedRmsNorm : rmsNorm)(x, gain, epsilon)
  return tf.reshape(normalized(p, tf.reshape(x, [-1, gain.size]), gain, epsilon), x.shape)
}

/** Multiplies N rows by each of several matrices that are stored as one. Splits whichever is smaller: it or the product. */
function sideBySide(weight_DM: Matrix, sizes: number[], N: number): (x_nD: tf.Tensor2D) => tf.Tensor2D[] {
  if (weight_DM instanceof FrozenMatrix) return (x_nD) => weight_DM.products(x_nD)
  if (sizes.length === 1) return (x_nD) => [tf.matMul(x_nD, weight_DM)]
  if (N < weight_DM.shape[0]) return (x_nD) => tf.split(tf.matMul(x_nD, weight_DM), sizes, 1)
  const weights = tf.split(weight_DM, sizes, 1)
  return (x_nD) => weights.map((weight) => tf.matMul(x_nD, weight))
}

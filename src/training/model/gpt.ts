// A GPT decoder: pre-norm blocks of causal attention and MLP, head tied to the token embedding (GPT-2, GPT-Neo).
// Shapes: T positions, N tokens, D residual width, A attention width.
import type { RowSize } from '../../protocol/inner/packed-row.js'
import { type ModelConfig, NEO_WINDOW } from './config.js'
import { decoderModel } from './decoder-model.js'
import { feedForward, linear, norm } from './gpt-layers.js'
import { KvCache } from './kv-cache.js'
import type { DecoderModel, Weights } from './model.js'
import { embed } from './operations/embedding.js'
import { FrozenMatrix, type Matrix } from './operations/frozen.js'
import { gptArchitecture } from './parameters.js'
import type { Sequence } from './sequence.js'
import { tf } from './tensorflow.js'

export function gpt(config: ModelConfig, packed?: RowSize): DecoderModel {
  return decoderModel({ kind: 'gpt', config }, gptArchitecture(config, packed), {
    input(p, tokens_ND, { length: T, positions }) {
      const table = p['embedding.positions'] as tf.Tensor2D
      const added = positions ? embed(table, tf.reshape(positions, [-1])) : tf.slice(table, 0, T)
      const byPosition = (x: tf.Tensor) => tf.reshape(x, [T, -1, config.width])
      return tf.reshape(tf.add(byPosition(tokens_ND), byPosition(added)), tokens_ND.shape)
    },
    block(p, x_ND, sequence, layer) {
      const [attention, mlp] = [`block.${layer}.attention`, `block.${layer}.mlp`]
      const [q, k, v] = qkv(p, `${attention}.in`, norm(p, `${attention}.norm`, x_ND), sequence)
      const options = config.family === 'gpt-neo' ? { scale: 1, window: layer % 2 ? NEO_WINDOW : null } : {}
      const y_NA = sequence.attention(layer, q, k, v, options)
      const h_ND: tf.Tensor2D = tf.add(x_ND, linear(p, `${attention}.out`, y_NA))
      return tf.add(h_ND, feedForward(p, mlp, norm(p, `${mlp}.norm`, h_ND)))
    },
    output: (p, x_ND) => norm(p, 'norm', x_ND),
    withLayers: (layers) => gpt({ ...config, layers }, packed),
  })
}

/** One matrix holds queries, keys and values. In training it is split instead of its product, which is larger. */
function qkv(p: Weights, name: string, x_ND: tf.Tensor2D, sequence: Sequence): tf.Tensor2D[] {
  const weight = p[`${name}.weight`] as Matrix
  if (weight instanceof FrozenMatrix || sequence instanceof KvCache)
    return tf.split(linear(p, name, x_ND), 3, 1)
  const bias = p[`${name}.bias`] as tf.Tensor1D | undefined
  const products = tf.split(weight, 3, 1).map((weight_DA): tf.Tensor2D => tf.matMul(x_ND, weight_DA))
  return bias ? tf.split(bias, 3).map((part, i) => tf.add(products[i], part)) : products
}

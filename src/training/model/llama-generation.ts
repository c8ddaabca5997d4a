// Continues a text with a decoder like Llama, keeping keys and values of the tokens already read.
// Shapes: n new tokens, T positions in the text, D residual width.

import { keysOf, valuesOf, withKvCache } from './kv-cache.js'
import { expand, headOf, inputsOf, norm } from './llama-layers.js'
import type { LlamaConfig } from './llama-sizes.js'
import type { TextModel, TextPiece, TextRead, Weights } from './model.js'
import { embed } from './operations/embedding.js'
import { logitsOf, type Matrix, times } from './operations/frozen.js'
import { attendToPast, type PastShape, pastMask } from './operations/past-attention.js'
import { anglesAt } from './operations/rope.js'
import { tf } from './tensorflow.js'

export const llamaText = (config: LlamaConfig): TextModel<Weights> =>
  withKvCache({ ...config, heads: config.keyHeads }, (p, piece) => read(p, piece, config))

function read(p: Weights, piece: TextPiece, config: LlamaConfig): TextRead {
  const { tokens, places, last, memory } = piece
  const { keyHeads: heads, headSize, context, layers } = config
  const shape: PastShape = { heads, scale: 1 / Math.sqrt(headSize) }
  const mask = pastMask(piece, context)
  const turns = anglesAt(config, places)

  let x_nD: tf.Tensor2D = embed(p['embedding.tokens'] as Matrix, tokens)
  const kept: Record<string, tf.Tensor> = {}
  for (let layer = 0; layer < layers; layer++) {
    const attention = `block.${layer}.attention`
    const past = { keys: memory[keysOf(layer)], values: memory[valuesOf(layer)] }
    const inputs = inputsOf(p, attention, x_nD, turns, config)
    const { y_nA, keys, values } = attendToPast(inputs, past, mask, shape)
    kept[keysOf(layer)] = keys
    kept[valuesOf(layer)] = values
    x_nD = tf.add(x_nD, times(y_nA, p[`${attention}.out.weight`] as Matrix))
    const mlp = `block.${layer}.mlp`
    x_nD = tf.add(x_nD, expand(p, mlp, norm(p, `${mlp}.norm`, x_nD, config), config))
  }
  const last_1D: tf.Tensor2D = tf.gather(norm(p, 'norm', x_nD, config), last)
  return { logits: tf.reshape(logitsOf(last_1D, headOf(p)), [-1]), kept }
}

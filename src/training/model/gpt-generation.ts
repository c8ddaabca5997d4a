// Continues a text with a GPT. Keys and values of tokens already read are kept, so that only new ones are
// computed.
// Shapes: n new tokens, T positions in the text, D residual width, A attention width = h heads of size k.
import { type ModelConfig, NEO_WINDOW } from './config.js'
import { expand, head, linear, norm } from './gpt-layers.js'
import { keysOf, valuesOf, withKvCache } from './kv-cache.js'
import type { TextModel, TextPiece, TextRead, Weights } from './model.js'
import { embed } from './operations/embedding.js'
import type { Matrix } from './operations/frozen.js'
import { attendToPast, type PastShape, pastMask } from './operations/past-attention.js'
import { tf } from './tensorflow.js'

export const gptText = (config: ModelConfig): TextModel<Weights> =>
  withKvCache(config, (p, piece) => read(p, piece, config))

function read(p: Weights, piece: TextPiece, config: ModelConfig): TextRead {
  const { tokens, places, last, memory } = piece
  const { heads, headSize, context, family, layers } = config
  const isNeo = family === 'gpt-neo'
  const shape: PastShape = { heads, scale: isNeo ? 1 : 1 / Math.sqrt(headSize) }
  const all = pastMask(piece, context)
  const near = isNeo && context > NEO_WINDOW ? pastMask(piece, context, NEO_WINDOW) : all

  let x_nD = tf.add(
    embed(p['embedding.tokens'] as Matrix, tokens),
    tf.gather(p['embedding.positions'] as tf.Tensor2D, places),
  ) as tf.Tensor2D
  const kept: Record<string, tf.Tensor> = {}
  for (let layer = 0; layer < layers; layer++) {
    const attention = `block.${layer}.attention`
    const inputs_n3A = linear(p, `${attention}.in`, norm(p, `${attention}.norm`, x_nD))
    const past = { keys: memory[keysOf(layer)], values: memory[valuesOf(layer)] }
    const { y_nA, keys, values } = attendToPast(
      tf.split(inputs_n3A, 3, 1),
      past,
      layer % 2 === 0 ? all : near,
      shape,
    )
    kept[keysOf(layer)] = keys
    kept[valuesOf(layer)] = values
    x_nD = tf.add(x_nD, linear(p, `${attention}.out`, y_nA))
    const mlp = `block.${layer}.mlp`
    x_nD = tf.add(x_nD, expand(p, mlp, norm(p, `${mlp}.norm`, x_nD)))
  }
  const last_1D: tf.Tensor2D = tf.gather(norm(p, 'norm', x_nD), last)
  return { logits: tf.reshape(head(p, last_1D), [-1]), kept }
}

// A decoder like Llama: pre-norm blocks of causal attention with rotary positions and grouped keys, and of gated MLPs
// (arXiv 2302.13971, 2407.21783).
// Shapes: B sequences, T positions, N = B T tokens, D residual width, V vocabulary.
import { expand, headOf, inputsOf, norm } from './llama-layers.js'
import { type LlamaConfig, llamaArchitecture } from './llama-sizes.js'
import { llamaText } from './llama-text.js'
import type { Model, Parameters } from './model.js'
import { type AttentionShape, causalAttention, queryBlocks } from './operations/attention.js'
import { embed } from './operations/embedding.js'
import { angles } from './operations/rope.js'
import { tiedCrossEntropy, tiedCrossEntropyLoss } from './operations/tied-cross-entropy.js'
import { shifted } from './shifted.js'
import { tf } from './tensorflow.js'

/** Layers of the shallow model. The cost of further layers is proportional. */
const FEW_LAYERS = 2

export function llama(config: LlamaConfig): Model {
  const { context, layers } = config
  const architecture = llamaArchitecture(config)
  return {
    ...architecture,
    kind: 'llama',
    decoder: { kind: 'llama', config },
    // Forward and backward passes multiply and add each parameter six times per token.
    operations: 6 * architecture.layout.size * context,
    loss: (p, tokens) => {
      const { inputs_TB, targets_N } = shifted(tokens)
      return tiedCrossEntropy(decode(p, inputs_TB, config), headOf(p), targets_N)
    },
    evaluate: (p, tokens) => {
      const { inputs_TB, targets_N } = shifted(tokens)
      return { loss: tiedCrossEntropyLoss(decode(p, inputs_TB, config), headOf(p), targets_N) }
    },
    shallow: () => llama({ ...config, layers: Math.min(layers, FEW_LAYERS) }),
    text: llamaText(config),
  }
}

/**
 * Residual stream after the last block, normalised: [T, B] token ids to [T B, D], rows by position first. T may be
 * below the context.
 */
export function decode(p: Parameters, tokens_TB: tf.Tensor2D, config: LlamaConfig): tf.Tensor2D {
  const [T, B] = tokens_TB.shape
  const { heads, keyHeads, headSize, layers } = config
  const shape: AttentionShape = { context: T, batch: B, heads: keyHeads, headSize }
  const blocks = queryBlocks(T, T, heads / keyHeads)
  const turns = angles({ ...config, context: T })

  let x_ND = embed(p['embedding.tokens'] as tf.Tensor2D, tf.reshape(tokens_TB, [T * B]))
  for (let layer = 0; layer < layers; layer++) {
    const attention = `block.${layer}.attention`
    const [q, k, v] = inputsOf(p, attention, x_ND, turns, config)
    const y_NA = causalAttention(q, k, v, blocks, shape)
    x_ND = tf.add(x_ND, tf.matMul(y_NA, p[`${attention}.out.weight`] as tf.Tensor2D))
    const mlp = `block.${layer}.mlp`
    x_ND = tf.add(x_ND, expand(p, mlp, norm(p, `${mlp}.norm`, x_ND, config), config))
  }
  return norm(p, 'norm', x_ND, config)
}

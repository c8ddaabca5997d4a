// A decoder like Llama: an embedding, the blocks of its family, and a final norm.
import type { RowSize } from '../../protocol/inner/packed-row.js'
import { decoderModel } from './decoder-model.js'
import { familyOf } from './families/families.js'
import type { LlamaConfig } from './families/family.js'
import { gainOf, layersOf, normalized } from './llama-layers.js'
import { finalNorm, llamaArchitecture } from './llama-sizes.js'
import type { DecoderModel } from './model.js'
import { tf } from './tensorflow.js'

export function llama(config: LlamaConfig, packed?: RowSize): DecoderModel {
  const family = familyOf(config)
  const { embedding, logits } = family.scales?.(config) ?? {}
  const norm = finalNorm(config)
  return decoderModel({ kind: 'llama', config }, llamaArchitecture(config, packed), {
    input: (_, x) => scaled(x, embedding),
    block: (p, x, sequence, layer) => family.block(layersOf(p, sequence, config, layer), x, config, layer),
    output: (p, x) =>
      scaled(normalized(p, x, gainOf(p[norm.parameter] as tf.Tensor, norm), config.epsilon), logits),
    cache: (layer) => family.cache?.(config, layer) ?? null,
    withLayers: (layers) => llama({ ...config, layers }, packed),
  })
}

const scaled = (x: tf.Tensor2D, factor = 1): tf.Tensor2D => (factor === 1 ? x : tf.mul(x, factor))

// A decoder like Llama: an embedding, the blocks of its family, and a final norm.
import type { RowSize } from '../../protocol/inner/packed-row.js'
import { decoderModel } from './decoder-model.js'
import { familyOf } from './families/families.js'
import type { LlamaConfig } from './families/family.js'
import { layersOf, normalized } from './llama-layers.js'
import { llamaArchitecture } from './llama-sizes.js'
import type { DecoderModel } from './model.js'
import type { tf } from './tensorflow.js'

export function llama(config: LlamaConfig, packed?: RowSize): DecoderModel {
  const family = familyOf(config)
  return decoderModel({ kind: 'llama', config }, llamaArchitecture(config, packed), {
    input: (_, x) => x,
    block: (p, x, sequence, layer) => family.block(layersOf(p, sequence, config, layer), x, config, layer),
    output: (p, x) => normalized(p, x, p['norm.gain'] as tf.Tensor1D, config.epsilon),
    withLayers: (layers) => llama({ ...config, layers }, packed),
  })
}

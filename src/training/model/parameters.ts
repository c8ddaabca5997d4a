// The parameters of a GPT: their names and shapes, and their initial values.

import { fillNormal } from '../../base/random-stream.js'
import { sum } from '../../base/statistics.js'
import type { RowSize } from '../../protocol/inner/packed-row.js'
import { type Layout, layOut, type TensorSpec, viewOf } from '../../protocol/vectors/layout.js'
import { type Architecture, textRows } from './architecture.js'
import type { ModelConfig } from './config.js'

export function gptArchitecture(config: ModelConfig, packed?: RowSize): Architecture {
  const { vocabulary, context } = config
  return {
    layout: layoutOf(config),
    ...textRows(context, packed),
    vocabulary,
    initial: (seed) => initialParameters(config, seed),
  }
}

/** The inner width of a block's MLP, in residual widths, as in GPT-2. */
const MLP_EXPANSION = 4

/** Weight decay applies only to matrices: gains, offsets and biases are exempt. */
export function layoutOf(config: ModelConfig): Layout {
  const { family, vocabulary: V, width: D, context: T, layers } = config
  const A = config.heads * config.headSize
  const M = MLP_EXPANSION * D
  const matrix = (name: string, ...shape: number[]): TensorSpec => ({ name, shape, decayed: true })
  const vector = (name: string, size: number): TensorSpec => ({ name, shape: [size], decayed: false })
  const blocks = Array.from({ length: layers }, (_, layer) => [
    vector(`block.${layer}.attention.norm.gain`, D),
    vector(`block.${layer}.attention.norm.offset`, D),
    matrix(`block.${layer}.attention.in.weight`, D, 3 * A),
    ...(family === 'gpt-neo' ? [] : [vector(`block.${layer}.attention.in.bias`, 3 * A)]),
    matrix(`block.${layer}.attention.out.weight`, A, D),
    vector(`block.${layer}.attention.out.bias`, D),
    vector(`block.${layer}.mlp.norm.gain`, D),
    vector(`block.${layer}.mlp.norm.offset`, D),
    matrix(`block.${layer}.mlp.in.weight`, D, M),
    vector(`block.${layer}.mlp.in.bias`, M),
    matrix(`block.${layer}.mlp.out.weight`, M, D),
    vector(`block.${layer}.mlp.out.bias`, D),
  ])
  return layOut([
    matrix('embedding.tokens', V, D),
    matrix('embedding.positions', T, D),
    ...blocks.flat(),
    vector('norm.gain', D),
    vector('norm.offset', D),
  ])
}

/** N of the scaling laws, which leave the embeddings out (arXiv 2001.08361, section 2.1). */
export const withoutEmbeddings = ({ tensors }: Layout): number =>
  sum(tensors.filter(({ name }) => !name.startsWith('embedding.')).map(({ size }) => size))

/** Standard deviation of initial weights, as in GPT-2. */
const WEIGHT_DEVIATION = 0.02

/**
 * Initial parameters, flat. Weights are nearly normal; those that write to the residual stream are smaller by
 * sqrt(2 layers), so that its variance does not grow with depth (GPT-2, section 2.3). Gains are 1, biases 0.
 * Computed with additions and multiplications alone, so that the bits are the same on every machine.
 */
export const initialParameters = (config: ModelConfig, seed: number): Float32Array =>
  initialOf(layoutOf(config), config.layers, seed)

/** Initial values for any decoder whose tensors are named like a GPT's. */
export function initialOf(layout: Layout, layers: number, seed: number): Float32Array {
  const theta = new Float32Array(layout.size)
  for (const [index, tensor] of layout.tensors.entries()) {
    const values = viewOf(theta, tensor)
    if (tensor.name.endsWith('.gain')) values.fill(1)
    if (tensor.name.endsWith('.taps')) fillNormal(values, 1 / tensor.shape[2], seed, index)
    if (!tensor.decayed) continue
    const toResidual = tensor.name.endsWith('.out.weight')
    const deviation = toResidual ? WEIGHT_DEVIATION / Math.sqrt(2 * layers) : WEIGHT_DEVIATION
    fillNormal(values, deviation, seed, index)
  }
  return theta
}

// A family is an architecture that resembles Llama. Its file has its configuration, the table of its tensors and its block.
// Threads without TensorFlow.js read these files too, so a block computes only through the `Layers` that it is given.
import type { ModelChoice } from '../../../protocol/swarmfile/model-schema.js'
import type { Rope, RopeScaling } from '../operations/rope-frequencies.js'
import type { tf } from '../tensorflow.js'
import type { Table } from './table.js'

export interface LlamaConfig {
  readonly variant: NonNullable<ModelChoice['variant']>
  readonly vocabulary: number
  readonly width: number
  readonly layers: number
  readonly heads: number
  readonly keyHeads: number
  readonly headSize: number
  readonly hidden: number
  readonly context: number
  /** Longest text it is meant for: the context, or more if it was trained on longer texts before. */
  readonly positions: number
  /** Base of the wavelengths of the rotations. */
  readonly theta: number
  readonly scaling: RopeScaling | null
  readonly epsilon: number
  /** Whether its head has a matrix of its own instead of the token embedding. */
  readonly ownHead: boolean
}

export type Json = Readonly<Record<string, unknown>>

/** A row for each token. Heads are side by side. */
export type Tensor = tf.Tensor2D

export interface AttentionOptions {
  /** The positions that a query sees, including its own; all by default. */
  readonly window?: number | null
  /** The factor of the scores; 1 / sqrt(headSize) by default. */
  readonly scale?: number
}

/** The operations of one block, in training and in generation. Weights are named by their keys in the family's table. */
export interface Layers {
  add(a: Tensor, b: tf.Tensor): Tensor
  /** RMSNorm. If its weight has the size of a head, each head is normalized separately. */
  norm(x: Tensor, name: string): Tensor
  /** The outputs of linear layers, with any biases. Name all that are stored in one parameter, in their order. */
  linear(x: Tensor, ...names: string[]): Tensor[]
  /** The gated MLP whose matrices are stored in `mlp.in` and `mlp.out`. */
  mlp(x: Tensor): Tensor
  rope(x: Tensor, rope?: Partial<Rope>): Tensor
  attention(q: Tensor, k: Tensor, v: Tensor, options?: AttentionOptions): Tensor
}

export interface Family {
  /** Its class in transformers. */
  readonly architecture: string
  /** The defaults of transformers for keys that a config.json may lack, where they differ from a Llama's. */
  readonly defaults?: Json
  /** Keys of config.json of which only this value is implemented. */
  readonly fixed?: Readonly<Record<string, string | number | boolean | null>>
  /** The exported format whose reader splits text as Qwen does, whatever tokenizer the model has. */
  readonly assumesQwenTokenizer?: 'gguf' | 'folder'
  tensors(config: LlamaConfig, layer: number): Table
  block(nn: Layers, x: Tensor, config: LlamaConfig, layer: number): Tensor
}

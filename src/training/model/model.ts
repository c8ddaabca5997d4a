// The interface of a model for engines and the trainer.

import type { Int8Range, RowUse } from '../../protocol/inner/packed-row.js'
import type { AdapterConfig } from '../../protocol/swarmfile/adapter-schema.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import type { Layout } from '../../protocol/vectors/layout.js'
import type { BaseTensor } from './adapters/base-layout.js'
import type { Architecture } from './architecture.js'
import type { FrozenMatrix } from './operations/frozen.js'
import type { Decoder } from './pretrained/decoder.js'
import { tf } from './tensorflow.js'

/** Parameters by the names of the layout. */
export type Parameters = Readonly<Record<string, tf.Tensor>>

/** What a decoder computes with: its parameters, or the tensors of its base. */
export type Weights = Readonly<Record<string, tf.Tensor | FrozenMatrix>>

/** The frozen model under a model's adapters. */
export interface Base {
  readonly path: string
  readonly bytes: number
  readonly tensors: readonly BaseTensor[]
  readonly adapter: AdapterConfig
  /** Reads without adapters, and adds the mean embedding that replay needs for each of `piece.last`. */
  forwardWithCache(piece: TextPiece): TextRead & { readonly means: tf.Tensor2D }
  /** The model's computations in blocks that suit a GPU. */
  onGpu(): Pick<Model, 'base' | 'loss' | 'evaluate' | 'text'>
  /** The model's computations with another implementation of the frozen matrices. */
  computedBy(Frozen: typeof FrozenMatrix): ReturnType<Base['onGpu']>
}

/** The file with a base's matrices in int8. */
export interface Int8File {
  readonly path: string
  readonly bytes: number
  readonly range: Int8Range
}

/** The part of packed rows to compute. Each number may exceed the rows' size by less than its `blocks`. */
export interface Trim {
  readonly used: RowUse
  /** The equal blocks that slots and targets are processed in. */
  readonly blocks: RowUse
}

export interface Model<Given = Parameters> extends Architecture {
  readonly kind: ModelChoice['kind']
  /** The user's file that defines it, for messages; unset for built-in models. */
  readonly file?: string
  /**
   * Its sizes, for engines that have their own implementation of it. Set only for decoders that other
   * programs know.
   */
  readonly decoder?: Decoder
  readonly base?: Base
  /** The base's matrices in int8, if the CPU trains and generates with them. */
  readonly int8?: Int8File
  /** Whether the CPU rounds the factors of its gradient's products to int8. Only for a model without a base. */
  readonly trainsInInt8?: boolean
  /** Whether the gradient computes the inside of each block again, which saves memory and takes longer. */
  readonly recomputes?: boolean
  /** Approximate multiplications and additions per row in a training step. */
  readonly operations: number
  /** Mean loss in nats per prediction of [B, rowLength]; used for gradients. */
  loss(parameters: Given, rows: tf.Tensor2D, trim?: Trim): tf.Scalar
  /** Used if no gradient is needed. */
  evaluate(parameters: Given, rows: tf.Tensor2D): Evaluated
  /** A version with fewer layers, whose speed allows an estimate for this one. */
  shallow(): Model
  /** Continues a text; null if it is not a language model. */
  readonly text: TextModel<Given> | null
}

/** How the tokens of packed rows belong together (inner/packed-row.ts). */
export interface Tree {
  readonly positions_TB: tf.Tensor2D
  readonly reaches_TB: tf.Tensor2D
}

/** A model that can have adapters. */
export interface DecoderModel extends Model<Weights> {
  readonly decoder: Decoder
  readonly text: TextModel<Weights>
  /** Maps token ids to the inputs of the head, [T B, D], by position first. T may be below the context. */
  decode(p: Weights, tokens_TB: tf.Tensor2D, tree?: Tree): tf.Tensor2D
  shallow(): DecoderModel
}

export type Evaluated = {
  /** Equals `loss`, except without dropout. */
  readonly loss: tf.Scalar
  /** Share of correct predictions, for classifiers. */
  readonly accuracy?: tf.Scalar
  /** For language models, the likeliest token of every prediction, row by row. */
  readonly likeliest?: tf.Tensor1D
}

/** Reads a text piece by piece. */
export interface TextModel<Given = Parameters> {
  /** Largest number of tokens that it sees, T. */
  readonly context: number
  /** What it keeps of the tokens already read, by name: [heads, T, size], with positions along T. */
  readonly memory: Readonly<Record<string, readonly [heads: number, context: number, size: number]>>
  forwardWithCache(parameters: Given, piece: TextPiece): TextRead
}

export interface TextPiece {
  /** The next n tokens. */
  readonly tokens: tf.Tensor1D
  /** Their positions in the text, [n]. */
  readonly places: tf.Tensor1D
  /** Index of the last one that counts, [1]; later ones have no effect. With `distances`, any number of indexes. */
  readonly last: tf.Tensor1D
  /** What was kept of the tokens before these. Anything else in it has no effect. */
  readonly memory: Parameters
  /**
   * Lets a decoder read several texts at once: how many positions each kept and each new token lies before each new one,
   * [n, T + n]. Tokens that are at least a context away are not seen.
   */
  readonly distances?: tf.Tensor2D
}

export interface TextRead {
  /** Logits of the token that follows `last`: V for each index. */
  readonly logits: tf.Tensor1D
  /** What to keep of the n tokens, by the same names: [heads, n, size]. */
  readonly kept: Parameters
}

/** The tensors of a flat parameter buffer. */
export function unpack(theta_P: tf.Tensor1D, layout: Layout): Parameters {
  const named = layout.tensors.map(({ name, shape, offset, size }) => {
    return [name, tf.reshape(tf.slice(theta_P, offset, size), [...shape])] as const
  })
  return Object.fromEntries(named)
}

// The operations in which a token depends on its position, or on the tokens before it.
// Shapes: T positions, B rows. Tokens are ordered by position first.

import type { AttentionOptions, DeltaInputs, LlamaConfig, Tensor } from './families/family.js'
import type { Tree } from './model.js'
import { causalAttention, causalMask, queryBlocks, treeMask } from './operations/attention.js'
import { deltaRule } from './operations/delta-rule.js'
import { embed } from './operations/embedding.js'
import { isInt8, type Matrix } from './operations/frozen.js'
import { atOnceOnGpu, FrozenOnGpu } from './operations/frozen-on-gpu.js'
import { type Angles, angles, anglesAt } from './operations/rope.js'
import type { Rope } from './operations/rope-frequencies.js'
import { sparseAttention } from './operations/sparse-attention.js'
import { sparseGather } from './operations/sparse-gather.js'
import { tf } from './tensorflow.js'

export type Sizes = Pick<LlamaConfig, 'context' | 'heads' | 'keyHeads' | 'headSize'> & {
  /** The most tokens that a packed row holds. */
  readonly slots?: number
}

export abstract class Sequence {
  readonly #shared = new Map<string, unknown>()

  /** @param positions of all tokens, unless they simply count from 0 */
  constructor(
    protected readonly sizes: Sizes,
    readonly length: number,
    readonly positions?: tf.Tensor,
  ) {}

  angles(rope: Rope): Angles {
    const { positions, sizes, length } = this
    return this.shared(JSON.stringify(rope), () =>
      positions
        ? anglesAt({ ...rope, context: sizes.context }, positions)
        : angles({ ...rope, context: length }),
    )
  }

  abstract attention(layer: number, q: Tensor, k: Tensor, v: Tensor, options: AttentionOptions): Tensor

  /** The rows of the tokens that are 1 to `count` positions before each one, or zeros where its text has none. */
  abstract earlier(layer: number, x: Tensor, count: number): Tensor[]

  abstract deltaRule(layer: number, inputs: DeltaInputs): Tensor

  /** Computes a mask or table once for all layers. */
  protected shared<Value>(key: string, make: () => Value): Value {
    return this.#shared.getOrInsertComputed(key, make) as Value
  }
}

/** The rows of a batch. Each is one text, or a tree of conversations. */
export class Rows extends Sequence {
  /** @param head tells which device computes */
  constructor(
    sizes: Sizes,
    private readonly shape: readonly [T: number, B: number],
    private readonly head: Matrix,
    private readonly tree?: Tree,
  ) {
    super(sizes, shape[0], tree?.positions_TB)
  }

  attention(_layer: number, q: Tensor, k: Tensor, v: Tensor, { window, scale }: AttentionOptions): Tensor {
    const { tree, head } = this
    const { context, heads, keyHeads, headSize } = this.sizes
    const [T, B] = this.shape
    const shape = { context: T, batch: B, heads: keyHeads, headSize, scale }
    const seen = Math.min(window ?? context, context)
    const key = `attention ${seen} ${scale}`
    if (tree !== undefined && isInt8(head))
      return this.shared(key, () => sparseAttention(tree, seen, heads / keyHeads, shape))(q, k, v)
    // On a GPU, cutting and joining the blocks writes as much as they skip, and takes twice the operators.
    const isWhole = head instanceof FrozenOnGpu && B * heads * T * T <= atOnceOnGpu.values
    const blocks = this.shared(key, () => queryBlocks(T, seen, heads / keyHeads, tree, isWhole))
    return causalAttention(q, k, v, blocks, shape)
  }

  earlier(_layer: number, x: Tensor, count: number): Tensor[] {
    const { tree } = this
    const [T, B] = this.shape
    return Array.from({ length: count }, (_, i) => {
      const back = i + 1
      if (tree === undefined)
        return tf.slice(tf.concat([tf.zeros<tf.Rank.R2>([back * B, x.shape[1]]), x]), 0, T * B)
      const { rows_N, exists_N1 } = this.shared(`ancestors ${back}`, () => this.#ancestors(tree, back))
      if (isInt8(this.head)) return this.shared(`gather ${back}`, () => sparseGather(rows_N, exists_N1))(x)
      return tf.mul(embed(x, rows_N), exists_N1)
    })
  }

  deltaRule(_layer: number, inputs: DeltaInputs): Tensor {
    return deltaRule(inputs, this.#seen, this.sizes.slots ?? this.length)
  }

  /** 1 where a token sees another, otherwise 0: [B, T, T], or [1, T, T] if that is the same in all rows. */
  get #seen(): tf.Tensor {
    const { tree, length: T } = this
    return this.shared('seen', () => {
      const mask = tree ? treeMask(0, T, this.sizes.context, tree) : tf.expandDims(causalMask(0, T, T))
      return tf.cast(tf.greaterEqual(mask, 0), 'float32')
    })
  }

  /**
   * Finds the tokens that precede each token. In a tree, the tokens before one are its ancestors, which need not be in
   * the slots before it.
   */
  #ancestors({ positions_TB }: Tree, back: number) {
    const [T, B] = this.shape
    const positions_BT = tf.transpose(tf.cast(positions_TB, 'float32'))
    const apart_BTT = tf.sub(tf.expandDims(positions_BT, 2), tf.expandDims(positions_BT, 1))
    const isAncestor_BTT = tf.mul(this.#seen, tf.cast(tf.equal(apart_BTT, back), 'float32'))
    const slots_TB = tf.transpose(tf.max(tf.mul(isAncestor_BTT, tf.range(0, T)), 2))
    return {
      rows_N: tf.reshape<tf.Rank.R1>(tf.cast(tf.add(tf.mul(slots_TB, B), tf.range(0, B)), 'int32'), [-1]),
      exists_N1: tf.reshape(tf.transpose(tf.max(isAncestor_BTT, 2)), [-1, 1]),
    }
  }
}

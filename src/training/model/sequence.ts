// The operations in which a token depends on its position, or on the tokens before it.
// Shapes: T positions, B rows. Tokens are ordered by position first.
import type { AttentionOptions, LlamaConfig, Tensor } from './families/family.js'
import type { Tree } from './model.js'
import { causalAttention, queryBlocks } from './operations/attention.js'
import { isInt8, type Matrix } from './operations/frozen.js'
import { atOnceOnGpu, FrozenOnGpu } from './operations/frozen-on-gpu.js'
import { type Angles, angles, anglesAt } from './operations/rope.js'
import type { Rope } from './operations/rope-frequencies.js'
import { sparseAttention } from './operations/sparse-attention.js'
import type { tf } from './tensorflow.js'

export type Sizes = Pick<LlamaConfig, 'context' | 'heads' | 'keyHeads' | 'headSize'>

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

  /** Computes a mask or table once for all layers. */
  protected shared<Value>(key: string, make: () => Value): Value {
    if (!this.#shared.has(key)) this.#shared.set(key, make())
    return this.#shared.get(key) as Value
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
}

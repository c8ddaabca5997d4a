// Matrices of a base. They stay in their file and in their own bits, and are widened anew for every product.
// Shapes: N rows, D width, V vocabulary.
import { rowsOf, type StoredTensor } from '../adapters/base-layout.js'
import { tf } from '../tensorflow.js'
import { withGradient } from './custom-gradient.js'
import { runKernel } from './kernel.js'

/**
 * A tensor of the file, in float32. Only the tracer has this kernel.
 * @param ids the rows to take; all by default
 */
export function stored(path: string, { shape, bits, offset }: StoredTensor, ids?: tf.Tensor1D): tf.Tensor2D {
  const attributes = { path, shape: [...shape], bits, offset }
  const outputs = runKernel('Stored', ids === undefined ? {} : { ids }, attributes)
  if (outputs === null) throw new Error(`the backend ${tf.getBackend()} cannot read a frozen base`)
  return outputs[0] as tf.Tensor2D
}

export interface FrozenLayer {
  /** [out, in] if it is turned, otherwise [in, out]. */
  readonly weight: StoredTensor & { readonly turned: boolean }
  readonly adapter?: { readonly a: tf.Tensor2D; readonly b: tf.Tensor2D; readonly scale: number }
}

/** Values of a table that are widened at a time. The whole would be the largest tensor of a step. */
const TABLE_PART = 2 ** 21

/** Takes the place of one of a decoder's matrices: layers that stand side by side, or a table [V, D]. */
export class FrozenMatrix {
  constructor(
    private readonly path: string,
    private readonly layers: readonly FrozenLayer[],
  ) {}

  /** Of a table. */
  get shape(): readonly number[] {
    return this.layers[0].weight.shape
  }

  /** The output of each layer. */
  products(x: tf.Tensor2D): tf.Tensor2D[] {
    return this.layers.map(({ weight, adapter }) => {
      const product = (y: tf.Tensor2D, isTurned: boolean): tf.Tensor2D =>
        tf.matMul(y, stored(this.path, weight), false, isTurned)
      const forward = () => ({ value: product(x, weight.turned), saved: [] })
      const frozen = withGradient([x], forward, (dy) => [product(dy, !weight.turned)])
      if (adapter === undefined) return frozen
      const low = tf.mul(tf.matMul(x, adapter.a, false, true), adapter.scale)
      return tf.add(frozen, tf.matMul(low, adapter.b, false, true))
    })
  }

  /** Rows of a table: [N] to [N, D]. */
  rows(ids_N: tf.Tensor1D): tf.Tensor2D {
    return stored(this.path, this.layers[0].weight, ids_N)
  }

  /** x E^T for a table E: [N, D] to [N, V]. */
  logits(x_ND: tf.Tensor2D): tf.Tensor2D {
    const parts = this.#parts().map(
      (part): tf.Tensor2D => tf.matMul(x_ND, stored(this.path, part), false, true),
    )
    return tf.concat(parts, 1)
  }

  /** y E for a table E: [N, V] to [N, D]. */
  mixed(y_NV: tf.Tensor2D): tf.Tensor2D {
    const parts = this.#parts()
    const sizes = parts.map(({ shape }) => shape[0])
    return tf
      .split(y_NV, sizes, 1)
      .map((y, i): tf.Tensor2D => tf.matMul(y, stored(this.path, parts[i])))
      .reduce((sum, part) => tf.add(sum, part))
  }

  #parts(): StoredTensor[] {
    const [V, D] = this.shape
    const size = Math.ceil(V / Math.ceil((V * D) / TABLE_PART))
    return Array.from({ length: Math.ceil(V / size) }, (_, i) =>
      rowsOf(this.layers[0].weight, i * size, Math.min(size, V - i * size)),
    )
  }
}

export type Matrix = tf.Tensor2D | FrozenMatrix

/** x W. */
export const times = (x: tf.Tensor2D, weight: Matrix): tf.Tensor2D =>
  weight instanceof FrozenMatrix ? tf.concat(weight.products(x), 1) : tf.matMul(x, weight)

/** x E^T. */
export const logitsOf = (x_ND: tf.Tensor2D, table_VD: Matrix): tf.Tensor2D =>
  table_VD instanceof FrozenMatrix ? table_VD.logits(x_ND) : tf.matMul(x_ND, table_VD, false, true)

// A model that multiplies by its frozen base in int8, forward and backward. Embeddings and norms stay as they are.
// Shapes: N rows, D width, v tokens in a part of the vocabulary.
import type { Model } from '../../model/model.js'
import { withGradient } from '../../model/operations/custom-gradient.js'
import { FrozenInInt8, stored, type TargetLosses } from '../../model/operations/frozen.js'
import { runKernel } from '../../model/operations/kernel.js'
import { tf } from '../../model/tensorflow.js'
import { lossesByParts } from './head.js'
import { type Int8Matrix, int8Layout } from './layout.js'

/** Returns the model unchanged if it has no int8 file. Tracing the result does not read the file. */
export function withInt8(model: Model, path = model.int8?.path): Model {
  if (model.base === undefined || path === undefined) return model
  const { groups } = int8Layout(model.base)
  const times = (x: tf.Tensor2D, matrices: readonly Int8Matrix[]) =>
    runKernel('Int8Products', { x }, { path, matrices } as unknown as tf.NamedAttrMap) as tf.Tensor2D[]

  class FromFile extends FrozenInInt8 {
    readonly #group = groups.get(this.layers[0].weight.offset)!

    /** The adapters of all layers share their first product, so x and its gradient are passed over once. */
    override products(x: tf.Tensor2D): tf.Tensor2D[] {
      const adapters = this.layers.flatMap(({ adapter }) => adapter ?? [])
      if (adapters.length < 2) return super.products(x)
      const all = tf.matMul(x, tf.concat(adapters.map(({ a }) => a)), false, true)
      const lows = tf.split(tf.mul(all, adapters[0].scale), adapters.length, 1)
      const productOf = this.frozenProduct(x)
      return this.layers.map(({ adapter }, layer) =>
        adapter === undefined
          ? productOf(layer)
          : tf.add(productOf(layer), tf.matMul(lows[adapters.indexOf(adapter)], adapter.b, false, true)),
      )
    }

    protected override frozenProduct(x: tf.Tensor2D): (layer: number) => tf.Tensor2D {
      // All layers at once, so that x is quantized once. Each layer then gets a gradient of its own.
      const products = this.#forward(x)
      return (layer) =>
        withGradient(
          [x],
          () => ({ value: tf.clone(products[layer]), saved: [] }),
          (dy) => times(dy, [this.#group.layers[layer].backward!]),
        )
    }

    /** The logits of each token are shifted by a constant, which the softmax ignores. */
    override logits(x_ND: tf.Tensor2D): tf.Tensor2D {
      return tf.concat(this.#forward(x_ND), 1)
    }

    /**
     * Probabilities are multiplied in float32, here and in `mixed`. Rounding would set those of most tokens to 0, which
     * biases the gradient in the same way at every step.
     */
    override losses(x_ND: tf.Tensor2D, ids_N: tf.Tensor1D, wanted_ND = this.rows(ids_N)): TargetLosses {
      const parts = this.#forward(x_ND).map((logits_Nv, i) => ({
        logits_Nv,
        rows_vD: stored(this.path, this.#group.layers[i].source),
      }))
      return lossesByParts(parts, ids_N, wanted_ND)
    }

    #forward(x: tf.Tensor2D): tf.Tensor2D[] {
      const { layers, smoothingAt, inputs } = this.#group
      const matrices = layers.map(({ forward }) => forward)
      return times(tf.mul(x, stored(path!, { shape: [inputs], bits: 32, offset: smoothingAt })), matrices)
    }
  }
  return { ...model, ...model.base.computedBy(FromFile) }
}

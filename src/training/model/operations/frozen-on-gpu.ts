// Matrices of a base on a GPU, where every operator is a dispatch that writes its result to memory. So their parts are
// as large as a buffer may be, and a table meets all tokens part by part, which widens each part only once.
// Shapes: N tokens, n of them in a block; D width.
import { rowRanges, type StoredTensor } from '../adapters/base-layout.js'
import { tf } from '../tensorflow.js'
import { FrozenMatrix, stored } from './frozen.js'
import { likeliestOf, logSumExpOf } from './logits.js'

/** Every WebGPU device can bind 128 MiB, which holds a widened part, or the logits of a block under one. */
export const atOnceOnGpu = { values: 2 ** 25, tokens: 2 ** 12 }

/** What is known of each token from some rows of the table: the logsumexp of their logits, then further columns. */
type Summary = readonly tf.Tensor2D[]

export class FrozenOnGpu extends FrozenMatrix {
  /** Takes them from the same parts as the products, so that the device holds a tied table once. */
  override rows(ids_N: tf.Tensor1D): tf.Tensor2D {
    const { path, tableParts } = this
    if (tableParts.length === 1) return super.rows(ids_N)
    const ids_N1 = tf.reshape(tf.cast(ids_N, 'float32'), [-1, 1])
    return this.#eachPart((part, first): tf.Tensor2D => {
      const wanted_N1 = tf.sub(ids_N1, first)
      const nearest_N1 = tf.minimum(tf.maximum(wanted_N1, 0), part.shape[0] - 1)
      const rows_ND = stored(path, part, tf.reshape(tf.cast(nearest_N1, 'int32'), [-1]))
      return tf.mul(rows_ND, tf.cast(tf.equal(nearest_N1, wanted_N1), 'float32'))
    }).reduceRight((sum, part) => tf.add(part, sum))
  }

  /** The logsumexp of the logits x E^T, [N, 1], and softmax(x E^T) E, [N, D]. */
  expected(x_ND: tf.Tensor2D): Record<'logSumExp' | 'mean', tf.Tensor2D> {
    const [logSumExp, mean] = this.#summarize(
      x_ND,
      [1, this.shape[1]],
      ({ probabilities, rows }) => [tf.matMul(probabilities, rows)],
      ([own], [later], share) => [tf.add(own, tf.mul(tf.sub(later, own), share))],
    )
    return { logSumExp, mean }
  }

  /** The logsumexp of the logits x E^T and their argmax, each [N, 1]. */
  likeliest(x_ND: tf.Tensor2D): Record<'logSumExp' | 'id', tf.Tensor2D> {
    const [logSumExp, , id] = this.#summarize(
      x_ND,
      [1, 1, 1],
      ({ logits }, first) => [tf.max(logits, 1, true), column(tf.add(likeliestOf(logits), first))],
      (own, later) => own.map((values, i) => tf.where(tf.greaterEqual(own[0], later[0]), values, later[i])),
    )
    return { logSumExp, id }
  }

  protected override layerParts(weight: StoredTensor): readonly StoredTensor[] {
    return partsOf(weight, weight.shape[1])
  }

  protected override get tableParts(): readonly StoredTensor[] {
    return partsOf(this.layers[0].weight, Math.max(this.shape[1], atOnceOnGpu.tokens))
  }

  #eachPart(of: (part: StoredTensor, first: number) => tf.Tensor2D): tf.Tensor2D[] {
    return this.tableParts.map((part, i, [{ shape }]) => of(part, i * shape[0]))
  }

  /**
   * An online softmax (arXiv 1805.02867). The runtime computes first what was recorded last, and only what one result
   * needs. So summaries are single tensors that merge from the right, or the logits of all parts would exist at once.
   *
   * @param widths of a summary's tensors
   * @param merge gets the later rows' share of the probability
   */
  #summarize(
    x_ND: tf.Tensor2D,
    widths: number[],
    ofPart: (part: Record<'rows' | 'logits' | 'probabilities', tf.Tensor2D>, first: number) => Summary,
    merge: (own: Summary, later: Summary, share_n1: tf.Tensor2D) => Summary,
  ): Summary {
    const apart = (summary: tf.Tensor2D) => tf.split<tf.Tensor2D>(summary, widths, 1)
    const ofBlock = (x_nD: tf.Tensor2D) =>
      this.#eachPart((part, first) => {
        const rows = stored(this.path, part)
        const logits: tf.Tensor2D = tf.matMul(x_nD, rows, false, true)
        const probabilities = tf.softmax(logits)
        const logSumExp = column(logSumExpOf(logits, probabilities))
        return tf.concat([logSumExp, ...ofPart({ rows, logits, probabilities }, first)], 1)
      }).reduceRight((rest, part) => {
        const [[ofOwn, ...own], [ofLater, ...later]] = [part, rest].map(apart)
        const largest = tf.maximum(ofOwn, ofLater)
        const [ownSum, laterSum] = [ofOwn, ofLater].map((one) => tf.exp(tf.sub(one, largest)))
        const sum = tf.add(ownSum, laterSum)
        return tf.concat(
          [tf.add<tf.Tensor2D>(largest, tf.log(sum)), ...merge(own, later, tf.div(laterSum, sum))],
          1,
        )
      })
    const [[N], { tokens }] = [x_ND.shape, atOnceOnGpu]
    const blocks = Array.from({ length: Math.ceil(N / tokens) }, (_, i) =>
      ofBlock(tf.slice(x_ND, i * tokens, Math.min(tokens, N - i * tokens))),
    )
    return apart(tf.concat(blocks))
  }
}

/** Products are fastest for multiples of four rows. */
const partsOf = (matrix: StoredTensor, valuesPerRow: number): readonly StoredTensor[] =>
  rowRanges(matrix, 4 * Math.floor(atOnceOnGpu.values / valuesPerRow / 4))

const column = (x_n: tf.Tensor): tf.Tensor2D => tf.reshape(x_n, [-1, 1])

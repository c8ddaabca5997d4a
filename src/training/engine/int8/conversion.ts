// Converts the matrices of a base to int8, and measures how much that changes its predictions.
// Shapes: N tokens, K inputs, M outputs, V vocabulary.
import { open } from 'node:fs/promises'
import { randomStream } from '../../../base/random-stream.js'
import { median } from '../../../base/statistics.js'
import type { Int8Range } from '../../../protocol/inner/packed-row.js'
import { bytesUnder } from '../../../protocol/vectors/vector.js'
import { rowRanges } from '../../model/adapters/base-layout.js'
import { textOf } from '../../model/architecture.js'
import type { Model } from '../../model/model.js'
import { FrozenMatrix, stored } from '../../model/operations/frozen.js'
import { tf } from '../../model/tensorflow.js'
import type { Graph } from '../trace/graph.js'
import { trace } from '../trace/trace.js'
import { withInt8 } from './int8-model.js'
import { type Int8Group, type Int8Matrix, int8Layout } from './layout.js'
import { openQuantizer } from './quantizer.js'
import { runOnce } from './run-once.js'

/** Length of the text that the activations are measured on. */
const TOKENS = 32
/** A channel counts as having at least this share of the mean square, as it may be larger in other texts. */
const FLOOR = 0.1
/** How many outputs of each layer are sampled to estimate the magnitude of its weights. */
const SAMPLED = 256

/** @param path of an empty file */
export async function convert(model: Model, range: Int8Range, path: string, threads: number): Promise<void> {
  const base = model.base!
  const { groups, divergenceAt } = int8Layout(base)
  const { predictions: exact, ...vectors } = await runOnce(await traceCalibration(model, groups), threads)
  for (const [at, values] of Object.entries(vectors)) await writeAt(path, Number(at), values)

  const shapes = [...groups.values()].flatMap(({ layers }) => layers.map(({ source }) => source.shape))
  const quantizer = await openQuantizer(shapes, range)
  const store = async (matrix: Int8Matrix, isTransposed: boolean, smoothing?: Float32Array) => {
    const { levels, scales } = quantizer.quantize(matrix, isTransposed, smoothing)
    await writeAt(path, matrix.weightsAt, levels)
    await writeAt(path, matrix.scalesAt, scales)
  }
  for (const { layers, smoothingAt, meanAt } of groups.values())
    for (const { source, forward, backward } of layers) {
      await quantizer.load(base.path, source, meanAt === undefined ? undefined : vectors[meanAt])
      await store(forward, source.transposed, vectors[smoothingAt])
      if (backward !== undefined) await store(backward, !source.transposed)
    }

  const { rounded } = await runOnce(
    await trace({}, () => ({ rounded: predictionsOf(withInt8(model, path)) })),
    threads,
  )
  await writeAt(path, divergenceAt, Float32Array.of(medianDivergence(exact, rounded, model.vocabulary)))
}

/** Closes the file again, as Windows lets no program map one that is open for writing. */
async function writeAt(path: string, at: number, values: ArrayBufferView): Promise<void> {
  const bytes = bytesUnder(values)
  await using file = await open(path, 'r+')
  for (let done = 0; done < bytes.length;)
    done += (await file.write(bytes, done, bytes.length - done, at + done)).bytesWritten
}

/** The median KL divergence per token. In a random text, a few very sensitive tokens would dominate the mean. */
function medianDivergence(exact_NV: Float32Array, rounded_NV: Float32Array, V: number): number {
  const ofToken = (first: number) =>
    exact_NV
      .subarray(first, first + V)
      .reduce((total, log, i) => total + Math.exp(log) * (log - rounded_NV[first + i]), 0)
  return median(Array.from({ length: TOKENS }, (_, token) => ofToken(token * V)))
}

/**
 * The base's log-probabilities for a text of random tokens, [N, V]. Outliers are in the same channels whatever the
 * text is, and without any data the file can serve all runs.
 */
function predictionsOf(model: Model): tf.Tensor {
  const { memory, context } = textOf(model)
  const uniform = randomStream(0, 0)
  const integers = (of: (i: number) => number) =>
    tf.tensor1d(
      Array.from({ length: TOKENS }, (_, i) => Math.floor(of(i))),
      'int32',
    )
  // The cache has one slot, which no token sees.
  const distances = Array.from({ length: TOKENS }, (_, query) => [
    context,
    ...Array.from({ length: TOKENS }, (_, key) => (key <= query ? query - key : context)),
  ])
  const empty = Object.entries(memory).map(([name, [heads, , size]]) => [name, tf.zeros([heads, 1, size])])
  const { logits } = model.base!.forwardWithCache({
    // Frequent tokens have low ids.
    tokens: integers(() => model.vocabulary * uniform() ** 3),
    places: integers((i) => i % context),
    last: integers((i) => i),
    distances: tf.tensor2d(distances),
    memory: Object.fromEntries(empty),
  })
  return tf.logSoftmax(tf.reshape(logits, [TOKENS, -1]))
}

/**
 * Computes the exact predictions, the mean of the head, and the smoothing factors, which make each input channel as
 * large as its weights (SmoothQuant, arXiv 2211.10438). These vectors are named by their offsets in the file.
 */
function traceCalibration(model: Model, groups: ReadonlyMap<number, Int8Group>): Promise<Graph> {
  const vectors: Record<number, tf.Tensor> = {}
  const relative = (squares: tf.Tensor) => tf.div(squares, tf.add(tf.mean(squares, -1, true), 1e-30))

  class Observed extends FrozenMatrix {
    override products(x: tf.Tensor2D): tf.Tensor2D[] {
      this.#observe(x)
      return super.products(x)
    }

    override logits(x: tf.Tensor2D): tf.Tensor2D {
      this.#observe(x)
      return super.logits(x)
    }

    #observe(x_NK: tf.Tensor2D): void {
      const { layers, smoothingAt, meanAt } = groups.get(this.layers[0].weight.offset)!
      const samples = layers.map(({ source }) =>
        source.transposed
          ? stored(this.path, rowRanges(source, SAMPLED)[0])
          : tf.transpose(stored(this.path, source)),
      )
      const weights_MK = tf.concat(samples)
      if (meanAt !== undefined) vectors[meanAt] = tf.mean(weights_MK, 0)
      const squares_K = tf.mean(
        tf.square(meanAt === undefined ? weights_MK : tf.sub(weights_MK, vectors[meanAt])),
        0,
      )
      // Each token has its own scale in a product, so all count the same.
      const activations_K = tf.mean(relative(tf.square(x_NK)), 0)
      const ratio_K = tf.div(tf.add(relative(squares_K), FLOOR), tf.add(activations_K, FLOOR))
      vectors[smoothingAt] = tf.sqrt(tf.sqrt(ratio_K))
    }
  }
  return trace({}, () => ({
    predictions: predictionsOf({ ...model, ...model.base!.computedBy(Observed) }),
    ...vectors,
  }))
}

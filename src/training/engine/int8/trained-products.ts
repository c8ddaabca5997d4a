// Rewrites the gradient of a model that trains all its weights, so that the three products of each weight are in int8.
// Activations and their gradients are rounded once, with a scale for each token, and serve two of those products.
// Shapes: N tokens, K inputs, M outputs.
import { type Graph, type Node, producer, type Value } from '../trace/graph.js'
import type { Recording } from '../trace/recording.js'
import { rewrite } from '../trace/rewrite.js'
import { ditheredLogits } from './dithering.js'
import { panelOf } from './layout.js'
import { batchedProduct, int8Product, type Quantized, quantizeRows, scalesAlong } from './operators.js'

/** With a shorter side, rounding the factors takes as long as the product saves. */
const MIN_SIDE = 128
/** With a smaller vocabulary, the head is too small a part of a step to be worth the noise of dithering. */
const MIN_DITHERED = 4096
/** A product passes over its result several times, so about this many values of it are computed at once. */
const CACHED_VALUES = 2 ** 19

export function withInt8Products(graph: Graph): Graph {
  const tokens = new Map<number, Quantized>()
  const weights = new Map<string, Quantized>()
  const scales = new Map<number, Value>()
  return rewrite(graph, [
    (node, { record }) => {
      if (!isOfWeight(node)) return null
      const { transA, transB } = node.attributes
      const [a, b] = node.inputs
      const rowsOf = (x: Value) =>
        tokens.getOrInsertComputed(x.id, () =>
          isOfLogits(x) ? ditheredLogits(record, producer(x)!) : quantizeRows(record, x),
        )
      if (transA) {
        if (a.shape[1] > b.shape[1] || isOfLogits(a))
          return [overTokens(record, rowsOf(a), b, rowsOf(b).scales)]
        return [record.transposed(overTokens(record, rowsOf(b), a, rowsOf(a).scales))]
      }
      const scales_K = scales.getOrInsertComputed(b.id, () => scalesAlong(record, b, 1))
      const w = weights.getOrInsertComputed(`${b.id} ${transB}`, () =>
        (transB ? transposedWeights : quantizeWeights)(record, b, scales_K),
      )
      return [int8Product(record, rowsOf(a), w)]
    },
  ])
}

/** Attention multiplies batches of matrices. */
const isOfWeight = ({ operator, inputs }: Node): boolean =>
  (operator === 'MatMul' || operator === 'FusedMatMul') &&
  inputs.every((x) => x.shape.length === 2 && Math.min(...x.shape) >= MIN_SIDE) &&
  (!isOfLogits(inputs[0]) || inputs[0].shape[1] >= MIN_DITHERED)

/** Whether x is the gradient of the logits: their softmax, with other values at the targets. */
function isOfLogits(x: Value): boolean {
  const scatter = producer(x)
  return scatter?.operator === 'ScatterND' && producer(scatter.inputs[0])?.operator === 'Softmax'
}

const largest = (record: Recording, x: Value): Value => record.one('ReduceMax', [x], [], { keepdims: 0 })

/** Rounds x [R, C] to signed integers, with one scale or with one for each row. */
function signed(record: Recording, x: Value, scales: Value): Value {
  const zeros = record.graph.uniform(0, { type: 'int8', shape: scales.shape })
  return record.one('QuantizeLinear', [x, scales, zeros], x.shape, { axis: 0 }, 'int8')
}

/** W [K, M], with a single scale. One for each output would take three more passes. */
function quantizeWeights(record: Recording, w: Value, scales_K: Value): Quantized {
  const scale = largest(record, scales_K)
  return { levels: signed(record, w, scale), scales: scale }
}

/** The transpose of W [K, M], with a scale for each input. */
function transposedWeights(record: Recording, w: Value, scales_K: Value): Quantized {
  const [K, M] = w.shape
  const panel = panelOf(K)
  const panels = panel < K ? [K / panel] : []
  return {
    levels: record.transposed(record.reshape(signed(record, w, scales_K), [...panels, panel, M])),
    scales: record.reshape(scales_K, [...panels, 1, panel]),
  }
}

/**
 * wide^T narrow. It sums over tokens, so their scales cannot be applied afterwards. Those of the wide factor move to the
 * narrow one, which is rounded again, to a single scale.
 */
function overTokens(record: Recording, wide: Quantized, narrow: Value, narrowScales_N1: Value): Value {
  const [[N, K], M] = [wide.levels.shape, narrow.shape[1]]
  const scale = largest(record, record.binary('Mul', wide.scales, narrowScales_N1))
  const scales_N = record.reshape(record.binary('Div', scale, wide.scales), [N])
  let blocks = Math.ceil((K * M) / CACHED_VALUES)
  while (K % blocks !== 0) blocks--
  const levels = record.reshape(record.transposed(wide.levels), [blocks, K / blocks, N])
  // ONNX Runtime would join the blocks again if they shared their second factor.
  const copies = record.graph.broadcast(signed(record, narrow, scales_N), [blocks, N, M])
  const product = batchedProduct(
    record,
    { levels, scales: record.scalar(1) },
    { levels: copies, scales: scale },
  )
  return record.reshape(product, [K, M])
}

// Rewrites the gradient of a model that trains all its weights, so that the three products of each weight are in int8.
// Activations and their gradients are rounded once, with a scale for each token, and serve two of those products.
// Shapes: N tokens, K inputs, M outputs.
import { type Graph, type Node, producer, type Value } from '../trace/graph.js'
import type { Recording } from '../trace/recording.js'
import { rewrite } from '../trace/rewrite.js'
import { int8Product, type Quantized, quantizeRows, scalesAlong } from './operators.js'

/** With a shorter side, rounding the factors takes as long as the product saves. */
const MIN_SIDE = 128

export function withInt8Products(graph: Graph): Graph {
  const [tokens, weights] = [new Map<number, Quantized>(), new Map<string, Quantized>()]
  return rewrite(graph, [
    (node, { record }) => {
      if (!isOfWeight(node)) return null
      const { transA, transB } = node.attributes
      const [a, b] = node.inputs
      const rowsOf = (x: Value) => tokens.getOrInsertComputed(x.id, () => quantizeRows(record, x))
      if (transA) {
        if (a.shape[1] > b.shape[1]) return [overTokens(record, rowsOf(a), b, rowsOf(b).scales)]
        return [record.transposed(overTokens(record, rowsOf(b), a, rowsOf(a).scales))]
      }
      const w = weights.getOrInsertComputed(`${b.id} ${transB}`, () =>
        transB ? transposedWeights(record, b) : quantizeWeights(record, b),
      )
      return [int8Product(record, rowsOf(a), w)]
    },
  ])
}

/**
 * Attention multiplies batches of matrices. The gradient of the logits stays in float32, too: rounding would set the
 * probabilities of most tokens to 0, and nothing would lower them any further.
 */
const isOfWeight = ({ operator, inputs }: Node): boolean =>
  (operator === 'MatMul' || operator === 'FusedMatMul') &&
  inputs.every(
    (x) => x.shape.length === 2 && Math.min(...x.shape) >= MIN_SIDE && producer(x)?.operator !== 'ScatterND',
  )

/** Rounds x [R, C] to signed integers, with one scale or with one for each row. */
function signed(record: Recording, x: Value, scales: Value): Value {
  const zeros = record.graph.uniform(0, { type: 'int8', shape: scales.shape })
  return record.one('QuantizeLinear', [x, scales, zeros], x.shape, { axis: 0 }, 'int8')
}

/** W [K, M], with a scale for each output. The operator would be slow with those. */
function quantizeWeights(record: Recording, w: Value): Quantized {
  const scales = scalesAlong(record, w, 0)
  return { levels: signed(record, record.binary('Div', w, scales), record.scalar(1)), scales }
}

/** The transpose of W [K, M], with a scale for each input. */
function transposedWeights(record: Recording, w: Value): Quantized {
  const scales = scalesAlong(record, w, 1)
  return { levels: record.transposed(signed(record, w, scales)), scales }
}

/**
 * wide^T narrow. It sums over tokens, so their scales cannot be applied afterwards. Those of the wide factor move to the
 * narrow one, which is rounded again, to a single scale.
 */
function overTokens(record: Recording, wide: Quantized, narrow: Value, narrowScales_N1: Value): Value {
  const both_N1 = record.binary('Mul', wide.scales, narrowScales_N1)
  const scale = record.one('ReduceMax', [both_N1], [], { keepdims: 0 })
  const scales_N = record.reshape(record.binary('Div', scale, wide.scales), [narrow.shape[0]])
  return int8Product(
    record,
    { levels: record.transposed(wide.levels), scales: record.scalar(1) },
    { levels: signed(record, narrow, scales_N), scales: scale },
  )
}

// Speeds up the int8 products of a single token. ONNX Runtime repacks a mapped matrix for every product, which takes
// longer than multiplying one row by it. Its matrix-vector kernel for x86 reads the matrix where it lies, but only
// without a zero point z. So this computes (x - z) W as x W - z W.
import { cast } from '../trace/elementwise.js'
import type { Graph, Node, Value } from '../trace/graph.js'
import type { Recording } from '../trace/recording.js'
import { rewrite } from '../trace/rewrite.js'
import { INT8_PRODUCT } from './operators.js'
import { graphOf, runOnce } from './run-once.js'

const isOfOneToken = ({ operator, inputs }: Node): boolean =>
  operator === INT8_PRODUCT && inputs[0].shape[0] === 1

function times(record: Recording, x: Value, weights: Value): Value {
  const sums = record.one('MatMulInteger', [x, weights], weights.shape.with(-2, 1), {}, 'int32')
  return cast(record, sums, 'float32')
}

/** Rewrites the graph's single-token products. It precomputes z W, which takes about as long as one token. */
export async function withVectorProducts(graph: Graph): Promise<Graph> {
  const products = graph.nodes.filter(isOfOneToken)
  if (products.length === 0) return graph
  const offsets = await runOnce(
    graphOf((record) => {
      const adopt = (value: Value): Value => record.graph.adopt(value, adopt)
      const offsetOf = ({ inputs: [x, weights, , , zeroPoint] }: Node) =>
        times(record, record.graph.broadcast(adopt(zeroPoint), x.shape), adopt(weights))
      return Object.fromEntries(products.map(offsetOf).entries())
    }),
  )
  let next = 0
  return rewrite(graph, [
    (node, { record }) => {
      if (!isOfOneToken(node)) return null
      const [x, weights, tokenScale, scales] = node.inputs
      const shifted = times(record, x, weights)
      const sums = record.binary('Sub', shifted, record.graph.constant(offsets[next++], shifted))
      return [record.binary('Mul', record.binary('Mul', sums, scales), tokenScale)]
    },
  ])
}

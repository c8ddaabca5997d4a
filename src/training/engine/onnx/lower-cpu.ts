// Optimizes a graph for ONNX Runtime on the CPU: fuses scalings,
// transposes and additions into adjacent matrix products.
import { hasInt8Products } from '../int8/operators.js'
import { recomputedInputs, sharedSmallValues } from '../int8/rewrites.js'
import { type Graph, type Node, producer, scalarOf, type Value } from '../trace/graph.js'
import { type RewriteContext, type Rule, rewrite } from '../trace/rewrite.js'
import { type HostAddition, scatterByProduct, scatterOnHost } from '../trace/scatter.js'
import { storedFirst } from '../trace/stored.js'

/** @returns the graph, and the additions that the host does after each run */
export function lowerForCpu(recorded: Graph): { graph: Graph; additions: HostAddition[] } {
  const tuned = hasInt8Products(recorded)
    ? rewrite(recorded, [recomputedInputs, sharedSmallValues()])
    : recorded
  const { graph, additions } = scatterOnHost(tuned)
  const rules = [
    scatterByProduct,
    transposedOnce(),
    scaledProduct,
    productOfScaled,
    productOfTransposed,
    productPlusBias,
    sumOfRows,
  ]
  return { graph: storedFirst(leavesLast(rewrite(graph, rules))), additions }
}

/**
 * ONNX Runtime starts from the final results, the last one in the file first, and executes what each of them
 * needs. So the results that can be computed first are written last. Each is then computed as soon as its
 * inputs exist, which frees them.
 */
function leavesLast(graph: Graph): Graph {
  const used = new Set(graph.nodes.flatMap(({ inputs }) => inputs.map(({ id }) => id)))
  const isLeaf = ({ outputs }: Node) => outputs.every(({ id }) => !used.has(id))
  const leaves = graph.nodes.filter(isLeaf)
  return { ...graph, nodes: [...graph.nodes.filter((node) => !isLeaf(node)), ...leaves.reverse()] }
}

/** c (A B): the product operator can scale its result. */
const scaledProduct: Rule = (node, { record, isUsedOnce }) => {
  if (node.operator !== 'Mul') return null
  const [product, scale] = isScalar(node.inputs[1]) ? node.inputs : [node.inputs[1], node.inputs[0]]
  const factor = scalarOf(scale)
  const made = producer(product)
  if (factor === null || made === null || !isProduct(made) || !isUsedOnce(product)) return null
  return [fusedMatMul(record, made, made.inputs[0], made.inputs[1], { alpha: factor })]
}

/** (c A) B: the product operator can apply this scale too. */
const productOfScaled: Rule = (node, context) => {
  if (!isProduct(node)) return null
  const [a, b] = node.inputs
  const left = unscaled(a)
  const right = unscaled(b)
  if (left.factor === 1 && right.factor === 1) return productOfTransposed(node, context)
  const scaled = fusedMatMul(context.record, node, left.value, right.value, {
    alpha: left.factor * right.factor,
  })
  return productOfTransposed(producer(scaled)!, context) ?? [scaled]
}

/** A [M, G, K] transposed to [G, M, K]: the product operator can use the middle axis as the batch axis. */
const productOfTransposed: Rule = (node, { record }) => {
  if (!isProduct(node)) return null
  const [a, b] = node.inputs
  const [left, right] = [swapped(a), swapped(b)]
  if (left === null && right === null) return null
  const added = { ...(left && { transBatchA: 1 }), ...(right && { transBatchB: 1 }) }
  return [fusedMatMul(record, node, left ?? a, right ?? b, added)]
}

/** A B + c, where c is added to every row. */
const productPlusBias: Rule = (node, { record, isUsedOnce }) => {
  if (node.operator !== 'Add') return null
  const [first, second] = node.inputs
  const order = [
    [first, second],
    [second, first],
  ].find(([product, added]) => {
    const made = producer(product)
    return (
      made !== null &&
      isProduct(made) &&
      product.shape.length === 2 &&
      isUsedOnce(product) &&
      fitsRows(added, product)
    )
  })
  if (order === undefined) return null
  const [product, added] = order
  const made = producer(product)!
  const { transA, transB, alpha } = made.attributes
  const attributes = { ...(transA && { transA }), ...(transB && { transB }), ...(alpha && { alpha }) }
  return [record.one('Gemm', [...made.inputs, added], product.shape, attributes)]
}

/** Fewer rows than this are read from the cache. */
const MIN_LONG = 64

/**
 * A^T B, where both are long. The runtime's product would read A^T in small pieces, each from many rows. It is cheaper to
 * transpose the narrower factor, which every product of that factor can reuse. If that is B, the result is (B^T A)^T.
 */
function transposedOnce(): Rule {
  const known = new Map<number, Value>()
  return (node, { record }) => {
    const { transA, ...attributes } = node.attributes
    if (node.operator !== 'FusedMatMul' || transA !== 1) return null
    const { shape } = node.outputs[0]
    const [rows, columns] = shape.slice(-2)
    const isFlipped = rows > columns
    const [narrow, wide] = isFlipped ? node.inputs.toReversed() : node.inputs
    const [K, M] = narrow.shape.slice(-2)
    if (K < Math.max(M, MIN_LONG) || (isFlipped && attributes.transB === 1)) return null
    if (!known.has(narrow.id)) known.set(narrow.id, record.transposed(narrow))
    const result = isFlipped ? shape.toSpliced(-2, 2, columns, rows) : shape
    const factors = [known.get(narrow.id)!, wide]
    const product = record.one('FusedMatMul', factors, result, attributes, 'float32', 'com.microsoft')
    return [isFlipped ? record.transposed(product) : product]
  }
}

/** Sums rows by multiplying with a row of ones, which is twice as fast. */
const sumOfRows: Rule = (node, { record }) => {
  if (node.operator !== 'ReduceSum') return null
  const [x, axes] = node.inputs
  const isMatrix = x.type === 'float32' && x.shape.length === 2
  const isSumOfRows = isMatrix && axes.source.kind === 'constant' && String(axes.source.data) === '0'
  if (!isSumOfRows) return null
  const ones = record.graph.uniform(1, { type: 'float32', shape: [1, x.shape[0]] })
  const sum = record.one('MatMul', [ones, x], [1, x.shape[1]])
  return [record.reshape(sum, node.outputs[0].shape)]
}

function fitsRows(added: Value, product: Value): boolean {
  return added.shape.length === 1 && added.shape[0] === product.shape[1]
}

function fusedMatMul(
  record: RewriteContext['record'],
  node: Node,
  a: Value,
  b: Value,
  { alpha = 1, ...added }: { alpha?: number; transBatchA?: number; transBatchB?: number },
): Value {
  const before = node.attributes.alpha as { float: number } | undefined
  const attributes = { ...node.attributes, ...added, alpha: { float: alpha * (before?.float ?? 1) } }
  return record.one('FusedMatMul', [a, b], node.outputs[0].shape, attributes, 'float32', 'com.microsoft')
}

const isProduct = ({ operator, outputs }: Node): boolean =>
  (operator === 'MatMul' || operator === 'FusedMatMul') && outputs[0].type === 'float32'

const isScalar = (value: Value): boolean => scalarOf(value) !== null

function unscaled(value: Value): { value: Value; factor: number } {
  const made = producer(value)
  if (made?.operator !== 'Mul') return { value, factor: 1 }
  const [x, scale] = isScalar(made.inputs[1]) ? made.inputs : [made.inputs[1], made.inputs[0]]
  const factor = scalarOf(scale)
  return factor === null ? { value, factor: 1 } : { value: x, factor }
}

/** The original [M, G, K] if the value is its transpose [G, M, K]. */
function swapped(value: Value): Value | null {
  const made = producer(value)
  if (made?.operator !== 'Transpose' || String(made.attributes.perm) !== '1,0,2') return null
  return made.inputs[0]
}

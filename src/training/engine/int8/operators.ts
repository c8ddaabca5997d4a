// The operators of an int8 product. With H a block-diagonal Hadamard matrix, x W = (x H)(H W). This rotation spreads
// outliers over their block, so both factors can be rounded (HALO, arXiv 2501.02625).
// Shapes: N tokens, K inputs, M outputs.
import type { Graph, GraphBuilder, Value } from '../trace/graph.js'
import type { KernelRecorder } from '../trace/kernel.js'
import type { Recording } from '../trace/recording.js'
import type { Int8Matrix } from './layout.js'

export const INT8_PRODUCT = 'MatMulIntegerToFloat'
export const MAX_LEVEL = 127
/** The fast kernels multiply unsigned activations by signed weights. */
export const ZERO_POINT = 128
/** Keeps the scale of zeros above 0. */
export const TINY = 1e-20

export const hasInt8Products = ({ nodes }: Graph): boolean =>
  nodes.some(({ operator }) => operator === INT8_PRODUCT)

/** Integers, and the scale of each token or of each output. */
export interface Quantized {
  readonly levels: Value
  readonly scales: Value
}

const hadamards = new WeakMap<GraphBuilder, Value[]>()

/** Sylvester's matrix, scaled so that it is its own inverse. A graph has one of each size. */
function hadamard({ graph }: Recording, size: number): Value {
  const sign = (bits: number): number => (bits === 0 ? 1 : -sign(bits & (bits - 1)))
  const entry = (at: number) => sign(Math.floor(at / size) & (at % size)) / Math.sqrt(size)
  const known = hadamards.get(graph) ?? []
  hadamards.set(graph, known)
  known[size] ??= graph.constant(
    Float32Array.from({ length: size * size }, (_, at) => entry(at)),
    { type: 'float32', shape: [size, size] },
  )
  return known[size]
}

/** Rotates and rounds x [N, K]. */
export function quantizeTokens(record: Recording, x: Value, block: number): Quantized {
  const [N, K] = x.shape
  const blocks = record.reshape(x, [(N * K) / block, block])
  const rotated = record.one('MatMul', [blocks, hadamard(record, block)], blocks.shape)
  return quantizeRows(record, record.reshape(rotated, x.shape))
}

/** Rounds x [N, K] to unsigned integers, with a scale for each row. */
export function quantizeRows(record: Recording, x: Value): Quantized {
  const scales = scalesAlong(record, x, 1)
  const zeros = record.graph.uniform(ZERO_POINT, { type: 'uint8', shape: scales.shape })
  return {
    levels: record.one('QuantizeLinear', [x, scales, zeros], x.shape, { axis: 0 }, 'uint8'),
    scales: record.reshape(scales, [x.shape[0], 1]),
  }
}

/** The scales at which the largest magnitudes along an axis of a matrix get the highest level. */
export function scalesAlong(record: Recording, x: Value, axis: number): Value {
  const shape = x.shape.toSpliced(axis, 1)
  // Two reductions are faster than writing all magnitudes for one.
  const [max, min] = ['ReduceMax', 'ReduceMin'].map((operator) =>
    record.one(operator, [x, record.int64([axis])], shape, { keepdims: 0 }),
  )
  const largest = record.one('Max', [max, record.unary('Neg', min), record.scalar(TINY)], shape)
  return record.binary('Div', largest, record.scalar(MAX_LEVEL))
}

/** x W in float32, for each matrix of W. */
export function batchedProduct(record: Recording, x: Quantized, w: Quantized): Value {
  const inputs = [x.levels, w.levels, x.scales, w.scales, record.scalar(ZERO_POINT, 'uint8')]
  const shape = w.levels.shape.with(-2, x.levels.shape.at(-2)!)
  return record.one(INT8_PRODUCT, inputs, shape, {}, 'float32', 'com.microsoft')
}

/** x W in float32, [N, M]. W is [K, M], or [P, K, M / P] in P panels. */
export function int8Product(record: Recording, x: Quantized, w: Quantized): Value {
  const product = batchedProduct(record, x, w)
  const { shape } = product
  if (shape.length === 2) return product
  const [P, N, panel] = shape
  return record.reshape(record.one('Transpose', [product], [N, P, panel], { perm: [1, 0, 2] }), [
    N,
    P * panel,
  ])
}

export const int8Kernels: Readonly<Record<string, KernelRecorder>> = {
  /** Multiplies x by each of some matrices in a file. */
  Int8Products: (record, { x }, { path, matrices }: { path: string; matrices: readonly Int8Matrix[] }) => {
    const tokens = quantizeTokens(record, x, matrices[0].block)
    return matrices.map(({ inputs, outputs, panel, weightsAt, scalesAt }) => {
      const panels = panel < outputs ? [outputs / panel] : []
      return int8Product(record, tokens, {
        levels: record.graph.stored(path, weightsAt, { type: 'int8', shape: [...panels, inputs, panel] }),
        scales: record.graph.stored(path, scalesAt, { type: 'float32', shape: [...panels, 1, panel] }),
      })
    })
  },
}

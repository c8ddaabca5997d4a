// Rounds the gradient of the logits to 8 bits. Rounding to the nearest level would set the probabilities of most tokens to
// 0, and nothing would lower them any further. With noise added first, each is right on average.
// Shapes: N tokens, V in the vocabulary.
import { cast } from '../trace/elementwise.js'
import type { Node, Value } from '../trace/graph.js'
import type { Recording } from '../trace/recording.js'
import { type Quantized, ZERO_POINT } from './operators.js'

/** The gradient is between -1 and 1. */
const STEP = 1 / ZERO_POINT
/** The noise is computed for a strip of at least so many columns, and copied to the others. */
const MIN_WIDTH = 256
const GOLDEN_RATIO = (1 + Math.sqrt(5)) / 2

/** @param scatter replaces the probability of each target with that minus 1 */
export function ditheredLogits(record: Recording, scatter: Node): Quantized {
  const [probabilities_NV, targets_N2, replacements_N] = scatter.inputs
  const [N] = replacements_N.shape
  // The noise differs from step to step, but depends only on the batch, so that a step can be repeated exactly.
  const targets = cast(record, targets_N2, 'float32')
  const hash = record.unary(
    'Sin',
    record.one('ReduceSum', [targets, record.int64([0, 1])], [], { keepdims: 0 }),
  )
  const phase = record.binary('Mul', hash, record.scalar(8))
  const levels_NV = dithered(record, probabilities_NV, phase)
  const levels_N = record.reshape(dithered(record, record.reshape(replacements_N, [N, 1]), phase), [N])
  return {
    levels: record.one('ScatterND', [levels_NV, targets_N2, levels_N], levels_NV.shape),
    scales: record.graph.uniform(STEP, { type: 'float32', shape: [N, 1] }),
  }
}

/**
 * In each column, the noise is spread evenly over one level. Its errors then cancel in the sum over tokens, to which the
 * gradient is far more sensitive than to any one of them. So tokens cannot share their noise, but columns can.
 */
function dithered(record: Recording, x: Value, phase: Value): Value {
  const [N, V] = x.shape
  let width = Math.min(V, MIN_WIDTH)
  while (V % width !== 0) width++
  const sequence = (shape: [number, number], stride: number) =>
    record.graph.constant(
      Float32Array.from({ length: shape[0] * shape[1] }, (_, at) => (at * stride) % 1),
      { type: 'float32', shape },
    )
  const ofRows = record.binary('Add', sequence([N, 1], 1 / N), phase)
  const turns = record.binary('Add', ofRows, sequence([1, width], GOLDEN_RATIO))
  const fractions = record.binary('Sub', turns, record.unary('Round', turns))
  const strip = record.binary('Mul', fractions, record.scalar(STEP))
  // Each copy of the strip begins at another of its rows.
  const copies = V / width
  const rowAt = (at: number) => (Math.floor(at / copies) + Math.floor((at % copies) * Math.SQRT2 * N)) % N
  const rows = record.graph.constant(
    Int32Array.from({ length: N * copies }, (_, at) => rowAt(at)),
    { type: 'int32', shape: [N * copies] },
  )
  const noise = record.reshape(record.one('Gather', [strip, rows], [N * copies, width]), x.shape)
  const inputs = [record.binary('Add', x, noise), record.scalar(STEP), record.scalar(ZERO_POINT, 'uint8')]
  return record.one('QuantizeLinear', inputs, x.shape, {}, 'uint8')
}

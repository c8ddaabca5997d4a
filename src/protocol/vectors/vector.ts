// Arithmetic on flat fp32 vectors, in a fixed order so that every machine gets the same bits.
import { squares } from '../../base/assembler.js'
import { compute } from './elementwise.js'
import { inTiles, kernels, staged } from './workspace.js'

/** The bytes of a view, without copying them. */
export const bytesUnder = (view: ArrayBufferView): Uint8Array =>
  new Uint8Array(view.buffer, view.byteOffset, view.byteLength)

/**
 * a - b, elementwise, rounded to fp32. @param difference receives the result; a new array by default, and may
 * be `a`
 */
export function subtract(
  a: Float32Array,
  b: Float32Array,
  difference: Float32Array = new Float32Array(a.length),
): Float32Array {
  if (a.length !== b.length) throw new Error(`cannot subtract ${b.length} elements from ${a.length}`)
  compute('difference = a - b', { a, b }, { difference })
  return difference
}

/** Adds a multiple of `values` to `sum`, in place. */
export const addScaled = (sum: Float32Array, weight: number, values: Float32Array): void =>
  void compute('sum = sum + weight * values', { sum, weight, values }, { sum })

const summing = kernels<{ squares(x: number, count: number): number }>(squares)

/** Adds the squares to `sum` in float64, tile by tile. Squares of finite fp32 values cannot overflow it. */
export function sumOfSquares(values: Float32Array, sum = 0): number {
  let total = sum
  inTiles(values.length, (from, to) => {
    total += summing().squares(staged(values.subarray(from, to), 0).byteOffset, to - from)
  })
  return total
}

/** Euclidean norm. */
export const norm = (values: Float32Array): number => Math.sqrt(sumOfSquares(values))

/** Index of the first element that is NaN or infinite; -1 if all are finite. */
export function firstNonFinite(values: Float32Array): number {
  return Number.isFinite(sumOfSquares(values)) ? -1 : values.findIndex((value) => !Number.isFinite(value))
}

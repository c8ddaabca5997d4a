// Finds out which int8 weights this processor multiplies correctly, and how much faster than float32.

import { sum } from '../../../base/statistics.js'
import { type Int8Range, int8Ranges } from '../../../protocol/inner/packed-row.js'
import { compile, onCpu } from '../onnx/runtime.js'
import { cast } from '../trace/elementwise.js'
import type { Value } from '../trace/graph.js'
import type { Recording } from '../trace/recording.js'
import { ROTATION } from './layout.js'
import { int8Product, type Quantized, quantizeTokens } from './operators.js'
import { graphOf, runOnce } from './run-once.js'
import { withVectorProducts } from './single-token.js'

/** The weights of each range that come closest to saturating. Random ones would mostly hide it. */
const extremes: Readonly<Record<Int8Range, readonly number[]>> = {
  full: [127, 127],
  // Too large for a kernel that adds other pairs than neighbours, or more than two products, in 16 bits.
  reduced: [127, 1, 127, 1, 1, 127, 127, 1],
}

const ones = ({ graph }: Recording, ...shape: number[]): Value => graph.uniform(1, { type: 'float32', shape })

const weightsOf = (record: Recording, levels: Int8Array, size: number): Quantized => ({
  levels: record.graph.constant(levels, { type: 'int8', shape: [size, size] }),
  scales: ones(record, size),
})

/** Multiplies tokens that consist of ones by a square matrix. */
export type Multiply = (tokens: number, weights: Int8Array, size: number) => Promise<Float32Array>

const onThisProcessor: Multiply = async (tokens, weights, size) => {
  const graph = graphOf((record) => ({
    y: int8Product(
      record,
      quantizeTokens(record, ones(record, tokens, size), 1),
      weightsOf(record, weights, size),
    ),
  }))
  return (await runOnce(await withVectorProducts(graph))).y
}

/** The widest range whose products are exact; null if there is none. */
export async function exactRange(multiply = onThisProcessor): Promise<Int8Range | null> {
  const size = 128
  for (const range of int8Ranges) {
    const column = Array.from({ length: size }, (_, k) => extremes[range][k % extremes[range].length])
    const sign = (at: number) => (at % 2 === 0 ? 1 : -1)
    const weights = Int8Array.from(
      { length: size * size },
      (_, at) => sign(at) * column[Math.floor(at / size)],
    )
    const expected = sum(column)
    // There are separate kernels for one token, for whole tiles of tokens, and for the rest.
    const products = [...(await multiply(1, weights, size)), ...(await multiply(37, weights, size))]
    if (products.every((y, at) => Math.abs(y - sign(at) * expected) < 0.5)) return range
  }
  return null
}

/** Short enough that some turns are not interrupted, even on a busy machine. */
const trial = { tokens: 64, size: 768, turns: 20, maxTurns: 200 }

/**
 * How many times as fast a product is in int8, including the quantization of its input.
 *
 * @param threads those of the run, because cores may share the units that make float32 fast on one thread
 * @param expected while the speedup is below this, timing goes on, because a busy machine may have disturbed it
 */
export async function measureSpeedup(threads: number, expected: number): Promise<number> {
  const { float32, int8 } = await productSpeeds(threads, expected)
  return int8 / float32
}

/** Operations per second of both kinds of product. The parameters are those of `measureSpeedup`. */
export async function productSpeeds(
  threads: number,
  expected = 0,
): Promise<Record<'float32' | 'int8', number>> {
  const { size, turns, maxTurns } = trial
  const tokens = trial.tokens * Math.min(threads, 4)
  const shape = [size, size]
  const inFloat32 = graphOf((record) => {
    const halves = record.graph.constant(new Uint16Array(size * size), { type: 'float16', shape })
    const weights = cast(record, halves, 'float32')
    return { y: record.one('MatMul', [ones(record, tokens, size), weights], [tokens, size]) }
  })
  const inInt8 = graphOf((record) => {
    const x = quantizeTokens(record, ones(record, tokens, size), ROTATION.forward)
    return { y: int8Product(record, x, weightsOf(record, new Int8Array(size * size), size)) }
  })
  const programs = [await compile(inFloat32, onCpu(threads)), await compile(inInt8, onCpu(threads))]
  const fastest = programs.map(() => Number.POSITIVE_INFINITY)
  const speedup = () => fastest[0] / fastest[1]
  try {
    for (let turn = 0; turn < (speedup() < expected ? maxTurns : turns); turn++)
      for (const [i, program] of programs.entries()) {
        const start = performance.now()
        await program.run({}, { y: null })
        fastest[i] = Math.min(fastest[i], performance.now() - start)
      }
  } finally {
    for (const program of programs) await program.dispose()
  }
  const [float32, int8] = fastest.map((ms) => (2 * tokens * size ** 2) / (ms / 1000))
  return { float32, int8 }
}

// A reference implementation of Muon in float64, and a measure of how far an engine's steps deviate from it.

import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import type { PlacedTensor } from '../../../src/protocol/vectors/layout.js'
import { norm } from '../../../src/protocol/vectors/vector.js'
import type { Engine } from '../../../src/training/engine/engine.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { llama } from '../../../src/training/model/llama.js'
import { resolveLlama } from '../../../src/training/model/llama-sizes.js'
import type { Model } from '../../../src/training/model/model.js'

/** These options clip every gradient, and have a weight decay that is large enough to detect. */
export const muonOptions = innerSchema.parse({ method: 'muon', clip: 0.5, weightDecay: 0.5 })

/**
 * A Llama with grouped-query attention and an untied output layer, and a GPT whose tensors do not fill SIMD vectors.
 */
export const muonModels: readonly Model[] = [
  llama(resolveLlama({ preset: 'nano', width: 16, hidden: 40, context: 8, ownHead: true }, 31)),
  gpt(resolveModel({ preset: 'nano', width: 15, heads: 3, layers: 1, context: 8 }, 31)),
]

export type Matrix = number[][]

export const transposed = (x: Matrix): Matrix => x[0].map((_, j) => x.map((row) => row[j]))
export const times = (x: Matrix, y: Matrix): Matrix =>
  x.map((row) => y[0].map((_, j) => row.reduce((sum, value, k) => sum + value * y[k][j], 0)))

export function newtonSchulz(matrix: Matrix): Matrix {
  if (matrix.length > matrix[0].length) return transposed(newtonSchulz(transposed(matrix)))
  const size = Math.max(Math.hypot(...matrix.flat()), 1e-7)
  let x = matrix.map((row) => row.map((value) => value / size))
  for (let step = 0; step < 5; step++) {
    const gram = times(x, transposed(x))
    const once = times(gram, x)
    const twice = times(gram, once)
    x = x.map((row, i) => row.map((value, j) => 3.4445 * value - 4.775 * once[i][j] + 2.0315 * twice[i][j]))
  }
  return x
}

/** Returns, for each of Muon's matrices in a tensor, the indices of its values in the flat parameters. */
function matricesIn({ name, shape, offset }: PlacedTensor, { decoder }: Model): Matrix[] {
  if (!name.startsWith('block.') || shape.length !== 2) return []
  const [rows, columns] = shape
  const queries = decoder!.config.heads * decoder!.config.headSize
  let cuts = [0, columns]
  if (name.endsWith('attention.in.weight')) cuts = [0, queries, (queries + columns) / 2, columns]
  if (name.endsWith('mlp.in.weight') && decoder!.kind === 'llama') cuts = [0, columns / 2, columns]
  return cuts
    .slice(1)
    .map((end, part) =>
      Array.from({ length: rows }, (_, i) =>
        Array.from({ length: end - cuts[part] }, (_, j) => offset + i * columns + cuts[part] + j),
      ),
    )
}

/** The parameters after the t-th update. The moments are updated in place. */
function updated(
  model: Model,
  theta: Float32Array,
  gradient: Float32Array,
  { m, v }: Record<'m' | 'v', Float64Array>,
  rate: number,
  t: number,
): Float64Array {
  const { beta1, beta2, epsilon, clip, weightDecay } = muonOptions
  const scale = Math.min(1, clip / norm(gradient))
  const g = Float64Array.from(gradient, (value) => value * scale)
  const move = g.map((value, i) => {
    m[i] = beta1 * m[i] + (1 - beta1) * value
    v[i] = beta2 * v[i] + (1 - beta2) * value ** 2
    return m[i] / (1 - beta1 ** t) / (Math.sqrt(v[i] / (1 - beta2 ** t)) + epsilon)
  })
  for (const places of model.layout.tensors.flatMap((tensor) => matricesIn(tensor, model))) {
    const x = newtonSchulz(places.map((row) => row.map((i) => beta1 * m[i] + (1 - beta1) * g[i]))).flat()
    const size = 0.2 * Math.sqrt(Math.max(places.length, places[0].length))
    for (const [k, i] of places.flat().entries()) move[i] = size * x[k]
  }
  return move.map((by, i) => theta[i] * (i < model.layout.decayed ? 1 - rate * weightDecay : 1) - rate * by)
}

/**
 * Returns the largest error of any tensor in three steps, relative to the size of its update. The engine must use
 * `muonOptions`. Biases are excluded: key biases have no effect on the loss, so AdamW amplifies rounding errors there.
 */
export async function distanceFromMuon(engine: Engine, model: Model): Promise<number> {
  const { layout, rowLength, vocabulary } = model
  const moments = { m: new Float64Array(layout.size), v: new Float64Array(layout.size) }
  const session = engine.train(model.initial(3), freshInner(layout.size))
  const distances: number[] = []
  try {
    for (const t of [1, 2, 3]) {
      const tokens = Int32Array.from({ length: 3 * rowLength }, (_, i) => (i * i * t + (i >> 1)) % vocabulary)
      const before = (await session.read()).theta.slice()
      const expected = updated(model, before, (await session.gradient(tokens)).gradient, moments, 0.01 * t, t)
      await session.step(tokens, 0.01 * t)
      const { theta } = await session.read()
      for (const { offset, size } of layout.tensors.filter(({ name }) => !name.endsWith('.bias'))) {
        const from = (other: Float32Array) =>
          Math.hypot(...expected.subarray(offset, offset + size).map((value, i) => value - other[offset + i]))
        distances.push(from(theta) / from(before))
      }
    }
  } finally {
    session.dispose()
  }
  return Math.max(...distances)
}

// Muon for adapters in float64, with the whole covariance matrix and exact inverses, to compare an engine's steps with.
import assert from 'node:assert/strict'
import { mean, sum } from '../../../src/base/statistics.js'
import { type PlacedTensor, viewOf } from '../../../src/protocol/vectors/layout.js'
import type { MakeEngine } from '../../../src/training/engine/checks/self-check.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import type { DecoderModel } from '../../../src/training/model/model.js'
import { stateOf } from '../../training/engine/sessions.js'
import { withAdapters } from '../../training/model/with-adapters.js'
import { type Matrix, muonOptions, newtonSchulz, times, transposed } from './muon-oracle.js'

const scaled = (x: Matrix, by: number): Matrix => x.map((row) => row.map((value) => value * by))
const plus = (x: Matrix, y: Matrix, by = 1): Matrix =>
  x.map((row, i) => row.map((value, j) => value + by * y[i][j]))
const diagonal = (values: number[]): Matrix =>
  values.map((value, i) => values.map((_, j) => (i === j ? value : 0)))
const sizeOf = (x: Matrix): number => Math.sqrt(sum(x.flat().map((value) => value ** 2)))
export const covarianceOf = (x: Matrix): Matrix => times(transposed(x), x)

/** Gauss-Jordan elimination, which needs no pivoting for a positive definite matrix. */
function inverse(x: Matrix): Matrix {
  let rows = diagonal(x.map(() => 1)).map((unit, i) => [...x[i], ...unit])
  for (const k of x.keys()) {
    const pivot = rows[k].map((value) => value / rows[k][k])
    rows = rows.map((row, i) => (i === k ? pivot : row.map((value, j) => value - row[k] * pivot[j])))
  }
  return rows.map((row) => row.slice(x.length))
}

/** The momentum times the inverse of the damped covariance, and the covariance of the next sketch. */
export function whitening(momentum: Matrix, sketch: Matrix): Record<'white' | 'covariance', Matrix> {
  const [n, s] = [scaled(momentum, 1 / Math.max(1e-7, sizeOf(momentum))), scaled(sketch, Math.sqrt(0.95))]
  const variances = covarianceOf([...s, ...n]).map((row, i) => row[i])
  const damping = variances.map((one) => 0.005 * variances.length * (one + 0.1 * mean(variances) + 1e-12))
  const white = times(n, inverse(plus(covarianceOf(s), diagonal(damping))))
  const identity = diagonal(n.map(() => 1))
  const basis = [...identity, ...plus(times(white, transposed(s)), identity, 0.1)]
  const projection = times(times(basis, inverse(covarianceOf(basis))), transposed(basis))
  return { white, covariance: covarianceOf(times(projection, [...s, ...n])) }
}

export function assertClose(actual: Matrix, expected: Matrix, what: string, tolerance = 3e-4): void {
  const error = sizeOf(plus(actual, expected, -1))
  assert.ok(
    error <= tolerance * sizeOf(expected),
    `${what} is ${error} away from one of size ${sizeOf(expected)}`,
  )
}

function matrixOf(flat: Float32Array, tensor: PlacedTensor): Matrix {
  const [rows, columns] = tensor.shape
  return Array.from({ length: rows }, (_, i) => [
    ...viewOf(flat, tensor).subarray(i * columns, (i + 1) * columns),
  ])
}

/** Checks four steps with the settings of a split batch. In the first, B is zero, so A has no gradient. */
export async function assertWhitens(
  make: MakeEngine,
  whole: DecoderModel,
  rank: number,
  microBatch?: number,
): Promise<void> {
  const { model } = await withAdapters(whole, { rank })
  const [rate, settings] = [0.02, { beta1: 0.4, beta2: 0.9, weightDecay: 2 }]
  const engine = await make(model, { ...muonOptions, split: true }, microBatch)
  const session = engine.train(model.initial(3), freshInner(model.layout.size))
  try {
    for (const t of [1, 2, 3, 4]) {
      const tokens = Int32Array.from(
        { length: 2 * model.rowLength },
        (_, i) => (i * i * t + (i >> 1)) % model.vocabulary,
      )
      const before = await stateOf(session)
      const { gradient, norm } = await session.gradient(tokens)
      const fresh = gradient.map((g) => (1 - settings.beta1) * g * Math.min(1, muonOptions.clip / norm))
      await session.step(tokens, rate, settings)
      const after = await stateOf(session)
      for (const tensor of model.layout.tensors) {
        const of = (flat: Float32Array) => matrixOf(flat, tensor)
        const what = `of ${tensor.name} in step ${t}`
        const m = plus(of(fresh), of(before.inner.m), settings.beta1)
        const ahead = plus(of(fresh), m, settings.beta1)
        const whitened = tensor.name.includes('lora_A') ? whitening(ahead, of(before.inner.v)) : null
        const size = (whitened ? 1 : 0.2) * Math.sqrt(Math.max(...tensor.shape))
        const direction = plus(
          scaled(of(before.theta), settings.weightDecay),
          newtonSchulz(whitened?.white ?? ahead),
          size,
        )
        assertClose(of(after.inner.m), m, `the momentum ${what}`)
        assertClose(
          plus(of(before.theta), of(after.theta), -1),
          scaled(direction, rate),
          `the update ${what}`,
        )
        if (whitened) assertClose(covarianceOf(of(after.inner.v)), whitened.covariance, `the sketch ${what}`)
      }
    }
  } finally {
    session.dispose()
  }
}

// Inputs and comparisons for tests of training sessions.

import { randomStream } from '../../../src/base/random-stream.js'
import type { Vector } from '../../../src/base/vectors.js'
import { inMemory } from '../../../src/lab/simulator/task.js'
import type { InnerState } from '../../../src/protocol/ports/trainer.js'
import type { TrainingSession } from '../../../src/training/engine/engine.js'
import type { ModelConfig } from '../../../src/training/model/config.js'
import { layoutOf } from '../../../src/training/model/parameters.js'

/** Flat rows of T + 1 random tokens, in which low ones are more frequent. They depend only on the step. */
export function batchOf({ context, vocabulary }: ModelConfig, rows: number, step: number): Int32Array {
  const uniform = randomStream(11, step)
  return Int32Array.from({ length: rows * (context + 1) }, () => Math.floor(uniform() ** 3 * vocabulary))
}

/** AdamW's state before the first update. */
export function freshState(config: ModelConfig): InnerState {
  const { size } = layoutOf(config)
  return { m: new Float32Array(size), v: new Float32Array(size), updates: 0 }
}

/** A copy of a session's state, which its next step does not change. */
export async function stateOf(session: TrainingSession) {
  const { theta, inner } = await session.read()
  return { theta: theta.slice(), inner: copyOf(inner) }
}

export const copyOf = ({ m, v, updates }: InnerState<Vector>): InnerState => ({
  m: inMemory(m).slice(),
  v: inMemory(v).slice(),
  updates,
})

/** Parameters and state as text, for bitwise comparison. */
export function bitsOf({ theta, inner }: { theta: Float32Array; inner: InnerState }): string {
  const base64 = ({ buffer, byteOffset, byteLength }: Float32Array) =>
    Buffer.from(buffer, byteOffset, byteLength).toString('base64')
  return [theta, inner.m, inner.v].map(base64).join(' ') + ` ${inner.updates}`
}

// Records a TensorFlow.js program as a graph: `trace(inputs, program)` runs it once, on symbols.

import { tf } from '../../model/tensorflow.js'
import { int8Kernels } from '../int8/operators.js'
import { arrays } from './arrays.js'
import { elementTypeOf, TRACE_BACKEND, TracingBackend } from './backend.js'
import { registerComposed } from './composed/composed.js'
import { convolutions } from './convolutions.js'
import { elementwise } from './elementwise.js'
import { cpuKernels, fused } from './fused.js'
import { type Graph, TraceError } from './graph.js'
import { refuseOthers, register } from './kernel.js'
import { products } from './products.js'
import { boundaries, resolveBoundaries } from './recompute.js'
import { Recording } from './recording.js'
import { storedTensors } from './stored.js'

/** Shape and type of an input. */
export interface TensorSpec {
  readonly shape: readonly number[]
  readonly dtype: 'float32' | 'int32'
}

/** Tensors by name. */
export type Tensors = Readonly<Record<string, tf.Tensor>>

/**
 * Shapes are fixed, and plain numbers that the program computes become constants of the graph.
 * @param inputs the graph's inputs, by name
 * @param program computes the outputs from the inputs. It may
 *   compute gradients, but must not read the values of tensors
 * @param recomputes whether gradients compute the inside of each block again
 * @returns the graph, with outputs named as in the program's result
 * @throws TraceError for unsupported operations, data-dependent
 *   control flow, and random numbers without a seed
 */
export async function trace(
  inputs: Readonly<Record<string, TensorSpec>>,
  program: (tensors: Tensors) => Tensors,
  recomputes = false,
): Promise<Graph> {
  const backend = tracingBackend()
  // Undefined if no backend has been chosen yet.
  const previous: string | undefined = tf.getBackend()
  // This takes effect immediately, and nothing is awaited until
  // it is undone, so traces cannot interfere with each other.
  const chosen = tf.setBackend(TRACE_BACKEND)
  backend.begin()
  tf.engine().startScope()
  const { random } = Math
  Math.random = refuseUnseededRandom
  try {
    const named = Object.entries(inputs).map(([name, { shape, dtype }]) => {
      const value = backend.graph.input(name, { type: elementTypeOf(dtype), shape })
      return { name, value, tensor: tf.engine().makeTensorFromTensorInfo(backend.tensorOf(value)) }
    })
    const results = program(Object.fromEntries(named.map(({ name, tensor }) => [name, tensor])))
    const recording = new Recording(backend.graph)
    const outputs = Object.entries(results).map(([name, tensor]) => {
      return { name, value: recording.full(backend.recorded(tensor)) }
    })
    refuseSharedNames(inputs, results)
    return resolveBoundaries(backend.graph.finish(named, outputs), recomputes)
  } finally {
    Math.random = random
    tf.engine().endScope()
    if (previous !== undefined) await tf.setBackend(previous)
    await chosen
  }
}

/** Replaces Math.random, which TensorFlow.js calls for every random tensor without a seed. */
function refuseUnseededRandom(): never {
  throw new TraceError(
    'random numbers would be drawn once, while the program is recorded, and be the same in every run: ' +
      'set a seed if that is intended, or pass them as an input',
  )
}

let tracing: TracingBackend | null = null

function tracingBackend(): TracingBackend {
  if (tracing !== null) return tracing
  const backend = new TracingBackend()
  tf.registerBackend(TRACE_BACKEND, () => backend, 0)
  register({
    ...elementwise,
    ...arrays,
    ...products,
    ...convolutions,
    ...fused,
    ...cpuKernels,
    ...storedTensors,
    ...int8Kernels,
    ...boundaries,
  })
  registerComposed(TRACE_BACKEND)
  refuseOthers()
  tracing = backend
  return backend
}

function refuseSharedNames(inputs: object, outputs: object): void {
  const shared = Object.keys(outputs).filter((name) => name in inputs)
  if (shared.length > 0) throw new TraceError(`inputs and outputs share the names ${shared.join(', ')}`)
}

// Registers the kernels of the tracing backend. Each records graph operators.
import { shipped } from '../../../base/shipped-files.js'
import { tf } from '../../model/tensorflow.js'
import { TRACE_BACKEND, type TracingBackend } from './backend.js'
import { TraceError, type Value } from './graph.js'
import { Recording } from './recording.js'

/** Inputs by name, or by position for kernels with a list of inputs. */
export type Inputs = Readonly<Record<string, Value>>
/** Each kernel declares the type of its own attributes. */
export type KernelRecorder = (record: Recording, inputs: Inputs, attrs: never) => Value | readonly Value[]

/** Registers kernels of the tracing backend. */
export function register(kernels: Readonly<Record<string, KernelRecorder>>): void {
  for (const [kernelName, recordKernel] of Object.entries(kernels)) {
    if (tf.getKernel(kernelName, TRACE_BACKEND) != null) continue
    const kernelFunc: tf.KernelFunc = ({ inputs, backend, attrs }) => {
      const tracing = backend as TracingBackend
      // Optional inputs may be given as undefined.
      const given = Object.entries(inputs).filter(([, tensor]) => tensor != null)
      const values = given.map(([name, tensor]) => [name, tracing.recorded(tensor as tf.TensorInfo)])
      const recording = new Recording(tracing.graph)
      const result = recordKernel(recording, Object.fromEntries(values), (attrs ?? {}) as never)
      return Array.isArray(result)
        ? result.map((value) => tracing.tensorOf(value))
        : tracing.tensorOf(result as Value)
    }
    tf.registerKernel({ kernelName, backendName: TRACE_BACKEND, kernelFunc })
  }
}

/**
 * Makes all other TensorFlow.js kernels throw. Their names
 * are exported as constants whose value equals their name.
 */
export function refuseOthers(): void {
  for (const [kernelName] of Object.entries(tf).filter(([name, value]) => name === value)) {
    if (tf.getKernel(kernelName, TRACE_BACKEND) != null) continue
    const kernelFunc = () => {
      const remedy = `${shipped('docs/reference/operations.md')} lists those that can`
      throw new TraceError(`the operation ${kernelName} cannot be compiled: ${remedy}`)
    }
    tf.registerKernel({ kernelName, backendName: TRACE_BACKEND, kernelFunc })
  }
}

/** Axes as non-negative numbers. */
export function axesOf(axis: number | number[], x: Value): number[] {
  return tf.util.parseAxisParam(axis, [...x.shape])
}

export function refuse(kernel: string, why: string): never {
  throw new TraceError(`${kernel} cannot be compiled: ${why}`)
}

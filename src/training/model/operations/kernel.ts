// Kernels that some backends have in addition to those of TensorFlow.js: one pass where others need several.
import { tf } from '../tensorflow.js'

export const hasKernel = (name: string): boolean => tf.getKernel(name, tf.getBackend()) != null

/** The kernel's outputs on the current backend, or null if it has no such kernel. */
export function runKernel(
  name: string,
  inputs: Readonly<Record<string, tf.Tensor>>,
  attributes: tf.NamedAttrMap = {},
): tf.Tensor[] | null {
  if (!hasKernel(name)) return null
  const outputs: tf.Tensor | tf.Tensor[] = tf.engine().runKernel(name, inputs, attributes)
  return Array.isArray(outputs) ? outputs : [outputs]
}

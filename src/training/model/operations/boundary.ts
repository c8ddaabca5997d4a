// Marks the residual stream between two blocks. An engine that is short of memory keeps only these tensors for the
// gradient, and computes those in between again (arXiv 1604.06174).
import type { tf } from '../tensorflow.js'
import { withGradient } from './custom-gradient.js'
import { hasKernel, runKernel } from './kernel.js'

export function boundary(x: tf.Tensor2D): tf.Tensor2D {
  if (!hasKernel('Boundary')) return x
  const marked = (y: tf.Tensor2D, isBackward: boolean) =>
    runKernel('Boundary', { x: y }, { isBackward })?.[0] as tf.Tensor2D
  return withGradient(
    [x],
    () => ({ value: marked(x, false), saved: [] }),
    (dy) => [marked(dy, true)],
  )
}

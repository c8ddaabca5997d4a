// All composed kernels, for the tracing backend and for eager backends that lack them.
import { tf } from '../../../model/tensorflow.js'
import { composedArrays } from './arrays.js'
import type { Composed } from './composition.js'
import { composedElementwise } from './elementwise.js'
import { composedProducts } from './products.js'

export const composed: Readonly<Record<string, Composed>> = {
  ...composedElementwise,
  ...composedArrays,
  ...composedProducts,
}

/**
 * Registers the kernels that a backend lacks. Each has a gradient
 * as a whole, so the operations inside are not differentiated.
 * @param wrong the backend's own kernels to replace
 */
export function registerComposed(backendName: string, wrong: readonly string[] = []): void {
  for (const [kernelName, compose] of Object.entries(composed)) {
    if (tf.getKernel(kernelName, backendName) != null) {
      if (!wrong.includes(kernelName)) continue
      tf.unregisterKernel(kernelName, backendName)
    }
    const kernelFunc: tf.KernelFunc = ({ inputs, attrs }) =>
      tf.tidy(() => compose(inputs as Record<string, tf.Tensor>, (attrs ?? {}) as never))
    tf.registerKernel({ kernelName, backendName, kernelFunc })
  }
}

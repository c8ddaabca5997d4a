// The arithmetic of steps ahead in WebAssembly SIMD, for runs that split batches, whose rounds are short, and for peers
// whose GPU waits for it. It gives the same bits as plain loops, in a third of the time.

import { sliceValues } from '../base/slices.js'
import { compileFlatKernels, flatKernels, LANES } from '../training/engine/onnx/flat-kernels.js'
import type { SliceArithmetic } from './runtime/overlap.js'

const PAGE_BYTES = 2 ** 16
const SLICE_BYTES = sliceValues * Float32Array.BYTES_PER_ELEMENT

export function simdArithmetic(): SliceArithmetic {
  const pages = (2 * SLICE_BYTES) / PAGE_BYTES
  const memory = new WebAssembly.Memory({ initial: pages, maximum: pages })
  const values = new Float32Array(memory.buffer)
  const kernels = compileFlatKernels().then((compiled) => flatKernels(compiled, memory))
  const add = async (x: Float32Array, sign: 1 | -1, y: Float32Array, into: Float32Array) => {
    const { mix } = await kernels
    values.set(x)
    values.set(y, sliceValues)
    mix(0, SLICE_BYTES, LANES * Math.ceil(x.length / LANES), 1, sign)
    into.set(values.subarray(0, x.length))
  }
  return {
    subtract: (x, y, into) => add(x, -1, y, into),
    advance: async (gradient, position, moved) => {
      await add(position, -1, gradient, position)
      await add(moved, 1, gradient, moved)
    },
  }
}

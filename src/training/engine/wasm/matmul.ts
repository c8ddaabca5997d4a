// Matrix products on the wasm backend, all with XNNPACK. The stock kernel uses XNNPACK only for a single pair
// of untransposed matrices. For everything else it uses a scalar loop, which is about ten times slower.
import type { BackendWasm } from '@tensorflow/tfjs-backend-wasm'
import { memoized } from '../../../base/memoized.js'
import { tf } from '../../model/tensorflow.js'
import { floatsOf, type Inputs, moduleOf, type WasmModule } from './heap.js'

const BYTES_PER_FLOAT = 4

/** Ids that the backend's counter never reaches, so that views do not collide with its own tensors. */
const A_VIEW = 0x7ffffff0
const B_VIEW = A_VIEW + 1
const OUT_VIEW = A_VIEW + 2

const nativeProductOf = memoized((module: WasmModule) => {
  const types = ['number', 'array', 'number', 'number', 'array', 'number', 'number', 'number', 'number']
  return module.cwrap('BatchMatMul', null, types)
})

/** Returns null for broadcast batches, which are left to the stock kernel. */
export function matMul(
  backend: BackendWasm,
  { a, b }: Inputs,
  { transposeA, transposeB }: tf.BatchMatMulAttrs,
) {
  if (!tf.util.arraysEqual(a.shape.slice(0, -2), b.shape.slice(0, -2))) return null
  const native = nativeProductOf(moduleOf(backend))
  const left = transposeA ? transposed(backend, a) : a
  const right = transposeB ? transposed(backend, b) : b
  const batches = left.shape.slice(0, -2)
  const [M, K] = left.shape.slice(-2)
  const N = right.shape[right.shape.length - 1]

  const out = backend.makeOutput([...batches, M, N], 'float32')
  const { tfjs: table } = moduleOf(backend)
  const [aOffset, bOffset, outOffset] = [left, right, out].map((x) => backend.getMemoryOffset(x.dataId))
  const aShape = shapeBytes([1, M, K])
  const bShape = shapeBytes([1, K, N])
  for (let i = 0; i < tf.util.sizeFromShape(batches); i++) {
    table.registerTensor(A_VIEW, M * K, aOffset + i * M * K * BYTES_PER_FLOAT)
    table.registerTensor(B_VIEW, K * N, bOffset + i * K * N * BYTES_PER_FLOAT)
    table.registerTensor(OUT_VIEW, M * N, outOffset + i * M * N * BYTES_PER_FLOAT)
    native(A_VIEW, aShape, 3, B_VIEW, bShape, 3, false, false, OUT_VIEW)
    // Frees the views, and also the packed copy of b that XNNPACK keeps under its id.
    table.disposeData(A_VIEW)
    table.disposeData(B_VIEW)
    table.disposeData(OUT_VIEW)
  }
  if (left !== a) backend.disposeData(left.dataId)
  if (right !== b) backend.disposeData(right.dataId)
  return out
}

/** Rows and columns of a block. One source block and one target block fit in the L1 cache together. */
const BLOCK = 32

/**
 * Copies `x` with its last two axes swapped. Working in
 * blocks makes this 3 times as fast as the stock Transpose.
 */
function transposed(backend: BackendWasm, x: tf.TensorInfo): tf.TensorInfo {
  const batches = x.shape.slice(0, -2)
  const [rows, columns] = x.shape.slice(-2)
  const out = backend.makeOutput([...batches, columns, rows], 'float32')
  const source = floatsOf(backend, x)
  const target = floatsOf(backend, out)
  for (let start = 0; start < source.length; start += rows * columns) {
    for (let top = 0; top < rows; top += BLOCK) {
      const bottom = Math.min(top + BLOCK, rows)
      for (let left = 0; left < columns; left += BLOCK) {
        const right = Math.min(left + BLOCK, columns)
        for (let j = left; j < right; j++) {
          for (let i = top; i < bottom; i++) target[start + j * rows + i] = source[start + i * columns + j]
        }
      }
    }
  }
  return out
}

function shapeBytes(shape: number[]): Uint8Array {
  return new Uint8Array(new Int32Array(shape).buffer)
}

// Replaces kernels of the wasm backend that would slow down training. Each replacement uses the stock kernel
// for cases that it does not cover, and is tested against the cpu backend.
import type { BackendWasm } from '@tensorflow/tfjs-backend-wasm'
import { tf } from '../../model/tensorflow.js'
import { floatsOf, type Inputs } from './heap.js'
import { matMul } from './matmul.js'

let replaced = false

/** Call this before the wasm backend is first used. */
export function replaceSlowWasmKernels(): void {
  if (replaced) return
  replaced = true
  replace('BatchMatMul', matMul)
  replace('Slice', slice)
  replace('Select', select)
  replace('Sum', sum)
  replace('Tile', tile)
  replace('GatherV2', gather)
}

/** @param own returns null for cases that it does not cover */
function replace(
  name: string,
  own: (wasm: BackendWasm, inputs: Inputs, attrs: never) => tf.TensorInfo | null,
): void {
  const stock = tf.getKernel(name, 'wasm')
  const kernelFunc: tf.KernelFunc = (call) =>
    own(call.backend as BackendWasm, call.inputs as Inputs, call.attrs as never) ?? stock.kernelFunc(call)
  tf.unregisterKernel(name, 'wasm')
  tf.registerKernel({ ...stock, kernelFunc })
}

/** Copies contiguous slices at once. The stock kernel first copies the whole input out of the heap. */
function slice(wasm: BackendWasm, { x }: Inputs, attrs: tf.SliceAttrs) {
  const [begin, size] = tf.slice_util.parseSliceParams(x as tf.Tensor, attrs.begin, attrs.size)
  if (x.dtype !== 'float32' || !tf.slice_util.isSliceContinous(x.shape, begin, size)) return null
  const out = wasm.makeOutput(size, 'float32')
  const first = tf.slice_util.computeFlatOffset(begin, tf.util.computeStrides(x.shape))
  const values = floatsOf(wasm, x)
  floatsOf(wasm, out).set(values.subarray(first, first + tf.util.sizeFromShape(size)))
  return out
}

/** Selects in one pass. The stock kernel takes 40 ns per element. */
function select(wasm: BackendWasm, { condition, t, e }: Inputs) {
  if (t.dtype !== 'float32' || !tf.util.arraysEqual(condition.shape, t.shape)) return null
  const out = wasm.makeOutput(t.shape, 'float32')
  const chosen = wasm.typedArrayFromHeap(condition)
  const [yes, no, target] = [floatsOf(wasm, t), floatsOf(wasm, e), floatsOf(wasm, out)]
  for (let i = 0; i < target.length; i++) target[i] = chosen[i] ? yes[i] : no[i]
  return out
}

/** Sums over leading axes by adding rows in memory order. The stock kernel transposes first. */
function sum(wasm: BackendWasm, { x }: Inputs, { axis, keepDims }: tf.SumAttrs) {
  const axes = tf.util.parseAxisParam(axis, x.shape)
  const leading = axes.length < x.shape.length && axes.every((value, i) => value === i)
  if (x.dtype !== 'float32' || axes.length === 0 || !leading) return null
  const kept = x.shape.slice(axes.length)
  const out = wasm.makeOutput(keepDims ? [...axes.map(() => 1), ...kept] : kept, 'float32')
  addRows(floatsOf(wasm, x), floatsOf(wasm, out).fill(0))
  return out
}

/**
 * Adds the rows of `source`, each as long as `target`, to
 * `target`. Adding four rows at a time halves the time.
 */
function addRows(source: Float32Array, target: Float32Array): void {
  const columns = target.length
  const [second, third, fourth] = [columns, 2 * columns, 3 * columns]
  let row = 0
  for (; row + fourth < source.length; row += 4 * columns) {
    for (let j = 0; j < columns; j++) {
      const at = row + j
      target[j] += source[at] + source[at + second] + source[at + third] + source[at + fourth]
    }
  }
  for (; row < source.length; row += columns) {
    for (let j = 0; j < columns; j++) target[j] += source[row + j]
  }
}

/**
 * Repeats a single value by filling. The stock kernel
 * computes indices for each element, which takes 100 ns each.
 */
function tile(wasm: BackendWasm, { x }: Inputs, { reps }: tf.TileAttrs) {
  if (tf.util.sizeFromShape(x.shape) !== 1) return null
  const out = wasm.makeOutput([...reps], x.dtype)
  wasm.typedArrayFromHeap(out).fill(wasm.typedArrayFromHeap(x)[0])
  return out
}

/** Copies whole rows of a matrix. The stock kernel copies value by value. */
function gather(wasm: BackendWasm, { x, indices }: Inputs, { axis, batchDims }: tf.GatherV2Attrs) {
  const rows = x.shape.length === 2 && indices.shape.length === 1 && axis === 0 && batchDims === 0
  if (x.dtype !== 'float32' || indices.dtype !== 'int32' || !rows) return null
  const [height, width] = x.shape
  const out = wasm.makeOutput([indices.shape[0], width], 'float32')
  const [source, target] = [floatsOf(wasm, x), floatsOf(wasm, out)]
  for (const [n, index] of wasm.typedArrayFromHeap(indices).entries()) {
    tf.util.assert(index >= 0 && index < height, () => `gather: row ${index} of ${height}`)
    target.set(source.subarray(index * width, (index + 1) * width), n * width)
  }
  return out
}

/** Whether the module uses SIMD. Without it, a step takes several times as long. */
export async function wasmHasSimd(): Promise<boolean> {
  return Boolean(await tf.env().getAsync('WASM_HAS_SIMD_SUPPORT'))
}

// Gradients of the kernels that our models use. tfjs-core has none registered; they come with the union
// package, which also contains every backend, layer and data loader.
import { tf } from '../model/tensorflow.js'
import { arrayGradients } from './gradients/arrays.js'
import { convolutionGradients } from './gradients/convolutions.js'
import { elementwiseGradients } from './gradients/elementwise.js'
import { alias, all, binary, type Gradient, spread, transposedBack } from './gradients/gradient.js'
import { productGradients } from './gradients/products.js'

const gradients: Readonly<Record<string, Gradient>> = {
  Add: binary(
    (dy) => dy,
    (dy) => dy,
  ),
  Sub: binary(
    (dy) => dy,
    (dy) => tf.neg(dy),
  ),
  Multiply: binary(
    (dy, _a, b) => tf.mul(dy, b),
    (dy, a) => tf.mul(dy, a),
  ),
  BatchMatMul: {
    inputsToSave: ['a', 'b'],
    of: (dy, [a, b], { transposeA, transposeB }: tf.BatchMatMulAttrs) => ({
      a: () => (transposeA ? tf.matMul(b, dy, transposeB, true) : tf.matMul(dy, b, false, !transposeB)),
      b: () => (transposeB ? tf.matMul(dy, a, true, transposeA) : tf.matMul(a, dy, !transposeA, false)),
    }),
  },
  Sum: {
    inputsToSave: ['x'],
    of: (dy, [x], { axis }: tf.SumAttrs) => ({ x: () => spread(dy, x, axis) }),
  },
  Mean: {
    inputsToSave: ['x'],
    of: (dy, [x], { axis }: tf.MeanAttrs) => ({ x: () => tf.div(spread(dy, x, axis), x.size / dy.size) }),
  },
  Softmax: {
    outputsToSave: [true],
    of: (dy, [y], { dim }: tf.SoftmaxAttrs) => {
      const dyY = tf.mul(dy, y)
      const along = tf.sum(dyY, dim, true)
      return { logits: () => tf.sub(dyY, tf.mul(along, y)) }
    },
  },
  Square: { inputsToSave: ['x'], of: (dy, [x]) => ({ x: () => tf.mul(dy, tf.mul(x, 2)) }) },
  Rsqrt: {
    outputsToSave: [true],
    of: (dy, [y]) => ({ x: () => tf.mul(dy, tf.mul(tf.mul(tf.square(y), y), -0.5)) }),
  },
  Exp: { outputsToSave: [true], of: (dy, [y]) => ({ x: () => tf.mul(dy, y) }) },
  Log: { inputsToSave: ['x'], of: (dy, [x]) => ({ x: () => tf.div(dy, x) }) },
  Sigmoid: {
    outputsToSave: [true],
    of: (dy, [y]) => ({ x: () => tf.mul(dy, tf.mul(y, tf.sub(1, y))) }),
  },
  Relu: {
    outputsToSave: [true],
    of: (dy, [y]) => ({ x: () => tf.mul(dy, tf.cast(tf.greater(y, 0), 'float32')) }),
  },
  Identity: { of: (dy) => ({ x: () => alias(dy, dy.shape) }) },
  Reshape: { inputsToSave: ['x'], of: (dy, [x]) => ({ x: () => tf.reshape(dy, x.shape) }) },
  Transpose: { of: (dy, _saved, { perm }: tf.TransposeAttrs) => ({ x: () => transposedBack(dy, perm) }) },
  Concat: {
    saveAllInputs: true,
    of: (dy, inputs, { axis }: tf.ConcatAttrs) => {
      const along = tf.util.parseAxisParam(axis, inputs[0].shape)[0]
      const sizes = inputs.map(({ shape }) => shape[along])
      const parts = tf.split(dy, sizes, along)
      return all(parts.length, (at) => parts[at])
    },
  },
  SplitV: { of: (dys, _saved, { axis }: tf.SplitVAttrs) => ({ x: () => tf.concat([dys].flat(), axis) }) },
  Slice: {
    inputsToSave: ['x'],
    of: (dy, [x], { begin, size }: tf.SliceAttrs) => {
      const [start, extent] = tf.slice_util.parseSliceParams(x, begin, size)
      const paddings = start.map((before, i): [number, number] => [before, x.shape[i] - before - extent[i]])
      return { x: () => tf.pad(dy, paddings) }
    },
  },
}

/** Gradients that our own models do not need, but custom models may. */
const otherGradients: Readonly<Record<string, Gradient>> = {
  ...elementwiseGradients,
  ...arrayGradients,
  ...productGradients,
  ...convolutionGradients,
}

const known = { ...otherGradients, ...gradients }
const names = Object.keys(known)

/** Registers missing gradients, and leaves those that are already registered. */
export function registerGradients(): void {
  for (const name of names) if (tf.getGradient(name) == null) register(name)
}

/** Replaces gradients registered by others with ours. */
export function restoreGradients(): void {
  for (const name of names) {
    if (tf.getGradient(name) != null) tf.unregisterGradient(name)
    register(name)
  }
}

function register(kernelName: string): void {
  const { of, ...saving } = known[kernelName]
  const gradFunc: tf.GradFunc = (dy, saved, attrs) => of(dy as tf.Tensor, saved, attrs as never)
  tf.registerGradient({ kernelName, ...saving, gradFunc })
}

// Gradients of elementwise kernels that our own models do not need, but custom models may.
import { tf } from '../../model/tensorflow.js'
import { alias, all, binary, type Gradient, none, unbroadcast, where } from './gradient.js'

const { SELU_SCALE, SELU_SCALEALPHA } = tf.backend_util

/** Gradient for one input, from the derivative as a function of the input. */
const fromInput = (slope: (x: tf.Tensor) => tf.Tensor): Gradient => ({
  inputsToSave: ['x'],
  of: (dy, [x]) => ({ x: () => tf.mul(dy, slope(x)) }),
})

/** Gradient for one input, from the derivative as a function of the output. */
const fromOutput = (slope: (y: tf.Tensor) => tf.Tensor): Gradient => ({
  outputsToSave: [true],
  of: (dy, [y]) => ({ x: () => tf.mul(dy, slope(y)) }),
})

/** Passes the gradient through where x is between two bounds. */
const within = (low: number, high: number, x: tf.Tensor, dy: tf.Tensor): tf.Tensor =>
  where(tf.logicalAnd(tf.greaterEqual(x, low), tf.lessEqual(x, high)), dy)

/** Gradient of the maximum or minimum of two inputs. If they are equal, both get it, as in TensorFlow.js. */
const extreme = (isA: typeof tf.greaterEqual, isB: typeof tf.greaterEqual): Gradient =>
  binary(
    (dy, a, b) => where(isA(a, b), dy),
    (dy, a, b) => where(isB(a, b), dy),
  )

/** Step functions and comparisons have a derivative of 0 for all their inputs. */
function flat(inputs: string[], ...kernels: string[]): Record<string, Gradient> {
  const of: Gradient['of'] = (_, saved) => Object.fromEntries(saved.map((x, i) => [inputs[i], () => none(x)]))
  return Object.fromEntries(kernels.map((kernel) => [kernel, { inputsToSave: inputs, of }]))
}

export const elementwiseGradients: Readonly<Record<string, Gradient>> = {
  Neg: { of: (dy) => ({ x: () => tf.neg(dy) }) },
  Abs: fromInput(tf.sign),
  Sqrt: { outputsToSave: [true], of: (dy, [y]) => ({ x: () => tf.div(dy, tf.mul(y, 2)) }) },
  Reciprocal: fromOutput((y) => tf.neg(tf.square(y))),
  Erf: fromInput((x) => tf.mul(2 / Math.sqrt(Math.PI), tf.exp(tf.neg(tf.square(x))))),
  Expm1: fromOutput((y) => tf.add(y, 1)),
  Log1p: fromInput((x) => tf.reciprocal(tf.add(x, 1))),

  Sin: fromInput(tf.cos),
  Cos: fromInput((x) => tf.neg(tf.sin(x))),
  Tan: fromOutput((y) => tf.add(tf.square(y), 1)),
  Asin: fromInput((x) => tf.rsqrt(tf.sub(1, tf.square(x)))),
  Acos: fromInput((x) => tf.neg(tf.rsqrt(tf.sub(1, tf.square(x))))),
  Atan: fromInput((x) => tf.reciprocal(tf.add(tf.square(x), 1))),
  Atan2: binary(
    (dy, a, b) => tf.mul(dy, tf.div(b, tf.add(tf.square(a), tf.square(b)))),
    (dy, a, b) => tf.neg(tf.mul(dy, tf.div(a, tf.add(tf.square(a), tf.square(b))))),
  ),
  Sinh: fromInput(tf.cosh),
  Cosh: fromInput(tf.sinh),
  Tanh: fromOutput((y) => tf.sub(1, tf.square(y))),
  Asinh: fromInput((x) => tf.rsqrt(tf.add(tf.square(x), 1))),
  Acosh: fromInput((x) => tf.rsqrt(tf.sub(tf.square(x), 1))),
  Atanh: fromInput((x) => tf.reciprocal(tf.sub(1, tf.square(x)))),

  ClipByValue: {
    inputsToSave: ['x'],
    of: (dy, [x], { clipValueMin, clipValueMax }: tf.ClipByValueAttrs) => ({
      x: () => within(clipValueMin, clipValueMax, x, dy),
    }),
  },
  Relu6: {
    inputsToSave: ['x'],
    of: (dy, [x]) => ({ x: () => where(tf.greater(x, 0), within(0, 6, x, dy)) }),
  },
  LeakyRelu: {
    inputsToSave: ['x'],
    of: (dy, [x], { alpha }: tf.LeakyReluAttrs) => ({ x: () => tf.mul(dy, tf.step(x, alpha)) }),
  },
  Prelu: {
    inputsToSave: ['x', 'alpha'],
    of: (dy, [x, alpha]) => {
      const isAbove = tf.greater(x, 0)
      return {
        x: () => tf.add(where(isAbove, dy), where(tf.logicalNot(isAbove), tf.mul(dy, alpha))),
        alpha: () => unbroadcast(tf.mul(dy, tf.minimum(x, 0)), alpha.shape),
      }
    },
  },
  Elu: fromOutput((y) => tf.add(tf.minimum(y, 0), 1)),
  Selu: fromInput((x) => {
    const below = tf.mul(SELU_SCALEALPHA, tf.exp(tf.minimum(x, 0)))
    return tf.add(where(tf.greater(x, 0), tf.fill(x.shape, SELU_SCALE)), where(tf.lessEqual(x, 0), below))
  }),
  Softplus: fromInput(tf.sigmoid),

  RealDiv: binary(
    (dy, _a, b) => tf.div(dy, b),
    (dy, a, b) => tf.neg(tf.mul(dy, tf.div(a, tf.square(b)))),
  ),
  Mod: binary(
    (dy) => dy,
    (dy, a, b) => tf.neg(tf.mul(dy, tf.floor(tf.div(a, b)))),
  ),
  Pow: {
    inputsToSave: ['a', 'b'],
    outputsToSave: [true],
    of: (dy, [a, b, y]) => ({
      a: () => unbroadcast(tf.mul(dy, tf.mul(b, tf.pow(a, tf.sub(b, 1)))), a.shape),
      // The logarithm exists only for a positive base.
      b: () => {
        const logarithm = tf.where(tf.greater(a, 0), tf.log(a), tf.zerosLike(a))
        return unbroadcast(tf.mul(dy, tf.mul(y, logarithm)), b.shape)
      },
    }),
  },
  SquaredDifference: binary(
    (dy, a, b) => tf.mul(dy, tf.mul(2, tf.sub(a, b))),
    (dy, a, b) => tf.neg(tf.mul(dy, tf.mul(2, tf.sub(a, b)))),
  ),
  Maximum: extreme(tf.greaterEqual, tf.less),
  Minimum: extreme(tf.lessEqual, tf.greater),
  AddN: { saveAllInputs: true, of: (dy, inputs) => all(inputs.length, () => alias(dy, dy.shape)) },
  Select: {
    inputsToSave: ['condition'],
    of: (dy, [condition]) => ({
      condition: () => none(condition),
      t: () => where(condition, dy),
      e: () => where(tf.logicalNot(condition), dy),
    }),
  },
  Cast: { of: (dy) => ({ x: () => alias(dy, dy.shape) }) },

  ...flat(['x'], 'Ceil', 'Floor', 'Round', 'Sign', 'Step', 'OnesLike', 'ZerosLike'),
  ...flat(['x'], 'IsFinite', 'IsInf', 'IsNan', 'LogicalNot', 'ArgMax', 'ArgMin', 'All', 'Any'),
  ...flat(['indices'], 'OneHot'),
  ...flat(['a', 'b'], 'FloorDiv', 'LogicalAnd', 'LogicalOr'),
  ...flat(['a', 'b'], 'Equal', 'NotEqual', 'Greater', 'GreaterEqual', 'Less', 'LessEqual'),
}

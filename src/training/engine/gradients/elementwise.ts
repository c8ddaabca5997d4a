// Gradients of elementwise kernels that our own models do not need, but custom models may.
import { tf } from '../../model/tensorflow.js'
import { alias, all, type Gradient, none, unbroadcast, where } from './gradient.js'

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
const extreme = (isA: typeof tf.greaterEqual, isB: typeof tf.greaterEqual): Gradient => ({
  inputsToSave: ['a', 'b'],
  of: (dy, [a, b]) => ({
    a: () => unbroadcast(where(isA(a, b), dy), a.shape),
    b: () => unbroadcast(where(isB(a, b), dy), b.shape),
  }),
})

/** Step functions and comparisons have a derivative of 0. */
const flatOfOne: Gradient = { inputsToSave: ['x'], of: (_, [x]) => ({ x: () => none(x) }) }
const flatOfTwo: Gradient = {
  inputsToSave: ['a', 'b'],
  of: (_, [a, b]) => ({ a: () => none(a), b: () => none(b) }),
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
  Atan2: {
    inputsToSave: ['a', 'b'],
    of: (dy, [a, b]) => {
      const part = (of: tf.Tensor) => tf.mul(dy, tf.div(of, tf.add(tf.square(a), tf.square(b))))
      return { a: () => unbroadcast(part(b), a.shape), b: () => unbroadcast(tf.neg(part(a)), b.shape) }
    },
  },
  Sinh: fromInput(tf.cosh),
  Cosh: fromInput(tf.sinh),
  Tanh: fromOutput((y) => tf.sub(1, tf.square(y))),
  Asinh: fromInput((x) => tf.rsqrt(tf.add(tf.square(x), 1))),
  Acosh: fromInput((x) => tf.rsqrt(tf.sub(tf.square(x), 1))),
  Atanh: fromInput((x) => tf.reciprocal(tf.sub(1, tf.square(x)))),

  ClipByValue: {
    inputsToSave: ['x'],
    of: (dy, [x], attrs) => {
      const { clipValueMin, clipValueMax } = attrs as unknown as tf.ClipByValueAttrs
      return { x: () => within(clipValueMin, clipValueMax, x, dy) }
    },
  },
  Relu6: {
    inputsToSave: ['x'],
    of: (dy, [x]) => ({ x: () => where(tf.greater(x, 0), within(0, 6, x, dy)) }),
  },
  LeakyRelu: {
    inputsToSave: ['x'],
    of: (dy, [x], attrs) => ({
      x: () => tf.mul(dy, tf.step(x, (attrs as unknown as tf.LeakyReluAttrs).alpha)),
    }),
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

  RealDiv: {
    inputsToSave: ['a', 'b'],
    of: (dy, [a, b]) => ({
      a: () => unbroadcast(tf.div(dy, b), a.shape),
      b: () => unbroadcast(tf.neg(tf.mul(dy, tf.div(a, tf.square(b)))), b.shape),
    }),
  },
  Mod: {
    inputsToSave: ['a', 'b'],
    of: (dy, [a, b]) => ({
      a: () => unbroadcast(dy, a.shape),
      b: () => unbroadcast(tf.neg(tf.mul(dy, tf.floor(tf.div(a, b)))), b.shape),
    }),
  },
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
  SquaredDifference: {
    inputsToSave: ['a', 'b'],
    of: (dy, [a, b]) => {
      const ofA = () => tf.mul(dy, tf.mul(2, tf.sub(a, b)))
      return { a: () => unbroadcast(ofA(), a.shape), b: () => unbroadcast(tf.neg(ofA()), b.shape) }
    },
  },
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

  Ceil: flatOfOne,
  Floor: flatOfOne,
  Round: flatOfOne,
  Sign: flatOfOne,
  Step: flatOfOne,
  OnesLike: flatOfOne,
  ZerosLike: flatOfOne,
  IsFinite: flatOfOne,
  IsInf: flatOfOne,
  IsNan: flatOfOne,
  LogicalNot: flatOfOne,
  ArgMax: flatOfOne,
  ArgMin: flatOfOne,
  All: flatOfOne,
  Any: flatOfOne,
  OneHot: { inputsToSave: ['indices'], of: (_, [indices]) => ({ indices: () => none(indices) }) },
  FloorDiv: flatOfTwo,
  Equal: flatOfTwo,
  NotEqual: flatOfTwo,
  Greater: flatOfTwo,
  GreaterEqual: flatOfTwo,
  Less: flatOfTwo,
  LessEqual: flatOfTwo,
  LogicalAnd: flatOfTwo,
  LogicalOr: flatOfTwo,
}

// Gradients of kernels that sum, multiply, choose or normalise along axes.
import { tf } from '../../model/tensorflow.js'
import { moved, recurrence, runningProduct } from '../trace/composed/scan.js'
import { all, type Gradient, none, spread, transposedBack, unbroadcast, where } from './gradient.js'

/** Gradient of the maximum or minimum along axes. */
const along: Gradient = {
  inputsToSave: ['x'],
  outputsToSave: [true],
  of: (dy, [x, y], { axis, reductionIndices = axis }: tf.MinAttrs & Partial<tf.MaxAttrs>) => {
    const kept = [...x.shape]
    for (const reduced of tf.util.parseAxisParam(reductionIndices, x.shape)) kept[reduced] = 1
    const [ySpread, dySpread] = [y, dy].map((tensor) => tf.reshape(tensor, kept))
    return { x: () => where(tf.equal(x, ySpread), tf.mul(dySpread, tf.onesLike(x))) }
  },
}

export const productGradients: Readonly<Record<string, Gradient>> = {
  Max: along,
  Min: along,
  // Multiplies the other factors instead of dividing the product, which would fail for a factor of 0.
  Prod: {
    inputsToSave: ['x'],
    of: (dy, [x], { axis }: tf.ProdAttrs) => ({
      x: () => tf.mul(spread(dy, x, axis), productOfOthers(x, axis)),
    }),
  },
  Cumsum: {
    of: (dy, _saved, { axis, exclusive, reverse }: tf.CumsumAttrs) => ({
      x: () => tf.cumsum(dy, axis, exclusive, !reverse),
    }),
  },
  // Each element is a factor of all later products. The derivative
  // is the product before it, times the factors up to there.
  Cumprod: {
    inputsToSave: ['x'],
    of: (dy, [x], { axis, exclusive, reverse }: tf.CumprodAttrs) => {
      const at = tf.util.parseAxisParam(axis, x.shape)[0]
      const next = moved(x, 1, 1, at, !reverse)
      const ofProducts = exclusive ? moved(dy, 1, 0, at, !reverse) : dy
      return {
        x: () => tf.mul(runningProduct(x, at, true, reverse), recurrence(ofProducts, next, at, !reverse)),
      }
    },
  },
  TopK: {
    inputsToSave: ['x'],
    outputsToSave: [false, true],
    of: (dys, [x, places]) => {
      const [dy] = dys as unknown as tf.Tensor[]
      const isAt = tf.cast(tf.oneHot(places, x.shape.at(-1)!), 'float32')
      return { x: () => tf.sum(tf.mul(tf.expandDims(dy, -1), isAt), -2) }
    },
  },
  Einsum: {
    saveAllInputs: true,
    of: (dy, inputs, { equation }: tf.EinsumAttrs) => {
      const [given, result] = equation.replaceAll(' ', '').split('->')
      const names = given.split(',')
      return all(inputs.length, (at) => {
        const [own, others] = [names[at], names.toSpliced(at, 1)]
        // Along an axis that was summed over and that no other tensor has, the gradient is constant.
        const known = [...own].filter(
          (name) => result.includes(name) || others.some((other) => other.includes(name)),
        )
        const terms = [result, ...others].join(',')
        const gradient = tf.einsum(`${terms}->${known.join('')}`, dy, ...inputs.toSpliced(at, 1))
        const shape = [...own].map((name, i) => (known.includes(name) ? inputs[at].shape[i] : 1))
        return tf.mul(tf.reshape(gradient, shape), tf.onesLike(inputs[at]))
      })
    },
  },
  FusedBatchNorm: {
    inputsToSave: ['x', 'mean', 'variance', 'scale'],
    of: (dy, [x, mean, variance, scale], { varianceEpsilon }: tf.FusedBatchNormAttrs) => {
      const inverse = tf.rsqrt(tf.add(variance, varianceEpsilon))
      const centred = tf.sub(x, mean)
      const ofNormal = scale == null ? dy : tf.mul(dy, scale)
      const slope = () => tf.mul(centred, tf.mul(-0.5, tf.mul(inverse, tf.square(inverse))))
      return {
        x: () => tf.mul(ofNormal, inverse),
        mean: () => tf.neg(unbroadcast(tf.mul(ofNormal, inverse), mean.shape)),
        variance: () => unbroadcast(tf.mul(ofNormal, slope()), variance.shape),
        scale: () => unbroadcast(tf.mul(dy, tf.mul(centred, inverse)), scale.shape),
        offset: () => unbroadcast(dy, mean.shape),
      }
    },
  },
  UnsortedSegmentSum: {
    inputsToSave: ['x', 'segmentIds'],
    of: (dy, [x, ids]) => ({
      x: () => {
        const isOf = tf.cast(tf.oneHot(ids, dy.shape[0]), 'float32')
        return tf.reshape(tf.matMul(isOf, tf.reshape(dy, [dy.shape[0], -1])), x.shape)
      },
      segmentIds: () => none(ids),
    }),
  },
}

/** For every element, the product of the others along these axes. */
function productOfOthers(x: tf.Tensor, axis: tf.ProdAttrs['axis']): tf.Tensor {
  const reduced = tf.util.parseAxisParam(axis, x.shape)
  const order = [...x.shape.keys()].sort((a, b) => Number(reduced.includes(a)) - Number(reduced.includes(b)))
  const inOrder = tf.transpose(x, order)
  const count = reduced.reduce((size, at) => size * x.shape[at], 1)
  const rows = tf.reshape(inOrder, [x.size / count, count])
  const [before, after] = [false, true].map((reverse) => runningProduct(rows, 1, true, reverse))
  return transposedBack(tf.reshape(tf.mul(before, after), inOrder.shape), order)
}

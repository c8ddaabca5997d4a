// Gradients of convolutions, which are themselves convolutions.
import { tf } from '../../model/tensorflow.js'
import { padAlong } from '../trace/composed/scan.js'
import type { Gradient } from './gradient.js'

/** Padding before and after height and width. Negative values crop. */
type Frame = readonly [height: readonly [number, number], width: readonly [number, number]]

/**
 * Shapes: B images of H x W, outputs of h x w, filters of F x G. Convolutions map C channels to O; depthwise
 * convolutions map each of the C channels to M.
 */
interface Convolution {
  /**
   * The gradient as for a stride of 1. Outputs that the stride skips do not affect the loss, so theirs is 0.
   */
  readonly dy_BhwO: tf.Tensor4D
  readonly dilations: [number, number]
  /** Padding around dy, so that convolving it with the filters gives the size of x. */
  readonly aroundDy: Frame
  /** Padding around x, so that convolving it with dy gives the size of the filters. */
  readonly aroundX: Frame
}

export const convolutionGradients: Readonly<Record<string, Gradient>> = {
  Conv2D: {
    inputsToSave: ['x', 'filter'],
    of: (dy, [x, filter], attrs) => {
      const { dy_BhwO, dilations, aroundDy, aroundX } = plain(dy, x, filter, attrs)
      return {
        x: () => {
          const turned_FGOC = tf.transpose(tf.reverse(filter, [0, 1]), [0, 1, 3, 2]) as tf.Tensor4D
          const [cut, pad] = framed(dy_BhwO, aroundDy)
          return tf.conv2d(cut, turned_FGOC, 1, pad, 'NHWC', dilations)
        },
        // Images take the role of channels, because the gradient of a filter sums over all images.
        filter: () => {
          const [cut, pad] = framed(x as tf.Tensor4D, aroundX)
          const x_CHWB: tf.Tensor4D = tf.transpose(cut, [3, 1, 2, 0])
          const dy_hwBO: tf.Tensor4D = tf.transpose(dy_BhwO, [1, 2, 0, 3])
          return tf.transpose(tf.conv2d(x_CHWB, dy_hwBO, dilations, pad), [1, 2, 0, 3])
        },
      }
    },
  },
  DepthwiseConv2dNative: {
    inputsToSave: ['x', 'filter'],
    of: (dy, [x, filter], attrs) => {
      const { dy_BhwO, dilations, aroundDy, aroundX } = plain(dy, x, filter, attrs)
      const [F, G, C, M] = filter.shape
      const [B, h, w] = dy_BhwO.shape
      const dy_BhwCM = tf.reshape(dy_BhwO, [B, h, w, C, M])
      return {
        x: () => {
          const dys_BhwC = tf.unstack(dy_BhwCM, 4) as tf.Tensor4D[]
          const filters_FGC = tf.unstack(tf.reverse(filter, [0, 1]), 3)
          const parts = dys_BhwC.map((one, m) => {
            const [cut, pad] = framed(one, aroundDy)
            const filter_FGC1 = tf.expandDims(filters_FGC[m], 3) as tf.Tensor4D
            return tf.depthwiseConv2d(cut, filter_FGC1, 1, pad, 'NHWC', dilations)
          })
          return parts.reduce((sum, part) => tf.add(sum, part))
        },
        filter: () => {
          const [cut, pad] = framed(x as tf.Tensor4D, aroundX)
          const x_BHWC = tf.pad(cut, pad)
          const places = Array.from({ length: F * G }, (_, place) => {
            const [top, left] = [Math.floor(place / G) * dilations[0], (place % G) * dilations[1]]
            const met_BhwC = tf.slice(x_BHWC, [0, top, left, 0], [B, h, w, C])
            return tf.sum(tf.mul(tf.expandDims(met_BhwC, 4), dy_BhwCM), [0, 1, 2])
          })
          return tf.reshape(tf.stack(places), filter.shape)
        },
      }
    },
  },
}

/** Rewrites the convolution with a stride of 1. */
function plain(dy: tf.Tensor, x: tf.Tensor, filter: tf.Tensor, attrs: tf.Conv2DAttrs): Convolution {
  const { strides, pad, dilations, dimRoundingMode } = attrs
  const info = tf.backend_util.computeConv2DInfo(
    x.shape as [number, number, number, number],
    filter.shape as [number, number, number, number],
    strides,
    dilations,
    pad,
    dimRoundingMode,
  )
  const dy_BhwO = spaced(spaced(dy as tf.Tensor4D, 1, info.strideHeight), 2, info.strideWidth)
  const dilated: [number, number] = [info.dilationHeight, info.dilationWidth]
  const sides = [info.padInfo.top, info.padInfo.left].map((before, i) => {
    const reach = (filter.shape[i] - 1) * dilated[i]
    const rest = x.shape[i + 1] + before - dy_BhwO.shape[i + 1]
    return { dy: [reach - before, rest] as const, x: [before, reach - rest] as const }
  })
  return {
    dy_BhwO,
    dilations: dilated,
    aroundDy: [sides[0].dy, sides[1].dy],
    aroundX: [sides[0].x, sides[1].x],
  }
}

type Pad = [[0, 0], [number, number], [number, number], [0, 0]]

/** Crops x for negative padding, and returns the remaining padding for the convolution to add. */
function framed(x: tf.Tensor4D, frame: Frame): [tf.Tensor4D, Pad] {
  const [height, width] = frame.map(([before, after]): [number, number] => [
    Math.max(0, before),
    Math.max(0, after),
  ])
  const pad: Pad = [[0, 0], height, width, [0, 0]]
  if (frame.flat().every((side) => side >= 0)) return [x, pad]
  const [[top, bottom], [left, right]] = frame.map((sides) => sides.map((side) => Math.max(0, -side)))
  const [B, H, W, C] = x.shape
  return [tf.slice(x, [0, top, left, 0], [B, H - top - bottom, W - left - right, C]), pad]
}

/** Inserts `stride - 1` zeros between neighbours along an axis. */
function spaced(x: tf.Tensor4D, axis: 1 | 2, stride: number): tf.Tensor4D {
  if (stride === 1) return x
  const zeros = padAlong(tf.expandDims(x, axis + 1), axis + 1, [0, stride - 1])
  const whole = tf.reshape(zeros, x.shape.with(axis, x.shape[axis] * stride))
  return tf.slice(whole, 0, x.shape.with(axis, (x.shape[axis] - 1) * stride + 1)) as tf.Tensor4D
}

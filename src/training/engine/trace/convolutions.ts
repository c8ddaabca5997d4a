// Convolutions. Channels are the last axis in TensorFlow.js,
// but the second in ONNX, after the images or filters.
import { tf } from '../../model/tensorflow.js'
import { moved } from './arrays.js'
import type { Value } from './graph.js'
import { type KernelRecorder, refuse } from './kernel.js'
import type { Recording } from './recording.js'

export const convolutions: Readonly<Record<string, KernelRecorder>> = {
  Conv2D: (record, { x, filter }, attrs) => {
    const [, , C, O] = filter.shape
    if (C !== x.shape[3]) refuse('Conv2D', 'groups are not supported')
    return convolution(record, 'Conv2D', x, moved(record, filter, [3, 2, 0, 1]), O, attrs)
  },
  /** Every channel has its own filters. */
  DepthwiseConv2dNative: (record, { x, filter }, attrs) => {
    const [H, W, C, M] = filter.shape
    const filters = record.reshape(moved(record, filter, [2, 3, 0, 1]), [C * M, 1, H, W])
    return convolution(record, 'DepthwiseConv2dNative', x, filters, C * M, attrs)
  },
}

/** @param filters [O, C, H, W], where C is the number of channels in each group */
function convolution(
  record: Recording,
  kernel: string,
  x: Value,
  filters: Value,
  O: number,
  { strides, pad, dataFormat = 'NHWC', dilations, dimRoundingMode }: tf.Conv2DAttrs,
): Value {
  if (dataFormat !== 'NHWC') refuse(kernel, `the format ${dataFormat} is not supported`)
  const [, inner, ...extent] = filters.shape
  const { padInfo, outShape, ...info } = tf.backend_util.computeConv2DInfo(
    x.shape as [number, number, number, number],
    [extent[0], extent[1], x.shape[3], O],
    strides,
    dilations,
    pad,
    dimRoundingMode,
  )
  const { top, left, bottom, right } = padInfo
  const [B, H, W] = outShape
  const attributes = {
    kernel_shape: extent,
    strides: [info.strideHeight, info.strideWidth],
    dilations: [info.dilationHeight, info.dilationWidth],
    pads: [top, left, bottom, right],
    group: x.shape[3] / inner,
  }
  const inputs = [moved(record, x, [0, 3, 1, 2]), filters]
  return moved(record, record.one('Conv', inputs, [B, O, H, W], attributes), [0, 2, 3, 1])
}

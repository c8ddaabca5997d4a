// Convolution with filters of odd size, centred on each place of an image.
import { tf } from '../tensorflow.js'

/**
 * Maps [B, H, W, C] under filters [F, F, C, O], F odd, to [B, H, W, O]. Values outside the
 * image are 0. Only every `stride`th row and column is computed, starting with the first.
 */
export function convolve(x_BHWC: tf.Tensor4D, filters_FFCO: tf.Tensor4D, stride = 1): tf.Tensor4D {
  const edge = (filters_FFCO.shape[0] - 1) / 2
  const side: [number, number] = [edge, edge]
  return tf.conv2d(x_BHWC, filters_FFCO, stride, [[0, 0], side, side, [0, 0]])
}

// A small residual network that classifies images: blocks of normalisation, ReLU and convolution in that
// order (He et al., arXiv 1603.05027).
// Shapes: B images, H and W their height and width, C channels.

import type { Model, Parameters } from './model.js'
import { classifier } from './operations/classes.js'
import { convolve } from './operations/convolution.js'
import { layerNorm } from './operations/layer-norm.js'
import { type ResnetConfig, resnetArchitecture, STAGES } from './resnet-sizes.js'
import { tf } from './tensorflow.js'

export function resnet(config: ResnetConfig): Model {
  const architecture = resnetArchitecture(config)
  return {
    ...architecture,
    kind: 'resnet',
    operations: operationsOf(config),
    ...classifier((p, values) => featuresOf(p, values, config)),
    shallow: () => resnet({ ...config, blocks: 1 }),
  }
}

/** The channels of the last stage, averaged over each image, [B, C]. */
function featuresOf(p: Parameters, values: tf.Tensor2D, { image, blocks }: ResnetConfig): tf.Tensor2D {
  const [height, breadth, channels] = image
  const filters = (name: string) => p[`${name}.weight`] as tf.Tensor4D
  const images_BHWC: tf.Tensor4D = tf.reshape(values, [values.shape[0], height, breadth, channels])
  let x_BHWC = convolve(images_BHWC, filters('stem'))
  for (let stage = 0; stage < STAGES; stage++) {
    if (stage > 0) x_BHWC = halve(x_BHWC)
    for (let block = 0; block < blocks; block++) {
      const name = `stage.${stage}.block.${block}`
      const inner_BHWC = convolve(activate(p, `${name}.in.norm`, x_BHWC), filters(`${name}.in`))
      const change_BHWC = convolve(activate(p, `${name}.out.norm`, inner_BHWC), filters(`${name}.out`))
      x_BHWC = tf.add(x_BHWC, change_BHWC)
    }
  }
  const [B, H, W, C] = x_BHWC.shape
  return tf.mean(tf.reshape(activate(p, 'norm', x_BHWC), [B, H * W, C]), 1)
}

/**
 * Each image is normalised by itself, over all its values, and then each channel is scaled: group
 * normalisation with one group (arXiv 1803.08494). Unlike batch normalisation it works for batches of any
 * size, and has no running statistics, which workers would have to average in addition to their parameters.
 */
function activate(p: Parameters, name: string, x_BHWC: tf.Tensor4D): tf.Tensor4D {
  const [B, H, W, C] = x_BHWC.shape
  const size = H * W * C
  const unit = layerNorm(tf.reshape(x_BHWC, [B, size]), tf.ones([size]), tf.zeros([size]))
  const scaled = tf.add(tf.mul(tf.reshape(unit, [B * H * W, C]), p[`${name}.gain`]), p[`${name}.offset`])
  return tf.reshape(tf.relu(scaled), [B, H, W, C])
}

/**
 * Halves the height and width by averaging 2 x 2 places, and doubles the channels with zeros. It has no
 * parameters.
 */
function halve(x_BHWC: tf.Tensor4D): tf.Tensor4D {
  const [B, H, W, C] = x_BHWC.shape
  const [upper, lower] = tf.split(tf.reshape(x_BHWC, [(B * H) / 2, 2, W * C]), 2, 1)
  const [left, right] = tf.split(tf.reshape(tf.add(upper, lower), [(B * H * W) / 4, 2, C]), 2, 1)
  const means: tf.Tensor4D = tf.reshape(tf.mul(tf.add(left, right), 1 / 4), [B, H / 2, W / 2, C])
  return tf.concat([means, tf.zeros(means.shape)], 3)
}

/** Forward and backward passes multiply and add each filter's parameters six times for every place of an image. */
function operationsOf({ image, width, blocks }: ResnetConfig): number {
  const [height, breadth, channels] = image
  const filters = 9 * width * (channels + STAGES * blocks * 2 * width)
  return 6 * height * breadth * filters
}

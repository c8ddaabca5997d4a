// A classifier: a perceptron with one hidden layer.

import { type MlpConfig, mlpArchitecture } from './mlp-sizes.js'
import type { Model, Parameters } from './model.js'
import { classifier } from './operations/classes.js'
import { tf } from './tensorflow.js'

export function mlp(config: MlpConfig): Model {
  const architecture = mlpArchitecture(config)
  const hidden = (p: Parameters, values: tf.Tensor2D): tf.Tensor2D =>
    tf.relu(tf.add(tf.matMul(values, p['hidden.weight'] as tf.Tensor2D), p['hidden.bias']))
  const model: Model = {
    ...architecture,
    kind: 'mlp',
    operations: 6 * architecture.layout.size,
    ...classifier(hidden),
    shallow: () => model,
  }
  return model
}

// The type of composed kernels. They are written in TensorFlow.js
// operations whose kernels can already be recorded.
import type { tf } from '../../../model/tensorflow.js'

/** Inputs are by name, or by position for kernels with a list of inputs. Each kernel declares its attributes. */
export type Composed = (inputs: Readonly<Record<string, tf.Tensor>>, attrs: never) => tf.Tensor | tf.Tensor[]

// A custom language model, computed by the user's file: its loss, and how it continues a text.
// Shapes: B sequences, T positions, N = B T predictions, V vocabulary, n new tokens of a text.

import { UserError } from '../../../base/user-error.js'
import type { ModelConfig } from '../config.js'
import type { Model, Parameters, TextPiece, TextRead } from '../model.js'
import { crossEntropy, crossEntropyLoss } from '../operations/cross-entropy.js'
import { Dropout } from '../operations/dropout.js'
import { likeliestOf } from '../operations/logits.js'
import { idsOf } from '../operations/targets.js'
import { tf } from '../tensorflow.js'
import { runExport, wrongFile } from './errors.js'
import type { CustomModule } from './exports.js'
import { customArchitecture } from './load.js'
import { asNamed } from './names.js'

const SHAPE =
  'make `logits` return the logits of the next token at every position: [sequences, positions, vocabulary]'

export function customModel(config: ModelConfig, module: CustomModule): Model {
  const architecture = customArchitecture(config, module)
  const { context: T, vocabulary: V } = config
  const { file } = module
  const shapes = Object.fromEntries(architecture.layout.tensors.map(({ name, shape }) => [name, shape]))
  const logitsOf = (p: Parameters, tokens_BT: tf.Tensor2D, batch: tf.Tensor2D | null): tf.Tensor => {
    const run = () => module.logits(tensorflowFor(batch), asNamed(p), tokens_BT, config)
    const logits: unknown = runExport(file, 'logits', run, asNamed(shapes))
    const expected = [...tokens_BT.shape, V]
    if (!(logits instanceof tf.Tensor)) {
      const given = logits instanceof Promise ? 'a promise' : String(logits)
      throw wrongFile(file, `returns ${given} as its logits, not a tensor`, SHAPE)
    }
    if (String(logits.shape) === String(expected)) return logits
    throw new UserError(
      'config',
      `in ${file} the logits have the shape [${logits.shape}], not [${expected}]`,
      SHAPE,
    )
  }
  const predicted = (p: Parameters, rows: tf.Tensor2D, isTrained: boolean) => {
    const B = rows.shape[0]
    const logits = logitsOf(p, idsOf(tf.slice(rows, [0, 0], [B, T]) as tf.Tensor2D), isTrained ? rows : null)
    const logits_NV: tf.Tensor2D = tf.reshape(logits, [B * T, V])
    return { logits_NV, targets_N: tf.reshape(tf.slice(rows, [0, 1], [B, T]), [B * T]) as tf.Tensor1D }
  }
  const model: Model = {
    ...architecture,
    kind: 'own',
    file,
    // Assumes that every token uses every parameter, since nothing more can be known from outside.
    operations: 6 * architecture.layout.size * T,
    loss: (p, rows) => {
      const { logits_NV, targets_N } = predicted(p, rows, true)
      return crossEntropy(logits_NV, targets_N)
    },
    evaluate: (p, rows) => {
      const { logits_NV, targets_N } = predicted(p, rows, false)
      return { loss: crossEntropyLoss(logits_NV, targets_N), likeliest: likeliestOf(logits_NV) }
    },
    shallow: () => model,
    text: {
      context: T,
      // It is not known which intermediate results could be kept, so that the whole text is read again for
      // every token.
      memory: { text: [1, T, 1] },
      forwardWithCache: (p, piece) =>
        forwardWithCache(piece, T, (tokens_1T) => tf.reshape(logitsOf(p, tokens_1T, null), [T, V])),
    },
  }
  return model
}

/** Inserts the new tokens at their positions. Those that do not count have positions, too. */
function forwardWithCache(
  { tokens, places, last, memory }: TextPiece,
  T: number,
  logitsOf: (tokens_1T: tf.Tensor2D) => tf.Tensor,
): TextRead {
  const n = tokens.shape[0]
  const tokens_1n: tf.Tensor2D = tf.reshape(tf.cast(tokens, 'float32'), [1, n])
  const isAt_nT = tf.cast(tf.equal(tf.reshape(places, [n, 1]), tf.range(0, T, 1, 'int32')), 'float32')
  const counts_n1 = tf.cast(tf.lessEqual(tf.reshape(tf.range(0, n, 1, 'int32'), [n, 1]), last), 'float32')
  const isNew_nT: tf.Tensor2D = tf.mul(isAt_nT, counts_n1)
  const isOld_1T = tf.sub(1, tf.sum(isNew_nT, 0, true))
  const before_1T = tf.mul(tf.reshape(memory.text, [1, T]), isOld_1T)
  const all_1T: tf.Tensor2D = tf.cast(tf.add(before_1T, tf.matMul(tokens_1n, isNew_nT)), 'int32')
  const logits_1V = tf.gather(logitsOf(all_1T), tf.gather(places, last))
  return { logits: tf.reshape(logits_1V, [-1]), kept: { text: tf.reshape(tokens_1n, [1, n, 1]) } }
}

/**
 * The TensorFlow.js that a custom model receives. Its dropout varies from step to step even when compiled.
 *
 * @param batch the training batch; null outside training, where nothing is dropped
 */
export function tensorflowFor(batch: tf.Tensor2D | null): typeof tf {
  const dropout = batch === null ? null : new Dropout(batch)
  // The fourth argument, a seed, is ignored: the batch serves as one.
  const own = (x: tf.Tensor, rate: number, shape?: number[]): tf.Tensor => {
    if (!(rate >= 0 && rate < 1))
      throw new Error(`the rate of a dropout must be at least 0 and below 1, not ${rate}`)
    return dropout === null || rate === 0 ? tf.clone(x) : dropout.of(x, rate, shape)
  }
  return Object.create(tf, { dropout: { value: own } })
}

// What a language model reads from the rows of a batch, and what it has to predict.
// Shapes: B rows, T tokens in each, K targets, R replayed ones, D residual width. Everything is ordered by position first.

import { type RowSize, type RowUse, replayUnits } from '../../protocol/inner/packed-row.js'
import type { DecoderModel, Model, Trim, Weights } from './model.js'
import { embed } from './operations/embedding.js'
import { type FrozenMatrix, isInt8, type Matrix } from './operations/frozen.js'
import { crossEntropyWithReplay, replayDivergence } from './operations/replay-divergence.js'
import { idsOf, sharesOf } from './operations/targets.js'
import { tiedCrossEntropy, tiedEvaluation } from './operations/tied-cross-entropy.js'
import { tf } from './tensorflow.js'

/** @param size of packed rows; without it, a row is T + 1 tokens of one text */
export function nextTokenLoss(
  size: RowSize | undefined,
  decode: DecoderModel['decode'],
  headOf: (p: Weights) => Matrix,
): Pick<Model<Weights>, 'loss' | 'evaluate'> {
  /** The inputs of the head, and the token that it has to predict from each; negative ones do not count. */
  const predicting = (p: Weights, rows: tf.Tensor2D, trim?: Trim) => {
    const [B, length] = rows.shape
    const byPosition: tf.Tensor2D = tf.transpose(rows)
    const list = (first: number, count: number) => tf.slice(byPosition, [first, 0], [count, B])
    if (size === undefined)
      return { x_KD: decode(p, idsOf(list(0, length - 1))), targets_K: flat(list(1, length - 1)) }
    const { slots: T, targets: K, replay } = size
    const used = (all: tf.Tensor2D, kind: keyof RowUse, padding = 0): tf.Tensor2D =>
      trim === undefined
        ? all
        : tf.gather(
            tf.concat([all, tf.fill<tf.Rank.R2>([trim.blocks[kind], all.shape[1]], padding, 'int32')]),
            tf.range(0, trim.used[kind], 1, 'int32'),
          )
    const [tokens_TB, positions_TB, reaches_TB] = [0, T, 2 * T].map((first) => used(list(first, T), 'slots'))
    const x_ND = decode(p, tokens_TB, { positions_TB, reaches_TB })
    const at = (slots: tf.Tensor2D) =>
      embed(x_ND, flat(tf.add(tf.mul(slots, tf.scalar(B, 'int32')), tf.range(0, B, 1, 'int32'))))
    const targets_K = flat(used(list(length - K, K), 'targets', -1))
    const readReplay =
      replay &&
      (() => {
        const { targets: R, width: D } = replay
        const replayed = (first: number, values = 1) =>
          used(tf.reshape(list(3 * T + first, R * values), [R, -1]), 'replayed')
        const weights_RB = tf.mul(real(replayed(R), replayUnits.weight), tf.max(sharesOf(targets_K)))
        const means_RDB = tf.reshape(real(replayed(2 * R, D), replayUnits.mean), [-1, D, B])
        return {
          x_RD: at(replayed(0)),
          baseMeans_RD: tf.reshape<tf.Rank.R2>(tf.transpose(means_RDB, [0, 2, 1]), [-1, D]),
          weights_R1: tf.reshape<tf.Rank.R2>(weights_RB, [-1, 1]),
        }
      })
    return { x_KD: at(used(list(length - 2 * K, K), 'targets')), targets_K, readReplay }
  }
  return {
    loss: (p, rows, trim) => {
      const { x_KD, targets_K, readReplay } = predicting(p, rows, trim)
      const head = headOf(p)
      if (readReplay && isInt8(head)) return crossEntropyWithReplay(x_KD, head, targets_K, readReplay())
      const loss = tiedCrossEntropy(x_KD, head, targets_K, trim?.blocks.targets)
      return readReplay ? tf.add(loss, replayDivergence(readReplay(), head as FrozenMatrix)) : loss
    },
    evaluate: (p, rows) => {
      const { x_KD, targets_K } = predicting(p, rows)
      const { loss, likeliest } = tiedEvaluation(x_KD, headOf(p), targets_K)
      return { loss, likeliest: flat(tf.transpose(tf.reshape(likeliest, [-1, rows.shape[0]]))) }
    },
  }
}

const flat = (x: tf.Tensor): tf.Tensor1D => tf.reshape(x, [-1])
const real = (multiples: tf.Tensor, unit: number): tf.Tensor => tf.mul(tf.cast(multiples, 'float32'), unit)

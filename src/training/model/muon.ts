// Muon for the matrices in a decoder's blocks: Nesterov momentum, orthogonalized, with decoupled weight decay. It is
// the rule of torch.optim.Muon with adjust_lr_fn="match_rms_adamw", in float32. AdamW updates all other parameters.

import { UserError } from '../../base/user-error.js'
import { blockWeights, type FusedMatrices } from '../../protocol/inner/muon-work.js'
import type { InnerConfig } from '../../protocol/swarmfile/inner-schema.js'
import type { PlacedTensor } from '../../protocol/vectors/layout.js'
import type { AdamwOptions } from './adamw.js'
import { outputsOf } from './families/table.js'
import { entriesOf } from './llama-sizes.js'
import type { Model } from './model.js'
import { orthogonalized } from './newton-schulz.js'
import type { Decoder } from './pretrained/decoder.js'
import { tf } from './tensorflow.js'

/** The options of the inner optimizer, which is AdamW unless `method` is `muon`. */
export type InnerOptions = AdamwOptions & Partial<Pick<InnerConfig, 'method' | 'split'>>

/** The parameters that Muon updates. They fill [first, end) of the flat buffer, within those that decay. */
export interface MuonPart {
  readonly tensors: readonly (PlacedTensor & FusedMatrices)[]
  readonly first: number
  readonly end: number
}

/**
 * Null if the options do not ask for Muon.
 * @throws UserError for a model without blocks: configurations from peers are only checked key by key
 */
export function muonPart({ decoder, kind, layout }: Model, { method }: InnerOptions): MuonPart | null {
  if (method !== 'muon') return null
  if (decoder === undefined) {
    const what = `Muon cannot train a model of the kind ${kind}: it knows only the blocks of gpt and llama`
    throw new UserError('config', what, 'set run.inner.method: adamw')
  }
  const columnsOf = columnsIn(decoder)
  const tensors = layout.tensors
    .filter(({ name, decayed }) => decayed && name.startsWith('block.'))
    .map((tensor) => ({ ...tensor, rows: tensor.shape[0], columns: columnsOf(tensor.name) }))
  const last = tensors[tensors.length - 1]
  return { tensors, first: tensors[0].offset, end: last.offset + last.size }
}

/** Gives the columns of each matrix in a parameter. */
function columnsIn({ kind, config }: Decoder): (parameter: string) => readonly number[] {
  if (kind === 'gpt') return (name) => blockWeights(config)[name.replace(/^block\.\d+\./, '')].columns
  const entries = entriesOf(config)
  return (name) => entries.filter(({ parameter }) => parameter === name).flatMap(outputsOf)
}

/** The direction of the update for each tensor of the part, from its momentum. Fused matrices are taken apart. */
export function directions(momenta: readonly tf.Tensor[], { tensors }: MuonPart): tf.Tensor2D[] {
  const matrices = tensors.flatMap(({ columns }, i) => {
    const whole = momenta[i] as tf.Tensor2D
    return columns.length === 1 ? [whole] : tf.split<tf.Tensor2D>(whole, [...columns], 1)
  })
  const results = orthogonalized(matrices)
  return tensors.map(({ columns }) => tf.concat(results.splice(0, columns.length), 1))
}

/** One update by the clipped gradient `g`. All vectors hold the part alone. */
export function muon(
  { theta, m }: Readonly<Record<'theta' | 'm', tf.Tensor1D>>,
  g: tf.Tensor1D,
  learningRate: tf.Scalar,
  part: MuonPart,
  { beta1, weightDecay }: AdamwOptions,
): Record<'theta' | 'm', tf.Tensor1D> {
  const fresh = tf.mul(g, 1 - beta1)
  const m1: tf.Tensor1D = tf.add(tf.mul(m, beta1), fresh)
  const direction = tf.tidy(() => {
    const ahead = tf.add(tf.mul(m1, beta1), fresh)
    const momenta = part.tensors.map(({ offset, size, shape }) =>
      tf.reshape(tf.slice(ahead, offset - part.first, size), [...shape]),
    )
    return tf.concat(directions(momenta, part).map((matrix) => tf.reshape(matrix, [-1])))
  })
  const shrunk = tf.mul(theta, tf.sub(1, tf.mul(learningRate, weightDecay)))
  return { theta: tf.sub(shrunk, tf.mul(direction, learningRate)), m: m1 }
}

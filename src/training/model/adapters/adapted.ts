// A decoder whose own weights are frozen in a file, and whose parameters are adapters.

import type { Adapted } from '../../../protocol/ports/trainer.js'
import { headOf } from '../decoder-model.js'
import type { Base, DecoderModel, Model, Parameters, Weights } from '../model.js'
import { type FrozenLayer, FrozenMatrix, stored } from '../operations/frozen.js'
import { FrozenOnGpu } from '../operations/frozen-on-gpu.js'
import { meanEmbedding } from '../operations/replay-divergence.js'
import { tf } from '../tensorflow.js'
import { type BaseTensor, baseBytes, baseLayout } from './base-layout.js'
import { loraArchitecture, scaleOf, targetsOf } from './lora.js'

/** @param tensors those of the file, which the model may use only in part */
export function adapted(
  whole: DecoderModel,
  { adapter, base: path }: Adapted,
  tensors = baseLayout(whole.decoder, adapter.baseBits),
  Frozen = FrozenMatrix,
): Model {
  const { decoder, text } = whole
  const targets = new Map(targetsOf(decoder, adapter).map((target) => [target.weight.name, target]))
  const partsOf = new Map<string, BaseTensor[]>(whole.layout.tensors.map(({ name }) => [name, []]))
  for (const tensor of tensors) partsOf.get(tensor.ours.name)?.push(tensor)

  const layerOf = (p: Parameters | null, weight: BaseTensor): FrozenLayer => {
    const target = targets.get(weight.name)
    if (target === undefined || p === null) return { weight }
    const [a, b] = [p[target.a], p[target.b]] as tf.Tensor2D[]
    return { weight, adapter: { a, b, scale: scaleOf(adapter) } }
  }
  const weightOf = (p: Parameters | null, name: string, parts: readonly BaseTensor[]) =>
    parts[0].shape.length !== 2 || name === 'embedding.positions'
      ? tf.concat(parts.map((part) => stored(path, part)))
      : new Frozen(
          path,
          parts.map((part) => layerOf(p, part)),
        )
  /** @param p null for the base alone */
  const weights = (p: Parameters | null): Weights =>
    Object.fromEntries([...partsOf].map(([name, parts]) => [name, weightOf(p, name, parts)]))
  const forwardWithCache: Base['forwardWithCache'] = (piece) => {
    const frozen = weights(null)
    const { logits, kept } = text.forwardWithCache(frozen, piece)
    const means = meanEmbedding(tf.reshape(logits, [-1, whole.vocabulary]), headOf(frozen) as FrozenMatrix)
    return { logits, kept, means }
  }
  const computedBy: Base['computedBy'] = (Other) => {
    const { base, loss, evaluate, text } = adapted(whole, { adapter, base: path }, tensors, Other)
    return { base, loss, evaluate, text }
  }
  const onGpu = () => computedBy(FrozenOnGpu)

  return {
    ...whole,
    ...loraArchitecture(whole, decoder, adapter),
    base: { path, adapter, tensors, bytes: baseBytes(tensors), forwardWithCache, onGpu, computedBy },
    // No gradients of the frozen weights.
    operations: (whole.operations * 2) / 3,
    loss: (p, rows, trim) => whole.loss(weights(p), rows, trim),
    evaluate: (p, rows) => whole.evaluate(weights(p), rows),
    shallow: () => adapted(whole.shallow(), { adapter, base: path }, tensors),
    text: { ...text, forwardWithCache: (p, piece) => text.forwardWithCache(weights(p), piece) },
  }
}

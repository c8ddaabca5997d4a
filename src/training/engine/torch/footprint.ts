// The memory of skein's Python trainer. For its own decoders, this counts the tensors of python/skein/trainer/decoder.py.

import { sum } from '../../../base/statistics.js'
import { blockWeights } from '../../../protocol/inner/muon-work.js'
import { roundVectors } from '../../../protocol/outer/memory.js'
import type { Architecture } from '../../model/architecture.js'
import { familyOf, usesTransformers } from '../../model/families/families.js'
import type { Model } from '../../model/model.js'
import type { MuonPart } from '../../model/muon.js'
import type { Decoder } from '../../model/pretrained/decoder.js'
import type { Footprint } from '../engine.js'
import type { TorchDevice } from './process.js'

const FLOAT = Float32Array.BYTES_PER_ELEMENT

/** PyTorch's libraries in their separate process: measured 430 MB. */
const RUNTIME = 450e6

/** A packed row grows by at most this share when python/skein/trainer/packing.py copies shared prefixes. */
const COPIED_SHARE = 1 / 16

/** python/skein/trainer/family.py unpacks a row, and keeps the activations of at most so many tokens for each slot. */
export const UNPACKING = 2
/** An estimate of how much more the unfused blocks of transformers keep. */
const UNFUSED = 2

/** The loss is computed for so many tokens at a time. */
export const headTokens = (vocabulary: number): number => Math.ceil(2 ** 26 / vocabulary)

/** All but base and activations. Unless the device has its own memory, that includes this process's buffers for a round. */
export function stateFootprint(
  { layout }: Architecture,
  { free }: Pick<TorchDevice, 'free'>,
): Omit<Footprint, 'activations'> {
  const round = free === null ? roundVectors(layout.size, true) : { parameters: 1, optimizer: 2, gradient: 1 }
  return {
    buffer: layout.size * FLOAT,
    // Validation has parameters of its own.
    buffers: { ...round, parameters: round.parameters + 1 },
    runtime: free === null ? RUNTIME : 0,
    keepsEachSize: false,
  }
}

/** With activations that are kept, and with ones that are recomputed. */
export function decoderFootprints(
  model: Model,
  { kind, config }: Decoder,
  muon: MuonPart | null,
  device: Pick<TorchDevice, 'free' | 'hasBf16' | 'fusesAttention'>,
): Footprint[] {
  const { base, layout, packed, predictions, vocabulary } = model
  const { width, layers, heads } = config
  const weights = blockWeights(config)
  const [queries, keys] = weights['attention.in.weight'].columns
  const hidden = weights['mlp.out.weight'].rows
  const slots = packed?.slots ?? predictions
  const isUnfused = usesTransformers(model.decoder)
  const growth = isUnfused ? UNPACKING : 1 + COPIED_SHARE
  const narrow = device.hasBf16 && !isUnfused ? 2 : FLOAT

  const normalized =
    2 * width + (kind === 'llama' && 'qNorm' in familyOf(config).tensors(config, 0) ? queries + keys : 0)
  const scores = device.fusesAttention ? 0 : FLOAT * heads * slots
  const ofToken =
    (isUnfused ? UNFUSED : 1) *
    sum(
      Object.values({
        norms: FLOAT * normalized * (base === undefined && kind === 'llama' ? 2 : 1),
        productInputs: narrow * (2 * width + queries + hidden + 7 * (base?.adapter.rank ?? 0)),
        attention: device.fusesAttention
          ? narrow * (4 * queries + (packed ? slots : 0))
          : FLOAT * 3 * queries + scores,
        mlp: narrow * hidden * (kind === 'llama' ? 3 : 1),
      }),
    )
  // A trained tensor's gradient before it is added, or a frozen one while it is widened.
  const largest = Math.max(width * hidden, ...layout.tensors.map(({ size }) => size))
  const ofWeights = 2 * FLOAT * largest + (device.hasBf16 ? narrow * layout.size : 0)
  // Muon stacks one matrix from every block. It holds five copies of that stack, or ten if it whitens adapters.
  const ofUpdate = muon === null ? 0 : FLOAT * layers * hidden * (base ? 10 * base.adapter.rank : 5 * width)

  return [false, true].map((recomputes) => ({
    ...stateFootprint(model, device),
    base: base?.bytes,
    recomputes,
    activations: async (rows) => {
      const tokens = rows * (packed ? Math.floor(slots * growth) : slots)
      const kept = layers * (recomputes ? FLOAT * width : ofToken) + 6 * FLOAT * width
      const inBlock = tokens * ((recomputes ? 2 : 1) * ofToken + 2 * scores)
      // Cross-entropy holds three tensors of the logits' size.
      const inHead = 3 * FLOAT * vocabulary * Math.min(rows * predictions, headTokens(vocabulary))
      return Math.max(ofUpdate, tokens * kept + Math.max(inBlock, inHead) + ofWeights)
    },
  }))
}

// Refuses a model that cannot fit in memory, from its sizes alone, so that nobody downloads it in vain.

import { gigabytes } from '../../base/gigabytes.js'
import { UserError } from '../../base/user-error.js'
import { roundBytes } from '../../protocol/outer/memory.js'
import { type AdapterConfig, adapterSchema, type BaseBits } from '../../protocol/swarmfile/adapter-schema.js'
import { freeGpuMemory } from '../../training/engine/gpus.js'
import { availableMemory } from '../../training/engine/memory/available-memory.js'
import { OTHER_MACHINE } from '../../training/engine/memory/memory-plan.js'
import { baseBytes, baseLayout } from '../../training/model/adapters/base-layout.js'
import { loraLayout } from '../../training/model/adapters/lora.js'
import type { Decoder } from '../../training/model/pretrained/decoder.js'
import { namesOf } from '../../training/model/pretrained/tensors.js'

/** The least memory that training needs. It leaves out activations, which depend on the data and can be kept small. */
const leastBytes = (decoder: Decoder, adapter?: AdapterConfig): number =>
  adapter === undefined
    ? roundBytes(namesOf(decoder).layout.size)
    : baseBytes(baseLayout(decoder, adapter.baseBits)) + roundBytes(loraLayout(decoder, adapter).size)

/** A factor on that memory, for activations, the run's state and the program. */
const HEADROOM = 1.3

/** The memory that this peer may use, in bytes. @param maxMemory the user's limit */
export const usableMemory = (maxMemory: number | null): number =>
  Math.min(Math.max(availableMemory(), freeGpuMemory(null) ?? 0), maxMemory ?? Number.POSITIVE_INFINITY)

/** The most bits for a base that leave room for the rest; undefined if none do. */
export const fittingBits = (
  decoder: Decoder,
  adapter: AdapterConfig,
  available: number,
): BaseBits | undefined =>
  ([16, 8, 4] as const).find(
    (baseBits) => HEADROOM * leastBytes(decoder, { ...adapter, baseBits }) <= available,
  )

/**
 * @param hasJoined whether the run exists, so that its settings cannot be changed
 * @throws UserError that names a run which would fit, or what a peer that has joined can do
 */
export function checkCanFit(
  decoder: Decoder,
  adapter: AdapterConfig | undefined,
  maxMemory: number | null,
  hasJoined = false,
): void {
  const [needed, available] = [leastBytes(decoder, adapter), usableMemory(maxMemory)]
  if (needed <= available) return
  const [has, more] =
    available === maxMemory
      ? [`--max-memory allows only ${gigabytes(available)}`, 'allow more with --max-memory']
      : [`only ${gigabytes(available)} is available`, 'free some memory']
  throw new UserError(
    'engine',
    `training ${adapter === undefined ? 'all weights of' : 'adapters for'} this model needs more than ${gigabytes(needed)} of memory, but ${has}`,
    hasJoined ? `${more}, or ${OTHER_MACHINE}` : smallerRun(decoder, adapter, available),
  )
}

function smallerRun(decoder: Decoder, adapter: AdapterConfig | undefined, available: number): string {
  const fitting = fittingBits(decoder, adapter ?? adapterSchema.parse({}), available)
  if (fitting === undefined)
    return 'choose a smaller model, or a machine with more memory; `skein doctor hf://OWNER/NAME` says what a model needs'
  const smaller = fitting === 16 ? '' : ` --set run.adapter.baseBits=${fitting}`
  return `start the run with skein up finetune${smaller}, which needs less`
}

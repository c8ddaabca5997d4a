// What a run holds out for validation, for every view.
import type { CorpusSummary } from '../../protocol/ports/corpus-summary.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'

/** The part of a dataset that was set aside for validation. */
export interface NeverTrained {
  readonly heldOut: number
  readonly all: number
  readonly unit: 'conversations' | 'tokens'
}

/** In a larger dataset, other examples teach most of what the held-out ones would. */
const small = { conversations: 2_000, tokens: 200_000 }

/** Null unless it was cut from a small dataset. */
export function neverTrainedOf(look: CorpusSummary): NeverTrained | null {
  const { train, heldOut } = look.conversations ?? { train: look.trainTokens, heldOut: look.heldOutTokens }
  const unit = look.conversations === undefined ? 'tokens' : 'conversations'
  const isCut = heldOut > 0 && look.heldOutFiles === undefined && !look.isPart
  return isCut && train + heldOut <= small[unit] ? { heldOut, all: train + heldOut, unit } : null
}

export const isUnvalidated = (config: RunConfig | null): boolean => config?.data?.heldOut === 0

// The rules of stages: which offer a genesis belongs to, which of two comes later, and what may follow a run.

import { isLoop } from './external.js'
import type { Change, Genesis } from './genesis.js'
import { isPrivate } from './private.js'

export const stageOf = ({ continues }: Pick<Genesis, 'continues'>): number => continues?.stage ?? 1

type Staged = Pick<Genesis, 'continues'>

/** The scope of an ordinary ticket for this run. */
export const offerOf = ({ continues }: Staged): string | undefined => continues?.offer?.id

const firstStageOf = ({ continues }: Staged): number => continues?.offer?.firstStage ?? 1

/** Whether a stage goes on from the result of the one before it. */
export const isContinuation = (genesis: Staged): boolean => stageOf(genesis) > firstStageOf(genesis)

/** Whether the validation set may include examples that an earlier stage trained on. */
export const mayValidateOnTrained = (genesis: Pick<Genesis, 'data' | 'continues' | 'handover'>): boolean =>
  isContinuation(genesis) &&
  !genesis.handover?.isValidationUnseen &&
  (genesis.data.heldOutBy === undefined || genesis.data.heldOutBy.isExtended === true)

/** What the founder has changed at the start of this very stage, if anything. */
export const changeOf = (genesis: Pick<Genesis, 'continues' | 'handover'>): Change | undefined =>
  genesis.handover?.changes?.find(({ stage }) => stage === stageOf(genesis))

/** Positive if `a` comes after `b`. An earlier run stays earlier, however many stages it gets. */
export const compareStages = (a: Staged, b: Staged): number =>
  firstStageOf(a) - firstStageOf(b) || stageOf(a) - stageOf(b)

/** Why machines that stay cannot take part in a run; null if they can. */
export function whyNoGroup(run: Genesis['run']): string | null {
  if (isPrivate(run)) return 'it is federated, so every machine has to bring private data'
  if (isLoop(run) || run.model.module !== undefined) return "it needs the founder's own code on every machine"
  return run.membership === 'open' ? 'it is open to everyone, without tickets' : null
}

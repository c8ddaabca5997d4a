// What any peer does when it learns of a revocation, which may be its own.

import type { PeerId } from '../../../base/ids.js'
import type { Revocation } from '../../wire/fields.js'
import { change, changeWorker, emit, type StepContext } from '../step-context.js'
import { mayLead } from '../terms.js'

/** Has the network refuse these peers. The worker remembers them too, because an open run refuses no connection. */
export function shutOut(ctx: StepContext, revocations: readonly Revocation[]): void {
  for (const { who, alone } of revocations) {
    const { distrusted } = ctx.state.worker
    if (!distrusted?.[who]) changeWorker(ctx, { distrusted: { ...distrusted, [who]: true } })
    emit(ctx, { type: 'shut-out', who, ...(alone && { alone }) })
  }
}

export function onTurnedAway(ctx: StepContext, reason: string): void {
  change(ctx, { ended: true })
  emit(ctx, { type: 'end', outcome: 'turned-away', reason })
}

/**
 * Ends a peer that was too slow or away when it was revoked, and would otherwise wait or train alone for ever. It believes
 * only a member that may lead, and not while it is connected to another leader.
 */
export function onRefusedAsRevoked(ctx: StepContext, by: PeerId, reason: string): void {
  const { lead, leader, connected, worker } = ctx.state
  const isLed = lead !== null || (leader !== null && leader !== by && connected.includes(leader))
  if (!isLed && mayLead(ctx, by) && !worker.distrusted?.[by]) onTurnedAway(ctx, reason)
}

// Evicts a member and returns its assignments for others to take.

import type { PeerId } from '../../../../base/ids.js'
import { openAssignmentsOf } from '../../ledger/ledger.js'
import type { StepContext } from '../../step-context.js'
import { concludeIfReady } from '../conclusion.js'
import { holdsLease, propose } from '../raft/proposals.js'
import { assignIfDue } from '../scheduling/assigning.js'
import { removeIdleWorker } from '../scheduling/idle-workers.js'

/**
 * Expires a member's open rounds and marks it as absent. It may be admitted again.
 *
 * @param left whether the member announced its departure
 */
export function evict(ctx: StepContext, peer: PeerId, left: boolean, reason: string): void {
  const { lead } = ctx.state
  if (lead === null || lead.proposed.members.get(peer)?.present !== true || !holdsLease(ctx)) return
  for (const { id } of openAssignmentsOf(lead.proposed, peer))
    propose(ctx, { kind: 'expire', assignment: id, worker: peer, reason })
  propose(ctx, { kind: 'evict', peer, left, reason })
  removeIdleWorker(ctx, peer)
  assignIfDue(ctx)
  concludeIfReady(ctx)
}

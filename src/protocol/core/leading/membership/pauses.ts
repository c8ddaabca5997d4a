// The leader records who is paused, and gives their rounds to others.

import type { PeerId } from '../../../../base/ids.js'
import type { Pause } from '../../state.js'
import type { StepContext } from '../../step-context.js'
import { expireRounds, mayPropose, propose } from '../raft/proposals.js'
import { addIdleWorker, assignIfDue } from '../scheduling/assigning.js'
import { removeIdleWorker } from '../scheduling/idle-workers.js'

/**
 * Proposes a `pause` entry if a member's reported state differs from the ledger. Every pulse carries that state, so
 * neither a lost message nor a new leader needs special care.
 */
export function notePause(ctx: StepContext, peer: PeerId, pause: Pause): void {
  const { lead } = ctx.state
  const [paused, forData] = [pause !== false, pause === 'data']
  const member = lead?.proposed.members.get(peer)
  if (lead === null || !member?.present || paused === (member.paused ?? false) || !mayPropose(ctx)) return
  expireRounds(ctx, lead.proposed, peer, forData ? 'it waits for its data' : 'paused by its user')
  propose(ctx, { kind: 'pause', peer, paused, ...(forData && { forData }) })
  if (!paused) return addIdleWorker(ctx, peer)
  removeIdleWorker(ctx, peer)
  assignIfDue(ctx)
}

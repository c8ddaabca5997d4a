// Stops a run on all machines. Nobody hands over a vote, so the same voters are there when it is resumed.
// The order passes from peer to peer instead of through the ledger, so that it also works without a leader.

import type { PeerId } from '../../../base/ids.js'
import { unresponsiveMs } from '../deadlines.js'
import { nameOf } from '../leading/raft/proposals.js'
import type { StopRun } from '../messages.js'
import type { PeerState } from '../state.js'
import { refuse, report, type StepContext, send } from '../step-context.js'
import { mayLead } from '../terms.js'
import { onStopRequested } from './leaving.js'

/** Whether this peer may stop the whole run. Plain workers other than the founder can stop only themselves. */
export const mayStopRun = ({ replica, setup }: PeerState): boolean =>
  replica !== null || setup.self.id === setup.founder

export function onStopRun(ctx: StepContext, from: PeerId, { by }: StopRun): void {
  const { setup, joined, lead, heardLeaderAt } = ctx.state
  if (from !== setup.founder && !mayLead(ctx, from))
    return refuse(ctx, 'stop', nameOf(ctx, from), 'it is neither the founder nor a replica')
  // A peer that was still starting may read the order minutes late. It does not forward the order then, because the
  // other peers may have been resumed since.
  const hasJustStarted = !joined && lead === null && ctx.at - heardLeaderAt < unresponsiveMs
  stopWithRun(ctx, by, !hasJustStarted)
}

/**
 * Stops this peer as part of the whole run, and tells all connected peers.
 *
 * @param passesOn whether to forward the order, for peers that its sender does not reach
 */
export function stopWithRun(ctx: StepContext, by: string, passesOn = true): void {
  const forwardsOrder = passesOn && mayStopRun(ctx.state)
  for (const peer of ctx.state.connected)
    send(ctx, peer, forwardsOrder ? { type: 'stop-run', by } : { type: 'stopping' })
  report(ctx, { type: 'run-stopped', by })
  onStopRequested(ctx, true)
}

// The leader's decision about a ticket, which every member waits for before it serves the ticket's holder.
//
// This is a read under the leader's lease, unless the ticket has a limited number of uses. Then the use is an entry, so
// of two machines that race for the last one, only one gets it, even if the leader changes in between.

import { type Applicant, needsUse, ticketProblem } from '../../ledger/tickets.js'
import type { PeerState } from '../../state.js'
import type { StepContext } from '../../step-context.js'
import { holdsLease, propose } from '../raft/proposals.js'

/** Gives a machine a use of its ticket, if it needs one and one is left. */
export function onTicketShown(ctx: StepContext, applicant: Applicant): void {
  const { lead } = ctx.state
  const { id: peer, through } = applicant
  if (lead?.ready !== true || through === null || !holdsLease(ctx)) return
  if (ticketProblem(lead.proposed, applicant) === null && needsUse(lead.proposed, applicant))
    propose(ctx, { kind: 'redeem', invitation: through.invitation, peer })
}

/**
 * Whether this peer leads, and knows for certain that a machine may come in.
 *
 * @param isVisit whether the machine only asks about the run, which takes no use of its ticket
 */
export function confirmsTicket(
  state: PeerState,
  at: number,
  applicant: Applicant,
  isVisit: boolean,
): boolean {
  const { lead, replica } = state
  if (lead?.ready !== true || replica === null) return false
  // The voters leave first at the end of a run, and nobody is revoked after it.
  if (replica.ledger.finished === null && !holdsLease({ state, at })) return false
  return ticketProblem(lead.proposed, applicant) === null && (isVisit || !needsUse(replica.ledger, applicant))
}

// A team member's side of a round.
//
// The member gets the base version from the team head, and hands its contribution to the head. If the head is lost or
// has sent the average without it, the member finishes the round like a worker without a team. A machine of a site
// gives the round up instead, because its part must not leave the site.

import { type AssignmentId, type Index, indexOf, type PeerId } from '../../../base/ids.js'
import { isPrivate } from '../../swarmfile/private.js'
import { headFor, onPublished, publish, sendPart, unsettled } from '../following/offering.js'
import { allowedStepNorm } from '../leading/plausible.js'
import type { Assignment } from '../ledger/entries.js'
import type { Manifest } from '../ledger/manifest.js'
import type { PeerState } from '../state.js'
import { changeWorker, emit, type StepContext } from '../step-context.js'
import { onPartReady } from './head.js'

/** A member waits for the team head's download for at most this fraction of its deadline, and then starts its own. */
const waitingShare = 0.25

/** Takes the role in a team that a new assignment gives this worker, and forgets the previous round's team. */
export function joinTeam(ctx: StepContext, round: Assignment): void {
  const { id: assignment, head, headAddresses: addresses, team } = round
  changeWorker(ctx, {
    teamRound: head === undefined ? undefined : { assignment, head },
    collecting: team && {
      ...team,
      assignment,
      dueAt: ctx.at + (round.plan?.forMs ?? 0),
      ready: [],
      isClosed: false,
      allowedStepNorm: allowedStepNorm(round, ctx.state.setup),
      ...(isPrivate(ctx.state.setup.run) && { sharers: round.sharing?.members.map(({ id }) => id) }),
      ...(round.plan?.codec && { codec: round.plan.codec }),
    },
  })
  if (head === undefined) return
  if (addresses !== undefined && !ctx.state.connected.includes(head))
    emit(ctx, { type: 'call', peer: head, addresses })
  // The head's announcement may never come: it is lost if this peer was disconnected, or has restarted since.
  const afterMs = Math.min(round.headWaitMs ?? Infinity, waitingShare * round.deadlineMs)
  emit(ctx, { type: 'set-timer', name: 'team', afterMs })
}

/** Whether this member still waits for its team head to announce the base version of a round. */
export function awaitsHead(state: PeerState, id: AssignmentId): boolean {
  const head = headFor(state, id)
  return head !== null && state.worker.baseAtHead?.[head] !== id
}

/** Sends a finished contribution on its way, through the team if there is one. */
export function submitContribution(ctx: StepContext, manifest: Manifest): void {
  const { worker, setup } = ctx.state
  if (worker.collecting?.assignment === manifest.assignment) return onPartReady(ctx, setup.self.id, manifest)
  const head = headFor(ctx.state, manifest.assignment)
  if (head === null) {
    changeWorker(ctx, { teamRound: undefined })
    return publish(ctx, manifest)
  }
  sendPart(ctx, head, manifest)
  onPublished(ctx, manifest.assignment)
}

/**
 * Stops relying on a team head that is gone or whose round is settled, and publishes any contribution that it has not
 * delivered. Returns whether this worker was relying on that head.
 *
 * @param at the index of the verdict on the head's round; a verdict from before this worker's assignment is ignored
 */
export function leaveTeamOf(ctx: StepContext, head: PeerId, at: Index = Number.POSITIVE_INFINITY): boolean {
  const { teamRound } = ctx.state.worker
  if (teamRound?.head !== head || at < indexOf(teamRound.assignment)) return false
  changeWorker(ctx, { teamRound: undefined })
  for (const { manifest } of unsettled(ctx.state))
    if (manifest.assignment === teamRound.assignment) publish(ctx, manifest)
  return true
}

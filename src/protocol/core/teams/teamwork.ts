// A worker's round in a team. It gets the base version from the head and hands its contribution to it. If the head is
// lost, or has gone on without it, it finishes the round like any other worker.

import { type AssignmentId, type Index, indexOf, type PeerId } from '../../../base/ids.js'
import { headFor, onPublished, publish, sendPart, unsettled } from '../following/offering.js'
import { allowedStepNorm } from '../leading/plausible.js'
import type { Assignment } from '../ledger/entries.js'
import type { Manifest } from '../ledger/manifest.js'
import type { PeerState } from '../state.js'
import { changeWorker, emit, type StepContext } from '../step-context.js'
import { onPartReady } from './heading.js'

/** A member waits for its head's download for this share of its deadline, which leaves time for one of its own. */
const waitingShare = 0.25

/** A new round replaces the team of the previous one. */
export function joinTeam(ctx: StepContext, round: Assignment): void {
  const { id: assignment, head, headAddresses: addresses, team } = round
  changeWorker(ctx, {
    teamRound: head === undefined ? undefined : { assignment, head },
    collecting: team && {
      ...team,
      assignment,
      ready: [],
      isClosed: false,
      allowedStepNorm: allowedStepNorm(round, ctx.state.setup),
    },
  })
  if (head === undefined) return
  if (addresses !== undefined && !ctx.state.connected.includes(head))
    emit(ctx, { type: 'call', peer: head, addresses })
  emit(ctx, { type: 'set-timer', name: 'team', afterMs: waitingShare * round.deadlineMs })
}

export const awaitsHead = (state: PeerState, id: AssignmentId): boolean =>
  headFor(state, id) !== null && state.worker.baseAtHead !== id

/** Sends a finished contribution on its way, through the team if there is one. */
export function handIn(ctx: StepContext, manifest: Manifest): void {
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

/** The head's round is over or the head is gone, so a contribution that it has not delivered is published here. */
export function leaveTeamOf(ctx: StepContext, head: PeerId, at: Index = Number.POSITIVE_INFINITY): boolean {
  const { teamRound } = ctx.state.worker
  if (teamRound?.head !== head || at < indexOf(teamRound.assignment)) return false
  changeWorker(ctx, { teamRound: undefined })
  for (const { manifest } of unsettled(ctx.state))
    if (manifest.assignment === teamRound.assignment) publish(ctx, manifest)
  return true
}

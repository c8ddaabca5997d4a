// Makes sure that every peer ends up with the best version.
//
// Replicas save it as soon as the ledger names it. At the end of the run, the leader announces it to all peers, and
// those that lack it fetch it.

import type { Version } from '../../../base/ids.js'
import type { Candidate } from '../ledger/best.js'
import type { BestNamed } from '../messages.js'
import type { PeerState } from '../state.js'
import { change, emit, type StepContext, sendToLeader, warn } from '../step-context.js'
import { donorsOf } from './donors.js'

/** Saves a version that was just validated or computed, if it is the best. A replica that lacks it fetches it later. */
export function saveIfBest(ctx: StepContext, version: Version): void {
  const { replica, result } = ctx.state
  if (replica === null || replica.healing !== null || replica.applied < version || result !== null) return
  const { best, initial: firstLoss = null } = replica.ledger.validation
  if (best?.version === version) emit(ctx, { type: 'keep-best', best, firstLoss, donors: null })
}

/** Saves the best version of a run that has ended. */
export function saveResult(ctx: StepContext, best: Candidate, firstLoss: number | null): void {
  if (ctx.state.result?.version === best.version) return
  change(ctx, { result: { version: best.version, isPending: true } })
  emit(ctx, { type: 'keep-best', best, firstLoss, donors: donorsOf(ctx, null) })
}

/** Saves the best version that the leader has announced. The leader repeats the message until this peer confirms. */
export function onBestNamed(ctx: StepContext, { best, firstLoss }: BestNamed): void {
  if (ctx.state.finishing === null) return
  saveResult(ctx, best, firstLoss)
  if (!isSavingResult(ctx.state)) sendToLeader(ctx, { type: 'kept', version: best.version })
}

/**
 * Tells the leader that this peer has saved the best version, or cannot get it.
 *
 * @param problem why the version is unavailable; null if it is on disk
 */
export function onBestStored(ctx: StepContext, version: Version, problem: string | null): void {
  if (ctx.state.result?.version !== version) return
  change(ctx, { result: { version, isPending: false } })
  if (problem !== null)
    warn(
      ctx,
      `Could not get version ${version}, the best one: ${problem}. Another peer of the run may have it among its checkpoints.`,
    )
  if (ctx.state.lead === null) sendToLeader(ctx, { type: 'kept', version })
}

export const isSavingResult = ({ result }: PeerState): boolean => result?.isPending === true

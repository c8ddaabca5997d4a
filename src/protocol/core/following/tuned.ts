// How a peer follows the choices of the run's recipe, and tells its user about them.

import { pacingOf } from '../../outer/pacing.js'
import { tunesOuter } from '../../recipe/choices.js'
import { isLoop } from '../../swarmfile/external.js'
import type { EntryOf } from '../ledger/entries.js'
import { isCutShort } from '../ledger/ledger.js'
import type { Tuned } from '../reports.js'
import type { PeerState } from '../state.js'
import { changeWorker, emit, report, type StepContext } from '../step-context.js'

/** The recipe's committed settings; null if this peer is not a replica, or the recipe has not chosen any. */
export function tunedOf({ replica, setup: { run } }: PeerState): Tuned | null {
  if (replica?.ledger.tuned === undefined) return null
  const { tuning, reason } = replica.ledger.tuned
  const { innerRate, localSteps, outerRate: rate, momentum, bufferSize, validateEvery, teams } = tuning
  return {
    method: isLoop(run) ? 'loop' : run.inner.method,
    innerRate,
    localSteps,
    isTimed: pacingOf(run) === 'timed',
    ...(tunesOuter(run) && { outer: { rate, momentum, bufferSize } }),
    validateEvery,
    ...(teams && { teams }),
    reason,
  }
}

export function reportTuned(ctx: StepContext): void {
  const tuned = tunedOf(ctx.state)
  if (tuned !== null) report(ctx, { type: 'tuned', index: ctx.state.replica?.ledger.index ?? 0, ...tuned })
}

/** Handles a change of this worker's batch share. It takes effect once, although the entry may arrive several times. */
export function onBatchShare(ctx: StepContext, { index, batch: { share } }: EntryOf<'split'>): void {
  const { worker, setup } = ctx.state
  if (index <= (worker.splitAt ?? 0)) return
  changeWorker(ctx, { splitAt: index })
  report(ctx, { type: 'batch-share', share, conversations: share * (setup.splitting?.conversations ?? 0) })
  if (
    setup.splitting !== undefined &&
    worker.now.phase === 'training' &&
    isCutShort(worker.now.assignment, { splitAt: index })
  )
    emit(ctx, { type: 'cut-round-short' })
}

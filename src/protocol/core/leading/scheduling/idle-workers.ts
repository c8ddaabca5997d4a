// Ends a worker's wait for an assignment, and the grace window once nobody waits in it.

import type { PeerId } from '../../../../base/ids.js'
import { changeRounds, emit, type StepContext } from '../../step-context.js'

/** Removes a worker from those waiting for a round. The window closes if none are left. */
export function removeIdleWorker(ctx: StepContext, worker: PeerId): void {
  const { lead } = ctx.state
  if (lead === null) return
  const idle = lead.rounds.idle.filter((id) => id !== worker)
  changeRounds(ctx, { idle })
  if (idle.length === 0) closeWindow(ctx)
}

export function closeWindow(ctx: StepContext): void {
  if (ctx.state.lead?.rounds.window != null) emit(ctx, { type: 'cancel-timer', name: 'grace' })
  changeRounds(ctx, { window: null, closing: false })
}

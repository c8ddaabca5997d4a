// Pauses and resumes a peer's training. A paused peer still votes, leads and relays, so the run can continue.

import { pauseApart } from '../apart/training.js'
import type { Pause } from '../state.js'
import { change, report, type StepContext } from '../step-context.js'
import { askToJoin } from './member.js'
import { stopTraining } from './worker.js'

export function onPauseRequested(ctx: StepContext, paused: Pause): void {
  const { setup, worker, lead } = ctx.state
  if (paused === ctx.state.paused) return
  const forData = (paused || ctx.state.paused) === 'data'
  change(ctx, { paused })
  report(ctx, {
    type: 'paused',
    member: setup.self.name,
    paused: paused !== false,
    ...(forData && { forData }),
  })
  // A leader's own worker sends no pulses, so it has to ask for a round that it dropped and that is still open.
  if (!paused) return lead === null ? undefined : askToJoin(ctx)
  // A merge is allowed to finish, because it is short and other workers wait for their turn.
  const rounds = worker.now.phase === 'idle' ? worker.queued : [worker.now.assignment]
  if (rounds.every(({ merge }) => merge === undefined)) stopTraining(ctx)
  else pauseApart(ctx)
}

// A home validates the common model on its own held-out text, and hears from the leader how all homes are doing.

import type { Version } from '../../../base/ids.js'
import { hasHeldOut } from '../../swarmfile/data-schema.js'
import { marginOf } from '../ledger/best.js'
import type { Assignment } from '../ledger/entries.js'
import type { HomesTable } from '../messages.js'
import type { PeerState } from '../state.js'
import { change, emit, report, type StepContext, toLeader } from '../step-context.js'

/** A round begins. If the previous validation is still running, this one is left out. */
export function validateIfAsked(ctx: StepContext, { plan, base }: Assignment): void {
  if (plan?.validates) validate(ctx, base)
}

/** The run's last version, if this home holds it and has yet to validate it. */
export function finalToValidate({
  setup,
  finishing,
  replica,
  newest,
  validation,
}: PeerState): Version | null {
  if (setup.self.home === undefined || finishing === null || !hasHeldOut(setup.run)) return null
  const isComputed =
    replica?.ledger.finished != null && replica.queue.length === 0 && replica.healing === null
  const isFetched = replica === null && newest?.isLast === true && newest.phase === 'held'
  const version = isComputed ? replica.applied : isFetched ? newest.version : 0
  return version === 0 || validation.own?.version === version || validation.failed === version
    ? null
    : version
}

export function validateFinal(ctx: StepContext): void {
  const version = finalToValidate(ctx.state)
  if (version !== null) validate(ctx, version)
}

function validate(ctx: StepContext, version: Version): void {
  const { validation } = ctx.state
  if (validation.running !== null || validation.own?.version === version) return
  change(ctx, { validation: { ...validation, running: version } })
  emit(ctx, { type: 'validate', version })
}

export function onOwnLoss(ctx: StepContext, version: Version, loss: number): void {
  change(ctx, { validation: { ...ctx.state.validation, own: { version, loss } } })
  reportOwnLoss(ctx)
}

export function reportOwnLoss(ctx: StepContext): void {
  const { own } = ctx.state.validation
  if (own !== undefined) toLeader(ctx, { type: 'validated', ...own })
}

export function onHomesTable(ctx: StepContext, { homes, awaited }: HomesTable): void {
  const { setup, validation } = ctx.state
  report(ctx, { type: 'homes', homes, awaited })
  const { name, home } = setup.self
  const { loss = null, before = null } = homes.findLast((row) => row.name === name) ?? {}
  if (home === undefined || loss === null || before === null) return
  const isWorse = loss > before + marginOf(before, home.examples)
  change(ctx, { validation: { ...validation, isWorse } })
  if (!isWorse || validation.isWorse === true) return
  const message = `The common model is now worse on this home's held-out text than the one that it began with: a loss of ${loss.toFixed(3)} against ${before.toFixed(3)}. If that lasts, the other texts outweigh this one or contradict it, or it is being learned by heart. More text helps, or a run with --set run.data.shares=equal.`
  report(ctx, { type: 'warning', message })
}

// Early stopping and the result of a run: the leader warns when the validation loss rises, decides whether the run
// should end for overfitting, and announces the best version at the end.

import type { PeerId } from '../../../base/ids.js'
import { isFineTune } from '../../recipe/choices.js'
import { isPrivate } from '../../swarmfile/private.js'
import { isSavingResult } from '../following/saving-best.js'
import { type Best, isOverfitting, minExamples, patience } from '../ledger/best.js'
import type { LedgerState } from '../ledger/ledger.js'
import type { PeerSetup, PeerState } from '../state.js'
import { type StepContext, send, warn } from '../step-context.js'
import { meanLoss } from '../validation/collecting.js'

type Validations = LedgerState['validation']

/** Tells a peer which version is the best, if the leader has saved it and the peer has not acknowledged it yet. */
export function announceResult(ctx: StepContext, to: PeerId): void {
  const { lead, generation, setup } = ctx.state
  if (lead?.ending.result == null || to === setup.self.id || isSavingResult(ctx.state)) return
  // A peer that has not sent its totals may still be computing or fetching that version.
  if (
    lead.ending.finalStats.get(to) === undefined ||
    lead.ending.acknowledgedResults.get(to) === lead.ending.result.best.version
  )
    return
  send(ctx, to, { type: 'best', epoch: generation, term: lead.term, ...lead.ending.result })
}

/** Returns the reason to stop early because the model is overfitting, or null to continue. */
export function overfitReason(state: PeerState): string | null {
  const { lead, setup } = state
  const best = lead?.proposed.validation.best
  if (best === undefined || !mayEndEarly(setup, lead?.proposed) || !isOverfitting(best, examplesOf(state)))
    return null
  return `the validation loss kept rising after version ${best.version}`
}

const examplesOf = ({ lead, setup }: PeerState): number =>
  ((lead && meanLoss(lead, setup)) ?? setup).examples ?? 0

const mayEndEarly = ({ stop, isLastResult }: PeerSetup, ledger?: LedgerState): boolean =>
  !isLastResult && (ledger?.stop ?? stop).epochs === 'auto'

/**
 * Warns once each time the validation loss starts to rise. A fine-tune warns at the first rise. Federated runs and runs
 * from scratch validate far more often, so a single rise means little, and they warn at the second.
 */
export function warnOfRisingLoss(ctx: StepContext, before: Validations, { best, last }: Validations): void {
  const { setup } = ctx.state
  const rises = isFineTune(setup.run, setup.isWarm === true) && !isPrivate(setup.run) ? 1 : 2
  if (setup.isLastResult || best?.rises !== rises || before.best?.rises === rises || last === null) return
  if (hasOnlyUnseenData(ctx.state)) return
  const message = [
    `The validation loss has risen from ${best.loss.toFixed(3)} at version ${best.version} to ${last.loss.toFixed(3)} at version ${last.version}.`,
    'If that lasts, the model is overfitting; use more data or fewer epochs.',
    describeConsequence(ctx.state, best),
  ].join(' ')
  warn(ctx, message)
}

/** A model cannot overfit on a stream that has not repeated itself. Its loss does rise while its learning rate does. */
const hasOnlyUnseenData = ({ setup, lead }: PeerState): boolean =>
  setup.isStreamed === true &&
  !mayEndEarly(setup, lead?.proposed) &&
  (lead?.proposed.shards ?? []).every(({ reserved, epochSteps = reserved }) => reserved <= epochSteps)

function describeConsequence(state: PeerState, { version }: Best): string {
  const { setup, lead } = state
  const kept = `Version ${version} is kept`
  if (lead?.proposed.finished != null) return `${kept}.`
  if (!mayEndEarly(setup, lead?.proposed))
    return `${kept}, and the run goes on to the end that was set; Ctrl-C stops it sooner.`
  if (examplesOf(state) < minExamples)
    return `${kept}, and the run goes on: the validation set is too small to tell a rise from noise.`
  return `${kept}, and the run ends if the loss rises ${patience - 1} more times before it recovers.`
}

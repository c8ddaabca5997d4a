// Validation on the held-out part: who does it, at which versions, and what happens with the result.

import type { PeerId, Version } from '../../../base/ids.js'
import { hasHeldOut } from '../../swarmfile/data-schema.js'
import { isLoop } from '../../swarmfile/external.js'
import { isPrivate } from '../../swarmfile/private.js'
import type { NewEvent } from '../events.js'
import { announcedOf } from '../following/replica.js'
import { awaitsLoss, meanLoss, noteLoss } from '../homes/losses.js'
import { onOwnLoss, reportOwnLoss, validateFinal } from '../homes/own-loss.js'
import { withValidation } from '../ledger/apply-entry.js'
import type { ValidateEntry } from '../ledger/entries.js'
import { type LedgerState, presentWorkers } from '../ledger/ledger.js'
import type { Validated } from '../messages.js'
import type { PeerSetup, PeerState, Replica } from '../state.js'
import { change, emit, refuse, report, type StepContext, toLeader } from '../step-context.js'
import { holdsLease, nameOf, propose } from './proposals.js'

/**
 * The validator is the configured peer or else the leader. If the leader only holds the model, it is the
 * first replica that trains. A private run has none, nor has one of users' loops or one without held-out data.
 */
export function isValidator({ setup, lead, leader, replica }: PeerState): boolean {
  const { self, run, isUpper } = setup
  if (isPrivate(run) || isLoop(run) || !hasHeldOut(run)) return false
  if (run.validation.by !== undefined) return run.validation.by === self.name
  if (isUpper || replica === null) return lead !== null
  const { members } = replica.ledger
  const leads = lead === null ? leader && members[leader]?.role : self.role
  if (leads !== 'holder') return lead !== null
  return presentWorkers(replica.ledger).find((member) => member.replica)?.id === self.id
}

/** Whether the validator takes a version, if it is free while that is the current one. */
export function isDue({ ledger, returned }: Replica, { run }: PeerSetup, version: Version): boolean {
  const { first, last } = ledger.validation
  // After work trained without a leader was merged, comparing the loss before and after shows its effect.
  const hasReturned = version >= returned && returned > (last?.version ?? 0)
  const every = ledger.tuned?.tuning.validateEvery ?? run.validation.everyVersions
  return hasReturned || version % every === 0 || first === null
}

/** Validates the current version, if it is due for validation and has none yet. */
export function validateIfDue(ctx: StepContext): void {
  const { state } = ctx
  const { replica, validation, setup } = state
  if (isPrivate(setup.run)) return validateFinal(ctx)
  if (replica === null || !isValidator(state) || validation.running !== null) return
  const version = replica.applied
  const { last } = replica.ledger.validation
  const isLast = replica.ledger.finished !== null && replica.queue.length === 0
  const due = isLast || isDue(replica, setup, version)
  if (!due || replica.healing !== null || validation.failed === version) return
  if ((last?.version ?? -1) >= version || validation.measured?.version === version) return
  change(ctx, { validation: { ...validation, running: version } })
  emit(ctx, { type: 'validate', version })
}

/** Result of a validation. */
type Measured = Extract<NewEvent, { type: 'validated' }>

/** This peer measured a loss. The leader adds it to the ledger. */
export function onValidated(ctx: StepContext, { version, loss, accuracy }: Measured): void {
  change(ctx, { validation: { ...ctx.state.validation, running: null } })
  if (isPrivate(ctx.state.setup.run)) return onOwnLoss(ctx, version, loss)
  remember(ctx, version, loss)
  const right = accuracy === undefined ? {} : { accuracy }
  report(ctx, { type: 'validated', version, loss, perplexity: Math.exp(loss), ...right })
  reportLatestLoss(ctx)
}

function remember(ctx: StepContext, version: Version, loss: number): void {
  const { validation } = ctx.state
  const { first, measured } = validation
  const newest = measured === null || version > measured.version ? { version, loss } : measured
  change(ctx, { validation: { ...validation, first: first ?? loss, measured: newest } })
}

/** The newest loss known to this peer, committed or not. */
export function latestLoss({ replica, validation: { measured } }: PeerState): Validated | null {
  const last = replica?.ledger.validation.last ?? null
  const newest = last === null || (measured !== null && measured.version > last.version) ? measured : last
  return newest === null ? null : { type: 'validated', ...newest }
}

/** Reports the loss again until it is in the ledger, as the leader may have been lost with it. */
export function reportLatestLoss(ctx: StepContext): void {
  if (isPrivate(ctx.state.setup.run)) return reportOwnLoss(ctx)
  const { measured } = ctx.state.validation
  const last = ctx.state.replica?.ledger.validation.last
  if (measured === null || (last != null && last.version >= measured.version)) return
  toLeader(ctx, { type: 'validated', ...measured })
}

/**
 * Accepts losses from the configured validator only. Without one, any replica may report, as it may have been
 * the leader when it measured.
 */
export function onRemoteValidation(ctx: StepContext, from: PeerId, validated: Loss): void {
  const { version, loss } = validated
  const { lead, setup } = ctx.state
  if (isPrivate(setup.run)) {
    // A home that is slow to validate is awaited only until a newer version is judged.
    if (lead !== null && version > (meanLoss(lead, setup)?.version ?? version)) validateHomes(ctx, true)
    noteLoss(ctx, from, version, loss)
    return validateHomes(ctx)
  }
  if (lead === null || !lead.ready || !holdsLease(ctx)) return
  const member = lead.head.members[from]
  const { by } = setup.run.validation
  const counts = by === undefined ? member?.replica === true : member?.name === by
  const problem = !counts
    ? `${by ?? 'a replica'} is the validator of this run`
    : version > lead.head.version
      ? `version ${version} does not exist yet`
      : null
  if (problem !== null) return refuse(ctx, 'validation', nameOf(ctx, from), problem)
  remember(ctx, version, loss)
  // At the end of a run, its voters leave, so the final loss is in the summary but not in the ledger.
  if (lead.head.finished !== null) return
  if (version > (lead.head.validation.last?.version ?? -1)) propose(ctx, validateEntry(ctx.state, validated))
}

/**
 * Makes the mean over the homes the run's loss, once those have answered that were asked for the newest version.
 *
 * @param isLate whether to do without the others
 */
export function validateHomes(ctx: StepContext, isLate = false): void {
  const { lead, setup } = ctx.state
  const mean = lead && meanLoss(lead, setup)
  if (lead === null || mean === null || mean.version <= (latestLoss(ctx.state)?.version ?? -1)) return
  const { version, loss } = mean
  // At the end of a run, its voters leave, so there is no lease and no entry.
  const isOver = lead.head.finished !== null
  if (!isOver && (!lead.ready || !holdsLease(ctx))) return
  if (!isLate && awaitsLoss(lead, setup, version)) return
  remember(ctx, version, loss)
  report(ctx, { type: 'validated', version, loss, perplexity: Math.exp(loss) })
  if (!isOver) propose(ctx, validateEntry(ctx.state, mean))
}

type Loss = Omit<Validated, 'type'>

/** The entry for a loss. Without a digest, nobody could fetch the version, so it cannot be the best. */
function validateEntry(state: PeerState, { version, loss }: Loss): ValidateEntry {
  const { lead, replica, setup } = state
  const mean = lead && meanLoss(lead, setup)
  const { examples } = mean ?? setup
  const digest = replica?.applied === version ? replica.digest : announcedOf(state, version)?.digest
  const isCandidate = examples !== undefined && digest !== undefined
  return {
    kind: 'validate',
    version,
    loss,
    ...(isCandidate && { candidate: { digest, examples } }),
    ...(mean && { homes: mean.homes }),
  }
}

/** The ledger's validations with the final one, which comes too late for an entry. */
export function finalValidations(state: PeerState): LedgerState['validation'] | null {
  const { replica } = state
  if (replica === null) return null
  const { validation } = replica.ledger
  const latest = latestLoss(state)
  return latest?.version === replica.applied
    ? withValidation(validation, validateEntry(state, latest))
    : validation
}

export function onValidationFailed(ctx: StepContext, version: Version, reason: string): void {
  const { validation } = ctx.state
  change(ctx, { validation: { ...validation, running: null, failed: version } })
  report(ctx, { type: 'warning', message: `Could not validate version ${version}: ${reason}` })
}

// A member's part in validation: whether it can validate, at which versions it does, and how it reports the loss.

import type { Version } from '../../../base/ids.js'
import type { SiteDataset } from '../../outer/site-shares.js'
import { recipeChooses, whitensAdapters } from '../../recipe/choices.js'
import { hasHeldOut } from '../../swarmfile/data-schema.js'
import { isLoop } from '../../swarmfile/external.js'
import { isPrivate } from '../../swarmfile/private.js'
import type { RunConfig } from '../../swarmfile/run-schema.js'
import { tokensAfter } from '../../swarmfile/schedule.js'
import type { EventOf } from '../events.js'
import { presentWorkers } from '../ledger/ledger.js'
import type { Validated } from '../messages.js'
import type { Report } from '../reports.js'
import { tokenCountIn } from '../sites/progress.js'
import type { PeerSetup, PeerState, Replica } from '../state.js'
import { change, emit, report, type StepContext, sendToLeader, warn } from '../step-context.js'
import { delegateOf, isSlowAtValidating } from './delegating.js'

/**
 * The validation set that a member uses: its site's own, the run's common set, or none. A user's loop validates by
 * itself.
 */
export function validationSetOf(
  siteDataset: SiteDataset | undefined,
  run: RunConfig,
): 'own' | 'common' | null {
  if (isLoop(run) || !hasHeldOut(run)) return null
  return siteDataset !== undefined ? 'own' : isPrivate(run) ? null : 'common'
}

/**
 * Whether this peer is the one member that validates on the common set. That member is the configured peer, a much
 * faster delegate, or else the leader. If the leader only holds the model, it is the first replica that trains.
 */
export function isValidator(state: PeerState): boolean {
  const { setup, lead, leader, replica } = state
  const { self, run } = setup
  if (validationSetOf(self.siteDataset, run) !== 'common') return false
  if (run.validation.by !== undefined) return run.validation.by === self.name
  if (replica === null) return lead !== null
  const delegate = delegateOf(state)
  if (delegate !== null) return delegate === self.id
  const { members } = replica.ledger
  const leaderRole = lead === null ? leader && members.get(leader)?.role : self.role
  if (leaderRole !== 'holder') return lead !== null
  return presentWorkers(replica.ledger).find((member) => member.replica)?.id === self.id
}

/**
 * Whether a version is due for validation. The validator skips it if it is busy for as long as the version is current.
 *
 * @param latest the last validated version, which the validator knows before the ledger does
 */
export function isValidationDue(
  { ledger, lastMergeVersion }: Replica,
  { run }: PeerSetup,
  version: Version,
  latest = ledger.validation.last?.version,
): boolean {
  const { last } = ledger.validation
  // A merge of work trained without a leader is validated at once, to show its effect on the loss.
  const followsMerge = version >= lastMergeVersion && lastMergeVersion > (last?.version ?? 0)
  const every = ledger.tuned?.tuning.validateEvery ?? run.validation.everyVersions
  if (followsMerge || latest === undefined) return true
  // When the recipe changes the interval, a multiple of the new one may closely follow a multiple of the old one.
  const isTooSoon = recipeChooses(run, 'validation.everyVersions') && version - latest < every / 2
  return (version % every === 0 && !isTooSoon) || (latest === 0 && isEarlyCheck(ledger, run, version))
}

/**
 * Whether a version is due for the recipe's extra validation after a quarter of the first interval, which shows users
 * early whether the model learns. If the validator is busy then, the next quarter is used. Runs with Muon for adapters
 * are too short to need it.
 */
function isEarlyCheck({ tuned }: Replica['ledger'], run: RunConfig, version: Version): boolean {
  if (tuned === undefined || whitensAdapters(run) || !recipeChooses(run, 'validation.everyVersions'))
    return false
  const { validateEvery, bufferSize } = tuned.tuning
  const early = bufferSize * Math.floor(validateEvery / bufferSize / 4)
  return early > 0 && version % early === 0
}

/**
 * Whether the end of the run has to wait for this peer's running validation. It does not if a much faster peer
 * validates.
 */
export function awaitsValidation(state: PeerState): boolean {
  const { setup, replica, validation } = state
  if (validation.running === null) return false
  if (validation.replacesDelegate) return latestLoss(state)?.version !== replica?.applied
  return !isSlowAtValidating(state, setup.self.id)
}

/** The run's last version, once this peer holds it. */
function finalVersion({ replica, newest }: PeerState): Version | null {
  if (replica === null) return newest?.phase === 'held' ? newest.version : null
  return replica.ledger.finished !== null && replica.queue.length === 0 ? replica.applied : null
}

/**
 * The version that this peer should validate now without being asked, or null. A site does so only for the final
 * version.
 */
export function versionToValidate(state: PeerState): Version | null {
  const { setup, replica, finishing, validation } = state
  const final = finalVersion(state)
  const version = final ?? replica?.applied
  if (version === undefined || replica?.healing != null || validation.failed === version) return null
  if (validationSetOf(setup.self.siteDataset, setup.run) === 'own')
    return finishing !== null && version > 0 && validation.own?.version !== version ? final : null
  if (replica === null || !isValidator(state) || validation.measured?.version === version) return null
  if (lacksInitialLoss(state)) return 0
  const isNew = version > (replica.ledger.validation.last?.version ?? -1)
  const isDue = final !== null || isValidationDue(replica, setup, version, latestLoss(state)?.version)
  return isNew && isDue ? version : null
}

/**
 * Whether a delegate should validate version 0 first, because the slow founder may not finish that before the run ends.
 */
const lacksInitialLoss = (state: PeerState): boolean =>
  state.setup.knowsInitialModel === true &&
  latestLoss(state) === null &&
  state.validation.failed === null &&
  delegateOf(state) !== null

/**
 * Starts a validation, unless one is still running. In that case the version is skipped, not queued.
 *
 * @param version the version that the leader has requested, or by default the one that is due
 */
export function validateIfDue(ctx: StepContext, version = versionToValidate(ctx.state)): void {
  const { validation } = ctx.state
  if (version === null || validation.running !== null || validation.own?.version === version) return
  change(ctx, { validation: { ...validation, running: version, steps: stepsUntil(ctx.state, version) } })
  emit(ctx, { type: 'validate', version })
}

/**
 * Validates the last version of a finished run that now goes on. Its loss came too late for the ledger, so a worse
 * version could otherwise replace it as the best.
 */
export function validateFinishedVersion(ctx: StepContext): void {
  const { replica, finishing } = ctx.state
  if (replica === null || replica.healing !== null || finishing !== null || !isValidator(ctx.state)) return
  const { version, validation } = replica.ledger
  if (replica.applied === version && version > (validation.last?.version ?? 0)) validateIfDue(ctx, version)
}

/** Records a loss that this peer has measured, and sends it to the leader. On the common set, it is the run's loss. */
export function onValidated(ctx: StepContext, event: EventOf<'validated'>): void {
  const { version, loss, accuracy, exact, sources } = event
  const record = lossReport(ctx.state, version, loss)
  const own = ctx.state.setup.self.siteDataset && { own: { version, loss } }
  change(ctx, { validation: { ...ctx.state.validation, running: null, ...own } })
  if (own === undefined) {
    const isOutdated =
      isSlowAtValidating(ctx.state, ctx.state.setup.self.id) &&
      version <= (latestLoss(ctx.state)?.version ?? -1)
    rememberLoss(ctx, version, loss)
    if (!isOutdated)
      report(ctx, {
        ...record,
        ...(accuracy !== undefined && { accuracy }),
        ...(exact && { exact }),
        ...(sources && { sources }),
      })
  }
  reportLatestLoss(ctx)
}

/** The run's local steps up to a version, if this peer knows them. */
function stepsUntil({ replica, validation }: PeerState, version: Version): number | undefined {
  if (validation.running === version) return validation.steps
  if (replica?.ledger.version === version) return replica.ledger.steps
  return (
    replica?.computedVersions.find((one) => one.version === version)?.steps ?? (version === 0 ? 0 : undefined)
  )
}

export function lossReport(
  state: PeerState,
  version: Version,
  loss: number,
): Extract<Report, { type: 'validated' }> {
  const steps = stepsUntil(state, version)
  const work = steps !== undefined && { steps, tokens: Math.round(tokensAfter(steps, tokenCountIn(state))) }
  return { type: 'validated', version, loss, perplexity: Math.exp(loss), ...work }
}

export function rememberLoss(ctx: StepContext, version: Version, loss: number): void {
  const { validation } = ctx.state
  const { first, measured } = validation
  const newest = measured === null || version > measured.version ? { version, loss } : measured
  const initial = version === 0 && { initial: loss }
  change(ctx, { validation: { ...validation, ...initial, first: first ?? loss, measured: newest } })
}

/** The newest loss known to this peer, committed or not. */
export function latestLoss({ replica, validation: { measured } }: PeerState): Validated | null {
  const last = replica?.ledger.validation.last ?? null
  const newest = last === null || (measured !== null && measured.version > last.version) ? measured : last
  return newest === null ? null : { type: 'validated', ...newest }
}

/**
 * Sends the leader this peer's latest loss. A loss on the common set is sent until it is committed, because a leader
 * may fail before that.
 */
export function reportLatestLoss(ctx: StepContext): void {
  const { setup, replica, validation } = ctx.state
  const { own, measured } = validation
  const isNew = measured !== null && measured.version > (replica?.ledger.validation.last?.version ?? -1)
  const latest = setup.self.siteDataset === undefined ? isNew && measured : own
  if (latest) sendToLeader(ctx, { type: 'validated', ...latest })
}

export function onValidationFailed(ctx: StepContext, version: Version, reason: string): void {
  const { validation } = ctx.state
  change(ctx, { validation: { ...validation, running: null, failed: version } })
  warn(ctx, `Could not validate version ${version}: ${reason}`)
}

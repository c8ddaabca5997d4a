// A member's part in validation: whether it can validate, at which versions it does, and how it reports the loss.

import type { Version } from '../../../base/ids.js'
import { isChosen } from '../../recipe/choices.js'
import { hasHeldOut } from '../../swarmfile/data-schema.js'
import { isLoop } from '../../swarmfile/external.js'
import { isPrivate } from '../../swarmfile/private.js'
import type { RunConfig } from '../../swarmfile/run-schema.js'
import type { NewEvent } from '../events.js'
import { tokensPerStepIn } from '../homes/standing.js'
import { presentWorkers } from '../ledger/ledger.js'
import type { Validated } from '../messages.js'
import type { Report } from '../reports.js'
import type { PeerSetup, PeerState, Replica } from '../state.js'
import { change, emit, report, type StepContext, toLeader, warn } from '../step-context.js'
import { delegateOf, isSlowAtValidating } from './delegating.js'

/** The data that a member can validate on. A user's loop validates by itself. */
export function validationSetOf(
  { home }: { readonly home?: unknown },
  run: RunConfig,
): 'own' | 'common' | null {
  if (isLoop(run) || !hasHeldOut(run)) return null
  return home !== undefined ? 'own' : isPrivate(run) ? null : 'common'
}

/**
 * One member validates on the common set: the configured peer, a much faster delegate, or else the leader. If the
 * leader only holds the model, it is the first replica that trains.
 */
export function isValidator(state: PeerState): boolean {
  const { setup, lead, leader, replica } = state
  const { self, run, isUpper } = setup
  if (validationSetOf(self, run) !== 'common') return false
  if (run.validation.by !== undefined) return run.validation.by === self.name
  if (isUpper || replica === null) return lead !== null
  const delegate = delegateOf(state)
  if (delegate !== null) return delegate === self.id
  const { members } = replica.ledger
  const leads = lead === null ? leader && members.get(leader)?.role : self.role
  if (leads !== 'holder') return lead !== null
  return presentWorkers(replica.ledger).find((member) => member.replica)?.id === self.id
}

/** Whether the validator takes a version, if it is free while that is the current one. */
export function isDue({ ledger, returned }: Replica, { run }: PeerSetup, version: Version): boolean {
  const { first, last } = ledger.validation
  // After work trained without a leader was merged, comparing the loss before and after shows its effect.
  const hasReturned = version >= returned && returned > (last?.version ?? 0)
  const every = ledger.tuned?.tuning.validateEvery ?? run.validation.everyVersions
  return hasReturned || version % every === 0 || first === null || isEarlyCheck(ledger, run, version)
}

/**
 * The recipe validates once more after a quarter of the first interval, so that users soon see whether the model learns.
 * If the validator is busy then, it takes the next quarter.
 */
function isEarlyCheck({ tuned, validation }: Replica['ledger'], run: RunConfig, version: Version): boolean {
  if (tuned === undefined || validation.last?.version !== 0 || !isChosen(run, 'validation.everyVersions'))
    return false
  const { validateEvery, bufferSize } = tuned.tuning
  const early = bufferSize * Math.floor(validateEvery / bufferSize / 4)
  return early > 0 && version % early === 0
}

/** Whether a validation is running that the end of the run has to wait for. A slow machine's is abandoned. */
export function awaitsValidation(state: PeerState): boolean {
  const { setup, replica, validation } = state
  if (validation.running === null) return false
  if (validation.standsIn) return latestLoss(state)?.version !== replica?.applied
  return !isSlowAtValidating(state, setup.self.id)
}

/** The run's last version, once this peer holds it. */
function finalVersion({ replica, newest }: PeerState): Version | null {
  if (replica === null) return newest?.isLast && newest.phase === 'held' ? newest.version : null
  return replica.ledger.finished !== null && replica.queue.length === 0 ? replica.applied : null
}

/** The version that this peer has to validate without being asked. For a site, that is only the last one. */
export function versionToValidate(state: PeerState): Version | null {
  const { setup, replica, finishing, validation } = state
  const final = finalVersion(state)
  const version = final ?? replica?.applied
  if (version === undefined || replica?.healing != null || validation.failed === version) return null
  if (validationSetOf(setup.self, setup.run) === 'own')
    return finishing !== null && version > 0 && validation.own?.version !== version ? final : null
  if (replica === null || !isValidator(state) || validation.measured?.version === version) return null
  if (lacksInitialLoss(state)) return 0
  const isNew = version > (replica.ledger.validation.last?.version ?? -1)
  return isNew && (final !== null || isDue(replica, setup, version)) ? version : null
}

/** A delegate begins with version 0, as the slow founder may not be done with it before the run ends. */
const lacksInitialLoss = (state: PeerState): boolean =>
  state.setup.knowsInitialModel === true &&
  latestLoss(state) === null &&
  state.validation.failed === null &&
  delegateOf(state) !== null

/** @param version one that the leader asked for. It is left out if the previous validation is still running. */
export function validateIfDue(ctx: StepContext, version = versionToValidate(ctx.state)): void {
  const { validation } = ctx.state
  if (version === null || validation.running !== null || validation.own?.version === version) return
  change(ctx, { validation: { ...validation, running: version, steps: stepsUntil(ctx.state, version) } })
  emit(ctx, { type: 'validate', version })
}

/** This peer measured a loss. On the common set, that is the loss of the run. */
export function onValidated(ctx: StepContext, event: Extract<NewEvent, { type: 'validated' }>): void {
  const { version, loss, accuracy, exact } = event
  const record = lossReport(ctx.state, version, loss)
  const own = ctx.state.setup.self.home && { own: { version, loss } }
  change(ctx, { validation: { ...ctx.state.validation, running: null, ...own } })
  if (own === undefined) {
    const isOutdated =
      isSlowAtValidating(ctx.state, ctx.state.setup.self.id) &&
      version <= (latestLoss(ctx.state)?.version ?? -1)
    rememberLoss(ctx, version, loss)
    if (!isOutdated)
      report(ctx, { ...record, ...(accuracy !== undefined && { accuracy }), ...(exact && { exact }) })
  }
  reportLatestLoss(ctx)
}

/** Unknown in an upper swarm, which counts contributions. */
function stepsUntil({ setup, replica, validation }: PeerState, version: Version): number | undefined {
  if (setup.isUpper) return undefined
  if (validation.running === version) return validation.steps
  return replica?.made.find((one) => one.version === version)?.steps ?? (version === 0 ? 0 : undefined)
}

export function lossReport(
  state: PeerState,
  version: Version,
  loss: number,
): Extract<Report, { type: 'validated' }> {
  const steps = stepsUntil(state, version)
  const work = steps !== undefined && { steps, tokens: Math.round(steps * tokensPerStepIn(state)) }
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

/** Reports the loss again until it is in the ledger, as the leader may have been lost with it. */
export function reportLatestLoss(ctx: StepContext): void {
  const { setup, replica, validation } = ctx.state
  const { own, measured } = validation
  const isNew = measured !== null && measured.version > (replica?.ledger.validation.last?.version ?? -1)
  const latest = setup.self.home === undefined ? isNew && measured : own
  if (latest) toLeader(ctx, { type: 'validated', ...latest })
}

export function onValidationFailed(ctx: StepContext, version: Version, reason: string): void {
  const { validation } = ctx.state
  change(ctx, { validation: { ...validation, running: null, failed: version } })
  warn(ctx, `Could not validate version ${version}: ${reason}`)
}

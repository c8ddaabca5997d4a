// The leader's part in validation: it requests losses, collects them, and records the run's loss in the ledger. In a
// federated run, that loss is the mean of the sites' losses, weighted by their quotas.

import type { PeerId, Version } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import { isPrivate } from '../../swarmfile/private.js'
import type { LeaderState } from '../leader-state.js'
import { holdsLease, nameOf, propose } from '../leading/raft/proposals.js'
import { withValidation } from '../ledger/apply-entry.js'
import type { SiteLoss, ValidateEntry } from '../ledger/entries.js'
import { type LedgerState, memberOf, siteOf } from '../ledger/ledger.js'
import type { Validated } from '../messages.js'
import { findSite, type Site, sitesProgress } from '../sites/progress.js'
import { findAnnouncement, type PeerSetup, type PeerState } from '../state.js'
import { changeSites, refuse, report, type StepContext } from '../step-context.js'
import { latestLoss, lossReport, rememberLoss, validationSetOf } from './measuring.js'

/**
 * Returns whether a worker should validate its round's base version for its site, and records the request. One machine
 * per site is asked in each validation interval. The intervals are fixed ranges of versions, so sites that start their
 * rounds together validate the same version.
 */
export function askForLoss(ctx: StepContext, worker: PeerId, version: Version): boolean {
  const { lead, setup } = ctx.state
  if (lead === null || validationSetOf(memberOf(lead.proposed, worker).home?.text, setup.run) !== 'own')
    return false
  const every = lead.proposed.tuned?.tuning.validateEvery ?? setup.run.validation.everyVersions
  const site = siteOf(memberOf(lead.proposed, worker))
  const before = lead.sites.requestedVersions[site]
  if (before !== undefined && Math.floor(version / every) <= Math.floor(before / every)) return false
  changeSites(ctx, { requestedVersions: { ...lead.sites.requestedVersions, [site]: version } })
  return true
}

/** Records a site's loss, unless it is outdated or comes from a machine with an earlier dataset. */
function recordSiteLoss(ctx: StepContext, from: PeerId, version: Version, loss: number): void {
  const { lead } = ctx.state
  const member = lead?.proposed.members.get(from)
  if (lead === null || member?.home === undefined || version > lead.proposed.version) return
  const [peer, { revision }] = [siteOf(member), member.home.text]
  if (findSite(lead.proposed, peer)?.home.text.revision !== revision) return
  if (version <= (lead.sites.losses[peer]?.version ?? -1)) return
  const first = latestLossOf(lead, { id: peer, home: member.home })?.first ?? loss
  changeSites(ctx, { losses: { ...lead.sites.losses, [peer]: { peer, revision, version, loss, first } } })
}

/**
 * A site's latest loss on its current dataset, if there is one. It may be of an old version if the site skips rounds.
 */
export function latestLossOf(
  { proposed, sites: { losses } }: LeaderState,
  { id: peer, home }: Pick<Site, 'id' | 'home'>,
): SiteLoss | undefined {
  const { revision } = home.text
  return [losses[peer], proposed.validation.homes?.find((one) => one.peer === peer)]
    .filter((one) => one?.revision === revision)
    .sort((a, b) => b!.version - a!.version)[0]
}

interface MeanLoss {
  /** The newest version that any of the sites has validated. */
  readonly version: Version
  readonly loss: number
  readonly examples: number
  readonly sites: readonly SiteLoss[]
}

/** The mean of the present sites' latest losses, weighted by their quotas; null if no site has a loss. */
export function meanLoss(lead: LeaderState, setup: PeerSetup): MeanLoss | null {
  if (!isPrivate(setup.run)) return null
  const known = sitesProgress(lead.proposed, setup).present.flatMap(({ id, size, home }) => {
    const own = latestLossOf(lead, { id, home })
    return own === undefined ? [] : [{ own, size, examples: home.text.examples }]
  })
  if (known.length === 0) return null
  return {
    version: Math.max(...known.map(({ own }) => own.version)),
    loss: sum(known.map(({ own, size }) => size * own.loss)) / sum(known.map(({ size }) => size)),
    examples: sum(known.map(({ examples }) => examples)),
    sites: known.map(({ own }) => own),
  }
}

/** Whether a present site that was asked for the loss of this version has not answered yet. */
function awaitsLoss(lead: LeaderState, setup: PeerSetup, version: Version): boolean {
  const isOver = lead.proposed.finished !== null
  return sitesProgress(lead.proposed, setup).present.some(({ id, home, machines }) => {
    const isAsked = isOver
      ? machines.some((one) => lead.ending.finalStats.get(one.id) === undefined)
      : lead.sites.requestedVersions[id] === version
    return isAsked && latestLossOf(lead, { id, home })?.version !== version
  })
}

/**
 * Handles a loss that a member reports. On the common validation set, only the configured validator may report. If none
 * is configured, any replica may, as it may be a delegate or may have been the leader when it measured.
 */
export function onRemoteValidation(ctx: StepContext, from: PeerId, { version, loss }: Loss): void {
  const { lead, setup } = ctx.state
  if (lead === null) return
  if (isPrivate(setup.run)) {
    // The leader stops waiting for slow sites when the first loss of a newer version arrives.
    if (version > (meanLoss(lead, setup)?.version ?? version)) recordMeanLoss(ctx, true)
    recordSiteLoss(ctx, from, version, loss)
    return recordMeanLoss(ctx)
  }
  if (!lead.ready || !holdsLease(ctx)) return
  const member = lead.proposed.members.get(from)
  const { by } = setup.run.validation
  const reject = (reason: string) => refuse(ctx, 'validation', nameOf(ctx, from), reason)
  if (by === undefined ? member?.replica !== true : member?.name !== by)
    return reject(`${by ?? 'a replica'} is the validator of this run`)
  if (version > lead.proposed.version) return reject(`version ${version} does not exist yet`)
  recordLoss(ctx, lead, { version, loss })
}

/**
 * Records the mean loss over the sites, once all sites that were asked to validate the newest version have answered.
 *
 * @param skipsMissing whether to record it without waiting for missing answers
 */
export function recordMeanLoss(ctx: StepContext, skipsMissing = false): void {
  const { lead, setup } = ctx.state
  const mean = lead && meanLoss(lead, setup)
  if (lead === null || mean === null || mean.version <= (latestLoss(ctx.state)?.version ?? -1)) return
  const { version, loss } = mean
  if (lead.proposed.finished === null && (!lead.ready || !holdsLease(ctx))) return
  if (!skipsMissing && awaitsLoss(lead, setup, version)) return
  report(ctx, lossReport(ctx.state, version, loss))
  recordLoss(ctx, lead, mean)
}

/** Records a loss of the run. After the `finish` entry, voters may leave, so the loss goes only into the summary. */
function recordLoss(ctx: StepContext, { proposed }: LeaderState, measured: Loss): void {
  rememberLoss(ctx, measured.version, measured.loss)
  if (proposed.finished === null && measured.version > (proposed.validation.last?.version ?? -1))
    propose(ctx, validateEntry(ctx.state, measured))
}

type Loss = Omit<Validated, 'type'>

/**
 * Builds the `validate` entry for a loss. A version with an unknown digest cannot be fetched, so it cannot be the best.
 */
function validateEntry(state: PeerState, { version, loss }: Loss): ValidateEntry {
  const { lead, replica, setup } = state
  const mean = lead && meanLoss(lead, setup)
  const { examples } = mean ?? setup
  // A leader that has just been resumed has not announced the version that it began with.
  const older =
    findAnnouncement(state, version) ?? replica?.computedVersions.findLast((one) => one.version === version)
  const digest = replica?.applied === version ? replica.digest : older?.digest
  const isCandidate = examples !== undefined && digest !== undefined
  return {
    kind: 'validate',
    version,
    loss,
    ...(isCandidate && { candidate: { digest, examples } }),
    ...(mean && { homes: mean.sites }),
  }
}

/**
 * The ledger's validation state, with the losses that came too late for an entry: the final and perhaps the initial
 * one.
 */
export function finalValidations(state: PeerState): LedgerState['validation'] | null {
  const { replica } = state
  if (replica === null) return null
  const { initial = state.validation.initial } = replica.ledger.validation
  const validation = { ...replica.ledger.validation, ...(initial !== undefined && { initial }) }
  const latest = latestLoss(state)
  return latest?.version === replica.applied
    ? withValidation(validation, validateEntry(state, latest))
    : validation
}

// The leader's part in validation: it asks for losses, collects them, and enters the loss of the run in the ledger.
// If sites have validation sets of their own, that is the mean of their losses, weighted by their shares.

import type { PeerId, Version } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import { isPrivate } from '../../swarmfile/private.js'
import { findSite, type Site, standingOf } from '../homes/standing.js'
import type { LeaderState } from '../leader-state.js'
import { holdsLease, nameOf, propose } from '../leading/proposals.js'
import { withValidation } from '../ledger/apply-entry.js'
import type { HomeLoss, ValidateEntry } from '../ledger/entries.js'
import { type LedgerState, memberOf, siteOf } from '../ledger/ledger.js'
import type { Validated } from '../messages.js'
import { announcedOf, type PeerSetup, type PeerState } from '../state.js'
import { changeSites, refuse, report, type StepContext } from '../step-context.js'
import { latestLoss, lossReport, rememberLoss, validationSetOf } from './measuring.js'

/**
 * Whether a site is to validate the version that its round starts from. Sites that begin together agree, whenever each
 * last did. One machine validates for its site.
 */
export function askForLoss(ctx: StepContext, worker: PeerId, version: Version): boolean {
  const { lead, setup } = ctx.state
  if (lead === null || validationSetOf(memberOf(lead.head, worker), setup.run) !== 'own') return false
  const every = lead.head.tuned?.tuning.validateEvery ?? setup.run.validation.everyVersions
  const home = siteOf(memberOf(lead.head, worker))
  const before = lead.sites.asked[home]
  if (before !== undefined && Math.floor(version / every) <= Math.floor(before / every)) return false
  changeSites(ctx, { asked: { ...lead.sites.asked, [home]: version } })
  return true
}

function noteLoss(ctx: StepContext, from: PeerId, version: Version, loss: number): void {
  const { lead } = ctx.state
  const member = lead?.head.members.get(from)
  if (lead === null || member?.home === undefined || version > lead.head.version) return
  const [peer, { revision }] = [siteOf(member), member.home.text]
  if (findSite(lead.head, peer)?.home.text.revision !== revision) return
  if (version <= (lead.sites.losses[peer]?.version ?? -1)) return
  const first = latestLossOf(lead, { id: peer, home: member.home })?.first ?? loss
  changeSites(ctx, { losses: { ...lead.sites.losses, [peer]: { peer, revision, version, loss, first } } })
}

/** The latest loss of a site on its present dataset, if there is one. A site that rests keeps an older one. */
export function latestLossOf(
  { head, sites: { losses } }: LeaderState,
  { id: peer, home }: Pick<Site, 'id' | 'home'>,
): HomeLoss | undefined {
  const { revision } = home.text
  return [losses[peer], head.validation.homes?.find((one) => one.peer === peer)]
    .filter((one) => one?.revision === revision)
    .sort((a, b) => b!.version - a!.version)[0]
}

interface MeanLoss {
  /** The newest that any site has measured. */
  readonly version: Version
  readonly loss: number
  readonly examples: number
  readonly homes: readonly HomeLoss[]
}

/** Over the present sites; null if none has a loss. */
export function meanLoss(lead: LeaderState, setup: PeerSetup): MeanLoss | null {
  if (!isPrivate(setup.run)) return null
  const known = standingOf(lead.head, setup).present.flatMap(({ id, size, home }) => {
    const own = latestLossOf(lead, { id, home })
    return own === undefined ? [] : [{ own, size, examples: home.text.examples }]
  })
  if (known.length === 0) return null
  return {
    version: Math.max(...known.map(({ own }) => own.version)),
    loss: sum(known.map(({ own, size }) => size * own.loss)) / sum(known.map(({ size }) => size)),
    examples: sum(known.map(({ examples }) => examples)),
    homes: known.map(({ own }) => own),
  }
}

/** Whether a present site that was asked for the loss of this version has not answered yet. */
function awaitsLoss(lead: LeaderState, setup: PeerSetup, version: Version): boolean {
  const isOver = lead.head.finished !== null
  return standingOf(lead.head, setup).present.some(({ id, home, machines }) => {
    const isAsked = isOver
      ? machines.some((one) => lead.ending.finalStats.get(one.id) === undefined)
      : lead.sites.asked[id] === version
    return isAsked && latestLossOf(lead, { id, home })?.version !== version
  })
}

/**
 * A member has measured a loss. On the common set, only that of the configured validator counts. Without one, any
 * replica may report, as it may have been the leader when it measured.
 */
export function onRemoteValidation(ctx: StepContext, from: PeerId, { version, loss }: Loss): void {
  const { lead, setup } = ctx.state
  if (lead === null) return
  if (isPrivate(setup.run)) {
    // A site that is slow to validate is awaited only until a newer version is judged.
    if (version > (meanLoss(lead, setup)?.version ?? version)) enterMeanLoss(ctx, true)
    noteLoss(ctx, from, version, loss)
    return enterMeanLoss(ctx)
  }
  if (!lead.ready || !holdsLease(ctx)) return
  const member = lead.head.members.get(from)
  const { by } = setup.run.validation
  const no = (reason: string) => refuse(ctx, 'validation', nameOf(ctx, from), reason)
  if (by === undefined ? member?.replica !== true : member?.name !== by)
    return no(`${by ?? 'a replica'} is the validator of this run`)
  if (version > lead.head.version) return no(`version ${version} does not exist yet`)
  enterLoss(ctx, lead, { version, loss })
}

/**
 * Enters the mean over the sites, once those have answered that were asked for the newest version.
 *
 * @param isLate whether to do without the others
 */
export function enterMeanLoss(ctx: StepContext, isLate = false): void {
  const { lead, setup } = ctx.state
  const mean = lead && meanLoss(lead, setup)
  if (lead === null || mean === null || mean.version <= (latestLoss(ctx.state)?.version ?? -1)) return
  const { version, loss } = mean
  if (lead.head.finished === null && (!lead.ready || !holdsLease(ctx))) return
  if (!isLate && awaitsLoss(lead, setup, version)) return
  report(ctx, lossReport(ctx.state, version, loss))
  enterLoss(ctx, lead, mean)
}

/** At the end of a run, its voters leave, so the final loss is in the summary but not in the ledger. */
function enterLoss(ctx: StepContext, { head }: LeaderState, measured: Loss): void {
  rememberLoss(ctx, measured.version, measured.loss)
  if (head.finished === null && measured.version > (head.validation.last?.version ?? -1))
    propose(ctx, validateEntry(ctx.state, measured))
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

/** The ledger's validations with those that came too late for an entry: the final one, and in a short run the first. */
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

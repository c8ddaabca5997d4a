// The leader of a private run collects the losses that homes measure. The run's loss is their mean, by shares.

import type { PeerId, Version } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import { hasHeldOut } from '../../swarmfile/data-schema.js'
import { isPrivate } from '../../swarmfile/private.js'
import type { LeaderState } from '../leader-state.js'
import type { HomeLoss } from '../ledger/entries.js'
import type { PeerSetup } from '../state.js'
import { changeLead, type StepContext } from '../step-context.js'
import { standingOf } from './standing.js'

/**
 * Whether a home is to validate the version that its round starts from. Homes that begin together agree, whenever each
 * last did.
 */
export function askForLoss(ctx: StepContext, home: PeerId, version: Version): boolean {
  const { lead, setup } = ctx.state
  if (lead === null || !hasHeldOut(setup.run)) return false
  const every = lead.head.tuned?.tuning.validateEvery ?? setup.run.validation.everyVersions
  const before = lead.asked[home]
  if (before !== undefined && Math.floor(version / every) <= Math.floor(before / every)) return false
  changeLead(ctx, { asked: { ...lead.asked, [home]: version } })
  return true
}

export function noteLoss(ctx: StepContext, peer: PeerId, version: Version, loss: number): void {
  const { lead } = ctx.state
  const revision = lead?.head.members[peer]?.home?.text.revision
  if (lead === null || revision === undefined || version > lead.head.version) return
  if (version <= (lead.losses[peer]?.version ?? -1)) return
  const first = latestLossOf(lead, peer)?.first ?? loss
  changeLead(ctx, { losses: { ...lead.losses, [peer]: { peer, revision, version, loss, first } } })
}

/** The latest loss of a home on its present text, if there is one. A home that rests keeps an older one. */
export function latestLossOf({ losses, head }: LeaderState, peer: PeerId): HomeLoss | undefined {
  const revision = head.members[peer]?.home?.text.revision
  return [losses[peer], head.validation.homes?.find((one) => one.peer === peer)]
    .filter((one) => one?.revision === revision)
    .sort((a, b) => b!.version - a!.version)[0]
}

export interface MeanLoss {
  /** The newest that any home has measured. */
  readonly version: Version
  readonly loss: number
  readonly examples: number
  readonly homes: readonly HomeLoss[]
}

/** Over the present homes; null if none has a loss. */
export function meanLoss(lead: LeaderState, setup: PeerSetup): MeanLoss | null {
  if (!isPrivate(setup.run)) return null
  const known = standingOf(lead.head, setup).present.flatMap(({ id, size, home }) => {
    const own = latestLossOf(lead, id)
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

/** Whether a present home that was asked for the loss of this version has not answered yet. */
export function awaitsLoss(lead: LeaderState, setup: PeerSetup, version: Version): boolean {
  const isOver = lead.head.finished !== null
  return standingOf(lead.head, setup).present.some(({ id }) => {
    const isAsked = isOver ? lead.finalStats[id] === undefined : lead.asked[id] === version
    return isAsked && latestLossOf(lead, id)?.version !== version
  })
}

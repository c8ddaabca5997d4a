// Decides whether enough workers have joined for the first rounds, and tells the user while some are missing.

import type { PeerId } from '../../../../base/ids.js'
import { isPrivate } from '../../../swarmfile/private.js'
import { gatherMs, heartbeatMs } from '../../deadlines.js'
import { type LedgerState, presentMembers, siteOf } from '../../ledger/ledger.js'
import { changeRounds, type StepContext, warn } from '../../step-context.js'
import { followers, progressOf } from '../raft/replication.js'
import { fitsLinks } from './links.js'

/** Whether enough workers have joined to begin the run, or the usual time for that is over. */
export function isGathered({ state: { lead, setup } }: StepContext): boolean {
  if (lead === null) return false
  const { proposed } = lead
  const { gatherOver } = lead.rounds
  // A federated run ignores the timeout. A site may take hours to join, and no other can train on its dataset.
  return (
    (gatherOver && !isPrivate(setup.run)) ||
    proposed.version > 0 ||
    sitesPresent(proposed) >= setup.run.startPeers
  )
}

/** The number of present workers that count towards `startPeers`. All machines of a site count as one. */
const sitesPresent = (proposed: LedgerState): number =>
  new Set(
    presentMembers(proposed)
      .filter(({ role }) => role !== 'holder')
      .map(siteOf),
  ).size

/**
 * Whether the first rounds still wait for `startPeers` workers. The user asked for that number, so there is no timeout.
 * This does not hold for unattended runs.
 */
function awaitsStartPeers({ state: { lead, setup } }: StepContext): boolean {
  if (lead === null || setup.isUnattended) return false
  return lead.proposed.window === 0 && sitesPresent(lead.proposed) < setup.run.startPeers
}

/**
 * Whether the first rounds wait for the replicas to have version 0 and to answer promptly. While peers connect to each
 * other, they fill a slow link, and rounds that measured it then would make the whole run far too cautious.
 */
function awaitsQuietLinks(ctx: StepContext): boolean {
  const { lead, setup } = ctx.state
  if (lead === null || lead.proposed.window > 0 || setup.run.warmStart !== undefined) return false
  const waitedMs = ctx.at - (lead.rounds.waitingSince ?? ctx.at)
  const isBusy = (peer: PeerId) => {
    const { versionsBehind, latestTripMs = Infinity } = progressOf(ctx, peer)
    return versionsBehind === null || latestTripMs > heartbeatMs
  }
  return fitsLinks(lead.proposed, setup.run) && waitedMs < gatherMs && followers(ctx).some(isBusy)
}

export const hasStartPeers = (ctx: StepContext): boolean => isGathered(ctx) && !awaitsStartPeers(ctx)

export const mayBegin = (ctx: StepContext): boolean => hasStartPeers(ctx) && !awaitsQuietLinks(ctx)

/**
 * Tells the user how many of `startPeers` workers are present, after the usual time to join and whenever the number
 * changes. A federated run shows this in its table of sites instead.
 */
export function reportStartPeers(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  const { startPeers } = setup.run
  if (!lead?.rounds.gatherOver || startPeers === 1 || isPrivate(setup.run) || !awaitsStartPeers(ctx)) return
  const present = sitesPresent(lead.proposed)
  if (present === lead.rounds.reportedPresent) return
  changeRounds(ctx, { reportedPresent: present })
  warn(
    ctx,
    `Waiting for workers: ${present} of ${startPeers} ${present === 1 ? 'is' : 'are'} here. Start the others, or start a new run with a lower run.startPeers.`,
  )
}

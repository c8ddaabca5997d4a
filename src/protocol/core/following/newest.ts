// Makes sure that every peer ends up with the newest model: one without the outer state fetches it before it ends or leaves.

import type { PeerId, Version } from '../../../base/ids.js'
import { verdictsOf } from '../ledger/entries.js'
import type { VersionReady } from '../messages.js'
import type { PeerState } from '../state.js'
import { change, emit, report, type StepContext, send, warn } from '../step-context.js'
import { modelDonors } from './donors.js'

/** Whether there is nothing left to fetch, because this peer computes the model, or it has arrived or is unavailable. */
export const hasNewestModel = ({ replica, newest }: PeerState): boolean =>
  replica !== null || (newest !== null && newest.phase !== 'fetching')

export const isFetchingModel = ({ newest }: PeerState): boolean => newest?.phase === 'fetching'

/** The leader announces the final version to a peer that is ending, once it has that version. */
export function announceFinalModel(ctx: StepContext, to: PeerId): void {
  const { replica } = ctx.state
  if (replica === null) return
  if (replica.applied >= replica.ledger.version || replica.broken !== null) announceCurrentModel(ctx, to)
}

/**
 * The leader announces the current version to a peer that leaves while the run is in progress. Such a peer
 * does not wait for a version still being computed.
 */
export function announceCurrentModel(ctx: StepContext, to: PeerId): void {
  const { lead } = ctx.state
  const message = versionMessage(ctx.state)
  if (message !== null && lead?.proposed.members.get(to)?.replica !== true) send(ctx, to, message)
}

/** Announces the newest version that this peer holds; null unless it leads. */
export function versionMessage({ lead, replica, generation }: PeerState): VersionReady | null {
  if (lead === null || replica === null) return null
  const { applied: version, digest, stateDigest } = replica
  return { type: 'version', epoch: generation, term: lead.term, version, digest, stateDigest }
}

/**
 * Fetches an announced version if this peer is ending or leaving, and needs it. Repeated announcements change nothing.
 *
 * @returns whether the announcement gives this peer a new download to wait for
 */
export function fetchNewestModel(ctx: StepContext, { version, digest }: VersionReady): boolean {
  const { replica, newest, finishing, leaving } = ctx.state
  if (replica !== null || (finishing === null && leaving === false)) return false
  if (newest !== null && newest.version >= version) return false
  // There is nothing to fetch for the initial version.
  change(ctx, { newest: { version, digest, phase: version === 0 ? 'held' : 'fetching' } })
  if (version > 0) emit(ctx, { type: 'fetch-model', version, digest, donors: modelDonors(ctx) })
  return version > 0
}

/**
 * Handles the end of a download of the newest version.
 *
 * @param problem why the version is unavailable; null if it has arrived
 */
export function onModelFetched(ctx: StepContext, version: Version, problem: string | null): void {
  const { newest, replica, installing } = ctx.state
  if (newest?.phase !== 'fetching' || newest.version !== version) return
  change(ctx, { newest: { ...newest, phase: problem === null ? 'held' : 'missed' } })
  // A peer that has become a replica meanwhile reports each version as it computes it, beginning with an earlier one.
  const isReplica = replica !== null || installing
  if (problem === null && !isReplica)
    report(ctx, { type: 'digest', version, digest: newest.digest, stateDigest: null })
  if (problem !== null)
    warn(
      ctx,
      `Could not fetch version ${version}, the newest one: ${problem}. This peer keeps the version it had before.`,
    )
}

/**
 * Whether a peer that has ended was still catching up. A run in progress is always about to have a newer version, so a
 * replica that leaves it needs only one that has its own work.
 */
export function lacksNewestModel({ replica, newest, installing, finishing, setup }: PeerState): boolean {
  if (newest?.phase === 'held') return false
  if (replica === null) return finishing !== null || installing
  if (installing) return true
  if (finishing !== null) return replica.applied < replica.ledger.version || replica.ledger.finished === null
  return replica.queue.some(({ entry }) => verdictsOf(entry).some(({ worker }) => worker === setup.self.id))
}

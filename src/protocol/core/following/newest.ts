// Makes sure that every peer ends up with the newest model.
//
// A peer without the outer state fetches the newest version before it ends or leaves. In a hierarchical run, that is
// the upper swarm's model, and a cluster's workers also fetch the upper versions that their cluster merges on the way.

import type { PeerId, Version } from '../../../base/ids.js'
import type { Model } from '../events.js'
import { type MergeEntry, verdictsOf } from '../ledger/entries.js'
import { presentMembers } from '../ledger/ledger.js'
import type { ModelReady, VersionReady } from '../messages.js'
import type { ModelDownload, PeerSetup, PeerState, Replica } from '../state.js'
import { change, emit, report, type StepContext, send, warn } from '../step-context.js'
import { modelDonors } from './donors.js'

/**
 * Between two downloads of the upper swarm's model, a worker waits this many times as long as the last one took. So
 * these downloads occupy its link for at most a twentieth of the time.
 */
const fetchPauseFactor = 19

/** Whether this is a cluster's speaker in the upper swarm. It ends before the cluster, and hands it the final model. */
export const isClusterSpeaker = ({ isUpper, self }: PeerSetup): boolean =>
  isUpper === true && self.role === 'worker'

const isInCluster = ({ setup }: PeerState): boolean => setup.run.hierarchy !== undefined

/**
 * Whether this peer gets the model without fetching it here. A replica computes it, a cluster's leader gets it from its
 * speaker, and a holder in the upper swarm gets it through its own cluster.
 */
function needsNoModel(state: PeerState): boolean {
  if (isInCluster(state)) return state.lead !== null
  return state.replica !== null || (state.setup.isUpper === true && !isClusterSpeaker(state.setup))
}

/** Whether there is nothing left to fetch, because the model has arrived or is unavailable. */
export const hasNewestModel = (state: PeerState): boolean =>
  needsNoModel(state) || (state.newest?.isLast === true && state.newest.phase !== 'fetching')

/** Whether this peer leads a finished cluster, and still waits for the upper swarm's final version to pass it on. */
export const awaitsFinalModel = (state: PeerState): boolean =>
  isInCluster(state) && state.lead?.upper.over === null && state.finishing?.ok === true

export const isFetchingModel = ({ newest }: PeerState): boolean => newest?.phase === 'fetching'

/** The model that a cluster has fetched from the upper swarm. */
export const modelHeld = ({ newest }: PeerState): Model | null =>
  newest?.phase === 'held' && newest.version > 0 ? { version: newest.version, digest: newest.digest } : null

/** The leader announces the final version to a peer that is ending, once it has that version. */
export function announceFinalModel(ctx: StepContext, to: PeerId): void {
  const { replica } = ctx.state
  if (replica === null || awaitsFinalModel(ctx.state)) return
  const hasLast = replica.applied >= replica.ledger.version || replica.broken !== null
  if (hasLast || isInCluster(ctx.state)) announceCurrentModel(ctx, to)
}

/**
 * The leader announces the current version to a peer that leaves while the run is in progress. Such a peer
 * does not wait for a version still being computed.
 */
export function announceCurrentModel(ctx: StepContext, to: PeerId): void {
  const { lead, replica, generation } = ctx.state
  if (lead === null || replica === null) return
  if (isInCluster(ctx.state)) return sendModel(ctx, to, lead.upper.over?.model ?? lastMerged(replica))
  if (lead.proposed.members.get(to)?.replica === true) return
  const { applied: version, digest, stateDigest } = replica
  send(ctx, to, { type: 'version', epoch: generation, term: lead.term, version, digest, stateDigest })
}

/** Announces an upper version that the cluster has merged to its plain workers. The replicas already have it. */
export function announceMergedModel(ctx: StepContext, entry: MergeEntry): void {
  const model = modelOf(entry)
  if (ctx.state.lead === null || model === null) return
  for (const { id, replica } of presentMembers(ctx.state.lead.proposed))
    if (!replica) sendModel(ctx, id, model)
}

function sendModel(ctx: StepContext, to: PeerId, { version, digest }: Model): void {
  const { lead, generation } = ctx.state
  if (lead !== null) send(ctx, to, { type: 'model', epoch: generation, term: lead.term, version, digest })
}

/** The version that the cluster merged last. Its bytes are available as long as the log has the entry. */
function lastMerged({ log, digest }: Replica): Model {
  const entry = log.findLast((candidate) => candidate.kind === 'merge' && candidate.payload !== null)
  return (entry?.kind === 'merge' ? modelOf(entry) : null) ?? { version: 0, digest }
}

const modelOf = ({ round, payload }: MergeEntry): Model | null =>
  payload === null ? null : { version: round.base, digest: payload }

/**
 * Fetches an announced version if this peer needs it. Repeated announcements change nothing.
 *
 * @returns whether the announcement gives this peer a new download to wait for
 */
export function fetchNewestModel(ctx: StepContext, { version, digest }: VersionReady | ModelReady): boolean {
  const { newest, finishing, leaving } = ctx.state
  const isLast = finishing !== null || leaving !== false
  if (needsNoModel(ctx.state) || !(isLast || mayFetch(ctx))) return false
  const known = newest !== null && newest.version >= version ? newest : null
  if (known !== null && (known.isLast || known.phase !== 'missed')) {
    if (isLast && !known.isLast) change(ctx, { newest: { ...known, isLast } })
    return isLast && !known.isLast && known.phase === 'fetching'
  }
  // There is nothing to fetch for the initial version.
  const phase = version === 0 ? 'held' : 'fetching'
  const asked: ModelDownload = { version, digest, phase, isLast, askedAt: ctx.at, nextFetchAt: ctx.at }
  change(ctx, { newest: asked })
  if (version > 0) emit(ctx, { type: 'fetch-model', version, digest, donors: modelDonors(ctx) })
  return version > 0
}

/** Whether a download is due before the run ends. In a flat run it never is, as rounds start from the model anyway. */
function mayFetch({ state, at }: StepContext): boolean {
  const { newest } = state
  return isInCluster(state) && (newest === null || (newest.phase !== 'fetching' && at >= newest.nextFetchAt))
}

/**
 * Handles the end of a download of the newest version.
 *
 * @param problem why the version is unavailable; null if it has arrived
 */
export function onModelFetched(ctx: StepContext, version: Version, problem: string | null): void {
  const { newest, setup, replica, installing } = ctx.state
  if (newest?.phase !== 'fetching' || newest.version !== version) return
  const nextFetchAt = ctx.at + fetchPauseFactor * (ctx.at - newest.askedAt)
  change(ctx, { newest: { ...newest, phase: problem === null ? 'held' : 'missed', nextFetchAt } })
  // A peer that has become a replica meanwhile reports each version as it computes it, beginning with an earlier one.
  const isReplica = replica !== null || installing
  if (problem === null && !isReplica && !isInCluster(ctx.state) && !isClusterSpeaker(setup))
    report(ctx, { type: 'digest', version, digest: newest.digest, stateDigest: null })
  if (problem !== null && newest.isLast)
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
  if (newest?.isLast && newest.phase === 'held') return false
  if (replica === null) return finishing !== null || installing
  if (installing) return true
  if (finishing !== null) return replica.applied < replica.ledger.version || replica.ledger.finished === null
  return replica.queue.some(
    ({ entry }) => entry.kind === 'merge' || verdictsOf(entry).some(({ worker }) => worker === setup.self.id),
  )
}

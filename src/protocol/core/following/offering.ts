// Delivers a worker's finished contributions to the leader.
//
// A contribution is durable before it is published. Gossip may lose it and the leader may change, so the worker offers
// it again, with exponential backoff, until it learns the verdict. The ledger settles each assignment only once, so a
// repeated offer is never applied twice.

import type { AssignmentId, PeerId, Version } from '../../../base/ids.js'
import { reofferMs } from '../deadlines.js'
import type { Verdict } from '../ledger/entries.js'
import type { Manifest } from '../messages.js'
import type { OwnContribution, PeerState } from '../state.js'
import { changeWorker, emit, type StepContext, send, sendToLeader } from '../step-context.js'

/** Number of completed assignments remembered, so that a late copy of their entry does not start them again. */
const completedKept = 64

/** Completed assignments, including the given ones. */
export const completedWith = ({ worker }: PeerState, ...assignments: readonly AssignmentId[]) =>
  [...worker.completed, ...assignments].slice(-completedKept)

/**
 * Adds contributions whose verdict is pending.
 *
 * @param publishedAt null if they were published before a restart
 */
export function addPending(
  ctx: StepContext,
  manifests: readonly Manifest[],
  publishedAt: number | null,
): void {
  const { worker } = ctx.state
  const more = manifests.map((manifest): OwnContribution => ({ manifest, version: null, publishedAt }))
  const speed = manifests.at(-1)?.speed ?? worker.speed
  const completed = completedWith(ctx.state, ...manifests.map(({ assignment }) => assignment))
  changeWorker(ctx, { pending: [...worker.pending, ...more], completed, speed, reofferCount: 0 })
}

/** Publishes a contribution by gossip, unless it is a part that must stay in its site. */
export function publish(ctx: StepContext, manifest: Manifest): void {
  if (manifest.staysInSite) return giveUpPart(ctx, manifest)
  const { cluster } = ctx.state.setup.self
  emit(ctx, { type: 'publish-contribution', topic: { kind: 'gradients', cluster }, manifest })
}

/** Gives up a part that no team head will average. Outside its site, it would reveal more than the average does. */
function giveUpPart(ctx: StepContext, { assignment }: Manifest): void {
  const reason = "its steps did not get into its site's contribution"
  sendToLeader(ctx, { type: 'give-up', assignment, reason, isTrained: true })
  onPublished(ctx, assignment)
}

/**
 * Tells the team head that a part is ready. A site does not trust the leader's choice of team head, so its parts go
 * only to a peer whose certificates show that it belongs to the site.
 */
export function sendPart(ctx: StepContext, head: PeerId, manifest: Manifest): void {
  if (!manifest.staysInSite || ctx.state.worker.headsInSite?.[head])
    send(ctx, head, { type: 'part-ready', manifest })
}

/** The team head that this worker relies on for a round; null if it has none, or cannot reach it. */
export const headFor = ({ worker: { teamRound }, connected }: PeerState, id: AssignmentId): PeerId | null =>
  teamRound?.assignment === id && connected.includes(teamRound.head) ? teamRound.head : null

/**
 * The team head that this worker had lost during a round and can reach again; null if there is none. That head may still
 * be waiting for the part, and the leader does not fetch it while the head's round is open.
 */
const formerHeadFor = (
  { worker, connected }: PeerState,
  { assignment, staysInSite }: Manifest,
): PeerId | null =>
  (staysInSite ? null : connected.find((peer) => worker.baseAtHead?.[peer] === assignment)) ?? null

/** Contributions without a verdict. */
export const unsettled = ({ worker }: PeerState): readonly OwnContribution[] =>
  worker.pending.filter(({ version }) => version === null)

export const isUnsettled = (state: PeerState, id: AssignmentId): boolean =>
  unsettled(state).some(({ manifest }) => manifest.assignment === id)

/** Starts the wait for a verdict once publishing has ended. An earlier offer would have the chunks sent twice. */
export function onPublished(ctx: StepContext, id: AssignmentId): void {
  const { worker } = ctx.state
  if (worker.reofferCount > 0 || !isUnsettled(ctx.state, id)) return
  emit(ctx, { type: 'set-timer', name: 'reoffer', afterMs: reofferMs(0) })
}

/** Offers the unsettled contributions again at once, for example to a new leader, and resets the backoff. */
export function offerSoon(ctx: StepContext): void {
  if (unsettled(ctx.state).length === 0) return
  changeWorker(ctx, { reofferCount: 0 })
  emit(ctx, { type: 'set-timer', name: 'reoffer', afterMs: 0 })
}

/** Offers the unsettled contributions again, as gossip may have lost chunks or the leader may have changed. */
export function onReofferDue(ctx: StepContext): void {
  const waiting = unsettled(ctx.state)
  if (waiting.length === 0) return
  const reofferCount = ctx.state.worker.reofferCount + 1
  changeWorker(ctx, { reofferCount })
  for (const { manifest } of waiting) {
    const head = headFor(ctx.state, manifest.assignment)
    const waitingHead = head ?? formerHeadFor(ctx.state, manifest)
    if (waitingHead !== null) sendPart(ctx, waitingHead, manifest)
    if (ctx.state.worker.collecting?.assignment === manifest.assignment) continue
    if (!manifest.staysInSite) sendToLeader(ctx, { type: 'offer', manifest })
    else if (head === null) giveUpPart(ctx, manifest)
  }
  emit(ctx, { type: 'set-timer', name: 'reoffer', afterMs: reofferMs(reofferCount) })
}

/**
 * Deletes applied contributions. If another round is about to start, a contribution is kept until the held version
 * includes it, because a round that starts from an earlier version has to subtract it from that version.
 *
 * @param held the version that this peer starts its rounds from; null if it holds none itself
 */
export function forgetApplied(ctx: StepContext, held: Version | null): void {
  const { pending, queued, now } = ctx.state.worker
  const hasNextRound = queued.length > 0 || now.phase === 'fetching'
  for (const { manifest, version } of pending)
    if (version !== null && (!hasNextRound || (held !== null && version <= held)))
      forgetContribution(ctx, manifest.assignment, 'apply')
}

/**
 * Deletes a settled contribution.
 *
 * @param outcome null if the leader no longer knows the verdict
 */
export function forgetContribution(
  ctx: StepContext,
  assignment: AssignmentId,
  outcome: Verdict['kind'] | null,
): void {
  const { pending } = ctx.state.worker
  const one = pending.find(({ manifest }) => manifest.assignment === assignment)
  if (one === undefined) return
  changeWorker(ctx, { pending: pending.filter((other) => other !== one) })
  emit(ctx, { type: 'forget-contribution', assignment, outcome })
}

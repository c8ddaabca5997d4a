// A worker's finished contributions: published, offered again until there is a verdict, and kept until a
// version includes them.

import type { AssignmentId, PeerId, Version } from '../../../base/ids.js'
import { reofferMs } from '../deadlines.js'
import type { Verdict } from '../ledger/entries.js'
import type { Manifest } from '../messages.js'
import type { PeerState, Pending } from '../state.js'
import { changeWorker, emit, type StepContext, send, toLeader } from '../step-context.js'

/** Number of completed assignments remembered, so that a late copy of their entry does not start them again. */
const completedKept = 64

/** Completed assignments, including the given ones. */
export const completedWith = ({ worker }: PeerState, ...assignments: readonly AssignmentId[]) =>
  [...worker.over, ...assignments].slice(-completedKept)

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
  const more = manifests.map((manifest): Pending => ({ manifest, version: null, publishedAt }))
  const speed = manifests.at(-1)?.speed ?? worker.speed
  const over = completedWith(ctx.state, ...manifests.map(({ assignment }) => assignment))
  changeWorker(ctx, { pending: [...worker.pending, ...more], over, speed, offers: 0 })
}

export function publish(ctx: StepContext, manifest: Manifest): void {
  if (manifest.staysInSite) return withhold(ctx, manifest)
  const { cluster } = ctx.state.setup.self
  emit(ctx, { type: 'publish-contribution', topic: { kind: 'gradients', cluster }, manifest })
}

/** A part that has no head to go to is given up. Outside its site, it would reveal more than the site's average does. */
function withhold(ctx: StepContext, { assignment }: Manifest): void {
  const reason = "its steps did not get into its site's contribution"
  toLeader(ctx, { type: 'give-up', assignment, reason, isTrained: true })
  onPublished(ctx, assignment)
}

/** The leader names the head, but a site does not rely on it for who may see a part. */
export function sendPart(ctx: StepContext, head: PeerId, manifest: Manifest): void {
  if (!manifest.staysInSite || ctx.state.worker.headInSite === head)
    send(ctx, head, { type: 'part-ready', manifest })
}

/** The head that this worker relies on for a round; null if it has none, or cannot reach it. */
export const headFor = ({ worker: { teamRound }, connected }: PeerState, id: AssignmentId): PeerId | null =>
  teamRound?.assignment === id && connected.includes(teamRound.head) ? teamRound.head : null

/** Contributions without a verdict. */
export const unsettled = ({ worker }: PeerState): readonly Pending[] =>
  worker.pending.filter(({ version }) => version === null)

export const isUnsettled = (state: PeerState, id: AssignmentId): boolean =>
  unsettled(state).some(({ manifest }) => manifest.assignment === id)

/** A verdict can now be expected. While chunks are still leaving, an offer would have them sent twice. */
export function onPublished(ctx: StepContext, id: AssignmentId): void {
  const { worker } = ctx.state
  if (worker.offers > 0 || !isUnsettled(ctx.state, id)) return
  emit(ctx, { type: 'set-timer', name: 'reoffer', afterMs: reofferMs(0) })
}

/** There is a new leader, or it can be reached again, so contributions are offered again without delay. */
export function offerSoon(ctx: StepContext): void {
  if (unsettled(ctx.state).length === 0) return
  changeWorker(ctx, { offers: 0 })
  emit(ctx, { type: 'set-timer', name: 'reoffer', afterMs: 0 })
}

/** There is still no verdict: chunks may have been lost in gossip, or the leader may have changed. */
export function onReofferDue(ctx: StepContext): void {
  const waiting = unsettled(ctx.state)
  if (waiting.length === 0) return
  const offers = ctx.state.worker.offers + 1
  changeWorker(ctx, { offers })
  for (const { manifest } of waiting) {
    const head = headFor(ctx.state, manifest.assignment)
    if (head !== null) sendPart(ctx, head, manifest)
    if (ctx.state.worker.collecting?.assignment === manifest.assignment) continue
    if (!manifest.staysInSite) toLeader(ctx, { type: 'offer', manifest })
    else if (head === null) withhold(ctx, manifest)
  }
  emit(ctx, { type: 'set-timer', name: 'reoffer', afterMs: reofferMs(offers) })
}

/**
 * Deletes contributions that are no longer needed. A round that continues from them needs them until a
 * version includes them. Otherwise the verdict is enough.
 *
 * @param held the version that this peer starts its rounds from; null if it holds none itself
 */
export function forgetApplied(ctx: StepContext, held: Version | null): void {
  const { pending, ahead, now } = ctx.state.worker
  const goesOn = ahead.length > 0 || now.phase === 'fetching'
  for (const { manifest, version } of pending)
    if (version !== null && (!goesOn || (held !== null && version <= held)))
      forget(ctx, manifest.assignment, 'apply')
}

/** @param outcome null if the leader no longer knows it */
export function forget(ctx: StepContext, assignment: AssignmentId, outcome: Verdict['kind'] | null): void {
  const { pending } = ctx.state.worker
  const one = pending.find(({ manifest }) => manifest.assignment === assignment)
  if (one === undefined) return
  changeWorker(ctx, { pending: pending.filter((other) => other !== one) })
  emit(ctx, { type: 'forget-contribution', assignment, outcome })
}

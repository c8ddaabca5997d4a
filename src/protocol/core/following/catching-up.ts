// Weighs contributions against a snapshot: which of them a lagging replica fetches, and when a snapshot replaces them.

import type { Index, Version } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import { openBases } from '../../outer/delay-compensation.js'
import { isLarge } from '../../outer/memory.js'
import { optimizerIn } from '../../outer/optimizer.js'
import { silenceMs } from '../deadlines.js'
import type { Entry } from '../ledger/entries.js'
import { presentMembers } from '../ledger/ledger.js'
import type { Replica } from '../state.js'
import type { StepContext } from '../step-context.js'
import { payloadBytes } from './compressing.js'

export interface CatchingUp {
  readonly by: 'entries' | 'snapshot'
  readonly reason: string
}

/**
 * Picks the option that transfers fewer bytes.
 *
 * @param payloads sizes in bytes of the contributions that the replica lacks
 * @param snapshot size of the outer state in bytes
 */
export function cheapestCatchUp(payloads: readonly number[], snapshot: number): CatchingUp {
  const total = sum(payloads)
  const lacks = `${payloads.length} missing contributions take ${megabytes(total)}`
  if (total <= snapshot) return { by: 'entries', reason: `the ${lacks}, a snapshot ${megabytes(snapshot)}` }
  return { by: 'snapshot', reason: `a snapshot takes ${megabytes(snapshot)}, the ${lacks}` }
}

/**
 * Chooses, on the leader, how another replica catches up.
 *
 * @param last index of the last entry in the replica's log; null if it has no log
 */
export function chooseCatchUp(ctx: StepContext, last: Index | null): CatchingUp {
  const { lead, replica } = ctx.state
  if (last === null) return { by: 'snapshot', reason: 'it has no log' }
  if (replica === null || last < replica.base.index)
    return { by: 'snapshot', reason: "the leader's log no longer has the entries it needs" }
  // A replica that copied the leader's state could not act as an independent witness in the inquiry.
  if (lead?.inquiry != null)
    return { by: 'entries', reason: 'the voters disagree about the outer state, so it computes its own' }
  const lacked = replica.log.filter(({ index }) => index > last)
  return cheapestCatchUp(payloadSizes(ctx, lacked), snapshotBytes(ctx, replica))
}

/**
 * A large state is saved once the contributions since its last snapshot take this share of its bytes, or are this many.
 * After a crash, a replica has to apply them again.
 */
export const maxUnsaved = { share: 0.5, contributions: 48 }

/** Whether a snapshot that ends at this entry is worth writing, which costs as much as several outer steps. */
export function isWorthSaving(ctx: StepContext, replica: Replica, last: Index): boolean {
  if (!isLarge(ctx.state.setup.parameters)) return true
  const unsaved = replica.log.filter(({ index }) => index > replica.requestedSnapshotIndex && index <= last)
  const sizes = payloadSizes(ctx, unsaved)
  return (
    sizes.length >= maxUnsaved.contributions || sum(sizes) >= maxUnsaved.share * snapshotBytes(ctx, replica)
  )
}

/** Disk space that a leader can always spare for the contributions that a replica lacks. */
const spareBytes = 256e6

/**
 * Whether the leader should keep its oldest entries for a replica that is catching up. In a fast run, every snapshot
 * would otherwise be out of date when it arrives. The entries' payloads may take `spareBytes` or the size of two
 * snapshots, whichever is more.
 */
export function isNeededToCatchUp(ctx: StepContext, oldest: readonly Entry[]): boolean {
  const { lead, replica } = ctx.state
  if (lead === null || replica === null) return false
  const { index: base } = replica.base
  const isNeeded = Object.values(lead.progress).some(
    ({ answeredBeatAt, steadySince, match, catchingUp }) =>
      ctx.at - Math.max(answeredBeatAt, steadySince) < silenceMs &&
      match < base + oldest.length &&
      (catchingUp !== null || match >= base),
  )
  return isNeeded && sum(payloadSizes(ctx, oldest)) <= Math.max(spareBytes, 2 * snapshotBytes(ctx, replica))
}

/** A healthy replica is at most this many versions behind, or two for every member if that is more. */
const maxHealthyLag = 16

const isHealthyLag = (versions: number, { ledger }: Replica): boolean =>
  versions <= maxHealthyLag || versions <= 2 * presentMembers(ledger).length

/** Whether more contributions wait to enter this replica's log than a healthy replica lags. */
export const hasBacklog = (replica: Replica): boolean =>
  replica.waiting !== null &&
  !isHealthyLag(replica.waiting.entries.filter(({ kind }) => kind === 'apply').length, replica)

/**
 * Whether a round should download its base version instead of waiting until this replica has computed it. A replica
 * that computes more slowly than the leader would otherwise miss the deadline of every round.
 */
export function isFarBehind(ctx: StepContext, replica: Replica, base: Version): boolean {
  const lag = base - replica.applied
  if (isHealthyLag(lag, replica)) return false
  const thetaBytes = ctx.state.setup.parameters * Float32Array.BYTES_PER_ELEMENT
  // Over a slow link, even many well-compressed contributions arrive sooner than the model.
  return (
    replica.queue.length > maxHealthyLag || lag * (payloadSizes(ctx, replica.log).at(-1) ?? 0) > thetaBytes
  )
}

const payloadSizes = (ctx: StepContext, entries: readonly Entry[]): number[] =>
  entries.flatMap((entry) => (entry.kind === 'apply' ? [payloadBytes(ctx, entry)] : []))

function snapshotBytes({ state: { setup } }: StepContext, replica: Replica): number {
  const { compensation } = setup.run.outer
  const bases = compensation > 0 ? openBases(replica.ledger).length : 0
  const vectors = 1 + optimizerIn(setup.run.outer).slots.length + bases
  return vectors * setup.parameters * Float32Array.BYTES_PER_ELEMENT
}

const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(1)} MB`

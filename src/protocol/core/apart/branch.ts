// Gossip averaging within a branch: the peers without a leader that can reach each other.
//
// Each peer regularly offers a copy of its model, and downloads the copy of one other peer, a companion, while it keeps
// training. It then adds the difference between the average of both copies and its own copy to its model. A branch has
// no leader or ledger, so branches split and join without consensus. A failed download only skips one exchange.

import type { Hash, PeerId } from '../../../base/ids.js'
import { filterKeys, keysOf } from '../../../base/records.js'
import { silenceMs, unresponsiveMs } from '../deadlines.js'
import type { EffectOf } from '../events.js'
import { memberList, revocationOf } from '../ledger/ledger.js'
import { averagingWeight, stepsBeyond, stintsOf, unionOfStints } from '../ledger/stints.js'
import type { Branching } from '../messages.js'
import type { PeerState } from '../state.js'
import { changeApart, emit, type StepContext, send, warn } from '../step-context.js'
import type { Branch, Copy, WorkApart } from './state.js'

function changeBranch(ctx: StepContext, changes: Partial<Branch>): void {
  const { apart } = ctx.state.worker
  if (apart !== null) changeApart(ctx, { branch: { ...apart.branch, ...changes } })
}

/** The number of peers in this branch and, if this peer has the ledger, of those that train in the whole run. */
export function branchSize({ worker, replica }: PeerState): { peers: number; of?: number } {
  const peers = 1 + keysOf(worker.apart?.branch.companions ?? {}).length
  if (replica === null) return { peers }
  const members = memberList(replica.ledger.members).filter(({ left, role }) => !left && role !== 'holder')
  return { peers, of: Math.max(peers, members.length) }
}

/** Drops companions that are gone, and announces this peer to the others. It is called periodically. */
export function refreshBranch(ctx: StepContext): void {
  const { worker, connected } = ctx.state
  if (worker.apart?.phase !== 'training') return
  const { companions: known, announcedAt } = worker.apart.branch
  const isAlive = (peer: PeerId) => connected.includes(peer) && ctx.at - known[peer].heardAt <= silenceMs
  const companions = filterKeys(known, isAlive)
  changeBranch(ctx, { companions })
  if (keysOf(companions).length === 0) changeBranch(ctx, { copies: [], exchange: { phase: 'done' } })
  if (announcedAt === null || ctx.at - announcedAt >= unresponsiveMs) announce(ctx)
  fetchIfDue(ctx)
}

function announce(ctx: StepContext): void {
  const { worker, connected } = ctx.state
  const message: Branching = { type: 'branching', copies: worker.apart?.branch.copies ?? [], through: null }
  for (const peer of connected) send(ctx, peer, message)
  changeBranch(ctx, { announcedAt: ctx.at })
}

/**
 * Records a companion and its copies. Its model gets a large weight, so a peer that the run would not trust, because it
 * is revoked or has a ticket for workers, is ignored.
 */
export function onBranching(ctx: StepContext, from: PeerId, { copies, through }: Branching): void {
  const { worker, replica, pendingRevocations } = ctx.state
  if (worker.apart?.phase !== 'training' || through?.limits?.role === 'worker') return
  if (from in pendingRevocations || (through !== null && through.invitation in pendingRevocations)) return
  if (worker.distrusted?.[from]) return
  if (replica !== null && revocationOf(replica.ledger, from, through) !== undefined) return
  changeBranch(ctx, {
    companions: { ...worker.apart.branch.companions, [from]: { heardAt: ctx.at, copies } },
  })
  fetchIfDue(ctx)
}

/** Offers a new copy of the model to the branch. The previous copy stays, as a companion may still be fetching it. */
export function offerCopy(ctx: StepContext, hash: Hash): void {
  const { worker, setup } = ctx.state
  if (worker.apart === null) return
  const { branch, trained } = worker.apart
  const newest = (copies: readonly Copy[]) => copies.at(-1)?.exchange ?? 0
  const others = Object.values(branch.companions).map(({ copies }) => newest(copies))
  const exchange = Math.max(newest(branch.copies) + 1, ...others)
  const copy = { exchange, hash, ran: trained.ran, stints: stintsOf(setup.self.id, trained) }
  changeBranch(ctx, { copies: [...branch.copies.slice(-1), copy], exchange: { phase: 'offered' } })
  announce(ctx)
  fetchIfDue(ctx)
}

/**
 * Fetches the partner's copy for the current exchange, once it exists. The peers form a ring by id, and all choose the
 * partner at the same offset. So every copy is fetched once, which preserves the mean of the models. A copy from an
 * earlier exchange is not used, because averaging with an older model would undo progress.
 */
function fetchIfDue(ctx: StepContext): void {
  const { worker, setup } = ctx.state
  const branch = worker.apart?.branch
  const own = branch?.copies.at(-1)
  if (branch?.exchange.phase !== 'offered' || own === undefined) return
  const { companions } = branch
  const ring = [
    setup.self.id,
    ...keysOf(companions).filter((peer) => companions[peer].copies.length > 0),
  ].sort()
  if (ring.length === 1) return
  const from = ring[(ring.indexOf(setup.self.id) + 1 + (own.exchange % (ring.length - 1))) % ring.length]
  const theirs = companions[from].copies.find(({ exchange }) => exchange >= own.exchange)
  if (theirs === undefined) return
  changeBranch(ctx, { exchange: { phase: 'fetching', theirs } })
  emit(ctx, { type: 'fetch-copy', hash: theirs.hash, from })
}

/**
 * Handles the end of the download of a companion's copy.
 *
 * @param problem why the copy is unavailable; null if it has arrived
 */
export function onCopyFetched(ctx: StepContext, hash: Hash, problem: string | null): void {
  const exchange = ctx.state.worker.apart?.branch.exchange
  if (exchange?.phase !== 'fetching' || exchange.theirs.hash !== hash) return
  changeBranch(ctx, { exchange: problem === null ? { ...exchange, phase: 'fetched' } : { phase: 'done' } })
  if (problem === null) return
  const message = `Could not fetch the model of another peer without a leader: ${problem}. Trying again with its next one.`
  warn(ctx, message)
}

/**
 * Decides whether the next round begins with an average, and whether it ends with a new copy. No copy is made while an
 * exchange is in progress, because overlapping averages would correct the same difference twice, and oscillate.
 */
export function planExchange(
  self: PeerId,
  { branch: { companions, copies, exchange }, trained }: WorkApart,
): Pick<EffectOf<'train-apart'>, 'trained' | 'mix' | 'copy' | 'keep'> {
  const keep = copies.map(({ hash }) => hash)
  const own = copies.at(-1)
  if (exchange.phase !== 'fetched' || own === undefined)
    return { trained, keep, mix: null, copy: exchange.phase === 'done' && keysOf(companions).length > 0 }
  const { theirs } = exchange
  const stepsAhead = (a: Copy, b: Copy) => stepsBeyond(a.stints, b.stints) + Math.max(0, a.ran - b.ran)
  const mix = {
    own: own.hash,
    theirs: theirs.hash,
    weight: averagingWeight(stepsAhead(theirs, own), stepsAhead(own, theirs)),
  }
  const others = unionOfStints(trained.others ?? [], theirs.stints).filter(({ peer }) => peer !== self)
  return { trained: { ...trained, ran: Math.max(trained.ran, theirs.ran), others }, keep, mix, copy: true }
}

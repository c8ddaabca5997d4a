// Peers without a leader that can reach each other form a branch. They elect nobody: each averages its model with
// that of one companion after another, and trains on meanwhile. So branches split and meet without any agreement.

import type { Hash, PeerId } from '../../../base/ids.js'
import { filterKeys, keysOf } from '../../../base/records.js'
import { doubtMs, silenceMs } from '../deadlines.js'
import type { EffectOf } from '../events.js'
import { memberList } from '../ledger/ledger.js'
import { shareOf, stepsBeyond, stintsOf, unionOfStints } from '../ledger/stints.js'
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

/** Runs repeatedly: forgets companions that are gone, and reminds the others of this peer. */
export function tendBranch(ctx: StepContext): void {
  const { worker, connected } = ctx.state
  if (worker.apart?.phase !== 'training') return
  const { companions: known, toldAt } = worker.apart.branch
  const isThere = (peer: PeerId) => connected.includes(peer) && ctx.at - known[peer].heardAt <= silenceMs
  const companions = filterKeys(known, isThere)
  changeBranch(ctx, { companions })
  if (keysOf(companions).length === 0) changeBranch(ctx, { copies: [], exchange: { phase: 'done' } })
  if (toldAt === null || ctx.at - toldAt >= doubtMs) announce(ctx)
  fetchIfDue(ctx)
}

function announce(ctx: StepContext): void {
  const { worker, connected } = ctx.state
  const message: Branching = { type: 'branching', copies: worker.apart?.branch.copies ?? [], through: null }
  for (const peer of connected) send(ctx, peer, message)
  changeBranch(ctx, { toldAt: ctx.at })
}

/** A companion's model gets a large weight, so it has to be one that the run would trust as well. */
export function onBranching(ctx: StepContext, from: PeerId, { copies, through }: Branching): void {
  const { worker, replica, pendingRevocations } = ctx.state
  if (worker.apart?.phase !== 'training' || through?.limits?.role === 'worker') return
  const isRevoked = (who: PeerId) => who in pendingRevocations || replica?.ledger.revoked[who] !== undefined
  if (isRevoked(from) || (through !== null && isRevoked(through.invitation))) return
  changeBranch(ctx, {
    companions: { ...worker.apart.branch.companions, [from]: { heardAt: ctx.at, copies } },
  })
  fetchIfDue(ctx)
}

/** A round has ended with a copy of the model. The previous copy stays, as a companion may still be fetching it. */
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
 * In each exchange, all peers look equally far ahead in a ring. So every copy is fetched once, and the mean of the
 * models stays where it is. Taking whatever copy is there would hold everyone back, as it is older than one's own.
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

/** @param problem why the copy is unavailable; null if it has arrived */
export function onCopyFetched(ctx: StepContext, hash: Hash, problem: string | null): void {
  const exchange = ctx.state.worker.apart?.branch.exchange
  if (exchange?.phase !== 'fetching' || exchange.theirs.hash !== hash) return
  changeBranch(ctx, { exchange: problem === null ? { ...exchange, phase: 'fetched' } : { phase: 'done' } })
  if (problem === null) return
  const message = `Could not fetch the model of another peer without a leader: ${problem}. Trying again with its next one.`
  warn(ctx, message)
}

/**
 * What the next round does for the branch. A copy is never made before the last average is in and a round has been
 * trained on it: averages that overlap would correct the same difference twice, and oscillate.
 */
export function exchangeOf(
  self: PeerId,
  { branch: { companions, copies, exchange }, trained }: WorkApart,
): Pick<EffectOf<'train-apart'>, 'trained' | 'mix' | 'copy' | 'keep'> {
  const keep = copies.map(({ hash }) => hash)
  const own = copies.at(-1)
  if (exchange.phase !== 'fetched' || own === undefined)
    return { trained, keep, mix: null, copy: exchange.phase === 'done' && keysOf(companions).length > 0 }
  const { theirs } = exchange
  const lead = (a: Copy, b: Copy) => stepsBeyond(a.stints, b.stints) + Math.max(0, a.ran - b.ran)
  const mix = { own: own.hash, theirs: theirs.hash, weight: shareOf(lead(theirs, own), lead(own, theirs)) }
  const others = unionOfStints(trained.others ?? [], theirs.stints).filter(({ peer }) => peer !== self)
  return { trained: { ...trained, ran: Math.max(trained.ran, theirs.ran), others }, keep, mix, copy: true }
}

// Terms: how a peer moves to a newer one, steps down as leader, and waits for signs of life from the leader.

import type { PeerId, Term } from '../../base/ids.js'
import { electionMs } from './deadlines.js'
import type { HardState, Outgoing } from './events.js'
import { isVoter } from './ledger/configuration.js'
import type { Entry } from './ledger/entries.js'
import { entriesFrom } from './ledger/log.js'
import type { PeerState, Replica } from './state.js'
import { change, changeReplica, emit, report, type StepContext } from './step-context.js'

/** Whether this peer could lead: a counted-on replica with a sound state that is not about to leave. */
export function isElectable({ replica, setup, installing, leaving, epoch }: PeerState): boolean {
  if (replica === null || installing || leaving) return false
  if (replica.healing !== null || replica.configuration.epoch !== epoch) return false
  return isCountedOn(replica, setup.self.id)
}

/**
 * A voter that is being removed may still have to lead until its removal is committed: its log may be the
 * only complete one (Raft dissertation, section 4.2.2).
 */
function isCountedOn(replica: Replica, peer: PeerId): boolean {
  const { ledger } = replica
  if (isVoter(ledger.configuration, peer)) return true
  return entriesFrom(replica, ledger.index + 1).some(
    (entry) => entry.kind === 'configure' && isVoter(entry, peer),
  )
}

/**
 * Whether a peer may lead or run for leader: it is a voter as far as this peer knows, or a replica that may
 * have become one since. A peer that knows no replicas accepts anyone.
 */
export function mayLead({ state }: StepContext, from: PeerId): boolean {
  const { replica, replicas, replicasAt } = state
  const isNamed = replicas.some(({ peer }) => peer === from)
  if (replica === null) return replicas.length === 0 || isNamed
  if (isNamed && replicasAt > replica.ledger.replicasAt) return true
  if (isVoter(replica.configuration, from)) return true
  return isReplica(replica, from) && isPromoted(state, replica, from)
}

/**
 * A worker whose promotion is only proposed does not know of it, and still speaks as a worker. Only entries from
 * before a restart get the benefit of the doubt: the disk does not say which of them were committed.
 */
function isPromoted({ lead, setup: { held } }: PeerState, { ledger }: Replica, peer: PeerId): boolean {
  if (ledger.members.get(peer)?.replica === true) return true
  if (lead !== null || held === null) return false
  return held.log.some(
    (entry) => entry.index > ledger.index && entry.kind === 'admit' && entry.peer === peer && entry.replica,
  )
}

/**
 * Goes by the newest entry about the peer, committed or not, as after a restart only the log may name it. An
 * evicted replica may come back as a worker, and workers may lie.
 */
function isReplica(replica: Replica, peer: PeerId): boolean {
  const newest = entriesFrom(replica, replica.ledger.index + 1).findLast((entry) => isAbout(entry, peer))
  if (newest !== undefined) return newest.kind === 'admit' && newest.replica
  const member = replica.ledger.members.get(peer)
  return member?.replica === true && member.present
}

/** Whether a peer holds the outer state according to the whole log, including what is not known to be committed. */
export const isStillReplica = (replica: Replica, peer: PeerId): boolean =>
  isVoter(replica.configuration, peer) || isReplica(replica, peer)

const isAbout = (entry: Entry, peer: PeerId): boolean =>
  entry.kind === 'admit' || entry.kind === 'evict'
    ? entry.peer === peer
    : entry.kind === 'revoke' && entry.who === peer

export function leaderIsAlive({ state, at }: StepContext): boolean {
  const { leader, connected, heardLeaderAt, gaps } = state
  if (leader === null || leader === state.setup.self.id || !connected.includes(leader)) return false
  return at - heardLeaderAt < electionMs(gaps)
}

/** Restarts the election timeout. */
export function restartElectionTimer(ctx: StepContext): void {
  if (!isElectable(ctx.state) || ctx.state.lead !== null) return
  const afterMs = electionMs(ctx.state.gaps)
  emit(ctx, { type: 'set-timer', name: 'election', afterMs, spreadMs: afterMs })
}

/** Moves to a newer term, giving up any role in the old one. The caller makes the term durable. */
export function beginTerm(ctx: StepContext, term: Term): void {
  stepDown(ctx, `term ${term} has begun`)
  change(ctx, { term, vote: null, leader: null, campaign: null })
  resetMatched(ctx)
}

/** In a new term, only committed entries are sure to match the leader's log, not those waiting for a payload. */
export function resetMatched(ctx: StepContext): void {
  const { replica } = ctx.state
  if (replica !== null) changeReplica(ctx, { matched: replica.ledger.index, waiting: null })
}

/**
 * The latest term that this peer took part in, and its vote in that term. An evicted peer may rejoin in an
 * earlier term, but its vote remains binding.
 */
export function promised({ epoch, term, vote, hard }: PeerState): HardState {
  const isLater = hard.term > term || (hard.term === term && vote === null)
  return hard.epoch === epoch && isLater ? hard : { term, vote, epoch }
}

/**
 * Makes term and vote durable, then sends the messages that depend on them. A vote forgotten in a restart
 * could be given twice.
 */
export function persistTerm(ctx: StepContext, thenSend: readonly Outgoing[] = []): void {
  if (ctx.state.replica === null) return
  const hard = promised(ctx.state)
  change(ctx, { hard })
  emit(ctx, { type: 'persist', hard, entries: [], thenSend })
}

/**
 * Called when no leader of the current term is heard any more. A worker only knows terms from what it was
 * told, and an evicted replica could have told it of a term that never began.
 */
export function forgetTerm(ctx: StepContext): void {
  if (ctx.state.replica === null) change(ctx, { term: 0, vote: null })
}

/** Steps down as leader. Entries that it proposed and no other voter has may be lost; committed ones are not. */
export function stepDown(ctx: StepContext, reason: string): void {
  const { lead } = ctx.state
  if (lead === null) return
  for (const name of ['heartbeat', 'grace', 'gather', 'time-limit'] as const)
    emit(ctx, { type: 'cancel-timer', name })
  report(ctx, { type: 'deposed', term: lead.term, reason })
  change(ctx, { lead: null, leader: null, joined: false, heardLeaderAt: ctx.at })
  emit(ctx, { type: 'set-timer', name: 'rejoin', afterMs: 0 })
  restartElectionTimer(ctx)
}

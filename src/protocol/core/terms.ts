// Raft's terms: who may lead, how a peer moves to a later term, and how a leader steps down.
//
// Unlike plain Raft, a run has members that are not trusted: a plain worker may falsely claim to lead, or report a term
// that never began. Votes are not signed, so such a claim cannot be verified directly. Instead, a peer accepts terms
// and leaders only from peers that it knows as replicas (`mayLead`). Until it knows a replica, it accepts any peer.

import type { PeerId, Term } from '../../base/ids.js'
import { electionTimeoutMs } from './deadlines.js'
import type { HardState, Outgoing } from './events.js'
import { isVoter } from './ledger/configuration.js'
import type { Entry } from './ledger/entries.js'
import { entriesFrom } from './ledger/log.js'
import type { PeerState, Replica } from './state.js'
import { change, changeReplica, emit, report, type StepContext } from './step-context.js'

/** Whether this peer may be a candidate: it votes in the current generation, has a usable state and is not leaving. */
export function isElectable({ replica, setup, installing, leaving, generation }: PeerState): boolean {
  if (replica === null || installing || leaving) return false
  if (replica.healing !== null || replica.configuration.epoch !== generation) return false
  return isCurrentOrProposedVoter(replica, setup.self.id)
}

/**
 * Whether a peer votes in the committed configuration or in any later one. A voter that is being removed may have to
 * lead until its removal is committed, as its log may be the only complete one (Raft dissertation, section 4.2.2).
 */
function isCurrentOrProposedVoter(replica: Replica, peer: PeerId): boolean {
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
 * Whether a peer's promotion to replica counts as committed. Until then, the peer still acts as an untrusted worker. A
 * follower also accepts a promotion that it logged before a restart, as its disk does not record the commit index.
 */
function isPromoted({ lead, setup: { held } }: PeerState, { ledger }: Replica, peer: PeerId): boolean {
  if (ledger.members.get(peer)?.replica === true) return true
  if (lead !== null || held === null) return false
  return held.log.some(
    (entry) => entry.index > ledger.index && entry.kind === 'admit' && entry.peer === peer && entry.replica,
  )
}

/**
 * Whether a peer is a present replica according to the newest entry about it. Uncommitted entries count, because after
 * a restart only the log may name the peer. An evicted replica does not count, as it may return as an untrusted worker.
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

/** Whether another peer leads, is connected, and was heard within the election timeout. */
export function leaderIsAlive({ state, at }: StepContext): boolean {
  const { leader, connected, heardLeaderAt, heartbeatGaps } = state
  if (leader === null || leader === state.setup.self.id || !connected.includes(leader)) return false
  return at - heardLeaderAt < electionTimeoutMs(heartbeatGaps)
}

/** Restarts the election timeout. */
export function restartElectionTimer(ctx: StepContext): void {
  if (!isElectable(ctx.state) || ctx.state.lead !== null) return
  const afterMs = electionTimeoutMs(ctx.state.heartbeatGaps)
  emit(ctx, { type: 'set-timer', name: 'election', afterMs, spreadMs: afterMs })
}

/** Moves to a newer term, giving up any role in the old one. The caller makes the term durable. */
export function beginTerm(ctx: StepContext, term: Term): void {
  stepDown(ctx, `term ${term} has begun`)
  change(ctx, { term, vote: null, leader: null, campaign: null })
  resetMatched(ctx)
}

/**
 * Forgets how far the log matched the previous leader's. Only committed entries are sure to match the next leader's.
 */
export function resetMatched(ctx: StepContext): void {
  const { replica } = ctx.state
  if (replica !== null) changeReplica(ctx, { matched: replica.ledger.index, waiting: null })
}

/**
 * The latest term that this peer took part in, and its vote in that term. An evicted peer may rejoin in an
 * earlier term, but its vote remains binding.
 */
export function effectiveHardState({ generation, term, vote, hard }: PeerState): HardState {
  const isLater = hard.term > term || (hard.term === term && vote === null)
  return hard.epoch === generation && isLater ? hard : { term, vote, epoch: generation }
}

/**
 * Makes term and vote durable, then sends the messages that depend on them. A vote forgotten in a restart
 * could be given twice.
 */
export function persistTerm(ctx: StepContext, thenSend: readonly Outgoing[] = []): void {
  if (ctx.state.replica === null) return
  const hard = effectiveHardState(ctx.state)
  change(ctx, { hard })
  emit(ctx, { type: 'persist', hard, entries: [], thenSend })
}

/**
 * Resets a plain worker's term when it has lost its leader. A worker knows terms only from others, and a false term
 * from an evicted replica would otherwise make it refuse the real leader forever.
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

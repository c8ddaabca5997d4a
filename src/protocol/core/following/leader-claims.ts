// Decides whether a message comes from the leader, and moves to that leader's term if it does.

import type { PeerId } from '../../../base/ids.js'
import { silenceMs, unresponsiveMs } from '../deadlines.js'
import { restartConclusion } from '../leading/conclusion.js'
import { nameOf } from '../leading/raft/proposals.js'
import { isVoter } from '../ledger/configuration.js'
import type { LeaderMessage } from '../messages.js'
import type { PeerState } from '../state.js'
import { change, refuse, type StepContext, send } from '../step-context.js'
import { beginTerm, forgetTerm, leaderIsAlive, mayLead, persistTerm, restartElectionTimer } from '../terms.js'
import { reportLatestLoss } from '../validation/measuring.js'
import { announceLeaving } from './leaving.js'
import { askToJoin, continueAsWorker, giveUpReplica, trustIfCertified } from './member.js'
import { offerSoon } from './offering.js'
import { abandonReplica } from './replica.js'

/** The number of heartbeat intervals from which the election timeout is estimated. */
const gapsKept = 16

/**
 * Checks a message that claims to come from the leader, and returns whether to handle it. It is refused if its sender
 * may not lead, or if its term or generation is over. Otherwise this peer follows the sender, and repeats to a new
 * leader whatever the previous one may have left unanswered. The connection authenticates `from`.
 */
export function acceptFromLeader(ctx: StepContext, from: PeerId, message: LeaderMessage): boolean {
  if (message.type === 'welcome') trustIfCertified(ctx, from, message)
  if (isStuckInDeadTerm(ctx, from, message)) {
    if (message.type === 'welcome') continueAsWorker(ctx)
    else giveUpReplica(ctx)
    forgetTerm(ctx)
  }
  if (isInFalseTerm(ctx, from, message)) {
    change(ctx, { leader: null })
    forgetTerm(ctx)
  }
  const { state } = ctx
  const problem = leaderProblem(ctx, from, message)
  if (problem !== null) {
    if (message.type === 'welcome' && !state.joined) change(ctx, { unverifiedLeader: from })
    refuse(ctx, message.type, nameOf(ctx, from), problem)
    reportNewerTerm(ctx, from, message)
    if (message.type === 'heartbeat' && !mayLead(ctx, from)) askWhoLeads(ctx)
    return false
  }
  if (message.epoch > state.generation) {
    enterGeneration(ctx, from, message)
    // The message was meant for the replica that this peer has just discarded, so the peer has to join again first.
    if (state.replica !== null) return false
  }
  if (state.unverifiedLeader !== null) change(ctx, { unverifiedLeader: null })
  const isNewLeader = message.term > ctx.state.term || ctx.state.leader === null
  if (message.term > ctx.state.term) {
    beginTerm(ctx, message.term)
    persistTerm(ctx)
  }
  if (ctx.state.leader !== from) change(ctx, { leader: from, campaign: null, heartbeatGaps: [] })
  const gap = ctx.at - ctx.state.heardLeaderAt
  const heartbeatGaps =
    message.type === 'heartbeat' && !isNewLeader
      ? [...ctx.state.heartbeatGaps, gap].slice(-gapsKept)
      : ctx.state.heartbeatGaps
  // Gossip also reaches evicted peers, so it must not reset the timeout after which they ask to join again.
  const isGossip = message.type === 'entries' || message.type === 'version'
  if (isNewLeader || !isGossip) change(ctx, { heardLeaderAt: ctx.at, heartbeatGaps })
  // A message that was in transit when the connection closed does not prove that the leader is still alive.
  if (state.connected.includes(from)) restartElectionTimer(ctx)
  if (!isNewLeader) return true
  offerSoon(ctx)
  reportLatestLoss(ctx)
  announceLeaving(ctx)
  restartConclusion(ctx)
  return true
}

/** Asks who leads after a heartbeat from an unknown peer, which may have become a voter while this peer was away. */
function askWhoLeads(ctx: StepContext): void {
  if (!ctx.state.joined || ctx.state.lead !== null || leaderIsAlive(ctx)) return
  change(ctx, { joined: false })
  askToJoin(ctx)
}

/**
 * Tells the leader of an earlier term about this voter's later term. Otherwise a voter that lost an election would keep
 * refusing that leader for as long as the other voters follow it.
 */
function reportNewerTerm(ctx: StepContext, to: PeerId, message: LeaderMessage): void {
  const { generation, term, replica, setup } = ctx.state
  if (message.epoch !== generation || message.term >= term || replica === null) return
  if (!isVoter(replica.configuration, setup.self.id) || !isVoter(replica.configuration, to)) return
  send(ctx, to, { type: 'appended', epoch: generation, term, ok: false, index: replica.matched })
}

/** Returns why the sender cannot be the current leader, or null if it can. */
function leaderProblem(
  ctx: StepContext,
  from: PeerId,
  { epoch: generation, term }: LeaderMessage,
): string | null {
  const { state } = ctx
  if (generation < state.generation) return `generation ${generation} ended with a forced recovery`
  if (generation === state.generation && term < state.term)
    return `term ${term} is over; term ${state.term} has begun`
  const isThisTerm = generation === state.generation && term === state.term
  if (isThisTerm && state.leader !== null && state.leader !== from) return 'it is not the leader'
  if (!mayLead(ctx, from)) return 'it is not a voter'
  const isForgotten = isThisTerm && state.leader === null
  return isForgotten && (loggedLeader(state) ?? from) !== from ? 'it is not the leader' : null
}

/** The leader of the current term according to the log, which outlasts a restart or a long silence. */
function loggedLeader({ replica, generation, term }: PeerState): PeerId | null {
  if (replica === null || replica.configuration.epoch !== generation) return null
  const first = replica.log.findLast((entry) => entry.kind === 'no-op') ?? replica.ledger
  return first.term === term ? first.leader : null
}

/**
 * Whether this replica was demoted or turned away while it was stuck in a later term that never had a leader. The other
 * peers now ignore its term, so it has to give that term up before it can accept the leader's answer.
 */
function isStuckInDeadTerm(ctx: StepContext, from: PeerId, message: LeaderMessage): boolean {
  const { replica, generation, term, lead, heardLeaderAt } = ctx.state
  const isReplaced = message.type === 'turned-away' || (message.type === 'welcome' && !message.replica)
  if (!isReplaced || replica === null || lead !== null) return false
  if (message.epoch !== generation || message.term >= term || ctx.at - heardLeaderAt <= silenceMs)
    return false
  return message.term >= replica.ledger.term && mayLead(ctx, from)
}

/**
 * Whether a plain worker should give up its term, because that term's leader is silent while the leader of an earlier
 * one still sends heartbeats. A former replica may have made the term up, and the real leader would evict this worker.
 */
function isInFalseTerm(ctx: StepContext, from: PeerId, message: LeaderMessage): boolean {
  const { replica, installing, generation, term, heardLeaderAt } = ctx.state
  if (replica !== null || installing || message.type !== 'heartbeat' || message.epoch !== generation)
    return false
  return message.term < term && ctx.at - heardLeaderAt > unresponsiveMs && mayLead(ctx, from)
}

/** Moves to a later recovery generation. A replica discards its log, which may contradict the recovered run's. */
function enterGeneration(ctx: StepContext, from: PeerId, { epoch: generation, term }: LeaderMessage): void {
  const { replica } = ctx.state
  change(ctx, { generation, term, vote: null, leader: from, campaign: null, lead: null })
  if (replica !== null)
    abandonReplica(
      ctx,
      `${nameOf(ctx, from)} leads this run after a forced recovery that removed this peer as a voter`,
      true,
    )
}

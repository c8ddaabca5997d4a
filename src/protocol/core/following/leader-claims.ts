// Decides whether a message comes from the leader, and moves to that leader's term if it does.

import type { PeerId } from '../../../base/ids.js'
import { silenceMs } from '../deadlines.js'
import { restartConclusion } from '../leading/conclusion.js'
import { nameOf } from '../leading/proposals.js'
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

/** Number of intervals between signs of life from the leader that are kept. */
const gapsKept = 16

/**
 * Checks a message that claims to come from the leader. Peers that may not lead and leaders of earlier terms
 * are refused. The sender's identity comes from the connection, the current term from earlier messages.
 */
export function acceptFromLeader(ctx: StepContext, from: PeerId, message: LeaderMessage): boolean {
  if (message.type === 'welcome') trustIfCertified(ctx, from, message)
  if (isLeftBehind(ctx, from, message)) {
    if (message.type === 'welcome') continueAsWorker(ctx)
    else giveUpReplica(ctx)
    forgetTerm(ctx)
  }
  const { state } = ctx
  const no = leaderProblem(ctx, from, message)
  if (no !== null) {
    if (message.type === 'welcome' && !state.joined) change(ctx, { unverifiedLeader: from })
    refuse(ctx, message.type, nameOf(ctx, from), no)
    reportNewerTerm(ctx, from, message)
    if (message.type === 'heartbeat' && !mayLead(ctx, from)) askWhoLeads(ctx)
    return false
  }
  if (message.epoch > state.epoch) {
    enterEpoch(ctx, from, message)
    // This peer joins again, as the message was meant for a replica that it no longer is.
    if (state.replica !== null) return false
  }
  if (state.unverifiedLeader !== null) change(ctx, { unverifiedLeader: null })
  const isNew = message.term > ctx.state.term || ctx.state.leader === null
  if (message.term > ctx.state.term) {
    beginTerm(ctx, message.term)
    persistTerm(ctx)
  }
  if (ctx.state.leader !== from) change(ctx, { leader: from, campaign: null, gaps: [] })
  const gap = ctx.at - ctx.state.heardLeaderAt
  const gaps =
    message.type === 'heartbeat' && !isNew ? [...ctx.state.gaps, gap].slice(-gapsKept) : ctx.state.gaps
  // Messages sent by gossip also reach peers that the leader has evicted.
  const isGossip = message.type === 'entries' || message.type === 'version'
  if (isNew || !isGossip) change(ctx, { heardLeaderAt: ctx.at, gaps })
  // A message that was in transit when the connection closed does not prove that the leader is still alive.
  if (state.connected.includes(from)) restartElectionTimer(ctx)
  if (!isNew) return true
  offerSoon(ctx)
  reportLatestLoss(ctx)
  announceLeaving(ctx)
  restartConclusion(ctx)
  return true
}

/** An unknown peer claims to lead. It may have become a voter while this peer was away, as others would know. */
function askWhoLeads(ctx: StepContext): void {
  if (!ctx.state.joined || ctx.state.lead !== null || leaderIsAlive(ctx)) return
  change(ctx, { joined: false })
  askToJoin(ctx)
}

/**
 * Tells a leader of an earlier term that there is a later one. Otherwise, a voter that ran for leader in vain
 * would be stuck in its own term for as long as the others are content with their leader.
 */
function reportNewerTerm(ctx: StepContext, to: PeerId, message: LeaderMessage): void {
  const { epoch, term, replica, setup } = ctx.state
  if (message.epoch !== epoch || message.term >= term || replica === null) return
  if (!isVoter(replica.configuration, setup.self.id) || !isVoter(replica.configuration, to)) return
  send(ctx, to, { type: 'appended', epoch, term, ok: false, index: replica.matched })
}

function leaderProblem(ctx: StepContext, from: PeerId, { epoch, term }: LeaderMessage): string | null {
  const { state } = ctx
  if (epoch < state.epoch) return `epoch ${epoch} ended with a forced recovery`
  if (epoch === state.epoch && term < state.term) return `term ${term} is over; term ${state.term} has begun`
  if (epoch === state.epoch && term === state.term && state.leader !== null && state.leader !== from)
    return 'it is not the leader'
  if (!mayLead(ctx, from)) return 'it is not a voter'
  const isForgotten = epoch === state.epoch && term === state.term && state.leader === null
  return isForgotten && (loggedLeader(state) ?? from) !== from ? 'it is not the leader' : null
}

/** The leader of the current term according to the log, which outlasts a restart or a long silence. */
function loggedLeader({ replica, epoch, term }: PeerState): PeerId | null {
  if (replica === null || replica.configuration.epoch !== epoch) return null
  const first = replica.log.findLast((entry) => entry.kind === 'no-op') ?? replica.ledger
  return first.term === term ? first.leader : null
}

/**
 * Whether the run went on without this replica while it was stuck in a later term that never had a leader. Nobody
 * listens to its term any more, and as a plain worker or a revoked peer it has no need of one.
 */
function isLeftBehind(ctx: StepContext, from: PeerId, message: LeaderMessage): boolean {
  const { replica, epoch, term, lead, heardLeaderAt } = ctx.state
  const isReplaced = message.type === 'turned-away' || (message.type === 'welcome' && !message.replica)
  if (!isReplaced || replica === null || lead !== null) return false
  if (message.epoch !== epoch || message.term >= term || ctx.at - heardLeaderAt <= silenceMs) return false
  return message.term >= replica.ledger.term && mayLead(ctx, from)
}

/** The run was recovered by force without this peer's vote, so its data may contradict the run's. */
function enterEpoch(ctx: StepContext, from: PeerId, { epoch, term }: LeaderMessage): void {
  const { replica } = ctx.state
  change(ctx, { epoch, term, vote: null, leader: from, campaign: null, lead: null })
  if (replica !== null)
    abandonReplica(
      ctx,
      `${nameOf(ctx, from)} leads this run after a forced recovery that removed this peer as a voter`,
    )
}

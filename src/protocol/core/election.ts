// Leader election, as in Raft with pre-vote and leader stickiness.
//
// A voter that no longer hears the leader first asks the other voters whether they would elect it. Only if a majority
// would does it start a new term and request real votes, so a voter that is cut off does not keep raising its term. A
// voter refuses while it still hears its leader, if the candidate's log is less up to date than its own, or if it has
// voted for another candidate in that term. A real vote is durable before it is sent. If the votes are split or lost,
// the election timer starts another attempt.

import type { PeerId, Term } from '../../base/ids.js'
import { electionTimeoutMs, fastElectionMs, fastElectionSpreadMs } from './deadlines.js'
import { becomeLeader } from './leading/leader.js'
import { nameOf } from './leading/raft/proposals.js'
import { allVoters, isMajority, isVoter } from './ledger/configuration.js'
import { isAtLeastAsUpToDate, lastPoint } from './ledger/log.js'
import type { AskVote, LogPoint, Vote } from './messages.js'
import { startReasons } from './reasons.js'
import type { Campaign } from './state.js'
import { change, emit, refuse, type StepContext, send } from './step-context.js'
import {
  beginTerm,
  effectiveHardState,
  isElectable,
  leaderIsAlive,
  mayLead,
  persistTerm,
  resetMatched,
  restartElectionTimer,
} from './terms.js'

/** Schedules an election after a short random delay instead of the full election timeout. */
export function campaignSoon(ctx: StepContext): void {
  if (!isElectable(ctx.state) || ctx.state.lead !== null) return
  emit(ctx, { type: 'set-timer', name: 'election', afterMs: fastElectionMs, spreadMs: fastElectionSpreadMs })
}

/** Handles the election timer: starts a pre-vote unless the leader is still connected and responsive. */
export function onElectionDue(ctx: StepContext): void {
  const { state } = ctx
  if (state.lead !== null || !isElectable(state) || state.dismissed) return
  if (leaderIsAlive(ctx)) return restartElectionTimer(ctx)
  campaign(ctx, { pre: true, transfer: false, reason: campaignReason(ctx) })
}

/** Handles a leadership transfer to this peer (Raft's TimeoutNow), which starts an election without a pre-vote. */
export function onTakeOver(ctx: StepContext, from: PeerId): void {
  if (ctx.state.lead !== null || !isElectable(ctx.state)) return
  campaign(ctx, { pre: false, transfer: true, reason: `${nameOf(ctx, from)} handed over to it` })
}

function campaignReason(ctx: StepContext): string {
  const { leader, connected, heardLeaderAt, term, replica } = ctx.state
  if (replica?.ledger.index === 0 && replica.log.length === 0) return startReasons.founded
  if (leader === null) return startReasons.resumed
  const name = `${nameOf(ctx, leader)}, the leader of term ${term},`
  if (leader === ctx.state.setup.self.id)
    return `${name} had stepped down, and no better candidate came forward`
  if (!connected.includes(leader)) return `${name} was unreachable`
  return `${name} had been silent for ${((ctx.at - heardLeaderAt) / 1000).toFixed(1)} s`
}

/**
 * Asks the voters for their votes. A candidate's own vote counts only if it is a voter, and once it is
 * durable, like any other.
 */
function campaign(
  ctx: StepContext,
  { pre, transfer, reason }: Pick<Campaign, 'pre' | 'transfer' | 'reason'>,
): void {
  const { state } = ctx
  const { replica, setup } = state
  if (replica === null) return
  const self = setup.self.id
  const term = effectiveHardState(state).term + 1
  const before = state.campaign
  // On a slow link, pre-votes may arrive after the request was repeated, so those of earlier attempts still count.
  const earlier = pre && before?.pre === true && before.term === term ? before.granted : []
  // The earlier pre-votes can be a majority only if the voters have changed since. They are then collected afresh,
  // because a repeated vote is ignored and would never complete the election.
  const granted = isMajority(replica.configuration, earlier) ? [] : earlier
  change(ctx, { campaign: { pre, transfer, reason, term, askedAt: ctx.at, granted } })
  const afterMs = pre ? fastElectionMs : electionTimeoutMs([]) / 2
  emit(ctx, {
    type: 'set-timer',
    name: 'election',
    afterMs,
    spreadMs: pre ? electionTimeoutMs([]) / 5 : afterMs,
  })
  const { generation } = state
  const ask: AskVote = { type: 'ask-vote', epoch: generation, term, pre, transfer, last: lastPoint(replica) }
  const hasVote = isVoter(replica.configuration, self)
  const others = allVoters(replica.configuration).filter((voter) => voter !== self)
  if (pre) {
    for (const to of others) send(ctx, to, ask)
    if (hasVote) countVote(ctx, self)
    return
  }
  change(ctx, { term, vote: self, leader: null })
  resetMatched(ctx)
  const grant: Vote = {
    type: 'vote',
    epoch: generation,
    term,
    pre,
    granted: true,
    reason: 'it is the candidate',
  }
  const own = hasVote ? [{ to: self, message: grant }] : []
  const thenSend = [...own, ...others.map((to) => ({ to, message: ask }))]
  persistTerm(ctx, thenSend)
}

/** Answers a candidate's request for a vote or a pre-vote (Raft's RequestVote). */
export function onAskVote(ctx: StepContext, from: PeerId, ask: AskVote): void {
  const { replica } = ctx.state
  if (replica === null) return
  // The candidate may have become a voter without this peer knowing yet, but it must at least be a replica.
  if (!mayLead(ctx, from)) return refuse(ctx, 'candidate', nameOf(ctx, from), 'it is not a voter')
  if (ask.epoch !== ctx.state.generation) {
    const reason = `it belongs to recovery generation ${ask.epoch}, but this run is in generation ${ctx.state.generation}; each forced recovery starts a new one`
    return refuse(ctx, 'candidate', nameOf(ctx, from), reason)
  }
  const refusal = refusalReason(ctx, from, ask, lastPoint(replica))
  const granted = refusal === null
  const reason = refusal ?? 'its ledger is complete, and there is no leader'
  const answer = (): Vote => {
    const { epoch, term } = effectiveHardState(ctx.state)
    return { type: 'vote', epoch, term: granted ? ask.term : term, pre: ask.pre, granted, reason }
  }
  if (ask.pre) return send(ctx, from, answer())
  if (ask.term > ctx.state.term && !sticksWithLeader(ctx, from, ask)) beginTerm(ctx, ask.term)
  if (granted) {
    change(ctx, { vote: from })
    restartElectionTimer(ctx)
  }
  persistTerm(ctx, [{ to: from, message: answer() }])
}

/**
 * Returns why the candidate does not get this peer's vote, or null to grant it. `own` is the end of this peer's log.
 */
function refusalReason(ctx: StepContext, from: PeerId, ask: AskVote, own: LogPoint): string | null {
  const { state } = ctx
  const { term, vote } = effectiveHardState(state)
  if (ask.term < term) return `term ${ask.term} is over; term ${term} has begun`
  if (ask.pre && ask.term === term) return `term ${term} has begun`
  if (sticksWithLeader(ctx, from, ask))
    return `${nameOf(ctx, state.leader ?? from)} is leading and responsive`
  if (!isAtLeastAsUpToDate(ask.last, own))
    return `its ledger ends at entry ${ask.last.index} of term ${ask.last.term}, but this one at entry ${own.index} of term ${own.term}`
  if (!ask.pre && ask.term === term && vote !== null && vote !== from)
    return `the vote of term ${term} went to ${nameOf(ctx, vote)}`
  return null
}

/** Whether leader stickiness rejects the request. One peer's bad link must not unseat a responsive leader. */
function sticksWithLeader(ctx: StepContext, from: PeerId, { transfer, term }: AskVote): boolean {
  if (transfer || ctx.state.leader === from || term < ctx.state.term) return false
  return ctx.state.lead !== null || leaderIsAlive(ctx)
}

/**
 * Moves to a later term that another replica reports, which makes a leader step down. The sender need not be a voter:
 * it may have raised its term while it was one, and could otherwise never follow this leader again.
 */
export function onNewerTerm(ctx: StepContext, from: PeerId, term: Term): void {
  const { replica } = ctx.state
  if (replica === null || term <= ctx.state.term) return
  if (!mayLead(ctx, from))
    return refuse(ctx, 'term', nameOf(ctx, from), `it is not a voter, but claims that term ${term} has begun`)
  beginTerm(ctx, term)
  persistTerm(ctx)
  campaignSoon(ctx)
}

/** Handles a voter's answer to this peer's request for a vote. */
export function onVote(ctx: StepContext, from: PeerId, vote: Vote): void {
  const { state } = ctx
  const { campaign: running, replica, generation } = state
  if (replica === null || !isVoter(replica.configuration, from) || vote.epoch !== generation) {
    return refuse(ctx, 'vote', nameOf(ctx, from), 'it is not a voter')
  }
  if (!vote.granted && vote.term > state.term) return onNewerTerm(ctx, from, vote.term)
  if (running === null || running.pre !== vote.pre || running.term !== vote.term || !vote.granted) return
  countVote(ctx, from)
}

/** Counts a granted vote. A majority of pre-votes starts the real election, and a majority of votes wins it. */
function countVote(ctx: StepContext, from: PeerId): void {
  const { campaign: running, replica } = ctx.state
  if (running === null || replica === null || running.granted.includes(from)) return
  const granted = [...running.granted, from]
  change(ctx, { campaign: { ...running, granted } })
  if (!isMajority(replica.configuration, granted)) return
  if (running.pre) return campaign(ctx, { pre: false, transfer: false, reason: running.reason })
  change(ctx, { campaign: null })
  const voters = allVoters(replica.configuration)
  becomeLeader(ctx, { ...running, granted }, `${running.reason}; ${describeVotes(ctx, granted, voters)}`)
}

function describeVotes(ctx: StepContext, granted: readonly PeerId[], voters: readonly PeerId[]): string {
  const names = granted.map((peer) => nameOf(ctx, peer)).join(', ')
  if (voters.length > 1) return `elected by ${names} (${granted.length} of ${voters.length} voters)`
  return voters[0] === ctx.state.setup.self.id
    ? 'it was the only voter'
    : `elected by ${names}, the only voter`
}

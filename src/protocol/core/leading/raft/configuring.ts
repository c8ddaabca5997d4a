// Changes the set of voters by joint consensus (Raft, section 6).
//
// A first entry names the old and the new set, and commits then need a majority of both. Once it is committed, a second
// entry names the new set alone. Only one change is in progress at a time, and a new leader completes the change that
// it finds in its log.

import type { PeerId } from '../../../../base/ids.js'
import { silenceMs, steadyMs, unresponsiveMs } from '../../deadlines.js'
import { betterVoters, type VoterCandidate } from '../../ledger/configuration.js'
import { type Member, memberList, memberOf } from '../../ledger/ledger.js'
import { emit, type StepContext } from '../../step-context.js'
import { bestPlaced } from '../membership/placement.js'
import { connectedReplicas } from './connectivity.js'
import { mayPropose, propose } from './proposals.js'
import { progressOf } from './replication.js'

/** A replica has caught up if it lacks no more entries and versions than these. */
const maxLag = { entries: 64, versions: 4 }

/** Completes a change of voters that is in progress, or starts one that improves the set. */
export function configureIfDue(ctx: StepContext, isBeingRevoked = false): void {
  const { lead, replica, setup, generation, leaving } = ctx.state
  if (lead === null || replica === null || !mayPropose(ctx)) return
  const { voters, next, index } = replica.configuration
  if (index > replica.ledger.index) return
  if (leaving && next === null) return transferVote(ctx)
  if (next !== null) {
    const reason = 'both sets of voters have agreed'
    return propose(ctx, { kind: 'configure', voters: next, next: null, epoch: generation, reason })
  }
  const replicas = memberList(lead.proposed.members).filter((member) => member.replica)
  const here = replicas.map((member) => assessCandidate(ctx, member))
  const interconnected = connectedReplicas(
    lead,
    here.filter(({ id, present }) => present && voters.includes(id)).map(({ id }) => id),
    here.filter(({ proved }) => proved).map(({ id }) => id),
  )
  const candidates = here.map((one) => ({ ...one, proved: one.proved && interconnected.has(one.id) }))
  const better =
    betterVoters(replica.configuration, setup.self.id, candidates, setup.run.replicas) ??
    betterPlacedVoters(ctx, candidates)
  // The only voter cannot commit its own revocation, so another replica has to take over first.
  if (better === null && isBeingRevoked) transferVote(ctx)
  if (better === null) return
  // While voters disagree about the outer state, no replica may join them that might have copied a wrong one.
  const mayJoin = lead.inquiry === null || ctx.at - lead.inquiry.since >= unresponsiveMs
  if (!mayJoin && better.voters.some((voter) => !voters.includes(voter))) return
  propose(ctx, { kind: 'configure', voters, next: better.voters, epoch: generation, reason: better.reason })
}

/** Returns a voter set that is better spread over the clusters; null if there is none, or if any voter is silent. */
function betterPlacedVoters(
  ctx: StepContext,
  candidates: readonly VoterCandidate[],
): ReturnType<typeof betterVoters> {
  const { lead, setup } = ctx.state
  if (lead === null || !setup.run.outer.aggregate) return null
  const { voters } = lead.proposed.configuration
  const eligible = candidates
    .filter(({ id, silent, proved }) => (voters.includes(id) ? id === setup.self.id || !silent : proved))
    .map(({ id }) => memberOf(lead.proposed, id))
  if (![setup.self.id, ...voters].every((voter) => eligible.some(({ id }) => id === voter))) return null
  const placed = bestPlaced(lead, setup.self, eligible, voters.length)
  const added = placed.find(({ id }) => !voters.includes(id))
  if (added === undefined) return null
  return { voters: placed.map(({ id }) => id), reason: `a vote moves to cluster ${added.cluster}` }
}

/**
 * Moves the vote of a sole voter that is leaving or being revoked to a replica that has caught up. A holder is
 * preferred, and then a replica that has been reliable. Both peers are needed to commit the change.
 */
function transferVote(ctx: StepContext): void {
  const { lead, replica, setup, generation } = ctx.state
  if (lead === null || replica === null || lead.inquiry !== null) return
  const { voters } = replica.configuration
  if (voters.some((voter) => voter !== setup.self.id)) return
  const eligible = memberList(lead.proposed.members).filter(
    (one) =>
      one.replica &&
      one.id !== setup.self.id &&
      !assessCandidate(ctx, one).silent &&
      hasCaughtUp(ctx, one.id),
  )
  const successor =
    eligible.find(({ role }) => role === 'holder') ??
    eligible.find((one) => assessCandidate(ctx, one).proved) ??
    eligible[0]
  if (successor === undefined) return
  propose(ctx, {
    kind: 'configure',
    voters,
    next: [successor.id],
    epoch: generation,
    reason: 'the only voter is leaving',
  })
  // This peer waits longer before it exits. If it left halfway through the change, the run could not commit without it.
  if (ctx.state.leaving) emit(ctx, { type: 'set-timer', name: 'leaving', afterMs: silenceMs })
}

/** Describes how suitable a replica is as a voter, judging by its pulses and its progress. */
export function assessCandidate(ctx: StepContext, { id, cluster, present, left }: Member): VoterCandidate {
  const { steadySince, answeredBeatAt } = progressOf(ctx, id)
  const here = present && ctx.at - answeredBeatAt < unresponsiveMs && ctx.state.connected.includes(id)
  const steady = ctx.at - steadySince >= steadyMs
  return { id, cluster, present, left, silent: !here, proved: here && steady && hasCaughtUp(ctx, id) }
}

function hasCaughtUp(ctx: StepContext, peer: PeerId): boolean {
  const { lead, replica } = ctx.state
  const { match, versionsBehind: versions } = progressOf(ctx, peer)
  const entries = (replica?.ledger.index ?? 0) - match
  const current = entries <= maxLag.entries && versions !== null && versions <= maxLag.versions
  // A new voter must have the latest change of replicas on disk. After a restart, it has to recognize the candidates by
  // itself, as no other voter may be left to vouch for them.
  return current && match >= (lead?.proposed.replicasAt ?? 0)
}

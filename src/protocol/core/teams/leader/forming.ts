// The leader forms teams anew for every round, from the workers of a cluster that are ready at the same time.

import type { PeerId } from '../../../../base/ids.js'
import { standsOut } from '../../../outer/harm.js'
import { pacingOf, waitsForAll } from '../../../outer/pacing.js'
import { isPrivate } from '../../../swarmfile/private.js'
import type { RunConfig } from '../../../swarmfile/run-schema.js'
import { heartbeatMs, maxStretch, silenceMs } from '../../deadlines.js'
import type { LeaderState } from '../../leader-state.js'
import { progressOf } from '../../leading/raft/replication.js'
import { fixedStepsFor, type RoundConditions } from '../../leading/scheduling/planning.js'
import { expectedEnd, fastestOf, medianOverheadMs, speedOf } from '../../leading/scheduling/round-times.js'
import { isDoubted } from '../../leading/watching.js'
import { maxTeam } from '../../ledger/crowd.js'
import type { Assignment, TeamRound } from '../../ledger/entries.js'
import { type LedgerState, type Member, memberOf } from '../../ledger/ledger.js'
import { awaitingSite, withTeamHeadFirst } from '../../sites/teams.js'
import type { StepContext } from '../../step-context.js'
import { groupOf, sharesSteps } from './grouping.js'

/**
 * The cluster or site in which a worker can join a team now, or null. A worker that has failed or is under suspicion
 * trains alone, so that the leader can check its contribution separately.
 */
function eligibleGroup(ctx: StepContext, lead: LeaderState, id: PeerId): string | null {
  const { run, self } = ctx.state.setup
  const member = memberOf(lead.proposed, id)
  const group = groupOf(member, lead.proposed, run)
  // The machines of a site never send their contributions separately.
  if (isPrivate(run)) return group
  if (group === null || member.failures > 0) return null
  // With shared steps, a machine's cosine similarities are those of its whole cluster, or outdated.
  const isCompared = !sharesSteps(group, lead.proposed.tuned?.tuning.teams)
  // Outside its team, a plain worker downloads the model from the leader. On slow links that stalls its whole cluster.
  const isCostly = !member.replica && lead.proposed.tuned?.tuning.codec === 'sparse'
  const disagrees: typeof standsOut = (own, agreement, size) =>
    standsOut(own, agreement, size) && (!isCostly || agreement.share < 0)
  if (isCompared ? isDoubted(ctx, id, disagrees) : lead.watch.suspects.includes(id)) return null
  // A replica cannot train until it has its snapshot.
  return member.replica && id !== self.id && progressOf(ctx, id).versionsBehind === null ? null : group
}

/**
 * The idle workers that should wait for busy workers of their cluster, to form a team with them. Waiting up to half a
 * round is enough to align any two workers. Rounds that belong to a grace window end together anyway.
 */
export function awaitingTeam(
  ctx: StepContext,
  lead: LeaderState,
  idle: readonly PeerId[],
): readonly PeerId[] {
  const { run } = ctx.state.setup
  if (isPrivate(run)) return awaitingSite(lead.proposed, idle)
  if (!run.outer.aggregate || waitsForAll(pacingOf(run))) return []
  const trainMs =
    (1000 * (lead.proposed.tuned?.tuning ?? run).localSteps) / (fastestOf(lead.proposed) ?? Infinity)
  const gapsMs = new Map<string | null, number>()
  for (const round of lead.proposed.open.values()) {
    const group = round.plan?.window === undefined ? eligibleGroup(ctx, lead, round.worker) : null
    if (group === null) continue
    const gapMs = Math.abs((expectedEnd(lead, round, ctx.at) ?? Infinity) - ctx.at)
    gapsMs.set(group, Math.min(gapMs, gapsMs.get(group) ?? Infinity))
  }
  const roundMs = (id: PeerId) => Math.max(trainMs, stepMsOf(lead, id)) + medianOverheadMs(lead, id)
  return idle.filter((id) => (gapsMs.get(eligibleGroup(ctx, lead, id)) ?? Infinity) <= roundMs(id) / 2)
}

/** How long a worker's step takes; 0 until that is measured. */
const stepMsOf = (lead: LeaderState, id: PeerId): number =>
  1000 / (speedOf(memberOf(lead.proposed, id)) ?? Infinity)

/** Divides workers into teams, each with its head first. A worker on its own is a team of one. */
export function teamsAmong(
  ctx: StepContext,
  lead: LeaderState,
  workers: readonly PeerId[],
): readonly (readonly PeerId[])[] {
  const groups = new Map<string, Member[]>()
  for (const id of workers) {
    const group = keepsUp(lead, ctx.state.setup.run, id, workers) ? eligibleGroup(ctx, lead, id) : null
    const key = group === null ? id : `group ${group}`
    groups.set(key, [...(groups.get(key) ?? []), memberOf(lead.proposed, id)])
  }
  // A replica is the best team head, as it already has the model. Ties are broken by id, so that the same machine stays
  // the head and its error feedback is not lost.
  const rank = ({ id, replica, role }: Member) =>
    id === ctx.state.setup.self.id ? 0 : replica ? 1 : role === 'worker' ? 3 : 2
  return [...groups.values()].flatMap((members) => {
    members.sort((a, b) => rank(a) - rank(b) || (a.id < b.id ? -1 : 1))
    const ids = (isPrivate(ctx.state.setup.run) ? withTeamHeadFirst(members) : members).map(({ id }) => id)
    const length = Math.ceil(ids.length / maxTeam)
    return Array.from({ length }, (_, team) => ids.filter((_, i) => i % length === team))
  })
}

/**
 * Whether a machine is fast enough for a team, which it would delay if its shortest round took far longer than theirs.
 * Only the machines of its own cluster count, so a cluster that is slow as a whole still forms a team.
 */
export function keepsUp(
  lead: LeaderState,
  run: RunConfig,
  id: PeerId,
  workers: readonly PeerId[],
  stepMs = stepMsOf(lead, id),
): boolean {
  if (!run.outer.aggregate || isPrivate(run) || waitsForAll(pacingOf(run))) return true
  const {
    proposed,
    rounds: { cadence },
  } = lead
  const member = memberOf(proposed, id)
  const { localSteps } = proposed.tuned?.tuning ?? run
  const delays = (speed: number | null) =>
    speed !== null &&
    (stepMs * (run.dylu ? 1 : localSteps) > (maxStretch * 1000 * localSteps) / speed ||
      stepMs > lateFactor * Math.max(cadence?.everyMs ?? Infinity, 1000 / speed))
  if (!delays(fastestOf(proposed))) return true
  return !workers
    .map((worker) => memberOf(proposed, worker))
    .some((mate) => mate.cluster === member.cluster && delays(speedOf(mate)))
}

/** The members of a team that get the exact theta instead of the broadcast, because their team head is a replica. */
export const servedByReplica = (
  ledger: LedgerState,
  [head, ...others]: readonly PeerId[],
): readonly PeerId[] => (memberOf(ledger, head).replica ? others : [])

/** A machine may take this many times as long as expected before its team goes on without it. */
const lateFactor = 1.5

/** How long a team head waits for the other members once its own round is finished and due. */
export function teamWaitMs(
  lead: LeaderState,
  run: RunConfig,
  team: readonly PeerId[],
  conditions: RoundConditions,
): number {
  const { localSteps, fastest } = conditions
  const ownMs = (id: PeerId) =>
    (1000 * fixedStepsFor(lead, run, id, conditions)) / (speedOf(memberOf(lead.proposed, id)) || Infinity)
  // A site waits longer, as a late part is lost.
  if (isPrivate(run)) return Math.ceil(lateFactor * Math.max(...team.map(ownMs)) + silenceMs)
  const roundMs = (1000 * localSteps) / (fastest ?? Infinity)
  const stepMs = Math.max(...team.map((id) => stepMsOf(lead, id)))
  const slowestMs = Math.max(roundMs, stepMs * (run.dylu ? 1 : localSteps))
  return Math.ceil(lateFactor * slowestMs - roundMs + 2 * heartbeatMs)
}

/** A round and its weight in the team's average: by tokens with the recipe, and otherwise equal, as in Alg. 3. */
export const teamRoundOf = ({ id, worker, plan }: Assignment): TeamRound => ({
  assignment: id,
  worker,
  weight: (plan?.share ?? 1) * (plan?.batch?.share ?? 1),
})

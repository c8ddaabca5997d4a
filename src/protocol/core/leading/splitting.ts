// The leader splits the global batch among the workers, and again as they come, go or change their speed.

import type { PeerId } from '../../../base/ids.js'
import { batchShares, leastSpeed, soonestTeam } from '../../recipe/global-batch.js'
import { transferShare } from '../../recipe/tuning.js'
import type { LeaderState } from '../leader-state.js'
import {
  isCutShort,
  isLoneRound,
  keepsFailing,
  type Member,
  memberOf,
  openAssignmentsOf,
  presentMembers,
  standsBy,
} from '../ledger/ledger.js'
import { changeRounds, type StepContext } from '../step-context.js'
import { propose } from './proposals.js'
import { awaitsLinkBenchmark } from './remeasuring.js'
import { recentSpeedOf, shortestTransferOf, tolerance, transferOf, wholeSpeedOf } from './round-times.js'
import { batchesInRun } from './tuning.js'

/** A worker that has a share keeps it against one that is only slightly better. */
const bonusOf = (member: Member): number => (member.batch?.share ? tolerance : 1)

/**
 * Adds an entry for each worker whose share no longer suits. The caller makes sure that this leader may.
 *
 * @returns the workers that will go on standby if a benchmark confirms a slow link. They should get no round until then.
 */
export function splitIfDue(ctx: StepContext): readonly PeerId[] {
  const { lead, setup } = ctx.state
  if (lead === null || setup.splitting === undefined) return []
  const workers = candidatesOf(lead)
  const batches = batchesInRun(ctx, lead)
  const machines = fastEnough(lead, workers)
  const team = new Set(soonestTeam(machines, batches, setup.splitting))
  const leaving = machines.filter((one) => !team.has(one) && !standsBy(one.member))
  const slowLinkSeconds = Math.min(...leaving.map(({ roundSeconds }) => roundSeconds))
  const unconfirmed = machines.filter(
    ({ member, roundSeconds }) =>
      roundSeconds >= slowLinkSeconds && !standsBy(member) && awaitsLinkBenchmark(ctx, member.id),
  )
  const undecided = unconfirmed.length > 0 ? leaving : []
  const speeds = new Map([...team, ...undecided].map(({ member, speed }) => [member, speed]))
  const shares = batchShares(
    workers.map((member) => speeds.get(member) ?? 0),
    batches,
    setup.splitting,
  )
  const hasCompany = shares.filter(({ share }) => share > 0).length > 1
  const changes = workers.map((member, i) => ({
    member,
    batch: shares[i],
    before: member.batch?.share ?? 1,
    // Beside a much slower newcomer, a lone worker keeps its whole batch. It still needs an entry to end its round.
    endsRound:
      hasCompany &&
      openAssignmentsOf(lead.head, member.id).some(
        (round) => isLoneRound(round) && !isCutShort(round, member),
      ),
  }))
  const matters = changes.some(
    ({ batch: { share }, before, endsRound }) =>
      endsRound || Math.max(share, before) > tolerance * Math.min(share, before),
  )
  if (matters) {
    for (const { member, batch, before, endsRound } of changes) {
      if (batch.share === before && !endsRound) continue
      if (!machines.some((one) => one.member === member)) takeRoundBack(ctx, lead, member.id)
      propose(ctx, { kind: 'split', worker: member.id, batch })
    }
    const { head } = ctx.state.lead ?? lead
    const recalled = workers.filter(
      (member) => standsBy(member) && openAssignmentsOf(head, member.id).length === 0,
    )
    const idle = new Set([...lead.rounds.idle, ...recalled.map(({ id }) => id)])
    changeRounds(ctx, { idle: [...idle].filter((id) => !standsBy(memberOf(head, id))) })
  }
  return undecided.map(({ member }) => member.id)
}

/** The members that could have a share, best first. One whose rounds keep failing must not take the place of another. */
function candidatesOf({ head }: LeaderState): Member[] {
  const rank = (member: Member) =>
    Math.max(wholeSpeedOf(member) ?? 0, recentSpeedOf(member)) * bonusOf(member)
  return presentMembers(head)
    .filter(
      (member) =>
        member.role !== 'holder' &&
        !member.paused &&
        (!keepsFailing(member) || standsBy(member)) &&
        wholeSpeedOf(member) !== null,
    )
    .sort((a, b) => rank(b) - rank(a))
}

/** The speeds and links of the workers, without those that were far too slow in both of their latest measurements. */
function fastEnough(lead: LeaderState, workers: readonly Member[]) {
  const speedOf = (member: Member) => wholeSpeedOf(member) ?? 0
  const fastest = Math.max(...workers.map((member) => Math.min(speedOf(member), recentSpeedOf(member))))
  const kept = workers.filter((member) => recentSpeedOf(member) * bonusOf(member) >= leastSpeed * fastest)
  // One stalled round can pull a new worker's median below the speed that gets a share.
  const floor = leastSpeed * Math.max(...kept.map(speedOf))
  // A link that is not measured yet counts as the best one, so that its machine is tried.
  const shortestMs = shortestTransferOf(lead)
  return kept.map((member) => ({
    member,
    speed: Math.max(floor, speedOf(member)),
    roundSeconds: (transferOf(lead, member.id) ?? shortestMs) / 1000 / transferShare / bonusOf(member),
  }))
}

/** The others redo the round of a machine that is far too slow in less time than they would wait for it. */
function takeRoundBack(ctx: StepContext, { head }: LeaderState, worker: PeerId): void {
  for (const { id, merge } of openAssignmentsOf(head, worker))
    if (merge === undefined)
      propose(ctx, { kind: 'expire', assignment: id, worker, reason: 'a much faster machine takes over' })
}

/**
 * Whether a lone worker is ending its long round for newcomers. They wait for that step: beside the whole round, they
 * would use up much of a short run's data for a single outer step.
 */
export const awaitsLoneRound = ({ state: { lead, setup } }: StepContext): boolean =>
  setup.splitting !== undefined &&
  !!lead?.head.open.some((round) => isCutShort(round, memberOf(lead.head, round.worker)))

// Splits the global batch among the workers by their speed.
//
// The leader selects the machines with which the run would end soonest, and puts the others on standby with a share of
// 0. It recomputes the shares as workers join, leave or change their speed, but records them only once a share is off
// by more than the tolerance.

import type { PeerId } from '../../../../base/ids.js'
import { maxTransferShare } from '../../../recipe/exchange.js'
import { batchShares, minRelativeSpeed, selectFastestSubset } from '../../../recipe/global-batch.js'
import type { LeaderState } from '../../leader-state.js'
import {
  isCutShort,
  isLoneRound,
  keepsFailing,
  type Member,
  memberOf,
  openAssignmentsOf,
  presentMembers,
  standsBy,
} from '../../ledger/ledger.js'
import { changeRounds, type StepContext } from '../../step-context.js'
import { expireRounds, propose } from '../raft/proposals.js'
import { batchesInRun } from './applying-recipe.js'
import { awaitsLinkBenchmark } from './remeasuring.js'
import {
  fullBatchSpeed,
  recentSpeedOf,
  shortestTransferMs,
  speedTolerance,
  typicalTransferMs,
} from './round-times.js'

/** The factor by which a worker with a share is favoured, so that a slightly better machine does not displace it. */
const incumbentBonus = (member: Member): number => (member.batch?.share ? speedTolerance : 1)

/**
 * Proposes a `split` entry for each worker whose share has to change. The caller has to check `mayPropose`.
 *
 * @returns the workers that will go on standby if a benchmark confirms a slow link. They should get no round until
 *   then.
 */
export function splitIfDue(ctx: StepContext): readonly PeerId[] {
  const { lead, setup } = ctx.state
  if (lead === null || setup.splitting === undefined) return []
  const workers = candidatesOf(lead)
  const batches = batchesInRun(ctx, lead)
  const machines = fastEnoughMachines(lead, workers)
  const selected = new Set(selectFastestSubset(machines, batches, setup.splitting))
  const leaving = machines.filter((one) => !selected.has(one) && !standsBy(one.member))
  const slowLinkSeconds = Math.min(...leaving.map(({ roundSeconds }) => roundSeconds))
  const unconfirmed = machines.filter(
    ({ member, roundSeconds }) =>
      roundSeconds >= slowLinkSeconds && !standsBy(member) && awaitsLinkBenchmark(ctx, member.id),
  )
  const undecided = unconfirmed.length > 0 ? leaving : []
  const speeds = new Map([...selected, ...undecided].map(({ member, speed }) => [member, speed]))
  const shares = batchShares(
    workers.map((member) => speeds.get(member) ?? 0),
    batches,
    setup.splitting,
  )
  const hasSeveralWorkers = shares.filter(({ share }) => share > 0).length > 1
  const changes = workers.map((member, i) => ({
    member,
    batch: shares[i],
    before: member.batch?.share ?? 1,
    // A single worker may keep the full batch when a much slower one joins, but still needs an entry to end its round.
    endsRound:
      hasSeveralWorkers &&
      openAssignmentsOf(lead.proposed, member.id).some(
        (round) => isLoneRound(round) && !isCutShort(round, member),
      ),
  }))
  const isSignificant = changes.some(
    ({ batch: { share }, before, endsRound }) =>
      endsRound || Math.max(share, before) > speedTolerance * Math.min(share, before),
  )
  if (isSignificant) {
    for (const { member, batch, before, endsRound } of changes) {
      if (batch.share === before && !endsRound) continue
      // The others can redo the rounds of a far too slow machine in less time than they would have to wait.
      if (!machines.some((one) => one.member === member))
        expireRounds(ctx, lead.proposed, member.id, 'a much faster machine takes over')
      propose(ctx, { kind: 'split', worker: member.id, batch })
    }
    const { proposed } = ctx.state.lead ?? lead
    const recalled = workers.filter(
      (member) => standsBy(member) && openAssignmentsOf(proposed, member.id).length === 0,
    )
    const idle = new Set([...lead.rounds.idle, ...recalled.map(({ id }) => id)])
    changeRounds(ctx, { idle: [...idle].filter((id) => !standsBy(memberOf(proposed, id))) })
  }
  return undecided.map(({ member }) => member.id)
}

/** The members that could have a share, fastest first. A worker that keeps failing must not displace another. */
function candidatesOf({ proposed }: LeaderState): Member[] {
  const rank = (member: Member) =>
    Math.max(fullBatchSpeed(member) ?? 0, recentSpeedOf(member)) * incumbentBonus(member)
  return presentMembers(proposed)
    .filter(
      (member) =>
        member.role !== 'holder' &&
        !member.paused &&
        (!keepsFailing(member) || standsBy(member)) &&
        fullBatchSpeed(member) !== null,
    )
    .sort((a, b) => rank(b) - rank(a))
}

/** The speeds and links of the workers, without those that were far too slow in both of their latest measurements. */
function fastEnoughMachines(lead: LeaderState, workers: readonly Member[]) {
  const speedOf = (member: Member) => fullBatchSpeed(member) ?? 0
  const fastest = Math.max(...workers.map((member) => Math.min(speedOf(member), recentSpeedOf(member))))
  const kept = workers.filter(
    (member) => recentSpeedOf(member) * incumbentBonus(member) >= minRelativeSpeed * fastest,
  )
  // One stalled round can pull a new worker's median below the speed that gets a share.
  const floor = minRelativeSpeed * Math.max(...kept.map(speedOf))
  // A link that is not measured yet counts as the best one, so that its machine is tried.
  const shortestMs = shortestTransferMs(lead)
  return kept.map((member) => ({
    member,
    speed: Math.max(floor, speedOf(member)),
    roundSeconds:
      (typicalTransferMs(lead, member.id) ?? shortestMs) / 1000 / maxTransferShare / incumbentBonus(member),
  }))
}

/**
 * Whether a formerly single worker is cutting its long round short because others have joined. They wait for its
 * current step to end. If they trained alongside the whole round, one outer step would use up much of a short run's
 * data. Once they have made a version without it, they do not wait again.
 */
export const awaitsLoneRound = ({ state: { lead, setup } }: StepContext): boolean =>
  setup.splitting !== undefined &&
  !!lead?.proposed.open.some(
    (round) =>
      round.base === lead.proposed.version && isCutShort(round, memberOf(lead.proposed, round.worker)),
  )

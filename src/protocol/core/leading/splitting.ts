// The leader splits the global batch among the workers, and again as they come, go or change their speed.

import { median } from '../../../base/statistics.js'
import { isCutShort } from '../../inner/round-plan.js'
import { batchShares, soonestTeam } from '../../recipe/global-batch.js'
import { transferShare } from '../../recipe/tuning.js'
import {
  keepsFailing,
  type Member,
  memberOf,
  openAssignmentsOf,
  presentMembers,
  standsBy,
} from '../ledger/ledger.js'
import { changeRounds, type StepContext } from '../step-context.js'
import { propose } from './proposals.js'
import { pauseOf, wholeSpeedOf } from './round-times.js'
import { batchesInRun } from './tuning.js'

/** Speeds waver. Shares follow only changes by this factor, and a worker keeps its place against one this much faster. */
const tolerance = 1.25

/** Adds an entry for each worker whose share no longer suits. The caller makes sure that this leader may. */
export function splitIfDue(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  if (lead === null || setup.splitting === undefined) return
  const speedOf = (member: Member) => wholeSpeedOf(member) ?? 0
  const bonusOf = (member: Member) => (member.batch?.share ? tolerance : 1)
  const rank = (member: Member) => speedOf(member) * bonusOf(member)
  // One whose rounds keep failing must not take the place of another.
  const workers = presentMembers(lead.head)
    .filter(
      (member) =>
        member.role !== 'holder' &&
        !member.paused &&
        (!keepsFailing(member) || standsBy(member)) &&
        speedOf(member) > 0,
    )
    .sort((a, b) => rank(b) - rank(a))
  const batches = batchesInRun(ctx, lead)
  // A link that is not measured yet counts as the best one, so that its machine is tried.
  const pauseMs = pauseOf(lead)
  const machines = workers.map((member) => ({
    speed: speedOf(member),
    roundSeconds:
      median(lead.times.ownOverheads.get(member.id) ?? [pauseMs]) / 1000 / transferShare / bonusOf(member),
  }))
  const team = new Set(soonestTeam(machines, batches, setup.splitting))
  const speeds = machines.map((one) => (team.has(one) ? one.speed : 0))
  const shares = batchShares(speeds, batches, setup.splitting)
  const changes = workers.map(({ id: worker, batch }, i) => ({
    worker,
    batch: shares[i],
    before: batch?.share ?? 1,
  }))
  const matters = changes.some(
    ({ batch: { share }, before }) => Math.max(share, before) > tolerance * Math.min(share, before),
  )
  if (!matters) return
  for (const { worker, batch, before } of changes)
    if (batch.share !== before) propose(ctx, { kind: 'split', worker, batch })
  const { head } = ctx.state.lead ?? lead
  const recalled = workers.filter(
    (member) => standsBy(member) && openAssignmentsOf(head, member.id).length === 0,
  )
  const idle = new Set([...lead.rounds.idle, ...recalled.map(({ id }) => id)])
  changeRounds(ctx, { idle: [...idle].filter((id) => !standsBy(memberOf(head, id))) })
}

/**
 * Whether a lone worker is ending its long round for newcomers. They wait for that step: beside the whole round, they
 * would use up much of a short run's data for a single outer step.
 */
export const awaitsLoneRound = ({ state: { lead, setup } }: StepContext): boolean =>
  setup.splitting !== undefined &&
  !!lead?.head.open.some((round) => isCutShort(round, memberOf(lead.head, round.worker).batch?.share))

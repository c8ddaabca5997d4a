// Lets a joiner train before it has a snapshot.
//
// A snapshot takes 12 bytes per parameter, which means minutes on a residential connection. So a joiner starts as a
// plain worker, from an 8-bit broadcast, and becomes a replica once it has trained long enough to justify the download.

import { downlinkOf } from '../../../swarmfile/downlink.js'
import { firstTransferMs } from '../../deadlines.js'
import type { LeaderState } from '../../leader-state.js'
import { type Member, mostSteps, standsBy } from '../../ledger/ledger.js'
import type { PeerSetup } from '../../state.js'
import type { StepContext } from '../../step-context.js'
import { msLeft } from '../scheduling/applying-recipe.js'
import {
  fastestOf,
  medianOverheadMs,
  minOverheadMs,
  speedOf,
  typicalTransferMs,
} from '../scheduling/round-times.js'

/** Smaller models need no quick join, because their snapshot arrives within ten seconds at 10 Mbit/s. */
const minParameters = 1e6

/** Whether the joiners of this run start as plain workers. */
export const joinsQuickly = ({ run, parameters, realParameters = parameters }: PeerSetup): boolean =>
  run.inner.overlap === true && realParameters >= minParameters && downlinkOf(run) !== 'fp32'

/**
 * How long a joiner trains before its promotion, in multiples of its transfer time per round. A snapshot takes as long
 * as the transfers of about 12 rounds in 4 bits, and may cost a fifth of the time trained.
 */
const transfersBeforePromotion = 5 * 12
/** The limit on that training time. However slow the link is, the run should not depend on one machine for longer. */
const maxPromotionDelayMs = 10 * 60_000

/**
 * How long a new replica needs to be up to date, in the same multiples. It allows for three snapshots, because two
 * downloads may share the donor's link, and the replica has to catch up afterwards.
 */
const transfersToCatchUp = 3 * 12

/** The time per round that a member's link costs it. A busy processor delays its rounds too, but not a download. */
const linkMs = (lead: LeaderState, { id }: Member): number =>
  Math.min(medianOverheadMs(lead, id) - minOverheadMs(lead), typicalTransferMs(lead, id) ?? Infinity)

/** Whether a new replica would be up to date before training ends. Otherwise the end of the run would wait for it. */
function catchesUpInTime(ctx: StepContext, lead: LeaderState, member: Member): boolean {
  const { parameters, realParameters = parameters } = ctx.state.setup
  // An unmeasured link counts as a residential connection that carries 4 bits per parameter instead of 32.
  const transferMs = lead.times.overheadsByWorker.has(member.id)
    ? linkMs(lead, member)
    : firstTransferMs(realParameters) / 8
  return msLeft(ctx, lead) >= transfersToCatchUp * transferMs
}

/** Whether a member has trained long enough to be promoted, and would catch up before the run ends. */
export function mayFetchSnapshot(ctx: StepContext, lead: LeaderState, member: Member): boolean {
  const { setup } = ctx.state
  if (!joinsQuickly(setup)) return true
  // A member on standby takes no steps, so the others' training time counts. Its download would slow them down too.
  const [steps, speed] = standsBy(member)
    ? [mostSteps(lead.proposed), fastestOf(lead.proposed)]
    : [member.steps, speedOf(member)]
  const dueMs = Math.min(maxPromotionDelayMs, transfersBeforePromotion * linkMs(lead, member))
  return steps > 0 && (1000 * steps) / (speed ?? 1) >= dueMs && catchesUpInTime(ctx, lead, member)
}

/**
 * The expected time of a worker's later transfers, as a share of this round's. After a quick join, the first round
 * transfers 8 + 4 bits per parameter, and later rounds 4 + 4.
 */
export const laterTransferFactor = ({ contributions, replica }: Member, setup: PeerSetup): number =>
  joinsQuickly(setup) && !replica && contributions === 0 ? 2 / 3 : 1

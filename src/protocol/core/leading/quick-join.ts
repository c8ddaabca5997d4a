// A snapshot takes 12 bytes a parameter, which is minutes on a home connection. So a joiner first trains as a plain worker, from
// a broadcast in 8 bits, and becomes a replica once its work has paid for the download.

import { downlinkOf } from '../../swarmfile/downlink.js'
import { firstTransferMs } from '../deadlines.js'
import type { LeaderState } from '../leader-state.js'
import { type Member, mostSteps, standsBy } from '../ledger/ledger.js'
import type { PeerSetup } from '../state.js'
import type { StepContext } from '../step-context.js'
import { fastestOf, overheadOf, pauseOf, speedOf } from './round-times.js'
import { msLeft } from './tuning.js'

/** The snapshot of a smaller model arrives within ten seconds at 10 Mbit/s. */
const leastParameters = 1e6

export const joinsQuickly = ({ run, parameters, realParameters = parameters }: PeerSetup): boolean =>
  run.inner.overlap === true && realParameters >= leastParameters && downlinkOf(run) !== 'fp32'

/** A snapshot takes as long as the transfers of about 12 rounds in 4 bits, and may cost a fifth of the time trained. */
const transfersToPay = 5 * 12
/** However slow its link, the run should not depend on one machine for longer. */
const longestMs = 10 * 60_000

/** Two snapshots may share the donor's link, and their replicas then have to catch up. */
const transfersToCatchUp = 3 * 12

/** Whether a new replica would be up to date before training ends. Otherwise the end of the run would wait for it. */
function catchesUpInTime(ctx: StepContext, lead: LeaderState, { id }: Member): boolean {
  const { parameters, realParameters = parameters } = ctx.state.setup
  // A link that was never measured counts as a home connection, with 4 bits per parameter instead of 32.
  const transferMs = lead.times.ownOverheads.has(id)
    ? overheadOf(lead, id) - pauseOf(lead)
    : firstTransferMs(realParameters) / 8
  return msLeft(ctx, lead) >= transfersToCatchUp * transferMs
}

export function mayFetchSnapshot(ctx: StepContext, lead: LeaderState, member: Member): boolean {
  const { setup } = ctx.state
  if (!joinsQuickly(setup)) return true
  // One that stands by has time, but its download would hold up the others on the donor's link.
  const [steps, speed] = standsBy(member)
    ? [mostSteps(lead.head), fastestOf(lead.head)]
    : [member.steps, speedOf(member)]
  const dueMs = Math.min(longestMs, transfersToPay * (overheadOf(lead, member.id) - pauseOf(lead)))
  return steps > 0 && (1000 * steps) / (speed ?? 1) >= dueMs && catchesUpInTime(ctx, lead, member)
}

/** What later transfers will take, as a share of this round's. The first moves 8 + 4 bits a parameter instead of 4 + 4. */
export const laterTransfersOf = ({ contributions, replica }: Member, setup: PeerSetup): number =>
  joinsQuickly(setup) && !replica && contributions === 0 ? 2 / 3 : 1

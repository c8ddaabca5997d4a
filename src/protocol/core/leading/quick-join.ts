// A snapshot takes 12 bytes a parameter, which is minutes on a home line. So a joiner first trains as a plain worker, from
// a broadcast in 8 bits, and becomes a replica once its work has paid for the download.
import { downlinkOf } from '../../swarmfile/downlink.js'
import type { LeaderState } from '../leader-state.js'
import { type Member, standsBy } from '../ledger/ledger.js'
import type { PeerSetup } from '../state.js'
import { overheadOf, pauseOf } from './recipe.js'
import { speedOf } from './round-times.js'

/** The snapshot of a smaller model arrives within ten seconds at 10 Mbit/s. */
const leastParameters = 1e6

export const joinsQuickly = ({ run, parameters, realParameters = parameters }: PeerSetup): boolean =>
  run.inner.overlap === true && realParameters >= leastParameters && downlinkOf(run) !== 'fp32'

/** A snapshot takes as long as the transfers of about 12 rounds in 4 bits, and may cost a fifth of the time trained. */
const transfersToPay = 5 * 12
/** However slow its line, the run should not depend on one machine for longer. */
const longestMs = 10 * 60_000

export function mayFetchSnapshot(lead: LeaderState, member: Member, setup: PeerSetup): boolean {
  if (!joinsQuickly(setup) || standsBy(member)) return true
  const trainedMs = (1000 * member.steps) / (speedOf(member) ?? 1)
  return (
    member.steps > 0 &&
    trainedMs >= Math.min(longestMs, transfersToPay * (overheadOf(lead, member.id) - pauseOf(lead)))
  )
}

// How many steps a loop may take before it reports. A report makes all its ranks wait for the GPU and for the peer.
import { maxSteps, type Planned, stepsIn } from '../../protocol/inner/round-plan.js'

/** An aborted round goes on for about this long. */
const GRANT_MS = 2_000

/** After `taken` steps of a round in `ms`. The first ones may be untypical, so a grant at most doubles them. */
export function stepsToGrant(round: Planned, taken: number, ms: number): number {
  if (taken === 0) return 1
  const forMs = round.plan?.forMs
  const inTime = forMs === undefined ? taken : (stepsIn(forMs, ms / taken) - taken) / 2
  return Math.max(1, Math.floor(Math.min(taken, maxSteps(round) - taken, inTime, (GRANT_MS * taken) / ms)))
}

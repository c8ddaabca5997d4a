// With the recipe, a slow leader delegates validation to a much faster replica. Otherwise few versions would be
// validated, and the end of the run would wait for the slow machine. Every replica derives the choice from its ledger.

import type { PeerId } from '../../../base/ids.js'
import { memoized } from '../../../base/memoized.js'
import { hasHeldOut } from '../../swarmfile/data-schema.js'
import { isLoop } from '../../swarmfile/external.js'
import { isPrivate } from '../../swarmfile/private.js'
import { fullBatchSpeed } from '../leading/scheduling/round-times.js'
import { type LedgerState, type Member, presentReplicas, trains } from '../ledger/ledger.js'
import type { PeerSetup, PeerState } from '../state.js'

/** A delegate has to be this many times as fast. Load alone rarely causes such a gap, so the choice is stable. */
const minSpeedup = 4
/** A validation is delegated only if it takes this long. A shorter one is not worth opening another engine. */
const longValidationSeconds = 5

const mayDelegate = ({ run }: PeerSetup): boolean =>
  run.recipe !== undefined &&
  run.validation.by === undefined &&
  hasHeldOut(run) &&
  !(isLoop(run) || isPrivate(run))

/** Full batches per second; 0 if unknown. */
const speedOf = (member: Member | undefined): number => (member && fullBatchSpeed(member)) ?? 0

const candidatesIn = (ledger: LedgerState): readonly Member[] =>
  presentReplicas(ledger).filter(({ role, paused }) => role !== 'holder' && !paused)

const topSpeedIn = memoized((ledger: LedgerState): number =>
  Math.max(0, ...candidatesIn(ledger).map(speedOf)),
)

/** Whether validation should move between machines with these speeds. A forward pass takes a third of a step. */
const isWorthDelegating = (setup: PeerSetup, from: number, to: number): boolean =>
  from > 0 &&
  to >= minSpeedup * from &&
  setup.run.validation.batches / 3 / from >= longValidationSeconds &&
  mayDelegate(setup)

/** Whether a member validates much more slowly than the fastest replica. */
export const isSlowAtValidating = ({ setup, replica }: PeerState, peer: PeerId): boolean =>
  replica !== null &&
  isWorthDelegating(setup, speedOf(replica.ledger.members.get(peer)), topSpeedIn(replica.ledger))

/** Whether a machine with this speed should become a replica at once, because all present ones validate too slowly. */
export const isNeededToValidate = (setup: PeerSetup, ledger: LedgerState, speed: number | null): boolean =>
  isWorthDelegating(setup, topSpeedIn(ledger), speed ?? 0)

/** The replica that validation is delegated to; null if the usual validator is fast enough. */
export function delegateOf(state: PeerState): PeerId | null {
  if (!mayDelegate(state.setup)) return null
  const ledger = state.replica?.ledger
  const leader = state.leader ?? ledger?.leader
  if (ledger === undefined || leader == null || state.validation.replacesDelegate) return null
  const usual =
    ledger.members.get(leader)?.role === 'holder' ? presentReplicas(ledger).find(trains)?.id : leader
  if (usual === undefined || !isSlowAtValidating(state, usual)) return null
  // The first replica with at least half the top speed is chosen, so that the choice does not alternate among similar
  // ones.
  return candidatesIn(ledger).find((member) => 2 * speedOf(member) >= topSpeedIn(ledger))?.id ?? null
}

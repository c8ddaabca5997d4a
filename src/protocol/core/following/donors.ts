// Chooses donors: the peers from which this peer tries to download data, in order of preference.

import { indexOf, type PeerId } from '../../../base/ids.js'
import { uniform } from '../../../base/random.js'
import type { EffectOf } from '../events.js'
import { bucketOf } from '../ledger/crowd.js'
import type { Assignment } from '../ledger/entries.js'
import { presentReplicas } from '../ledger/ledger.js'
import type { StepContext } from '../step-context.js'

/**
 * Possible sources of a payload named by the ledger: the leader, the other replicas, then the worker that
 * made it.
 */
export function donorsOf({ state }: Pick<StepContext, 'state'>, worker: PeerId | null): readonly PeerId[] {
  const { leader, replicas, replica, setup } = state
  const known =
    replica === null ? replicas.map(({ peer }) => peer) : presentReplicas(replica.ledger).map(({ id }) => id)
  const all = [leader, ...known, worker].filter((peer) => peer !== null && peer !== setup.self.id)
  return [...new Set(all)] as PeerId[]
}

/**
 * Chooses the worker to ask first for a round's base version. A team member asks its team head. In a crowd, a worker
 * asks a connected worker, which is fetching the same version and answers once it has it. That neighbour must have a
 * smaller id, so that workers never wait for each other in a cycle.
 */
export function neighboursFor(
  { state: { connected, replicas, setup } }: StepContext,
  { id, inCrowd, head, team }: Assignment,
): Pick<EffectOf<'fetch-theta'>, 'neighbours' | 'isFromHead'> {
  if (head !== undefined) return { neighbours: connected.includes(head) ? [head] : [], isFromHead: true }
  if (team !== undefined) return { neighbours: [] }
  if (!inCrowd) return {}
  const before = connected.filter((one) => one < setup.self.id && !replicas.some(({ peer }) => peer === one))
  const at = Math.floor(before.length * uniform(setup.run.seed, indexOf(id)))
  return { neighbours: before.slice(at, at + 1) }
}

/** The donors of the final model. All workers fetch it at once, so in a crowd they begin with different replicas. */
export function modelDonors(ctx: StepContext): readonly PeerId[] {
  const { worker, setup } = ctx.state
  const donors = donorsOf(ctx, null)
  const first = worker.inCrowd ? bucketOf(setup.self.id, donors.length) : 0
  return [...donors.slice(first), ...donors.slice(0, first)]
}

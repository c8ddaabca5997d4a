// Chooses which members hold the outer state: the first to join, as far as that suits the clusters, and
// replacements for those who left.

import type { PeerId } from '../../../base/ids.js'
import { doubtMs } from '../deadlines.js'
import type { AdmitEntry } from '../ledger/entries.js'
import { type Member, presentMembers } from '../ledger/ledger.js'
import type { StepContext } from '../step-context.js'
import { isGathered } from './assigning.js'
import { mayPropose, propose } from './proposals.js'
import { mayFetchSnapshot } from './quick-join.js'

/**
 * Whether a cluster may have one more replica. If most replicas were far from the leader, every contribution
 * would have to travel that far before it is committed. So some places are kept for the leader's cluster
 * while more peers may still join.
 */
export function hasReplicaSlotFor(ctx: StepContext, cluster: string, replicas: readonly Member[]): boolean {
  const { self, run } = ctx.state.setup
  if (replicas.length >= run.replicas) return false
  return cluster === self.cluster || isGathered(ctx) || held(replicas, cluster) < Math.floor(run.replicas / 2)
}

/**
 * Promotes one member at a time, from the cluster with the fewest replicas. The new replica holds the outer
 * state as soon as it has fetched it.
 */
export function promoteIfDue(ctx: StepContext): void {
  const { lead, replica, setup, leaving } = ctx.state
  if (lead === null || replica === null || leaving || !mayPropose(ctx)) return
  // A pending change of replicas has to be committed first: it may be the very one that was missing.
  if (lead.head.replicasAt > replica.ledger.index) return
  const members = presentMembers(lead.head)
  const replicas = members.filter((member) => member.replica)
  const isFar = ({ cluster }: Member) => Number(cluster !== setup.self.cluster)
  const [next] = members
    .filter((member) => mayHold(ctx, member) && hasReplicaSlotFor(ctx, member.cluster, replicas))
    .filter((member) => mayFetchSnapshot(lead, member, setup))
    .sort(
      (a, b) =>
        held(replicas, a.cluster) - held(replicas, b.cluster) ||
        isFar(a) - isFar(b) ||
        (a.id < b.id ? -1 : 1),
    )
  if (next === undefined) return
  proposeAdmission(ctx, next.id, { ...next, speed: next.rehearsed, home: next.home?.text }, true)
}

type Applicant = Omit<AdmitEntry, 'kind' | 'peer' | 'replica'>

export function proposeAdmission(ctx: StepContext, peer: PeerId, who: Applicant, replica: boolean): void {
  const { name, cluster, role, speed, addresses, through, home } = who
  const member = { peer, name, cluster, replica, role, speed, addresses, through }
  propose(ctx, { kind: 'admit', ...member, ...(home && { home }) })
}

/** Whether a member is connected and allowed to be more than a worker. */
function mayHold({ state, at }: StepContext, { id, role, replica }: Member): boolean {
  const { lead, connected } = state
  if (replica || role === 'worker' || !connected.includes(id)) return false
  return at - (lead?.heardAt.get(id) ?? Number.NEGATIVE_INFINITY) < doubtMs
}

const held = (replicas: readonly Member[], cluster: string): number =>
  replicas.filter((replica) => replica.cluster === cluster).length

// Chooses which members hold the outer state: the first to join, as far as that suits the clusters, and
// replacements for those who left. With `run.outer.aggregate`, replicas also move between clusters.

import type { PeerId } from '../../../base/ids.js'
import { doubtMs } from '../deadlines.js'
import { isVoter } from '../ledger/configuration.js'
import type { AdmitEntry } from '../ledger/entries.js'
import { type Member, presentMembers, presentReplicas } from '../ledger/ledger.js'
import type { StepContext } from '../step-context.js'
import { delegateOf, isNeededToValidate } from '../validation/delegating.js'
import { isGathered } from './assigning.js'
import { candidate } from './configuring.js'
import { bestPlaced, type Placeable } from './placement.js'
import { mayPropose, propose } from './proposals.js'
import { mayFetchSnapshot } from './quick-join.js'
import { wholeSpeedOf } from './round-times.js'

/**
 * Whether a cluster may have one more replica. If most replicas were far from the leader, every contribution
 * would have to travel that far before it is committed. So some places are kept for the leader's cluster
 * while more peers may still join.
 */
function mayGrow(ctx: StepContext, cluster: string, replicas: readonly Member[]): boolean {
  const { self, run } = ctx.state.setup
  return cluster === self.cluster || isGathered(ctx) || held(replicas, cluster) < Math.floor(run.replicas / 2)
}

/**
 * Whether a member may become a replica. If it is better placed than one of the others, there is one too many until it
 * has taken over.
 */
export function hasReplicaSlotFor(ctx: StepContext, member: Placeable, replicas: readonly Member[]): boolean {
  const { lead, setup } = ctx.state
  if (lead === null || !mayGrow(ctx, member.cluster, replicas)) return false
  if (replicas.length < setup.run.replicas) return true
  return (
    setup.run.outer.aggregate === true &&
    bestPlaced(lead, setup.self, [...replicas, member], setup.run.replicas).includes(member)
  )
}

/**
 * Promotes one member at a time, from the cluster that needs a replica most. The new replica holds the outer
 * state as soon as it has fetched it.
 */
export function promoteIfDue(ctx: StepContext): void {
  const { lead, replica, setup, leaving } = ctx.state
  if (lead === null || replica === null || leaving || !mayPropose(ctx)) return
  // A pending change of replicas has to be committed first: it may be the very one that was missing.
  if (lead.head.replicasAt > replica.ledger.index) return
  const members = presentMembers(lead.head)
  const validator = members.find(
    (one) => !one.paused && isNeededToValidate(setup, lead.head, wholeSpeedOf(one)) && mayHold(ctx, one),
  )
  if (validator !== undefined) return toggleReplica(ctx, validator)
  const replicas = members.filter((member) => member.replica)
  const isFar = ({ cluster }: Member) => Number(cluster !== setup.self.cluster)
  const { aggregate } = setup.run.outer
  if (!aggregate && replicas.length >= setup.run.replicas) return
  const able = members
    .filter((member) => mayHold(ctx, member) && mayGrow(ctx, member.cluster, replicas))
    .filter((member) => mayFetchSnapshot(ctx, lead, member))
    .sort(
      (a, b) =>
        held(replicas, a.cluster) - held(replicas, b.cluster) ||
        isFar(a) - isFar(b) ||
        (a.id < b.id ? -1 : 1),
    )
  const wanted = aggregate ? bestPlaced(lead, setup.self, [...replicas, ...able], setup.run.replicas) : able
  const next = wanted.find((member) => !member.replica) ?? (aggregate ? replacedBy(ctx, wanted) : undefined)
  if (next !== undefined) toggleReplica(ctx, next)
}

/** Promotes a plain worker, or demotes a replica. */
function toggleReplica(ctx: StepContext, member: Member): void {
  proposeAdmission(
    ctx,
    member.id,
    { ...member, speed: member.rehearsed, home: member.home?.text },
    !member.replica,
  )
}

/**
 * A replica to demote, once the wanted ones have caught up and it has no vote. Holders and the validator need the outer
 * state, and the founder's folder is where users look for the run.
 */
function replacedBy(ctx: StepContext, wanted: readonly Member[]): Member | undefined {
  const { lead, setup } = ctx.state
  if (lead === null || !wanted.every((one) => one.id === setup.self.id || candidate(ctx, one).proved))
    return undefined
  const staysReplica = ({ id, name, role }: Member) =>
    isVoter(lead.head.configuration, id) ||
    role === 'holder' ||
    name === setup.run.validation.by ||
    id === delegateOf(ctx.state) ||
    id === setup.founder
  return presentReplicas(lead.head).find((one) => !wanted.includes(one) && !staysReplica(one))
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

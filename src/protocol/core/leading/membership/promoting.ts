// Chooses which members are replicas. The first peers to join are chosen, subject to a limit per cluster, and workers
// are promoted to replace replicas that have left. With `run.outer.aggregate`, replicas also move between clusters.

import type { PeerId } from '../../../../base/ids.js'
import { unresponsiveMs } from '../../deadlines.js'
import { isVoter } from '../../ledger/configuration.js'
import type { AdmitEntry } from '../../ledger/entries.js'
import { type Member, presentMembers, presentReplicas } from '../../ledger/ledger.js'
import type { StepContext } from '../../step-context.js'
import { delegateOf, isNeededToValidate } from '../../validation/delegating.js'
import { assessCandidate } from '../raft/configuring.js'
import { mayPropose, propose } from '../raft/proposals.js'
import { isGathered } from '../scheduling/gathering.js'
import { fitsLinks } from '../scheduling/links.js'
import { fullBatchSpeed } from '../scheduling/round-times.js'
import { bestPlaced, type Placeable } from './placement.js'
import { mayFetchSnapshot } from './quick-join.js'

/**
 * Whether a cluster may have one more replica. If most replicas were outside the leader's cluster, every commit would
 * wait for a slow link. So some slots are reserved for the leader's cluster until the initial peers have joined.
 */
function mayAddReplica(ctx: StepContext, cluster: string, replicas: readonly Member[]): boolean {
  const { self, run } = ctx.state.setup
  return (
    cluster === self.cluster ||
    isGathered(ctx) ||
    countInCluster(replicas, cluster) < Math.floor(run.replicas / 2)
  )
}

/**
 * Whether a cluster gets a replica beyond `run.replicas`, so that it can apply sparse updates. A snapshot of version 0 costs
 * nothing if that comes from the seed. Later ones have to be worth their download.
 */
function needsOwnReplica(
  { state: { lead, setup } }: StepContext,
  cluster: string,
  replicas: readonly Member[],
): boolean {
  if (lead === null || countInCluster(replicas, cluster) > 0) return false
  const { version, tuned } = lead.proposed
  const isFree = version === 0 && setup.run.warmStart === undefined
  return (
    (isFree || tuned?.tuning.needReplicas?.includes(cluster) === true) && fitsLinks(lead.proposed, setup.run)
  )
}

/**
 * Whether a member may become a replica, because a slot is free or it is better placed than a current replica. In the
 * second case, the run has one replica too many until the old one is demoted.
 */
export function hasReplicaSlotFor(ctx: StepContext, member: Placeable, replicas: readonly Member[]): boolean {
  const { lead, setup } = ctx.state
  if (lead === null) return false
  if (needsOwnReplica(ctx, member.cluster, replicas)) return true
  if (!mayAddReplica(ctx, member.cluster, replicas)) return false
  if (replicas.length < setup.run.replicas) return true
  return (
    setup.run.outer.aggregate === true &&
    bestPlaced(lead, setup.self, [...replicas, member], setup.run.replicas).includes(member)
  )
}

/**
 * Promotes or demotes at most one member. A machine that is needed for validation is promoted first, and otherwise a
 * member of the cluster that needs a replica most.
 */
export function promoteIfDue(ctx: StepContext): void {
  const { lead, replica, setup, leaving } = ctx.state
  if (lead === null || replica === null || leaving || !mayPropose(ctx)) return
  // The previous change of replicas has to be committed first, as it may already fill the vacancy.
  if (lead.proposed.replicasAt > replica.ledger.index) return
  const members = presentMembers(lead.proposed)
  const validator = members.find(
    (one) =>
      !one.paused && isNeededToValidate(setup, lead.proposed, fullBatchSpeed(one)) && isPromotable(ctx, one),
  )
  if (validator !== undefined) return toggleReplica(ctx, validator)
  const replicas = members.filter((member) => member.replica)
  const isRemote = ({ cluster }: Member) => Number(cluster !== setup.self.cluster)
  const { aggregate } = setup.run.outer
  if (!aggregate && replicas.length >= setup.run.replicas) return
  const eligible = members
    .filter((member) => isPromotable(ctx, member) && mayAddReplica(ctx, member.cluster, replicas))
    .filter((member) => mayFetchSnapshot(ctx, lead, member))
    .sort(
      (a, b) =>
        countInCluster(replicas, a.cluster) - countInCluster(replicas, b.cluster) ||
        isRemote(a) - isRemote(b) ||
        (a.id < b.id ? -1 : 1),
    )
  const wanted = aggregate
    ? bestPlaced(lead, setup.self, [...replicas, ...eligible], setup.run.replicas)
    : eligible
  const next =
    wanted.find((member) => !member.replica) ??
    eligible.find(({ cluster }) => needsOwnReplica(ctx, cluster, replicas)) ??
    (aggregate ? replicaToDemote(ctx, wanted) : undefined)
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
 * Finds a surplus replica without a vote, once all wanted replicas have caught up. Holders and the validator are never
 * demoted, as they need the outer state. Nor is the founder, because users look for the run in its folder, nor a
 * cluster's only replica if sparse updates may need it.
 */
function replicaToDemote(ctx: StepContext, wanted: readonly Member[]): Member | undefined {
  const { lead, setup } = ctx.state
  if (lead === null || !wanted.every((one) => one.id === setup.self.id || assessCandidate(ctx, one).proved))
    return undefined
  const replicas = presentReplicas(lead.proposed)
  const { standby = [], needReplicas = [] } = lead.proposed.tuned?.tuning ?? {}
  const staysReplica = ({ id, name, role, cluster }: Member) =>
    (countInCluster(replicas, cluster) === 1 &&
      (!standby.includes(cluster) || needReplicas.includes(cluster)) &&
      fitsLinks(lead.proposed, setup.run)) ||
    isVoter(lead.proposed.configuration, id) ||
    role === 'holder' ||
    name === setup.run.validation.by ||
    id === delegateOf(ctx.state) ||
    id === setup.founder
  return replicas.find((one) => !wanted.includes(one) && !staysReplica(one))
}

type Applicant = Omit<AdmitEntry, 'kind' | 'peer' | 'replica'>

export function proposeAdmission(ctx: StepContext, peer: PeerId, who: Applicant, replica: boolean): void {
  const { name, cluster, role, speed, addresses, through, home, owner } = who
  const member = { peer, name, cluster, replica, role, speed, addresses, through }
  propose(ctx, { kind: 'admit', ...member, ...(home && { home }), ...(owner && { owner }) })
}

/** Whether a member is a responsive plain worker whose role allows it to become a replica. */
function isPromotable({ state, at }: StepContext, { id, role, replica }: Member): boolean {
  const { lead, connected } = state
  if (replica || role === 'worker' || !connected.includes(id)) return false
  return at - (lead?.heardAt.get(id) ?? Number.NEGATIVE_INFINITY) < unresponsiveMs
}

const countInCluster = (replicas: readonly Member[], cluster: string): number =>
  replicas.filter((replica) => replica.cluster === cluster).length

// Tracks which replicas are connected to each other. Voters that cannot talk to each other could not elect
// anyone once the voter between them is gone.
import type { PeerId } from '../../../base/ids.js'
import type { LeaderState } from '../leader-state.js'
import { change, changeLead, type StepContext, toLeader } from '../step-context.js'

/** Most peers that a replica lists in one message. */
const maxReported = 64

/** Sent with a heartbeat if the leader does not know it yet. */
export function reportConnections(ctx: StepContext): void {
  const { replica, connected, leader, term, toldReach } = ctx.state
  if (replica === null) return
  const { members } = replica.ledger
  const peers = connected.filter((peer) => members.get(peer)?.replica === true).sort()
  const news = [leader, term, ...peers].join()
  if (news === toldReach) return
  change(ctx, { toldReach: news })
  toLeader(ctx, { type: 'reaches', peers: peers.slice(0, maxReported) })
}

export function onReplicaConnections(ctx: StepContext, from: PeerId, peers: readonly PeerId[]): void {
  const { lead } = ctx.state
  if (lead?.head.members.get(from)?.replica === true)
    changeLead(ctx, { reaches: { ...lead.reaches, [from]: peers } })
}

/** Whether both replicas report that they are not connected. Replicas of earlier versions report nothing. */
const areDisconnected = ({ reaches }: LeaderState, one: PeerId, other: PeerId): boolean =>
  reaches[one]?.includes(other) === false && reaches[other]?.includes(one) === false

/**
 * The replicas that are connected to all present voters and to each other, chosen in the given order.
 *
 * @param voters the voters present
 */
export function connectedReplicas(
  lead: LeaderState,
  voters: readonly PeerId[],
  replicas: readonly PeerId[],
): ReadonlySet<PeerId> {
  const met = new Set(voters)
  for (const replica of replicas)
    if (![...met].some((other) => other !== replica && areDisconnected(lead, replica, other)))
      met.add(replica)
  return met
}

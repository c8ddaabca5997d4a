// Tracks which replicas are connected to each other. Voters that cannot talk to each other could not elect
// anyone once the voter between them is gone.
import type { PeerId } from '../../../base/ids.js'
import type { LeaderState } from '../leader-state.js'
import { change, changeLead, type StepContext, toLeader } from '../step-context.js'

/** The maximum number of peers that a replica lists in one message. */
const maxReported = 64

/** Tells the leader which replicas this replica is connected to, if the list or the leader has changed. */
export function reportConnections(ctx: StepContext): void {
  const { replica, connected, leader, term, toldReach } = ctx.state
  if (replica === null) return
  const { members } = replica.ledger
  const peers = connected.filter((peer) => members.get(peer)?.replica === true).sort()
  const reportKey = [leader, term, ...peers].join()
  if (reportKey === toldReach) return
  change(ctx, { toldReach: reportKey })
  toLeader(ctx, { type: 'reaches', peers: peers.slice(0, maxReported) })
}

export function onReplicaConnections(ctx: StepContext, from: PeerId, peers: readonly PeerId[]): void {
  const { lead } = ctx.state
  if (lead?.head.members.get(from)?.replica === true)
    changeLead(ctx, { reaches: { ...lead.reaches, [from]: peers } })
}

/** Whether both replicas report that they are not connected. A replica that reports nothing counts as connected. */
const areDisconnected = ({ reaches }: LeaderState, one: PeerId, other: PeerId): boolean =>
  reaches[one]?.includes(other) === false && reaches[other]?.includes(one) === false

/**
 * Returns the voters, together with the replicas that are connected to all of them and to each other. Replicas are
 * added greedily, in the given order.
 *
 * @param voters the voters that are present
 */
export function connectedReplicas(
  lead: LeaderState,
  voters: readonly PeerId[],
  replicas: readonly PeerId[],
): ReadonlySet<PeerId> {
  const chosen = new Set(voters)
  for (const replica of replicas)
    if (![...chosen].some((other) => other !== replica && areDisconnected(lead, replica, other)))
      chosen.add(replica)
  return chosen
}

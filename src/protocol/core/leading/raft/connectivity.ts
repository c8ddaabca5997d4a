// Tracks which replicas are connected to each other. Voters that cannot talk to each other could not elect
// anyone once the voter between them is gone.
import type { PeerId } from '../../../../base/ids.js'
import type { LeaderState } from '../../leader-state.js'
import { change, changeLead, type StepContext, sendToLeader } from '../../step-context.js'

/** The maximum number of peers that a replica lists in one message. */
const maxReported = 64

/** Tells the leader which replicas this replica is connected to, if the list or the leader has changed. */
export function reportConnections(ctx: StepContext): void {
  const { replica, connected, leader, term, reportedConnections } = ctx.state
  if (replica === null) return
  const { members } = replica.ledger
  const peers = connected.filter((peer) => members.get(peer)?.replica === true).sort()
  const reportKey = [leader, term, ...peers].join()
  if (reportKey === reportedConnections) return
  change(ctx, { reportedConnections: reportKey })
  sendToLeader(ctx, { type: 'reaches', peers: peers.slice(0, maxReported) })
}

export function onReplicaConnections(ctx: StepContext, from: PeerId, peers: readonly PeerId[]): void {
  const { lead } = ctx.state
  if (lead?.proposed.members.get(from)?.replica === true)
    changeLead(ctx, { replicaConnections: { ...lead.replicaConnections, [from]: peers } })
}

/** Whether both replicas report that they are not connected. A replica that reports nothing counts as connected. */
const areDisconnected = ({ replicaConnections }: LeaderState, one: PeerId, other: PeerId): boolean =>
  replicaConnections[one]?.includes(other) === false && replicaConnections[other]?.includes(one) === false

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

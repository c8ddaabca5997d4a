// With `run.outer.aggregate`, the contributions of other clusters enter a cluster through one replica, its receiver.

import type { PeerId } from '../../../base/ids.js'
import { ungrouped } from './crowd.js'
import { type LedgerState, type Member, presentReplicas } from './ledger.js'

/** The receiver of a replica's cluster: the leader if it is in that cluster, or else the replica that joined first. */
export function receiverOf(
  ledger: LedgerState,
  { id: peer, cluster }: Pick<Member, 'id' | 'cluster'>,
): PeerId | undefined {
  if (cluster === ungrouped) return peer
  const replicas = presentReplicas(ledger).filter((replica) => replica.cluster === cluster)
  return (replicas.find(({ id }) => id === ledger.leader) ?? replicas.at(0))?.id
}

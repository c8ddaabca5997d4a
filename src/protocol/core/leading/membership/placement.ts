// Chooses the clusters of replicas and voters in a run with `run.outer.aggregate`.
//
// With three or more clusters they are spread evenly, so that the run survives the loss of any one cluster. No
// placement achieves that with two clusters. The leader's cluster then gets a majority, so that commits do not wait for
// the slow link, and the other cluster gets a replica, so that it can compute new versions locally.

import type { LeaderState } from '../../leader-state.js'
import { isVoter, largestVoterSet } from '../../ledger/configuration.js'
import { type Member, presentMembers } from '../../ledger/ledger.js'
import type { PeerSetup } from '../../state.js'

export type Placeable = Pick<Member, 'id' | 'cluster' | 'replica'>

/**
 * The best `count` of these members, starting with the leader. Ties go to voters and then to replicas, so nothing
 * moves unless the placement improves.
 */
export function bestPlaced<One extends Placeable>(
  { proposed }: LeaderState,
  leader: PeerSetup['self'],
  members: readonly One[],
  count: number,
): readonly One[] {
  const eligible = [...presentMembers(proposed).filter(({ role }) => role !== 'worker'), ...members]
  const isEven = new Set(eligible.map(({ cluster }) => cluster)).size > 2
  const chosen = members.filter(({ id }) => id === leader.id)
  const rankOf = ({ cluster }: One): number => {
    const chosenInCluster = chosen.filter((one) => one.cluster === cluster).length
    // Clusters that train have to get every update anyway.
    if (isEven) return chosenInCluster + (proposed.tuned?.tuning.standby?.includes(cluster) ? 0.5 : 0)
    if (cluster === leader.cluster) return chosenInCluster < largestVoterSet(count) / 2 ? 0 : 2
    return chosenInCluster === 0 ? 1 : 2
  }
  // Snapshots come from the leader, so a new replica is cheapest in its cluster.
  const costOf = ({ id, replica, cluster }: One): number =>
    [isVoter(proposed.configuration, id), replica, cluster === leader.cluster, true].indexOf(true)
  while (chosen.length < Math.min(count, members.length)) {
    const rest = members.filter((one) => !chosen.includes(one))
    chosen.push(rest.sort((a, b) => rankOf(a) - rankOf(b) || costOf(a) - costOf(b))[0])
  }
  return chosen
}

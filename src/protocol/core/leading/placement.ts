// Where replicas and voters belong in a run with `run.outer.aggregate`. They are spread evenly over three or more
// clusters, so that the run survives the loss of any. No placement achieves that with two. There, the leader's cluster
// has a majority, so that commits do not wait for the slow link, and the other has one to compute new versions locally.

import type { LeaderState } from '../leader-state.js'
import { isVoter, largestVoterSet } from '../ledger/configuration.js'
import { type Member, presentMembers } from '../ledger/ledger.js'
import type { PeerSetup } from '../state.js'

export type Placeable = Pick<Member, 'id' | 'cluster' | 'replica'>

/**
 * The best `count` of these members, starting with the leader. Ties go to voters and then to replicas, so nothing
 * moves unless the placement improves.
 */
export function bestPlaced<One extends Placeable>(
  { head }: LeaderState,
  leader: PeerSetup['self'],
  members: readonly One[],
  count: number,
): readonly One[] {
  const able = [...presentMembers(head).filter(({ role }) => role !== 'worker'), ...members]
  const isEven = new Set(able.map(({ cluster }) => cluster)).size > 2
  const chosen = members.filter(({ id }) => id === leader.id)
  const rankOf = ({ cluster }: One): number => {
    const held = chosen.filter((one) => one.cluster === cluster).length
    if (isEven) return held
    if (cluster === leader.cluster) return held < largestVoterSet(count) / 2 ? 0 : 2
    return held === 0 ? 1 : 2
  }
  // Snapshots come from the leader, so a new replica is cheapest in its cluster.
  const costOf = ({ id, replica, cluster }: One): number =>
    [isVoter(head.configuration, id), replica, cluster === leader.cluster, true].indexOf(true)
  while (chosen.length < Math.min(count, members.length)) {
    const rest = members.filter((one) => !chosen.includes(one))
    chosen.push(rest.sort((a, b) => rankOf(a) - rankOf(b) || costOf(a) - costOf(b))[0])
  }
  return chosen
}

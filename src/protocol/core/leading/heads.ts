// Finds a head for each cluster: a member that others can reach even if the cluster is behind routers.

import type { MemberReach, PeerStatus } from '../../ports/status.js'
import { ungrouped } from '../ledger/crowd.js'

export interface ClusterHead {
  readonly cluster: string
  /** Name of a member that other clusters can reach; null if there is none. */
  readonly head: string | null
  /** How it can be reached; `lan` if another cluster is on the same network. */
  readonly by: MemberReach
}

type KnownStatus = Pick<PeerStatus, 'name' | 'cluster' | 'members' | 'paths'>

/**
 * The heads of all clusters with members present, as seen by the reporting peer; empty if it knows no
 * members. Private addresses only work from the same network, so they count if this peer has a local
 * connection between the two clusters.
 */
export function clusterHeads(told: KnownStatus): readonly ClusterHead[] {
  const clusters = [...new Set(told.members.flatMap(({ cluster, present }) => (present ? [cluster] : [])))]
  return clusters.filter((cluster) => cluster !== ungrouped).map((cluster) => headOf(cluster, told))
}

/** Clusters that no other cluster can dial. With a single cluster there is no need to. */
export function headless(heads: readonly ClusterHead[]): readonly string[] {
  return heads.length < 2 ? [] : heads.flatMap(({ cluster, head }) => (head === null ? [cluster] : []))
}

function headOf(cluster: string, { name, cluster: own, members, paths }: KnownStatus): ClusterHead {
  const there = members.filter((member) => member.present && member.cluster === cluster)
  for (const by of ['public', 'relayed'] as const) {
    const head = there.find(({ reach }) => reach === by)
    if (head !== undefined) return { cluster, head: head.name, by }
  }
  const isNear = (id: string) => paths.some((path) => path.id === id && path.kind === 'lan')
  if (cluster === own) {
    const others = members.filter((member) => member.present && member.cluster !== own)
    return others.some(({ id }) => isNear(id)) ? { cluster, head: name, by: 'lan' } : none(cluster)
  }
  const near = there.find(({ id }) => isNear(id))
  return near === undefined ? none(cluster) : { cluster, head: near.name, by: 'lan' }
}

const none = (cluster: string): ClusterHead => ({ cluster, head: null, by: 'none' })

// Finds a gateway for each cluster: a member that others can reach even if the cluster is behind routers.

import type { MemberReach, PeerStatus } from '../../../ports/status.js'
import { ungrouped } from '../../ledger/crowd.js'

export interface Gateway {
  readonly cluster: string
  /** Name of a member that other clusters can reach; null if there is none. */
  readonly gateway: string | null
  /** How the gateway can be reached; `lan` if another cluster is on the same network. */
  readonly by: MemberReach
}

type KnownStatus = Pick<PeerStatus, 'name' | 'cluster' | 'members' | 'paths'>

/**
 * The gateways of all clusters with members present, as seen by the reporting peer; empty if it knows no
 * members. Private addresses only work from the same network, so they count if this peer has a local
 * connection between the two clusters.
 */
export function gatewaysOf(status: KnownStatus): readonly Gateway[] {
  const clusters = [...new Set(status.members.flatMap(({ cluster, present }) => (present ? [cluster] : [])))]
  return clusters.filter((cluster) => cluster !== ungrouped).map((cluster) => gatewayOf(cluster, status))
}

/** The clusters that no other cluster can dial. A single cluster needs no gateway, so the list is then empty. */
export function unreachableClusters(gateways: readonly Gateway[]): readonly string[] {
  return gateways.length < 2
    ? []
    : gateways.flatMap(({ cluster, gateway }) => (gateway === null ? [cluster] : []))
}

function gatewayOf(cluster: string, { name, cluster: own, members, paths }: KnownStatus): Gateway {
  const inCluster = members.filter((member) => member.present && member.cluster === cluster)
  for (const by of ['public', 'relayed'] as const) {
    const gateway = inCluster.find(({ reach }) => reach === by)
    if (gateway !== undefined) return { cluster, gateway: gateway.name, by }
  }
  const isOnLan = (id: string) => paths.some((path) => path.id === id && path.kind === 'lan')
  if (cluster === own) {
    const others = members.filter((member) => member.present && member.cluster !== own)
    return others.some(({ id }) => isOnLan(id)) ? { cluster, gateway: name, by: 'lan' } : noGateway(cluster)
  }
  const near = inCluster.find(({ id }) => isOnLan(id))
  return near === undefined ? noGateway(cluster) : { cluster, gateway: near.name, by: 'lan' }
}

const noGateway = (cluster: string): Gateway => ({ cluster, gateway: null, by: 'none' })

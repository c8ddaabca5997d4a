// The leader's table of clusters: their machines, voters and heads, and what they have sent to each other.

import type { PeerId } from '../../base/ids.js'
import { sum } from '../../base/statistics.js'
import { type Member, memberList } from '../../protocol/core/ledger/ledger.js'
import type { ClusterRow } from '../../protocol/core/reports.js'
import type { PeerState } from '../../protocol/core/state.js'
import { type BriefRequest, MAX_CLUSTER_NAMES, MAX_CLUSTER_ROWS } from '../../protocol/wire/status.js'

export class ClusterTable {
  /** A machine counts from zero when it restarts, so `earlier` keeps what it had sent until then. */
  readonly #sent = new Map<PeerId, { readonly earlier: number; readonly latest: number }>()
  /** Who headed a team in its latest round. The ledger knows that only while the round is open. */
  readonly #heads = new Set<PeerId>()

  /** Notes what a member has sent to other clusters. */
  count(
    { lead }: PeerState,
    id: PeerId,
    { interClusterBytes: bytes, interClusterBefore = 0 }: BriefRequest,
  ): void {
    if (lead?.proposed.members.get(id) === undefined) return
    const { earlier, latest } = this.#sent.get(id) ?? { earlier: 0, latest: 0 }
    this.#sent.set(id, {
      earlier: Math.max(interClusterBefore, bytes < latest ? earlier + latest : earlier),
      latest: bytes,
    })
  }

  /** The table of clusters; null unless this peer leads. */
  rows({ lead, replica }: PeerState): readonly ClusterRow[] | null {
    if (lead === null || replica === null) return null
    for (const { worker, team } of lead.proposed.open.values()) this.#heads[team ? 'add' : 'delete'](worker)
    const sentBy = ({ id }: Member) => {
      const { earlier, latest } = this.#sent.get(id) ?? { earlier: 0, latest: 0 }
      return Math.max(earlier + latest, lead.ending.finalStats.get(id)?.interClusterBytes ?? 0)
    }
    const groups = groupsOf(memberList(lead.proposed.members))
    const most = Math.floor(MAX_CLUSTER_NAMES / groups.length)
    return groups.map(([cluster, members]) => {
      const present = members.filter((member) => member.present)
      const names = (has: (id: PeerId) => boolean) =>
        present.flatMap(({ id, name }) => (has(id) ? name : [])).sort()
      return {
        cluster,
        size: present.length,
        machines: names(() => true).slice(0, most),
        voters: names((id) => replica.configuration.voters.includes(id)),
        heads: names((id) => this.#heads.has(id)).slice(0, most),
        interClusterBytes: sum(members.map(sentBy)),
      }
    })
  }
}

type Group = readonly [cluster: string, members: readonly Member[]]

/** Groups the members by cluster. If there are too many clusters, the smallest share the last row. */
function groupsOf(members: readonly Member[]): readonly Group[] {
  const clusters = [...new Set(members.map(({ cluster }) => cluster))].sort()
  const groups = clusters.map((name): Group => [name, members.filter(({ cluster }) => cluster === name)])
  if (groups.length <= MAX_CLUSTER_ROWS) return groups
  const size = ([, all]: Group) => all.filter(({ present }) => present).length
  const rest = groups.sort((a, b) => size(b) - size(a)).splice(MAX_CLUSTER_ROWS - 1)
  return [...groups, [`${rest.length} others`, rest.flatMap(([, all]) => all)]]
}

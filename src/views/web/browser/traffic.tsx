// Table of the bytes that peers sent, by purpose.
import { sum } from '../../../base/statistics.js'
import { bytes } from '../../format/numbers.js'
import type { PeerView } from '../../state/peer-view.js'
import type { SwarmState } from '../../state/swarm-state.js'
import { byCluster } from '../order.js'
import { type Column, Table } from './table.js'

const purposeHints: Readonly<Record<string, string>> = {
  control: 'messages, heartbeats and the ledger',
  gossip: 'pseudo-gradients, passed on by the peers of a cluster',
  bulk: 'parameters, snapshots and datasets, requested by a peer',
}

type Row = readonly [name: string, peers: readonly PeerView[]]

export function Traffic({ state }: { readonly state: SwarmState }) {
  const all = byCluster(state.peers)
  const peers = all.filter(({ bytesSent }) => Object.keys(bytesSent).length > 0)
  const purposes = [
    ...new Set(peers.flatMap((peer) => Object.keys({ ...peer.bytesSent, ...peer.bytesReceived }))),
  ]
  if (purposes.length === 0) return <p class="none">No peer has reported its traffic yet.</p>
  const columns: readonly Column<Row>[] = [
    { title: 'sent by', cell: ([name]) => name },
    ...purposes.map((purpose) => ({
      title: purpose,
      hint: purposeHints[purpose],
      cell: ([, of]: Row) => bytes(sum(of.map(({ bytesSent }) => bytesSent[purpose] ?? 0))),
    })),
  ]
  const total: Row = [peers.length < all.length || state.isLedElsewhere ? 'this machine' : 'all peers', peers]
  const rows = [total, ...peers.map((peer): Row => [peer.name, [peer]])]
  return <Table label="bytes sent" columns={columns} rows={rows} />
}

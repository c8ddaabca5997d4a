// Table of the bytes that peers sent, by purpose.
import { bytes } from '../../format/numbers.js'
import type { PeerView } from '../../state/peer-view.js'
import type { SwarmState } from '../../state/swarm-state.js'
import { byCluster } from '../order.js'
import { Scroll } from './scroll.js'

const purposeHints: Readonly<Record<string, string>> = {
  control: 'messages, heartbeats and the ledger',
  gossip: 'pseudo-gradients, passed on by the peers of a cluster',
  bulk: 'parameters, snapshots and datasets, requested by a peer',
}

export function Traffic({ state }: { readonly state: SwarmState }) {
  const all = byCluster(state.peers)
  const peers = all.filter(({ bytesSent }) => Object.keys(bytesSent).length > 0)
  const purposes = [
    ...new Set(peers.flatMap((peer) => Object.keys({ ...peer.bytesSent, ...peer.bytesReceived }))),
  ]
  if (purposes.length === 0) return <p class="none">No peer has reported its traffic yet.</p>
  const row = (name: string, of: readonly PeerView[]) => (
    <tr key={name}>
      <th scope="row">{name}</th>
      {purposes.map((purpose) => (
        <td key={purpose}>{bytes(of.reduce((sum, { bytesSent }) => sum + (bytesSent[purpose] ?? 0), 0))}</td>
      ))}
    </tr>
  )
  return (
    <Scroll label="bytes sent">
      <table>
        <thead>
          <tr>
            <th scope="col">sent by</th>
            {purposes.map((purpose) => (
              <th key={purpose} scope="col" title={purposeHints[purpose]}>
                {purpose}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {row(peers.length < all.length || state.isLedElsewhere ? 'this machine' : 'all peers', peers)}
          {peers.map((peer) => row(peer.name, [peer]))}
        </tbody>
      </table>
    </Scroll>
  )
}

// Makes libp2p's relay code use the best connection to a peer, where it would take any. A reservation made over a
// hole-punched connection fails halfway, and is never made again.
import type { Connection } from '@libp2p/interface'
import type { ConnectionManager } from '@libp2p/interface-internal'
import { peerIdFromString } from '@libp2p/peer-id'
import { isMultiaddr } from '@multiformats/multiaddr'
import { bestOf, isDirect } from '../paths.js'
import { peerOf } from '../reconnect-queue.js'

type Target = Parameters<ConnectionManager['openConnection']>[0]

/** The components for a relay or its transport. */
export function withBestConnections<Components extends { readonly connectionManager: ConnectionManager }>(
  components: Components,
): Components {
  const manager = components.connectionManager
  const getConnections: ConnectionManager['getConnections'] = (peer) => {
    const all = manager.getConnections(peer)
    const best = bestOf(all.filter(({ status }) => status === 'open'))
    return best === undefined ? all : [best, ...all.filter((one) => one !== best)]
  }
  const openConnection: ConnectionManager['openConnection'] = async (target, options) => {
    const best = existing(target)
    if (best === undefined) return manager.openConnection(target, options)
    return isDirect(best.remoteAddr) ? best : manager.openConnection(target, { ...options, force: true })
  }
  function existing(target: Target): Connection | undefined {
    if (Array.isArray(target)) return undefined
    const id = isMultiaddr(target) ? peerOf(target.toString()) : target.toString()
    return id === null
      ? undefined
      : getConnections(peerIdFromString(id)).find(({ status }) => status === 'open')
  }
  const connectionManager = Object.assign(Object.create(manager), { getConnections, openConnection })
  // libp2p's components are a proxy, which cannot be copied.
  return Object.create(components, { connectionManager: { value: connectionManager } })
}

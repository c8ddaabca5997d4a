// Keeps the UDP ports for incoming WebRTC connections open until the process exits, and lends them to peers.
//
// A listener of node-datachannel 0.33.4 cannot be stopped safely. Because of an uninitialized flag, its socket usually
// stays open with a pointer to the freed listener, and a later request from a browser can crash the process. But an
// open listener keeps its event loop running, so each one lives in a thread that does not keep the process alive.
// Node frees the listener when it ends that thread, so an exiting process first closes the socket itself.
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { isIPv6 } from 'node:net'
import type { Listener, PeerId, Transport, Upgrader } from '@libp2p/interface'
import type { IceUdpMuxRequest as StunRequest } from 'node-datachannel'
import { ServiceThread } from '../../base/node/thread-calls.js'
import { closeSockets, type OpenSocket } from './open-sockets.js'
import type { PortService } from './webrtc-port-worker.js'

/** How long an exiting process waits for an idle thread to get a core. */
const STOP_MS = 10_000
/** The forms of ICE credentials (RFC 8839, section 5.4). An invalid one aborts the native library. */
const ICE_USER = /^[A-Za-z\d+/]{4,256}$/
const ICE_PASSWORD = /^[A-Za-z\d+/]{22,256}$/
/** In version 2 of WebRTC Direct, the listener's user name is this prefix and the caller's password. */
const VERSION_2 = 'libp2p+webrtc+v2/'

interface OpenPort {
  readonly host: string
  readonly port: number
  /** The handler of the peer that uses the port. While this is null, the port is idle and ignores requests. */
  onRequest: ((request: StunRequest, localPort: number) => void) | null
}

/** The thread with a port's listener, and the sockets that this has opened. */
interface Holder {
  readonly thread: ServiceThread<PortService>
  readonly sockets: readonly OpenSocket[]
}

const openPorts = new Map<OpenPort, Holder>()

/** The private members of libp2p's WebRTCDirectListener that are used here. */
interface DirectListener extends Listener {
  readonly components: { readonly peerId: PeerId; readonly upgrader: Upgrader }
  readonly shutdownController: AbortController
  log(format: string, error: unknown): void
  startUDPMuxServer(host: string, port: number): object
  incomingConnection(
    localPort: number,
    localUfrag: string,
    ufrag: string,
    password: string,
    host: string,
    port: number,
    signal: AbortSignal,
  ): Promise<void>
}

/** Makes libp2p's WebRTC Direct transport borrow its ports instead of opening and closing them. */
export function withReusedPorts(transport: Transport): Transport {
  const createListener = transport.createListener.bind(transport)
  transport.createListener = (options) => {
    const listener = createListener(options) as DirectListener
    listener.startUDPMuxServer = (host, port) => ({
      peerId: listener.components.peerId,
      owner: listener,
      port,
      server: borrowPort(host, port, accept.bind(null, listener)).then((borrowed) => ({
        address: () => ({ port: borrowed.port }),
        close: () => {
          borrowed.onRequest = null
        },
      })),
    })
    return listener
  }
  return transport
}

function accept(listener: DirectListener, request: StunRequest, localPort: number): void {
  const { localUfrag, ufrag, host, port } = request
  // Every other password is the same as its user name.
  const password = localUfrag.startsWith(VERSION_2) ? localUfrag.slice(VERSION_2.length) : ufrag
  if (!ICE_USER.test(ufrag) || !ICE_PASSWORD.test(password) || !ICE_PASSWORD.test(localUfrag)) return
  const signal = listener.components.upgrader.createInboundAbortSignal(listener.shutdownController.signal)
  listener
    .incomingConnection(localPort, localUfrag, ufrag, password, host, port, signal)
    .catch((error) => listener.log('cannot accept a connection: %e', error))
    .finally(() => signal.clear())
}

/** Takes an idle port, or opens a new one. @param port 0 for any */
async function borrowPort(host: string, port: number, onRequest: OpenPort['onRequest']): Promise<OpenPort> {
  const idle = [...openPorts.keys()].find(
    (open) => open.onRequest === null && open.host === host && (port === 0 || open.port === port),
  )
  if (idle !== undefined) return Object.assign(idle, { onRequest })
  if (openPorts.size === 0) await silenceLibrary()
  const opened: OpenPort = { host, port: await findFreePort(host, port), onRequest }
  const thread = new ServiceThread<PortService>(new URL('./webrtc-port-worker.js', import.meta.url), {
    onNotice: (request) => opened.onRequest?.(request as StunRequest, opened.port),
  })
  const sockets = await thread.call('listen', [host, opened.port]).catch(async (error) => {
    await thread.close()
    throw error
  })
  if (openPorts.size === 0) process.once('exit', stopListeners)
  openPorts.set(opened, { thread, sockets })
  return opened
}

/**
 * Until its first connection, the native library reports malformed requests and closed sockets on standard output, which
 * may carry JSON. This begins a connection that has no other end, and so sends nothing.
 */
async function silenceLibrary(): Promise<void> {
  const { PeerConnection } = await import('node-datachannel')
  const connection = new PeerConnection('unused', { iceServers: [], bindAddress: '127.0.0.1' })
  connection.createDataChannel('unused').close()
  connection.close()
}

/** The native library neither chooses a port for 0, nor says why it cannot open one. A trial socket does both. */
async function findFreePort(host: string, port: number): Promise<number> {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4')
  try {
    await once(socket.bind(port, host), 'listening')
    return socket.address().port
  } finally {
    await once(socket.close(), 'close')
  }
}

/** A listener that delivered a request while Node ends its thread would abort the process. */
function stopListeners(): void {
  for (const { thread, sockets } of openPorts.values()) {
    closeSockets(sockets)
    if (thread.hasEnded) continue
    const stopped = new Int32Array(new SharedArrayBuffer(4))
    void thread.call('stop', [stopped])
    Atomics.wait(stopped, 0, 0, STOP_MS)
  }
}

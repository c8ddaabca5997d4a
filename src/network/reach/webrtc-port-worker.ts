// The thread that holds one UDP port for incoming WebRTC connections. webrtc-ports.ts explains why it is needed.
import { parentPort } from 'node:worker_threads'
import { IceUdpMuxListener } from 'node-datachannel'
import { type Report, serve } from '../../base/node/thread-calls.js'
import { type OpenSocket, socketsOpenedBy } from './open-sockets.js'

let listener: IceUdpMuxListener | undefined

/**
 * Waits until the library has handled a request that it read before its socket was closed. A second listener for the
 * same port needs the lock that it holds meanwhile, and is then refused.
 */
function awaitLastRequest(first: IceUdpMuxListener): void {
  try {
    new IceUdpMuxListener(first.port(), first.address())
  } catch {}
}

const service = {
  /** Opens the port, and posts a notice for each STUN request that belongs to no connection yet. */
  listen(host: string, port: number): OpenSocket[] {
    return socketsOpenedBy(() => {
      listener = new IceUdpMuxListener(port, host)
      listener.onUnhandledStunRequest((notice) => parentPort?.postMessage({ notice } satisfies Report))
    })
  },

  /** Reports back through shared memory, because an exiting process no longer receives messages. */
  stop(stopped: Int32Array): void {
    if (listener !== undefined) awaitLastRequest(listener)
    listener?.stop()
    Atomics.store(stopped, 0, 1)
    Atomics.notify(stopped, 0)
  },
}

export type PortService = typeof service

serve(parentPort, service)

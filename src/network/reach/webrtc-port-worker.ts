// The thread that holds one UDP port for incoming WebRTC connections. webrtc-ports.ts explains why it is needed.
import { parentPort } from 'node:worker_threads'
import { IceUdpMuxListener } from 'node-datachannel'
import { type Report, serve } from '../../base/node/thread-calls.js'

let listener: IceUdpMuxListener | undefined

const service = {
  /** Opens the port, and posts a notice for each STUN request that belongs to no connection yet. */
  listen(host: string, port: number): void {
    listener = new IceUdpMuxListener(port, host)
    listener.onUnhandledStunRequest((notice) => parentPort?.postMessage({ notice } satisfies Report))
  },

  /** Reports back through shared memory, because an exiting process no longer receives messages. */
  stop(stopped: Int32Array): void {
    listener?.stop()
    Atomics.store(stopped, 0, 1)
    Atomics.notify(stopped, 0)
  },
}

export type PortService = typeof service

serve(parentPort, service)

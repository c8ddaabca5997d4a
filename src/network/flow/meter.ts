// Wraps each of our streams once, to count its bytes, apply the budget, and send it over the emulated link.
import type { Stream, StreamMessageEvent } from '@libp2p/interface'
import type { PeerId } from '../../base/ids.js'
import type { Purpose } from '../../protocol/ports/mesh.js'
import type { Budget } from './budget.js'
import type { Links } from './links.js'
import { widen } from './muxer.js'
import type { TrafficCounter } from './traffic.js'

const arrivals = new WeakMap<Stream, number>()

/** When data last arrived on a metered stream, by `performance.now()`; 0 if none has. */
export const lastArrival = (stream: Stream): number => arrivals.get(stream) ?? 0

export class Meter {
  constructor(
    private readonly traffic: TrafficCounter,
    private readonly links: Links,
    private readonly budget: Budget,
    /** Called whenever data arrives from a peer: it is alive. */
    private readonly heardFrom: (peer: PeerId) => void,
    /** The remote address of the connection in use; empty if there is none. */
    private readonly addressOf: (peer: PeerId) => string,
  ) {}

  /**
   * Replaces the stream's `send`, `close` and event dispatch. Adding a 'message' listener instead would take
   * data away from the real reader.
   */
  attach(stream: Stream, peer: PeerId, purpose: Purpose): Stream {
    if (purpose !== 'control') widen(stream)
    const send = stream.send.bind(stream)
    const close = stream.close.bind(stream)
    const dispatch = stream.dispatchEvent.bind(stream)
    // A stream stays on the connection on which it was opened.
    const address = this.addressOf(peer)
    stream.send = (data) => {
      this.traffic.sent(peer, purpose, data.byteLength, this.links.isRelayedOutside(address))
      this.budget.sent(peer, purpose, stream, data.byteLength)
      return this.links.carry(peer, purpose === 'control', stream, data, send)
    }
    stream.close = async (options) => {
      await this.links.flushed(stream)
      await close(options)
    }
    stream.dispatchEvent = (event: Event) => {
      if (event.type === 'message') {
        const { byteLength } = (event as StreamMessageEvent).data
        this.traffic.received(peer, purpose, byteLength, this.links.isRelayedOutside(address))
        this.budget.received(purpose, byteLength)
        arrivals.set(stream, performance.now())
        this.heardFrom(peer)
      }
      return dispatch(event)
    }
    return stream
  }
}

// Finds peers on the local network by mDNS. With libp2p's own implementation every peer queries every ten
// seconds and every other one answers, all by multicast, which keeps sixteen peers on a network busy with
// little else. It also queries every network, even if the peer listens only on its own machine.
import type { RemoteInfo } from 'node:dgram'
import { mdns } from '@libp2p/mdns'
import multicastDns, { type MulticastDNS, type QueryPacket, type ResponsePacket } from 'multicast-dns'
import { ownInterfaces } from './paths.js'

const QUERY_MS = 10_000
/** RFC 6762, section 6: the minimum interval between answers. */
const ANSWER_MS = 1_000

/** Decides when to query and when to answer, given that all peers hear both. */
export class QueryPacing {
  #heardMs = Number.NEGATIVE_INFINITY
  #answeredMs = Number.NEGATIVE_INFINITY

  /** RFC 6762, section 7.3: skip a query that another peer has just sent, as everyone hears the answers. */
  mayQuery(nowMs: number): boolean {
    return nowMs - this.#heardMs >= QUERY_MS / 2
  }

  /** Called for every query. Returns in how many ms to answer; null if an answer is already scheduled. */
  queryReceived(nowMs: number): number | null {
    this.#heardMs = nowMs
    if (this.#answeredMs > nowMs) return null
    const atMs = Math.max(nowMs, this.#answeredMs + ANSWER_MS)
    this.#answeredMs = atMs
    return atMs - nowMs
  }
}

/** The parts of libp2p's service that are used here. Its `stop` closes the socket and ends the queries. */
interface Parts {
  mdns?: MulticastDNS
  _queryInterval: NodeJS.Timeout | null
  _onMdnsQuery(packet: QueryPacket): void
  _onMdnsResponse(packet: ResponsePacket): void
  _onMdnsWarning(error: Error): void
  _onMdnsError(error: Error): void
}

/** @param onlyHere finds only peers on this machine, and sends nothing to the network */
export const localDiscovery =
  (onlyHere: boolean): typeof mdns =>
  (init = {}) =>
  (components) => {
    const service = mdns(init)(components)
    const parts = service as unknown as Parts
    const name = init.serviceTag ?? ''
    const start = async () => {
      if (parts.mdns !== undefined) return
      const pacing = new QueryPacing()
      // A socket bound to the loopback address would not receive multicast.
      const socket = multicastDns(onlyHere ? { interface: '127.0.0.1', bind: '0.0.0.0' } : {})
      const isMeant = (from: RemoteInfo) => !onlyHere || isHere(from)
      parts.mdns = socket
      socket.on('query', (packet, from) => {
        if (packet.questions[0]?.name !== name || !isMeant(from)) return
        const inMs = pacing.queryReceived(performance.now())
        if (inMs !== null) setTimeout(() => parts._onMdnsQuery(packet), inMs).unref()
      })
      socket.on('response', (packet, from) => isMeant(from) && parts._onMdnsResponse(packet))
      socket.on('warning', parts._onMdnsWarning)
      socket.on('error', parts._onMdnsError)
      const query = () => socket.query({ questions: [{ name, type: 'PTR' }] })
      query()
      parts._queryInterval = setInterval(() => pacing.mayQuery(performance.now()) && query(), QUERY_MS)
    }
    return Object.assign(service, { start })
  }

/** Peers on this machine may answer from any of its addresses if they also listen on the network. */
const isHere = ({ address }: RemoteInfo): boolean => ownInterfaces().some((own) => own.address === address)

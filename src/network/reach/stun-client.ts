// Asks STUN servers how they see the datagrams of one socket, which shows what the router in between does.
import { randomBytes } from 'node:crypto'
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { multiaddr } from '@multiformats/multiaddr'
import type { ObservedAddress, ObservedAddresses } from '../../protocol/ports/probe.js'
import { ownInterfaces } from './paths.js'
import { BINDING_REQUEST, HEADER_BYTES, MAGIC_COOKIE, mappedAddress } from './stun.js'
import { responderAt } from './webrtc.js'

/** More would only delay the result. */
const MAX_RESPONDERS = 4
/** Datagrams may be lost, so requests are repeated at this interval. */
const RETRY_MS = 500
const TIMEOUT_MS = 2_500

/** The STUN servers at these relays, as `host:port`. */
export function stunServersAt(relays: readonly string[]): readonly string[] {
  const found = relays.flatMap((relay) => responderAt(multiaddr(relay)) ?? [])
  return [...new Set(found)].map((url) => url.replace(/^stun:/, '')).slice(0, MAX_RESPONDERS)
}

/** Asks all servers from the same socket. Rejects if it cannot be opened. */
export async function queryStunServers(responders: readonly string[]): Promise<ObservedAddresses> {
  const socket = createSocket('udp4')
  await once(socket.bind(0), 'listening')
  // A server that cannot be reached just gives no answer.
  socket.on('error', () => {})
  try {
    const sightings = await Promise.all(responders.map((responder) => askOne(socket, responder)))
    return { localPort: socket.address().port, own: ownAddresses(), sightings }
  } finally {
    socket.close()
  }
}

function askOne(socket: Socket, responder: string): Promise<ObservedAddress> {
  const at = responder.lastIndexOf(':')
  const [host, port] = [responder.slice(0, at), Number(responder.slice(at + 1))]
  const request = bindingRequest()
  return new Promise((resolve) => {
    const settle = (seen: ObservedAddress['seen']) => {
      clearInterval(retry)
      clearTimeout(timeout)
      socket.removeListener('message', onMessage)
      resolve({ responder, seen })
    }
    const onMessage = (answer: Uint8Array) => {
      const seen = mappedAddress(answer, request)
      if (seen !== null) settle(seen)
    }
    const ask = () => socket.send(request, port, host, () => {})
    const retry = setInterval(ask, RETRY_MS)
    const timeout = setTimeout(() => settle(null), TIMEOUT_MS)
    socket.on('message', onMessage)
    ask()
  })
}

function bindingRequest(): Uint8Array {
  const request = new Uint8Array(HEADER_BYTES)
  const view = new DataView(request.buffer)
  view.setUint16(0, BINDING_REQUEST)
  view.setUint32(4, MAGIC_COOKIE)
  request.set(randomBytes(12), 8)
  return request
}

const ownAddresses = (): readonly string[] =>
  ownInterfaces()
    .filter(({ family, internal }) => family === 'IPv4' && !internal)
    .map(({ address }) => address)

// A minimal STUN server: tells peers the address and port that their datagrams come from (binding requests of
// RFC 5389, nothing else). Two peers whose routers keep the port can then reach each other there.
import { createSocket, type RemoteInfo } from 'node:dgram'
import { once } from 'node:events'

export const HEADER_BYTES = 20
export const MAGIC_COOKIE = 0x2112a442
export const BINDING_REQUEST = 0x0001
const BINDING_SUCCESS = 0x0101
const XOR_MAPPED_ADDRESS = 0x0020
const IPV4 = 0x01

/**
 * Answers a datagram that came from this address and port; null if it is not a binding request. The answer is
 * hardly longer than the request, so it cannot be used for amplification.
 */
export function bindingAnswer(request: Uint8Array, address: string, port: number): Uint8Array | null {
  if (request.byteLength < HEADER_BYTES) return null
  const asked = new DataView(request.buffer, request.byteOffset, request.byteLength)
  const isRequest = asked.getUint16(0) === BINDING_REQUEST && asked.getUint32(4) === MAGIC_COOKIE
  if (!isRequest || asked.getUint16(2) !== request.byteLength - HEADER_BYTES) return null
  const numbers = address.split('.').map(Number)
  if (numbers.length !== 4) return null
  const answer = new Uint8Array(HEADER_BYTES + 12)
  const view = new DataView(answer.buffer)
  view.setUint16(0, BINDING_SUCCESS)
  view.setUint16(2, 12)
  // Repeat the request's cookie and transaction id.
  answer.set(request.subarray(4, HEADER_BYTES), 4)
  view.setUint16(HEADER_BYTES, XOR_MAPPED_ADDRESS)
  view.setUint16(HEADER_BYTES + 2, 8)
  view.setUint8(HEADER_BYTES + 5, IPV4)
  view.setUint16(HEADER_BYTES + 6, port ^ (MAGIC_COOKIE >>> 16))
  const word = numbers.reduce((sum, number) => sum * 256 + number, 0)
  view.setUint32(HEADER_BYTES + 8, (word ^ MAGIC_COOKIE) >>> 0)
  return answer
}

/** Reads the address and port from the answer to this request; null for anything else. */
export function mappedAddress(
  answer: Uint8Array,
  request: Uint8Array,
): { readonly address: string; readonly port: number } | null {
  if (answer.byteLength < HEADER_BYTES + 12) return null
  const view = new DataView(answer.buffer, answer.byteOffset, answer.byteLength)
  // The cookie and transaction id must match the request.
  const isItsOwn = answer.subarray(4, HEADER_BYTES).every((byte, i) => byte === request[i + 4])
  if (view.getUint16(0) !== BINDING_SUCCESS || !isItsOwn) return null
  if (view.getUint16(HEADER_BYTES) !== XOR_MAPPED_ADDRESS || view.getUint8(HEADER_BYTES + 5) !== IPV4)
    return null
  const word = (view.getUint32(HEADER_BYTES + 8) ^ MAGIC_COOKIE) >>> 0
  const address = [24, 16, 8, 0].map((shift) => (word >>> shift) & 0xff).join('.')
  return { address, port: view.getUint16(HEADER_BYTES + 6) ^ (MAGIC_COOKIE >>> 16) }
}

export interface StunResponder {
  readonly port: number
  close(): void
}

/** Listens on a UDP port on all IPv4 addresses of this machine. Rejects if the port is taken. */
export async function startStun(port: number): Promise<StunResponder> {
  const socket = createSocket('udp4')
  socket.on('message', (request: Uint8Array, from: RemoteInfo) => {
    const answer = bindingAnswer(request, from.address, from.port)
    if (answer !== null) socket.send(answer, from.port, from.address)
  })
  await once(socket.bind(port, '0.0.0.0'), 'listening')
  // Ignore send errors, as the peer will ask again.
  socket.on('error', () => {})
  socket.unref()
  return { port: socket.address().port, close: () => socket.close() }
}

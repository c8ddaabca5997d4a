// Transports for Node. Browser tabs use tab/stand-ins/transports.ts instead.
import { tcp } from '@libp2p/tcp'
import { isByWebRtc, isLanOnly } from '../protocol/ports/paths.js'

/** With Node's default, every encrypted frame fills the socket, which stops and wakes all streams of the connection. */
const socket = { noDelay: true, highWaterMark: 2 ** 20 }
export const transports = [tcp({ dialOpts: socket, listenOpts: socket })]

/** Timeout for dialing one address. Between busy machines a handshake takes seconds. */
export const dialTimeoutMs = 10_000

/** Against a router that randomizes its ports, HyperDHT waits up to 20 s for its turn, and guesses for up to 35 s. */
export const dialByKeyTimeoutMs = 20_000 + 35_000 + dialTimeoutMs

/**
 * Whether an address of another peer is worth dialing. Over WebRTC it takes seconds to notice that nobody
 * answers, so it is used only where routers forward nothing else.
 */
export const isWorthDialing = (address: string): boolean => !isByWebRtc(address) || !isLanOnly(address)

// WebRTC connects two peers behind routers directly, and lets browsers connect to peers. It needs a native
// module, which is available for common systems. Without it, peers use relays.
import type { Upgrader } from '@libp2p/interface'
import type { webRTC, webRTCDirect } from '@libp2p/webrtc'
import type { Multiaddr } from '@multiformats/multiaddr'
import { messageOf } from '../errors.js'
import { ipOf, portOf } from './paths.js'
import { certificateOf } from './webrtc-certificate.js'
import { withReusedPorts } from './webrtc-ports.js'

export type WebRtcTransport = ReturnType<typeof webRTC> | ReturnType<typeof webRTCDirect>
/** The parts of an RTCPeerConnection that are used here. */
type PeerConnection = EventTarget & { readonly connectionState: string }

/** How long the connection may take to complete after the other peer has reported success. */
const LAST_STEP_MS = 2_000

/**
 * Loads libp2p's WebRTC transports, or returns why they are not available.
 *
 * @param identity this peer's private key
 */
export async function loadWebRtc(
  responders: () => readonly string[],
  identity: Uint8Array,
): Promise<{ readonly transports: readonly WebRtcTransport[] } | { readonly reason: string }> {
  try {
    const { webRTC, webRTCDirect } = await import('@libp2p/webrtc')
    // An empty list is intentional: libp2p's default is public STUN servers run by third parties.
    const rtcConfiguration = () => ({ iceServers: responders().map((urls) => ({ urls })) })
    const punching = webRTC({ rtcConfiguration })
    const direct = webRTCDirect({
      certificate: certificateOf(identity),
      rtcConfiguration: { iceServers: [] },
    })
    return {
      transports: [
        (components: Parameters<typeof punching>[0]) => {
          acceptOnlyConnected(components.upgrader)
          return punching(components)
        },
        (components: Parameters<typeof direct>[0]) => withReusedPorts(direct(components)),
      ],
    }
  } catch (error) {
    return {
      reason: `WebRTC is not available (${messageOf(error)}), so peers behind routers can only be reached through relays; \`npm install node-datachannel\` installs its native module`,
    }
  }
}

/**
 * libp2p treats an incoming connection that the other peer has given up as successful. Peers would then leave
 * a relay for a connection that does not work.
 */
export function acceptOnlyConnected(upgrader: Pick<Upgrader, 'upgradeInbound'>): void {
  const upgradeInbound = upgrader.upgradeInbound.bind(upgrader)
  upgrader.upgradeInbound = async (inbound, options) => {
    const { peerConnection } = inbound as { readonly peerConnection?: PeerConnection }
    if (peerConnection !== undefined) await connected(peerConnection)
    return upgradeInbound(inbound, options)
  }
}

function connected(peerConnection: PeerConnection): Promise<void> {
  return new Promise((resolve, reject) => {
    const settle = () => {
      clearTimeout(timeout)
      peerConnection.removeEventListener('connectionstatechange', check)
      if (peerConnection.connectionState === 'connected') resolve()
      else reject(new Error('the other peer gave up'))
    }
    const check = () => {
      if (peerConnection.connectionState !== 'connecting') settle()
    }
    const timeout = setTimeout(settle, LAST_STEP_MS)
    peerConnection.addEventListener('connectionstatechange', check)
    check()
  })
}

/** The STUN server at a relay. It uses the UDP port with the same number as the relay's TCP port. */
export function responderAt(relay: Multiaddr): string | null {
  const { name, value } = relay.getComponents()[0] ?? {}
  const host = name?.startsWith('dns') ? (value ?? null) : ipOf(relay)
  const port = portOf(relay)
  return host === null || port === null || host.includes(':') ? null : `stun:${host}:${port}`
}

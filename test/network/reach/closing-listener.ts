// A program that opens and closes a WebRTC listener on the same port several times, and then has nothing left to do.
import { startPeer } from '../peers.js'

const reach = { relays: [], relayBytesPerSecond: null, upnp: false }
let port = '0'
for (let round = 0; round < 5; round++) {
  const { mesh } = await startPeer({ listen: [`/ip4/127.0.0.1/udp/${port}/webrtc-direct`], reach })
  port = mesh.addresses()[0].split('/')[4]
  console.log(port)
  await mesh.close()
}

// A program that opens and closes a WebRTC listener on the same port several times. It then has nothing left to do,
// or exits with the code in its argument while its last listener is still open.
import { startPeer } from '../peers.js'

const reach = { relays: [], relayBytesPerSecond: null, upnp: false }
const exitCode = Number(process.argv[2] ?? 0)
let port = '0'
for (let round = 0; round < 5; round++) {
  const { mesh } = await startPeer({ listen: [`/ip4/127.0.0.1/udp/${port}/webrtc-direct`], reach })
  port = mesh.addresses()[0].split('/')[4]
  console.log(port)
  if (round === 4 && exitCode !== 0) process.exit(exitCode)
  await mesh.close()
}

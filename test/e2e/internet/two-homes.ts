// Connects two bare peers in emulated homes, of which one knows only the other's key.
import { isByKey } from '../../../src/protocol/ports/paths.js'
import type { Bed, Host } from '../../network/bed/bed.js'
import { MeshPeer } from '../../network/bed/mesh-peer.js'
import type { NatKind } from '../../network/bed/tools.js'
import { bootstrapNode, SealedInternet } from './sealed-internet.js'

const reach = { relays: [], relayBytesPerSecond: 5e6, upnp: false, internet: { bootstrap: [bootstrapNode] } }

/** The pairs of routers that need no relay: the founder's, and the joiner's. */
export const routerPairs: readonly (readonly [NatKind, NatKind])[] = [
  ['preserving', 'preserving'],
  ['preserving', 'symmetric'],
  ['symmetric', 'preserving'],
]

/** Starts a private DHT. @returns a machine behind each of the two routers */
export async function twoHomes(bed: Bed, ofFounder?: NatKind, ofJoiner?: NatKind): Promise<[Host, Host]> {
  const internet = new SealedInternet(bed)
  await internet.startDht()
  return [internet.home('a', ofFounder), internet.home('b', ofJoiner)]
}

/** The time counts from the start of the joiner's process. */
export async function connect(bed: Bed, [here, there]: readonly Host[]) {
  const founder = await MeshPeer.start(bed, here, { reach })
  const began = performance.now()
  const joiner = await MeshPeer.start(bed, there, { reach, bootstrap: founder.addresses.filter(isByKey) })
  await joiner.heard('answer')
  return { founder, joiner, seconds: (performance.now() - began) / 1000 }
}

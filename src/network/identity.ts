// Peer identities: a private key, and the peer id derived from it.
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { type PeerId, peerId } from '../base/ids.js'

/** Creates a new identity. The caller stores it. */
export async function generateIdentity(): Promise<Uint8Array> {
  return privateKeyToProtobuf(await generateKeyPair('Ed25519'))
}

/** The id of the peer that owns this private key. */
export function identityOf(privateKey: Uint8Array): PeerId {
  return peerId(peerIdFromPrivateKey(privateKeyFromProtobuf(privateKey)).toString())
}

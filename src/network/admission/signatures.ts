// Ed25519 keys of peers and invitations, using libp2p's implementation.
import { generateKeyPairFromSeed, privateKeyFromProtobuf } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey, peerIdFromString } from '@libp2p/peer-id'
import { type PeerId, peerId } from '../../base/ids.js'
import type { Sign, Verify } from '../../protocol/wire/certificates.js'

export interface KeyPair {
  /** The public key, as a peer id. */
  readonly id: PeerId
  readonly sign: Sign
}

/** Derives a key pair from 32 random bytes. */
export async function keyPairOfSeed(seed: Uint8Array): Promise<KeyPair> {
  return keyPairOf(await generateKeyPairFromSeed('Ed25519', seed))
}

/** The key pair of a peer, from the output of `generateIdentity`. */
export const keyPairOfIdentity = (privateKey: Uint8Array): KeyPair =>
  keyPairOf(privateKeyFromProtobuf(privateKey))

/** Also false if the peer id contains no key or the signature has the wrong length. */
export const verifySignature: Verify = (by, bytes, signature) => {
  try {
    const result = peerIdFromString(by).publicKey?.verify(bytes, signature)
    return result === true
  } catch {
    return false
  }
}

function keyPairOf(key: PrivateKey): KeyPair {
  const sign: Sign = (bytes) => {
    const signature = key.sign(bytes)
    if (!(signature instanceof Uint8Array)) throw new Error('Only Ed25519 keys can sign synchronously.')
    return new Uint8Array(signature)
  }
  return { id: peerId(peerIdFromPrivateKey(key as never).toString()), sign }
}

// A standalone relay keeps slots only for peers that have shown the secret in its address. Calls need none: they can only
// go to a peer with a slot, which decides itself whom it admits.
import type { Libp2p } from 'libp2p'
import * as z from 'zod'
import { sha256 } from '../../../base/node/sha256.js'
import { encode } from '../../../protocol/wire/codec.js'
import { addressFrom } from '../../address.js'
import { type Respond, readFrame, request, responder } from '../../direct/request-response.js'

const PROTOCOL = '/skein/relay-secret/1'

/** It follows from the relay's key, so the address stays the same after a restart. */
export const secretOfKey = (privateKey: Uint8Array): string =>
  sha256(encode([PROTOCOL, privateKey])).slice(0, 32)

/** Adds the id of each peer that shows the secret to `known`. */
export function listenForSecret(node: Libp2p, secret: string, known: Set<string>): Promise<void> {
  const check: Respond = async (stream, from) => {
    const shown = await readFrame(stream, z.string())
    // Comparing hashes takes a time that says nothing about the secret.
    const isRight = sha256(encode(shown)) === sha256(encode(secret))
    if (isRight) known.add(from)
    return isRight
  }
  return node.handle(PROTOCOL, responder(check, null))
}

/** Does nothing if the address has no secret, like those of members and of other programs' relays. */
export async function showSecret(node: Libp2p, relay: string): Promise<void> {
  const secret = /\/secret\/(\w+)/.exec(relay)?.[1]
  if (secret !== undefined)
    await request(await node.dial(addressFrom(relay)), PROTOCOL, secret, z.boolean(), null)
}

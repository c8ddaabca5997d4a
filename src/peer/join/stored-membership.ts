// A peer's certificates in its folder, with which it is admitted again without a ticket.

import { readdir, readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { PeerId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { type KeyPair, keyPairOfIdentity } from '../../network/admission/signatures.js'
import { type Genesis, originOf } from '../../protocol/swarmfile/genesis.js'
import { offerOf } from '../../protocol/swarmfile/stages.js'
import {
  type Chain,
  certify,
  chainSchema,
  packChain,
  type Scope,
  scopeOf,
  unpackChain,
} from '../../protocol/wire/certificates.js'
import { CONTROL_CAP_BYTES, decode, encode, MalformedMessage } from '../../protocol/wire/codec.js'
import { writeFileAtomically } from '../store/atomic.js'
import { peerPaths } from '../store/run-paths.js'
import { errorCode, StoreError, storeError } from '../store/store-error.js'
import { mayVouch } from './membership.js'

/** Reads this peer's certificates; null if there are none. @throws StoreError */
export async function loadChain(path: string): Promise<Chain | null> {
  const bytes = await readIfThere(path)
  if (bytes === null) return null
  try {
    return unpackChain(decode(bytes, chainSchema, CONTROL_CAP_BYTES))
  } catch (error) {
    if (!(error instanceof MalformedMessage)) throw error
    throw new StoreError(
      path,
      `${path} does not contain valid certificates: ${error.reason}`,
      'remove the file and start the peer with a ticket for its run',
    )
  }
}

/**
 * Lets another peer in the same run folder vouch for one that lost its own folder. This is safe because
 * anyone who can read that peer's key could use it to make a ticket. Null if none of them is a member.
 */
export async function chainFromFolder(root: string, genesis: Genesis, holder: PeerId): Promise<Chain | null> {
  for (const name of await readdir(dirname(peerPaths(root, 'any').root))) {
    const { key, membership } = peerPaths(root, name)
    const bytes = await readIfThere(key)
    if (bytes === null || bytes.byteLength === 0) continue
    const member = keyPairOfIdentity(bytes)
    const chain = member.id === genesis.founder ? [] : await loadChain(membership)
    if (chain === null || member.id === holder || !mayVouch(chain)) continue
    return vouchFor(holder, member, chain, genesis, offerOf(genesis))
  }
  return null
}

/** Saves a chain. Several members may vouch for a peer at once; the last complete chain stays. */
export function saveChain(path: string, chain: Chain): Promise<void> {
  return writeFileAtomically(path, [encode(packChain(chain))])
}

/** Lets a peer's old key vouch for its new one. Null if the peer may not vouch for others. */
export function certifyNewKey(
  genesis: Genesis,
  oldKey: Uint8Array,
  chain: Chain,
  newKey: Uint8Array,
): Chain | null {
  if (!mayVouch(chain)) return null
  const scope = chain.length === 0 ? offerOf(genesis) : scopeOf(chain)
  return vouchFor(keyPairOfIdentity(newKey).id, keyPairOfIdentity(oldKey), chain, genesis, scope)
}

/** Extends a member's chain to another key, which counts as having come with the same ticket. */
function vouchFor(holder: PeerId, member: KeyPair, chain: Chain, genesis: Genesis, scope?: Scope): Chain {
  const through = chain.at(-1)?.through ?? null
  const body = { holder, kind: 'member', expires: null, through, scope } as const
  return [...chain, certify(originOf(genesis, sha256), member.id, body, member.sign)]
}

export async function readIfThere(path: string): Promise<Uint8Array | null> {
  try {
    return new Uint8Array(await readFile(path))
  } catch (error) {
    if (errorCode(error) === 'ENOENT' || errorCode(error) === 'ENOTDIR') return null
    throw storeError('read', path, error)
  }
}

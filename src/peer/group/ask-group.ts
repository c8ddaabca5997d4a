// Asks the founder and the last known members which run they are in, without entering it.

import type { PeerId, RunId } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import { keyPairOfIdentity } from '../../network/admission/signatures.js'
import { generateIdentity } from '../../network/identity.js'
import { peerOf, withPeer } from '../../network/reach/reconnect-queue.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import { type Genesis, parseGenesis } from '../../protocol/swarmfile/genesis.js'
import { compareStages } from '../../protocol/swarmfile/stages.js'
import type { Chain } from '../../protocol/wire/certificates.js'
import { versionMismatch } from '../../protocol/wire/envelope.js'
import { loadContacts } from '../join/contacts.js'
import { Membership } from '../join/membership.js'
import { loadChain, saveChain } from '../join/stored-membership.js'
import { createClientMesh, type StatusQuery } from '../status/query-status.js'
import { loadOrCreateKey } from '../store/identity.js'
import type { PeerPaths } from '../store/run-paths.js'

/** Its addresses are those in the ticket. */
export interface GroupQuery extends Omit<StatusQuery, 'run'> {
  readonly paths: PeerPaths
  readonly origin: RunId
}

export interface OfferedRun {
  readonly genesis: Genesis
  readonly state: 'starting' | 'running' | 'finished'
  /** Those of the member that answered, and of the founder. */
  readonly addresses: readonly string[]
}

export interface GroupAnswer {
  /** The latest run that any member is in. */
  readonly run?: OfferedRun
  /** Why a member that answered was of no use. */
  readonly problem?: string
}

/**
 * Asks the founder of a group about its run, and stores the certificate that a ticket earns.
 *
 * @throws UserError if the founder refuses this machine for good
 */
export async function askGroup(query: GroupQuery, stop: AbortSignal): Promise<GroupAnswer> {
  const { paths, origin, invitation, psk } = query
  const privateKey = await loadOrCreateKey(paths.key, generateIdentity)
  let earned: Chain | null = null
  const membership = await Membership.of({
    self: keyPairOfIdentity(privateKey),
    run: origin,
    invitation,
    chain: await loadChain(paths.membership),
    keep: (chain) => {
      earned = chain
    },
    now: Date.now,
  })
  const remembered = (await loadContacts(paths.contacts)).flatMap(({ peer, addresses }) =>
    addresses.map((address) => withPeer(address, peer).toString()),
  )
  const addresses = [...new Set([...query.addresses, ...remembered])].filter(
    (address) => !address.includes('/webrtc'),
  )
  const own = { privateKey, admissionPolicy: membership, psk }
  const mesh = await createClientMesh(own, query.addresses, { webRtc: false })
  const close = () => void mesh.close()
  stop.addEventListener('abort', close)
  try {
    const asked = new Set<PeerId>()
    const answers = await Promise.all(
      addresses.map(async (address): Promise<GroupAnswer> => {
        // Between runs, nobody listens.
        const peer = await mesh.dial(address).catch(() => null)
        if (peer === null || asked.has(peer)) return {}
        asked.add(peer)
        const others = query.addresses.filter((other) => other !== address)
        return askMember(mesh, membership, peer, address, others)
      }),
    )
    if (earned !== null) await saveChain(paths.membership, earned)
    const [run] = answers.flatMap((answer) => answer.run ?? []).sort(latestFirst)
    return run === undefined ? (answers.find(({ problem }) => problem) ?? {}) : { run }
  } finally {
    stop.removeEventListener('abort', close)
    await mesh.close()
  }
}

const latestFirst = (a: OfferedRun, b: OfferedRun): number =>
  compareStages(b.genesis, a.genesis) || Number(b.state === 'running') - Number(a.state === 'running')

/** @param reached the address at which it answered @param others the rest of those in the ticket */
async function askMember(
  mesh: Mesh,
  membership: Membership,
  peer: PeerId,
  reached: string,
  others: readonly string[],
): Promise<GroupAnswer> {
  // A member that is just leaving gives no answer.
  const answer = await mesh.hello(peer, { run: null, config: null, name: 'stay' }).catch(() => null)
  if (answer === null || (!answer.accepted && answer.later)) return {}
  if (answer.otherVersion !== undefined) {
    const { what, remedy } = versionMismatch(answer.otherVersion)
    return { problem: `cannot join through ${reached}: ${what}; ${remedy}` }
  }
  if (!answer.accepted) {
    // No other member can send this machine away.
    if (!membership.isFounder(peer))
      return { problem: `a member does not admit this machine: ${answer.reason}` }
    throw new UserError(
      'refused',
      `the founder does not admit this machine: ${answer.reason}`,
      'ask the founder for a new ticket, made with `skein ticket RUN-FOLDER --group`, and use the same version of skein; a revoked machine also needs a new folder (--out)',
    )
  }
  const genesis = parseGenesis(answer.genesis)
  // A peer has no status until its engine is ready.
  const status = await mesh.status(peer).catch(() => null)
  const state = status === null ? 'starting' : status.finished === undefined ? 'running' : 'finished'
  const ofFounder = others.filter((address) => peerOf(address) === genesis.founder)
  return { run: { genesis, state, addresses: [reached, ...ofFounder] } }
}

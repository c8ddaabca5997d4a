// Asks a peer for the status of its run, from outside the run.

import type { PeerId, RunId } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import { generateIdentity } from '../../network/identity.js'
import { createMesh } from '../../network/mesh.js'
import type { MeshOptions } from '../../network/mesh-options.js'
import type { ReachOptions } from '../../network/reach/reach.js'
import type { Mesh, MeshHandlers } from '../../protocol/ports/mesh.js'
import { relayOn } from '../../protocol/ports/paths.js'
import type { PeerStatus } from '../../protocol/ports/status.js'
import type { Invitation } from '../../protocol/wire/certificates.js'
import { Membership } from '../join/membership.js'
import { internetFor } from './reachability.js'

/** Handlers for a peer that only asks questions: it ignores everything else, and belongs to no run. */
export const clientHandlers: MeshHandlers = {
  message: () => {},
  fits: () => false,
  contribution: () => {},
  incomplete: () => {},
  connected: () => {},
  disconnected: () => {},
  revoked: () => {},
  transferring: () => {},
  refused: () => {},
  hello: () => ({ accepted: false, reason: 'this is only a request for the status of a run', later: false }),
}

/** The network of such a peer. It listens nowhere, and dials these addresses, also through relays and WebSockets. */
export function createClientMesh(
  own: Pick<MeshOptions, 'privateKey' | 'admissionPolicy' | 'psk'>,
  addresses: readonly string[],
  ways?: Pick<ReachOptions, 'webRtc'>,
): Promise<Mesh> {
  const relays = [...new Set(addresses.flatMap(relayOn))]
  return createMesh({
    ...own,
    listen: [],
    reach: { relays, relayBytesPerSecond: null, upnp: false, internet: internetFor(addresses), ...ways },
    mdns: false,
    handlers: clientHandlers,
    links: [],
    cluster: '',
    log: () => {},
  })
}

/** Where to ask, and what else a ticket contains. */
export interface StatusQuery {
  readonly addresses: readonly string[]
  readonly run: RunId | null
  readonly invitation: Invitation | null
  /** The key of a private network; null for none. */
  readonly psk: Uint8Array | null
}

/**
 * The status of a run according to the first peer that answers at one of these multiaddrs. If the run is not
 * open to everyone, it is only given to holders of a ticket.
 *
 * @throws UserError that says for each address why there was no answer
 */
export async function queryStatus({ addresses, run, invitation, psk }: StatusQuery): Promise<PeerStatus> {
  const privateKey = await generateIdentity()
  const policy = await Membership.ofGuest(privateKey, { run, invitation }, { isVisitor: true })
  const mesh = await createClientMesh({ privateKey, admissionPolicy: policy, psk }, addresses)
  const failures: string[] = []
  try {
    for (const address of addresses) {
      try {
        const peer = await mesh.dial(address)
        await introduce(mesh, peer)
        return await mesh.status(peer)
      } catch (error) {
        if (error instanceof UserError && error.kind !== 'network') throw error
        failures.push(`${address}: ${(error as Error).message}`)
      }
    }
  } finally {
    await mesh.close()
  }
  throw new UserError(
    'network',
    `no peer reported its status: ${failures.join('; ')}`,
    'check that the peer is up and has joined its run, and that its address has not changed; if the run is not open to everyone, give a ticket; for a run on this machine, give its folder instead, for example: skein status runs/trio',
  )
}

/** Peers only answer questions from those they admit. */
async function introduce(mesh: Mesh, peer: PeerId): Promise<void> {
  const answer = await mesh.hello(peer, { run: null, config: null, name: 'status' })
  if (answer.accepted) return
  if (answer.refusal !== 'closed') throw new Error(answer.reason)
  throw new UserError(
    'refused',
    answer.reason,
    'ask a member for a new ticket, or give the folder of a peer that has joined',
  )
}

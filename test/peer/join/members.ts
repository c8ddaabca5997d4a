// Members of a run that requires tickets, and peers that ask to join it.
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import type { PeerId, RunId } from '../../../src/base/ids.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { keyPairOfIdentity } from '../../../src/network/admission/signatures.js'
import { generateIdentity } from '../../../src/network/identity.js'
import { Membership } from '../../../src/peer/join/membership.js'
import type { Core } from '../../../src/peer/runtime/ticket-checks.js'
import type { ConnectedMembers } from '../../../src/protocol/ports/admission.js'
import { type Genesis, runIdOf } from '../../../src/protocol/swarmfile/genesis.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import type { Chain, Invitation } from '../../../src/protocol/wire/certificates.js'
import { type Peer, startPeer, until } from '../../network/peers.js'
import { type Driven, leading } from '../../protocol/core/driven.js'

export const hello = { run: null, config: null, name: 'x' }
const nobody = () => ({ leader: null, leaderAddresses: [] })

export const alone: ConnectedMembers = { peers: () => [], ask: () => assert.fail('there is nobody to ask') }

/** Gives a member the core of a leader, so that it decides about tickets itself. */
export function lead({ checks }: Membership): void {
  const driven = leading()
  checks.core = coreOf(driven)
}

export const coreOf = (driven: Driven): Core => ({
  get state() {
    return driven.state
  },
  dispatch: (event) => void driven.event(event),
})

interface Member extends Peer {
  readonly membership: Membership
  readonly kept: Chain[]
  readonly key: Uint8Array
}

export function genesisOf(founder: PeerId): Genesis {
  return {
    format: 1,
    name: 'trio',
    run: runSchema.parse({}),
    data: { content: 'a'.repeat(64), vocabulary: 256, trainTokens: 900, heldOutTokens: 100 },
    clusters: [{ name: 'lake' }],
    founder,
    nonce: randomBytes(8).toString('hex'),
  }
}

interface Coming {
  readonly run?: RunId | null
  readonly invitation?: Invitation | null
  readonly chain?: Chain | null
  readonly now?: () => number
  readonly key?: Uint8Array
  readonly mdns?: boolean
}

export async function coming(options: Coming = {}): Promise<Member> {
  const key = options.key ?? (await generateIdentity())
  const kept: Chain[] = []
  const membership = await Membership.of({
    self: keyPairOfIdentity(key),
    run: options.run ?? null,
    invitation: options.invitation ?? null,
    chain: options.chain ?? null,
    keep: (chain) => kept.push(chain),
    now: options.now ?? Date.now,
  })
  const peer = await startPeer({
    privateKey: key,
    admissionPolicy: membership,
    run: null,
    mdns: options.mdns ?? false,
  })
  return { ...peer, membership, kept, key }
}

/** A peer that has founded a run. */
export async function founding(options: Coming = {}): Promise<Member & { genesis: Genesis; run: RunId }> {
  const founder = await coming(options)
  const genesis = genesisOf(founder.mesh.self)
  const run = runIdOf(genesis, sha256)
  enter(founder, genesis)
  return { ...founder, genesis, run }
}

export function enter(member: Member, genesis: Genesis): void {
  member.membership.enter(genesis, nobody)
  member.mesh.enter(runIdOf(genesis, sha256), 'here')
}

export const ticketOf = async (member: Member, expires: number | null = null): Promise<Invitation> =>
  (await member.membership.invite(expires)) ?? assert.fail('it cannot invite others')

export async function knock(from: Member, at: Peer) {
  const to = await from.mesh.dial(at.mesh.addresses()[0])
  return from.mesh.hello(to, hello)
}

/** Joins with a new ticket from another member. */
export async function joined(by: Member, genesis: Genesis): Promise<Member> {
  const guest = await coming({ run: runIdOf(genesis, sha256), invitation: await ticketOf(by) })
  assert.equal((await knock(guest, by)).accepted, true)
  enter(guest, genesis)
  return guest
}

/** Checks that a peer is refused for good, for this reason. */
export const refusedWith = async (guest: Member, host: Peer, pattern: RegExp) => {
  const answer = await knock(guest, host)
  assert(!answer.accepted && !answer.later)
  assert.match(answer.reason, pattern)
  await until(() => host.mesh.peers().length === 0 && guest.mesh.peers().length === 0)
}

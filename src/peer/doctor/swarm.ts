// Checks whether a run can be reached and joined from here, without joining it: dials its addresses, asks to
// be admitted, and measures the connections to that member and to the leader.

import { setTimeout as pause } from 'node:timers/promises'
import type { PeerId, RunId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { anotherPeerAnswers } from '../../network/errors.js'
import { generateIdentity } from '../../network/identity.js'
import { causeOfFailures } from '../../network/internet/causes.js'
import { createProbingMesh } from '../../network/mesh.js'
import { whyNotListen } from '../../network/reach/machine-probe.js'
import { isOnOtherPrivateNetwork } from '../../network/reach/paths.js'
import { peerOf } from '../../network/reach/reconnect-queue.js'
import { queryStunServers, stunServersAt } from '../../network/reach/stun-client.js'
import type { Mesh, MeshHandlers } from '../../protocol/ports/mesh.js'
import { type Attempt, isByKey, isLanOnly, relayOn, withoutSecret } from '../../protocol/ports/paths.js'
import type { AddressProbe, Introduction, Probe } from '../../protocol/ports/probe.js'
import { type Genesis, originOf, parseGenesis, runIdOf } from '../../protocol/swarmfile/genesis.js'
import type { Invitation } from '../../protocol/wire/certificates.js'
import { PROTOCOL_VERSION } from '../../protocol/wire/envelope.js'
import { endedRunProblem } from '../join/ended-run.js'
import type { KnownLeader } from '../join/founding.js'
import { homeNetworkProblem } from '../join/home-network-problem.js'
import { Membership } from '../join/membership.js'
import { noWayOutProblem } from '../join/no-way-out.js'
import { reasonOf } from '../runtime/reason.js'
import { clientHandlers } from '../status/query-status.js'
import { internetFor } from '../status/reachability.js'
import {
  type Fact,
  type FactAbout,
  type OnFact,
  type Problem,
  problemOf,
  skipped,
  type WithProgress,
} from './facts.js'
import { wayToLeader } from './leader.js'

/** A relayed connection is upgraded to a direct one within its first seconds, or not any time soon. */
const PUNCH_MS = 12_000
/** A member hangs up on a peer that has not asked to join, and calls again after a pause. */
const CALL_BACK_MS = 20_000

export interface SwarmRequest {
  /** Addresses of members; empty if only relays are examined. */
  readonly addresses: readonly string[]
  readonly relays: readonly string[]
  /** The addresses that a peer would listen on. */
  readonly listen: readonly string[]
  readonly run: RunId | null
  readonly invitation: Invitation | null
  readonly psk: Uint8Array | null
  /** Whether to send no multicast, because the request involves only this machine. */
  readonly staysHere: boolean
  readonly log: (line: string) => void
}

/**
 * "Later" rather than a plain refusal, because a peer that is still looking for a run would otherwise hang up
 * in the middle of the examination.
 */
const inNoRun: MeshHandlers = {
  ...clientHandlers,
  hello: () => ({
    accepted: false,
    reason: 'this is only `skein doctor`, checking the connection to a run',
    later: true,
  }),
}

/** The genesis of the run, from a member that admits this peer; null if none does. */
export async function examineSwarm(
  request: SwarmRequest,
  tell: OnFact,
  watch: WithProgress,
): Promise<Genesis | null> {
  const { addresses, listen, run, invitation, psk, staysHere, log } = request
  const relays = [...new Set([...request.relays, ...addresses.flatMap(relayOn)])]
  const privateKey = await generateIdentity()
  const policy = await Membership.ofGuest(privateKey, { run, invitation }, { isVisitor: true })
  const reasons = await Promise.all(listen.map(whyNotListen))
  const punches = new Punches()
  const { mesh, probe } = await watch('starting a network', () =>
    createProbingMesh({
      privateKey,
      admissionPolicy: policy,
      psk,
      listen: listen.filter((_, i) => reasons[i] === null),
      // A member whose firewall lets nobody in still calls the peers that it finds on its network, as it would for `join`.
      mdns: !staysHere,
      handlers: inNoRun,
      links: [],
      cluster: '',
      reach: { relays, relayBytesPerSecond: null, upnp: false, internet: internetFor(addresses) },
      attempted: (attempt) => punches.heard(attempt),
      log,
    }),
  )
  const examination = { ...request, relays, mesh, probe, punches, tell, watch, arrivals: policy?.arrivals }
  try {
    await examineRelays(examination)
    const member = await askAll(examination, await callAll(examination))
    await examineNat(examination, member && (await introduce(examination, member.peer)))
    await examinePorts(examination, member?.peer ?? null)
    if (member === null) return null
    await examinePath(examination, member.peer)
    const way = await watch('connecting to the leader', () => wayToLeader(member, mesh, probe))
    tell({ about: 'leader', way })
    return member.genesis
  } finally {
    await mesh.close()
  }
}

/** Why no address answered, if their errors do not say so by themselves. */
function causeOf(calls: readonly AddressProbe[], isTicket: boolean): Problem | null {
  const addresses = calls.map(({ address }) => address)
  const failures = new Map(calls.map((call) => [call.address, call]))
  if (addresses.some(isByKey)) return causeOfFailures(addresses, failures)
  const isReplaced = isTicket && calls.some(({ reason }) => reason === anotherPeerAnswers)
  return (
    (isReplaced ? endedRunProblem(addresses, failures) : null) ??
    noWayOutProblem(addresses, failures) ??
    homeNetworkProblem(addresses, isTicket)
  )
}

/** Checks that only an admitted peer can make. */
const afterAdmission = ['version', 'path', 'speed', 'clocks', 'leader'] as const

interface Admission extends KnownLeader {
  readonly peer: PeerId
  readonly genesis: Genesis
}

/** Its `relays` include those that are part of an address. */
interface Examination extends SwarmRequest {
  readonly mesh: Mesh
  readonly probe: Probe
  /** The peers that are connected, but have not admitted this one yet. */
  readonly arrivals?: ReadonlySet<PeerId>
  readonly punches: Punches
  readonly tell: OnFact
  readonly watch: WithProgress
}

async function examineRelays({ relays, mesh, probe, tell, watch }: Examination): Promise<void> {
  if (relays.length === 0)
    return tell(
      skipped(['relay'], 'no relay was given, with --relay, in a swarm file or as part of an address'),
    )
  const calls = await watch('dialling relays', () => Promise.all(relays.map((relay) => probe.call(relay))))
  const held = mesh.relays()
  for (const call of calls)
    tell({ about: 'relay', call, hasPlace: held.includes(withoutSecret(call.address)) })
}

/** The peers that answered, best connection first. */
async function callAll(examination: Examination): Promise<readonly Reached[]> {
  const { addresses, run, psk, probe, tell, watch } = examination
  if (addresses.length === 0) {
    tell(skipped(['address'], 'no address of a member was given'))
    return []
  }
  const dialled = await watch('dialling the addresses', () =>
    Promise.all(addresses.map((address) => probe.call(address))),
  )
  const calls = dialled.some(({ peer }) => peer !== null)
    ? dialled
    : await watch('waiting for a call', () => withCallBack(examination, dialled))
  const reached = peersOf(calls)
  const home = reached.length === 0 ? causeOf(calls, run !== null) : null
  tell({ about: 'calls', calls, withKey: psk !== null, home })
  return reached
}

/** Marks the first address on this network whose peer has called this one, or does so soon. */
async function withCallBack(
  { arrivals, mesh, staysHere }: Examination,
  calls: readonly AddressProbe[],
): Promise<readonly AddressProbe[]> {
  if (staysHere) return calls
  const silent = calls.filter(
    ({ isSilent, address }) => isSilent && isLanOnly(address) && !isOnOtherPrivateNetwork(address),
  )
  const endMs = performance.now() + CALL_BACK_MS
  while (silent.length > 0 && performance.now() < endMs) {
    const callers = [...(arrivals ?? []), ...mesh.peers()]
    const found = silent.find(({ address }) => callers.includes(peerOf(address)!))
    if (found)
      return calls.with(calls.indexOf(found), { ...found, peer: peerOf(found.address), callsBack: true })
    await pause(100)
  }
  return calls
}

/** Asks the peers to admit this one, one at a time, until one does. */
async function askAll(examination: Examination, peers: readonly Reached[]): Promise<Admission | null> {
  const { invitation, tell } = examination
  const hasTicket = invitation !== null
  if (peers.length === 0) {
    tell(skipped(['admission', ...afterAdmission], 'no member could be reached'))
    return null
  }
  for (const reached of peers) {
    const asked = await ask(examination, reached)
    if ('genesis' in asked) {
      const { genesis } = asked
      const run = runIdOf(genesis, sha256)
      tell({ about: 'admission', answer: { kind: 'accepted', run, name: genesis.name }, hasTicket })
      return asked
    }
    if (reached === peers.at(-1)) tell({ about: 'admission', answer: asked, hasTicket })
  }
  tell(skipped(afterAdmission, 'no member admitted this peer'))
  return null
}

async function ask(
  { run, mesh, watch }: Examination,
  { peer, address }: Reached,
): Promise<Admission | FactAbout<'admission'>['answer']> {
  try {
    const answer = await watch('asking to be admitted', async () => {
      // A member hangs up on a peer that has not asked, and addresses that stay silent take longer than that.
      await mesh.dial(address)
      return mesh.hello(peer, { run: null, config: null, name: 'doctor' })
    })
    if (!answer.accepted) return { kind: 'refused', reason: answer.reason, later: answer.later, by: peer }
    const genesis = parseGenesis(answer.genesis)
    const theirs = originOf(genesis, sha256)
    if (run === null || theirs === run) return { ...answer, peer, genesis }
    return { kind: 'refused', reason: `it belongs to run ${theirs.slice(0, 12)}`, later: false, by: peer }
  } catch (error) {
    return { kind: 'silent', reason: (error as Error).message, by: peer }
  }
}

async function introduce({ probe, tell, watch, log }: Examination, peer: PeerId): Promise<Introduction> {
  const introduction = await watch('asking for its version', () => probe.introduce(peer)).catch((error) => {
    log(`the member did not identify itself: ${reasonOf(error)}`)
    return { protocolVersion: null, seenAs: null }
  })
  tell({ about: 'version', own: PROTOCOL_VERSION, theirs: introduction.protocolVersion })
  return introduction
}

async function examineNat({ relays, tell, watch }: Examination, member: Introduction | null): Promise<void> {
  const responders = stunServersAt(relays)
  const seenAs = member?.seenAs ?? null
  if (responders.length === 0 && seenAs === null) {
    const why = 'no peer outside could tell the address that it sees this machine at; a relay could'
    return tell(skipped(['nat'], why))
  }
  const sightings = await watch("asking for this machine's public address", () =>
    queryStunServers(responders),
  )
  tell({ about: 'nat', sightings, seenAs })
}

/** Relays are tried first, because they are more likely than members to be outside this network. */
async function examinePorts(examination: Examination, member: PeerId | null): Promise<void> {
  const { relays, mesh, probe, tell, watch, log } = examination
  const skip = (why: string) => tell(skipped(['reachable'], why))
  if (mesh.addresses().every((address) => relayOn(address).length > 0))
    return skip('this peer is not listening on any address')
  const others = [
    ...relays.map((relay) => ({ by: 'relay', peer: peerOf(relay) }) as const),
    { by: 'member', peer: member } as const,
  ]
  for (const { by, peer } of others) {
    if (peer === null) continue
    try {
      const calledBack = await watch('testing whether this machine can be reached', () =>
        probe.callBack(peer),
      )
      return tell({ about: 'called-back', by, calledBack })
    } catch (error) {
      log(`${peer} could not connect back: ${(error as Error).message}`)
    }
  }
  skip('no peer outside could try to connect to this machine; a member or a relay could')
}

async function examinePath({ mesh, probe, punches, tell, watch }: Examination, peer: PeerId): Promise<void> {
  const current = () => mesh.paths().find((path) => path.peer === peer)
  const stays =
    current()?.kind === 'relayed'
      ? await watch('trying to connect directly', () => punches.outcome(peer))
      : null
  const path = current()
  if (path === undefined)
    return tell(skipped(['path', 'speed', 'clocks'], 'the connection was lost in the meantime'))
  tell({ about: 'path', kind: path.kind, address: path.address, stays })
  const echo = await watch('measuring the connection', () => probe.echo(peer)).catch((error) =>
    problemOf(error, 'try again when the member is less busy'),
  )
  tell({ about: 'speed', echo })
  tell(await compareClocks(mesh, peer))
}

async function compareClocks(mesh: Mesh, peer: PeerId): Promise<Fact> {
  const beforeMs = Date.now()
  try {
    const { time } = await mesh.status(peer)
    const roundTripMs = Date.now() - beforeMs
    return { about: 'clocks', aheadMs: Date.parse(time) - (beforeMs + roundTripMs / 2), roundTripMs }
  } catch (error) {
    return skipped(['clocks'], `the member did not report its time: ${(error as Error).message}`)
  }
}

/** A peer, and the best address at which it answered. */
interface Reached {
  readonly peer: PeerId
  readonly address: string
}

/** The peers that answered, directly connected ones first. */
function peersOf(calls: readonly AddressProbe[]): readonly Reached[] {
  const answered = calls.flatMap(({ peer, ...call }) => (peer === null ? [] : [{ peer, ...call }]))
  return answered
    .sort((a, b) => Number(a.kind === 'relayed') - Number(b.kind === 'relayed'))
    .filter((call, at, all) => all.findIndex(({ peer }) => peer === call.peer) === at)
}

/** The outcomes of attempts to upgrade relayed connections to direct ones. */
class Punches {
  readonly #ended = new Map<PeerId, string | null>()
  readonly #waiters = new Map<PeerId, (reason: string | null) => void>()

  heard({ peer, address, outcome, reason }: Attempt): void {
    if (peer === null || !address.includes('/webrtc')) return
    const why = outcome === 'connected' ? null : reason
    this.#ended.set(peer, why)
    this.#waiters.get(peer)?.(why)
  }

  /** Resolves with the reason why the first attempt failed; null if it succeeded. */
  outcome(peer: PeerId): Promise<string | null> {
    const ended = this.#ended.get(peer)
    if (ended !== undefined) return Promise.resolve(ended)
    const { promise, resolve } = Promise.withResolvers<string | null>()
    const timer = setTimeout(resolve, PUNCH_MS, `no direct connection within ${PUNCH_MS / 1000} s`)
    this.#waiters.set(peer, resolve)
    return promise.finally(() => clearTimeout(timer))
  }
}

// Both sides of placement: a joining peer asks for its cluster or to found a swarm, and the leader answers.
//
// The ledger records a peer's place only once the peer is ready to train, which may be minutes later. Until then the
// peer keeps announcing its place, so that a new leader does not give its neighbour a different one.

import { hostname, networkInterfaces } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import type { PeerId, RunId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { heartbeatMs, maxGatherMs } from '../../protocol/core/deadlines.js'
import { clustersInUse, ungrouped } from '../../protocol/core/ledger/crowd.js'
import { presentMembers } from '../../protocol/core/ledger/ledger.js'
import type { PeerState } from '../../protocol/core/state.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import type { Newcomer, Placement, PlacementSource } from '../../protocol/ports/placement.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import type { Reporter } from '../reporter.js'
import { ownAddresses } from '../setup.js'
import type { KnownLeader } from './founding.js'
import { localSubnets, maxAutomaticClusters, placeNewcomer, type Resident } from './grouping.js'

const askAgainMs = 500
/** After so many tries, a peer reports that it is still waiting. */
const noticeTries = 20
const announceAgainMs = 2 * heartbeatMs
/** A new leader grants nothing for three announcements: one fails, one finds the leader, and one reaches it. */
const listeningBeats = (3 * announceAgainMs) / heartbeatMs

interface Asking {
  readonly mesh: Mesh
  readonly reporter: Pick<Reporter, 'note' | 'warn'>
  readonly stop: AbortSignal
}

const machineIn = (run: RunId): string => sha256(new TextEncoder().encode(`${run} ${hostname()}`))

const newcomerOf = (run: RunId, name: string, mesh: Mesh): Newcomer => ({
  name,
  cluster: null,
  addresses: ownAddresses(mesh),
  subnets: localSubnets(networkInterfaces()),
  machine: machineIn(run),
  tried: [],
})

/** Finds the cluster of a peer that names none, and tells its user. */
export async function findCluster(run: RunId, name: string, asking: Asking): Promise<string> {
  const { mesh, reporter, stop } = asking
  const chosen = (cluster: string, what: string) => {
    reporter.note(`${what}. To choose its cluster yourself, start it with --cluster NAME.`)
    announceCluster(run, name, cluster, mesh, stop)
    return cluster
  }
  const tried: PeerId[] = []
  for (;;) {
    const answer = await askLeader(
      { ...newcomerOf(run, name, mesh), tried },
      ['granted', 'candidates'],
      asking,
    )
    if (answer.kind === 'granted')
      return chosen(
        answer.cluster,
        answer.cluster === ungrouped
          ? `This peer stays ${ungrouped} and sends its own updates, because the run has ${maxAutomaticClusters} clusters or more`
          : `This peer starts cluster ${answer.cluster}, because it found no member on its local network`,
      )
    const dials = answer.peers.map(({ id, addresses }) => mesh.answersAt(id, addresses, stop))
    for (const [i, { id, name: other, cluster }] of answer.peers.entries()) {
      if (await dials[i])
        return chosen(cluster, `This peer joins cluster ${cluster}, because ${other} is on its local network`)
      tried.push(id)
    }
  }
}

/** Lets neighbours find a cluster while its first peer still downloads. Its admission does the same later. */
export function announceCluster(
  run: RunId,
  name: string,
  cluster: string,
  mesh: Mesh,
  stop?: AbortSignal,
): void {
  void announce({ ...newcomerOf(run, name, mesh), cluster }, mesh, stop)
}

/** Tells all connected peers of this peer's place, and then whoever leads, until the ledger has it or the run is gone. */
async function announce(place: Newcomer, mesh: Mesh, stop?: AbortSignal): Promise<void> {
  let leader: PeerId | undefined
  for (let unheardMs = 0; unheardMs < maxGatherMs && !stop?.aborted; unheardMs += announceAgainMs) {
    const peers: readonly PeerId[] = leader === undefined ? mesh.peers() : [leader]
    const decision = await firstDecision(mesh, peers, place, ['granted', 'taken'])
    if (decision?.answer.kind === 'taken') return
    leader = decision?.peer
    if (leader !== undefined) unheardMs = 0
    await sleep(announceAgainMs, undefined, { ref: false })
  }
}

/** Asks these peers at once, and dials any leader that they name. Resolves to null if none of them decides. */
function firstDecision<Kind extends Placement['kind']>(
  mesh: Mesh,
  peers: readonly PeerId[],
  request: Newcomer,
  kinds: readonly Kind[],
) {
  const ask = async (peer: PeerId) => {
    const answer = await mesh.askPlacement(peer, request)
    if (kinds.some((kind) => kind === answer.kind))
      return { peer, answer: answer as Placement & { kind: Kind } }
    if (answer.kind === 'referral' && answer.leader !== null) mesh.call(answer.leader, answer.leaderAddresses)
    throw new Error('it does not lead')
  }
  return Promise.any(peers.map(ask)).catch(() => null)
}

/** Asks all connected peers until one decides. Like an admission, this waits for as long as there is no leader. */
async function askLeader<Kind extends Placement['kind']>(
  request: Newcomer,
  kinds: readonly Kind[],
  { mesh, reporter, stop }: Asking,
): Promise<Placement & { readonly kind: Kind }> {
  for (let tries = 1; ; tries++) {
    const peers = mesh.peers()
    const decision = await firstDecision(mesh, peers, request, kinds)
    if (decision !== null && !stop.aborted) return decision.answer
    // A failure does not matter, because another peer is asked next.
    if (peers.length > 0) mesh.askForPeers(peers[tries % peers.length]).catch(() => {})
    if (tries % noticeTries === 0) reporter.warn('Still looking for the leader of the run.')
    await sleep(askAgainMs, undefined, { signal: stop })
  }
}

export interface Answering {
  readonly mesh: Mesh
  readonly run: RunId
  readonly genesis: Genesis
  readonly name: string
  readonly cluster: string
  /** A founder answers while its engine starts, as nobody else can lead yet. */
  readonly founds: boolean
  /** Undefined until this peer's core has started. */
  readonly state: () => PeerState | undefined
  readonly leader: () => KnownLeader
}

/** A place that was granted or announced holds while its peer is connected. Followers note it too, as they may lead next. */
export function placementAnswers({
  mesh,
  run,
  genesis,
  name,
  cluster,
  founds,
  state: current,
  leader,
}: Answering): PlacementSource {
  const granted = new Map<PeerId, Resident>()
  return (from, request) => {
    const state = current()
    const ledger = state?.lead?.proposed
    const decides = state === undefined ? founds : ledger !== undefined
    const referral = () => ({ kind: 'referral', ...leader() }) as const

    const connected = new Set(mesh.peers())
    for (const id of granted.keys())
      if (id === from || !connected.has(id) || ledger?.members.get(id)?.present) granted.delete(id)
    const grant = (place: string): Placement => {
      granted.set(from, { ...request, id: from, cluster: place })
      return { kind: 'granted', cluster: place }
    }
    if (request.cluster !== null) {
      if (ledger?.members.get(from)?.present) return { kind: 'taken' }
      const answer = grant(request.cluster)
      return decides ? answer : referral()
    }
    const isListening = state?.lead != null && state.term > 1 && state.lead.beats <= listeningBeats
    if (!decides || isListening) return referral()
    const self = { id: mesh.self, name, cluster, addresses: ownAddresses(mesh), machine: machineIn(run) }
    const members =
      ledger === undefined ? [] : presentMembers(ledger).filter(({ id }) => id !== from && id !== self.id)
    const clusters = clustersInUse({ clusters: genesis.clusters.map((one) => one.name) }, ledger)
    const placement = placeNewcomer(
      request,
      [self, ...members, ...granted.values()],
      clusters,
      ledger?.clusters,
    )
    return placement.kind === 'granted' ? grant(placement.cluster) : placement
  }
}

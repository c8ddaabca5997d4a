// Both sides of placement: a joining peer asks for its cluster or to found a swarm, and the leader answers.

import { hostname, networkInterfaces } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import type { PeerId, RunId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { clustersInUse, ungrouped } from '../../protocol/core/ledger/crowd.js'
import { presentMembers } from '../../protocol/core/ledger/ledger.js'
import type { PeerState } from '../../protocol/core/state.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import type {
  Newcomer,
  Placement,
  PlacementRequest,
  PlacementSource,
} from '../../protocol/ports/placement.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import type { Reporter } from '../reporter.js'
import { clusterPeer } from '../runtime/upper/speakers.js'
import { ownAddresses } from '../setup.js'
import type { KnownLeader } from './founding.js'
import { localSubnets, maxAutomaticClusters, placeNewcomer, type Resident } from './grouping.js'

const askAgainMs = 500
/** After so many tries, a peer reports that it is still waiting. */
const noticeTries = 20

interface Asking {
  readonly mesh: Mesh
  readonly reporter: Pick<Reporter, 'note' | 'warn'>
  readonly stop: AbortSignal
}

const machineIn = (run: RunId): string => sha256(new TextEncoder().encode(`${run} ${hostname()}`))

const newcomerOf = (run: RunId, name: string, mesh: Mesh): Newcomer => ({
  kind: 'group',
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

/** Lets neighbours find a named cluster while its first peer still downloads. Its admission does the same later. */
export function announceCluster(run: RunId, name: string, cluster: string, mesh: Mesh): void {
  const request = { ...newcomerOf(run, name, mesh), cluster }
  void Promise.allSettled(mesh.peers().map((peer) => mesh.askPlacement(peer, request)))
}

/** Whether this peer is the one that founds the swarm of its cluster, in a hierarchical run. */
export const mayFound = async (cluster: string, asking: Asking): Promise<boolean> =>
  (await askLeader({ kind: 'found', cluster }, ['granted', 'taken'], asking)).kind === 'granted'

/** Asks all connected peers until one decides. Like an admission, this waits for as long as there is no leader. */
async function askLeader<Kind extends Placement['kind']>(
  request: PlacementRequest,
  kinds: readonly Kind[],
  { mesh, reporter, stop }: Asking,
): Promise<Placement & { readonly kind: Kind }> {
  const ask = async (peer: PeerId) => {
    const answer = await mesh.askPlacement(peer, request)
    if (kinds.some((kind) => kind === answer.kind)) return answer as Placement & { kind: Kind }
    if (answer.kind === 'referral' && answer.leader !== null) mesh.call(answer.leader, answer.leaderAddresses)
    throw new Error('it does not lead')
  }
  for (let tries = 1; ; tries++) {
    const peers = mesh.peers()
    const answer = await Promise.any(peers.map(ask)).catch(() => null)
    if (answer !== null && !stop.aborted) return answer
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
  /** The states of this peer's swarms, the upper one first; empty until it has started. */
  readonly states: () => readonly PeerState[]
  readonly leader: () => KnownLeader
}

/** What a leader grants holds while the peer is connected, which bridges the time until the ledger has it. */
export function placementAnswers({
  mesh,
  run,
  genesis,
  name,
  cluster,
  founds,
  states,
  leader,
}: Answering): PlacementSource {
  const granted = new Map<PeerId, Resident>()
  const isFlat = genesis.run.hierarchy === undefined
  return (from, request) => {
    const [state, own] = [states().at(0), states().at(-1)]
    const hasBegun = founds || (own?.term ?? 0) > 0
    if (request.kind === 'found' && request.cluster === cluster && hasBegun) return { kind: 'taken' }
    const ledger = isFlat || state?.setup.isUpper ? state?.lead?.proposed : undefined
    const decides = state === undefined ? founds : ledger !== undefined
    if (!decides || isFlat !== (request.kind === 'group')) return { kind: 'referral', ...leader() }

    const connected = new Set(mesh.peers())
    for (const id of granted.keys())
      if (id === from || !connected.has(id) || (isFlat && ledger?.members.get(id)?.present))
        granted.delete(id)
    if (request.kind === 'found') {
      const isClaimed = [...granted.values()].some((one) => one.cluster === request.cluster)
      if (isClaimed || ledger?.members.get(clusterPeer(request.cluster))) return { kind: 'taken' }
      granted.set(from, { id: from, name: from, cluster: request.cluster, addresses: [] })
      return { kind: 'granted', cluster: request.cluster }
    }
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
    if (placement.kind === 'granted') granted.set(from, { ...request, id: from, cluster: placement.cluster })
    return placement
  }
}

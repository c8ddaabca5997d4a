// Lets a peer that knows few others ask them for more, and one that has lost its relays dial members that could relay.
import type { PeerId } from '../../base/ids.js'
import { presentMembers } from '../../protocol/core/ledger/ledger.js'
import type { Address } from '../../protocol/core/messages.js'
import type { PeerState } from '../../protocol/core/state.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import { missingVoters } from './missing-voters.js'
import { relayCandidates } from './relay-candidates.js'

const EVERY_MS = 15_000
/** The interval without a quorum. A member may have heard that a missing voter has registered with another relay. */
const EVERY_MS_WITHOUT_VOTERS = 3_000
/** With this many connections, a peer can still fetch and gossip whichever of the others leaves. */
const ENOUGH = 4

/** Keeps a plain worker's relay candidates across a restart. */
export interface CandidateStore {
  load(): Promise<readonly Address[]>
  keep(candidates: readonly Address[]): void
}

export class PeerRefresh {
  readonly #timer: NodeJS.Timeout
  #sinceMs = 0
  /** Peers are asked in turn. */
  #turn = 0
  #replicaTurn = 0
  #hadRelay = false
  #ticks = 0
  /** The relay candidates in this peer's ledger. They are cached for one tick, as a whole crowd may ask for them. */
  #ownCandidates: readonly Address[] | null = null
  /** A plain worker has no ledger, so it keeps the candidates that a replica named last. */
  #fetchedCandidates: readonly Address[] = []

  constructor(
    private readonly mesh: Mesh,
    private readonly state: () => PeerState,
    private readonly store?: CandidateStore,
  ) {
    store?.load().then(
      (stored) => {
        if (this.#fetchedCandidates.length === 0) this.#fetchedCandidates = stored
      },
      // As with a damaged file, the next replica names them again.
      () => {},
    )
    mesh.tellPeers(() => known(state()))
    mesh.tellRelayCandidates(() => this.#candidates())
    this.#timer = setInterval(() => this.#tick(), EVERY_MS_WITHOUT_VOTERS)
    this.#askIfFew()
  }

  close(): void {
    clearInterval(this.#timer)
  }

  #tick(): void {
    this.#sinceMs += EVERY_MS_WITHOUT_VOTERS
    this.#ownCandidates = null
    const state = this.state()
    const lacksQuorum = missingVoters(state).length > 0
    const hasRelay = this.mesh.relays().length > 0
    this.#hadRelay ||= hasRelay
    if (hasRelay && this.#ticks++ % (EVERY_MS / EVERY_MS_WITHOUT_VOTERS) === 0) this.#fetchCandidates()
    const isCutOff = lacksQuorum || lacksReplicas(state, this.mesh.peers())
    // Peers that still have a quorum must dial too, or those who were cut off could not reach them.
    if (!hasRelay && (isCutOff || this.#hadRelay))
      for (const { peer, addresses } of this.#candidates()) this.mesh.call(peer, addresses)
    if (lacksQuorum) this.#ask(ENOUGH)
    else if (this.#sinceMs >= EVERY_MS) this.#askIfFew()
  }

  #candidates(): readonly Address[] {
    if (this.#isPlainWorker()) return this.#fetchedCandidates
    this.#ownCandidates ??= relayCandidates(this.state())
    return this.#ownCandidates
  }

  #fetchCandidates(): void {
    if (!this.#isPlainWorker()) return
    const replicas = connectedReplicas(this.state(), this.mesh.peers())
    if (replicas.length === 0) return
    this.mesh.askForRelayCandidates(replicas[this.#replicaTurn++ % replicas.length]).then(
      (candidates) => {
        this.#fetchedCandidates = candidates
        this.store?.keep(candidates)
      },
      // The previous answer serves until the next replica is asked.
      () => {},
    )
  }

  #isPlainWorker(): boolean {
    return this.state().replica === null
  }

  #askIfFew(): void {
    const peers = this.mesh.peers()
    const state = this.state()
    if (peers.length < ENOUGH || lacksNeighbours(state, peers) || lacksReplicas(state, peers)) this.#ask(1)
  }

  #ask(most: number): void {
    this.#sinceMs = 0
    const peers = this.mesh.peers()
    for (let count = 0; count < Math.min(most, peers.length); count++)
      // A failure does not matter, because some peer will be asked again soon.
      this.mesh.askForPeers(peers[this.#turn++ % peers.length]).catch(() => {})
  }
}

/** The addresses of members. A peer that is only a worker knows those of the replicas. */
function known({ lead, replica, replicas }: PeerState): readonly Address[] {
  const ledger = lead?.proposed ?? replica?.ledger
  if (ledger === undefined) return replicas
  return presentMembers(ledger).map(({ id, addresses }) => ({ peer: id, addresses }))
}

export const connectedReplicas = ({ replicas }: PeerState, peers: readonly PeerId[]): readonly PeerId[] =>
  replicas.map(({ peer }) => peer).filter((peer) => peers.includes(peer))

/** A worker that reaches only other workers needs the replicas' new addresses. */
const lacksReplicas = (state: PeerState, peers: readonly PeerId[]): boolean =>
  state.replica === null && connectedReplicas(state, peers).length === 0

/**
 * Whether a worker should look for more peers. In a crowd, a worker that knows only the replicas would download
 * everything from them.
 */
const lacksNeighbours = ({ worker, replica, replicas }: PeerState, peers: readonly PeerId[]): boolean =>
  replica === null && worker.inCrowd && peers.every((one) => replicas.some(({ peer }) => peer === one))

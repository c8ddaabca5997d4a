// Tracks the speaker of each cluster in the upper swarm, which is the replica that leads the cluster's newest term.

import { type Generation, type PeerId, peerId, type Term } from '../../../base/ids.js'
import { unresponsiveMs } from '../../../protocol/core/deadlines.js'
import type { LedgerState } from '../../../protocol/core/ledger/ledger.js'
import type { SpeakerClaim } from '../../../protocol/core/messages.js'
import { MAX_ADDRESSES } from '../../../protocol/wire/fields.js'

const prefix = 'cluster:'

/** A cluster's id as a peer of the upper swarm, which stays the same whoever leads it. */
export const clusterPeer = (cluster: string): PeerId => peerId(`${prefix}${cluster}`)

/** The cluster behind a peer id of the upper swarm; null if the id is that of an actual peer. */
export const clusterOfPeer = (peer: PeerId): string | null =>
  peer.startsWith(prefix) ? peer.slice(prefix.length) : null

/** Precedes the peer id in an address. */
const peerIdMarker = '/p2p/'

/** The addresses of a cluster are those of its replicas, since one of them leads it. */
export const clusterAddresses = (replicas: readonly PeerId[]): readonly string[] =>
  replicas.slice(0, MAX_ADDRESSES).map((peer) => `${peerIdMarker}${peer}`)

/** A replica's view of who leads its cluster, and in which recovery generation and term. */
export interface LeaderView {
  readonly leader: PeerId | null
  readonly generation: Generation
  readonly term: Term
}

export interface SpeakersParts {
  readonly clusters: readonly string[]
  /** The ledger of the upper swarm; null if this peer does not hold it. */
  readonly ledger: () => LedgerState | null
  /** Asks a replica who leads its cluster. Rejects if the replica does not answer. */
  readonly ask: (replica: PeerId) => Promise<LeaderView>
  /** Monotonic time in ms. */
  readonly now: () => number
}

/** The minimum pause between two queries to a cluster's replicas, however many claims arrive. */
const askAgainMs = unresponsiveMs

/**
 * Decides which claims to speak for a cluster are accepted. Replicas are trusted, and workers are not. So a peer is
 * accepted if the upper ledger lists it as a replica of the cluster, or if a listed replica confirms that it leads.
 * Until a cluster has been admitted there is no list, and any peer that is not revoked is trusted.
 */
export class Speakers {
  /** The newest accepted claim for each cluster, and the peer that made it. */
  readonly #claims = new Map<string, { readonly claim: SpeakerClaim; readonly peer: PeerId }>()
  /** The latest answers of each cluster's replicas. */
  readonly #answers = new Map<string, readonly LeaderView[]>()
  /** For each cluster, the latest leader that a listed replica has confirmed. The ledger may not list it yet. */
  readonly #vouchedFor = new Map<string, PeerId>()
  /** For each cluster, the time until which its replicas are not asked again. */
  readonly #nextQueryAt = new Map<string, number>()

  constructor(private readonly parts: SpeakersParts) {}

  /**
   * Handles a peer's claim to speak for a cluster.
   *
   * @returns false if the peer is not authorized or its term is over, in which case its message must be ignored
   */
  acceptClaim(claim: SpeakerClaim, peer: PeerId): boolean {
    if (this.#isConfirmed(claim, peer)) this.#vouchedFor.set(claim.cluster, peer)
    if (!this.#mayLead(claim.cluster, peer)) {
      void this.#askWhoLeads(claim.cluster)
      return false
    }
    const known = this.#validClaim(claim.cluster)
    if (known !== null && isOlder(claim, known.claim)) return false
    // A term has only one leader, so if two peers claim the same one, the first is believed.
    if (known !== null && !isOlder(known.claim, claim) && known.peer !== peer) return false
    this.#claims.set(claim.cluster, { claim, peer })
    return true
  }

  /** Returns a cluster's speaker, or null if none is known. */
  speakerOf(cluster: string): PeerId | null {
    return this.#validClaim(cluster)?.peer ?? null
  }

  /**
   * The peers to send a cluster's messages to: its speaker, or all its replicas if this peer has not heard
   * from one, for instance because it has only just become the upper leader. Replicas that don't speak for
   * the cluster ignore them.
   */
  recipientsFor(cluster: string): readonly PeerId[] {
    const speaker = this.speakerOf(cluster)
    return speaker === null ? (this.#replicasOf(cluster) ?? []) : [speaker]
  }

  /** Returns the clusters whose current speaker is `peer`. */
  clustersOf(peer: PeerId): readonly string[] {
    return [...this.#claims.keys()].filter((cluster) => this.speakerOf(cluster) === peer)
  }

  /** Returns a cluster's accepted claim. It is checked on every use, as its peer may turn out not to be a replica. */
  #validClaim(cluster: string) {
    const known = this.#claims.get(cluster)
    return known !== undefined && this.#mayLead(cluster, known.peer) ? known : null
  }

  #mayLead(cluster: string, peer: PeerId): boolean {
    const { clusters, ledger } = this.parts
    if (!clusters.includes(cluster) || ledger()?.revoked[peer] !== undefined) return false
    const replicas = this.#replicasOf(cluster)
    return replicas === null || replicas.includes(peer) || this.#vouchedFor.get(cluster) === peer
  }

  /** Returns the cluster's listed replicas that are not revoked, or null if no admission of the cluster is known. */
  #replicasOf(cluster: string): readonly PeerId[] | null {
    const ledger = this.parts.ledger()
    const named = ledger?.members.get(clusterPeer(cluster))?.addresses
    if (ledger === null || named === undefined) return null
    const peers = named.map((address) =>
      peerId(address.slice(address.lastIndexOf(peerIdMarker) + peerIdMarker.length)),
    )
    return peers.filter((peer) => ledger.revoked[peer] === undefined)
  }

  #isConfirmed({ cluster, epoch: generation, term }: SpeakerClaim, peer: PeerId): boolean {
    const answers = this.#answers.get(cluster) ?? []
    return answers.some(
      (view) => view.leader === peer && view.generation === generation && view.term === term,
    )
  }

  /**
   * Asks a cluster's replicas who leads it. A rejected peer repeats its claim with its next heartbeat, and by then a
   * replica may have confirmed it. The query is rate-limited and does not depend on the claimant, so false claims can
   * neither multiply the queries nor delay the real leader.
   */
  async #askWhoLeads(cluster: string): Promise<void> {
    const replicas = this.#replicasOf(cluster) ?? []
    if (replicas.length === 0 || this.parts.now() < (this.#nextQueryAt.get(cluster) ?? 0)) return
    this.#nextQueryAt.set(cluster, Number.POSITIVE_INFINITY)
    const answers = await Promise.allSettled(replicas.map(this.parts.ask))
    this.#answers.set(
      cluster,
      answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : [])),
    )
    this.#nextQueryAt.set(cluster, this.parts.now() + askAgainMs)
  }
}

type Tenure = Pick<SpeakerClaim, 'epoch' | 'term'>

const isOlder = (a: Tenure, b: Tenure): boolean =>
  a.epoch < b.epoch || (a.epoch === b.epoch && a.term < b.term)

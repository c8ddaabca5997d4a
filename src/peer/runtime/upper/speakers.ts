// Tracks who speaks for each cluster in the upper swarm: the last replica to claim it in the newest term.

import { type Epoch, type PeerId, peerId, type Term } from '../../../base/ids.js'
import { doubtMs } from '../../../protocol/core/deadlines.js'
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
const at = '/p2p/'

/** The addresses of a cluster are those of its replicas, since one of them leads it. */
export const clusterAddresses = (replicas: readonly PeerId[]): readonly string[] =>
  replicas.slice(0, MAX_ADDRESSES).map((peer) => `${at}${peer}`)

/** Whom a replica follows in its cluster. */
export interface Followed {
  readonly leader: PeerId | null
  readonly epoch: Epoch
  readonly term: Term
}

export interface SpeakersParts {
  readonly clusters: readonly string[]
  /** The ledger of the upper swarm; null if this peer does not hold it. */
  readonly ledger: () => LedgerState | null
  /** Asks a peer. Rejects if the peer does not answer. */
  readonly ask: (replica: PeerId) => Promise<Followed>
  /** Monotonic time in ms. */
  readonly now: () => number
}

/** How long a cluster's replicas are not asked again after answering, whoever claims to lead meanwhile. */
const askAgainMs = doubtMs

/**
 * Replicas are trusted, workers are not. So a peer may speak for a cluster if the cluster named it as a
 * replica when it was admitted there, or if one of those replicas says that it follows this peer. The first
 * peer to speak for a cluster is believed.
 */
export class Speakers {
  readonly #of = new Map<string, { readonly claim: SpeakerClaim; readonly peer: PeerId }>()
  /** The latest answers of each cluster's replicas. */
  readonly #answers = new Map<string, readonly Followed[]>()
  /** Leaders that a replica follows but that the cluster has not named yet. */
  readonly #vouchedFor = new Map<string, PeerId>()
  /** For each cluster, the time until which its replicas are not asked again. */
  readonly #quietUntil = new Map<string, number>()

  constructor(private readonly parts: SpeakersParts) {}

  /**
   * A peer claims to speak for a cluster.
   *
   * @returns false if it may not, or if its term is over; its message is then ignored
   */
  hear(claim: SpeakerClaim, peer: PeerId): boolean {
    if (this.#isFollowed(claim, peer)) this.#vouchedFor.set(claim.cluster, peer)
    if (!this.#mayLead(claim.cluster, peer)) {
      void this.#askWhoLeads(claim.cluster)
      return false
    }
    const known = this.#known(claim.cluster)
    if (known !== null && isOlder(claim, known.claim)) return false
    // A term has only one leader, so if two peers claim the same one, the first is believed.
    if (known !== null && !isOlder(known.claim, claim) && known.peer !== peer) return false
    this.#of.set(claim.cluster, { claim, peer })
    return true
  }

  /** Null while no peer has spoken for the cluster. */
  of(cluster: string): PeerId | null {
    return this.#known(cluster)?.peer ?? null
  }

  /**
   * The peers to send a cluster's messages to: its speaker, or all its replicas if this peer has not heard
   * from one, for instance because it has only just become the upper leader. Replicas that don't speak for
   * the cluster ignore them.
   */
  reach(cluster: string): readonly PeerId[] {
    const speaker = this.of(cluster)
    return speaker === null ? (this.#replicasOf(cluster) ?? []) : [speaker]
  }

  /** The clusters for which this peer was the last to speak. */
  clustersOf(peer: PeerId): readonly string[] {
    return [...this.#of.keys()].filter((cluster) => this.of(cluster) === peer)
  }

  /** Checked again each time: a peer that was believed first may turn out not to be a replica. */
  #known(cluster: string) {
    const known = this.#of.get(cluster)
    return known !== undefined && this.#mayLead(cluster, known.peer) ? known : null
  }

  #mayLead(cluster: string, peer: PeerId): boolean {
    const { clusters, ledger } = this.parts
    if (!clusters.includes(cluster) || ledger()?.revoked[peer] !== undefined) return false
    const replicas = this.#replicasOf(cluster)
    return replicas === null || replicas.includes(peer) || this.#vouchedFor.get(cluster) === peer
  }

  /** Null for a cluster that has never been admitted. */
  #replicasOf(cluster: string): readonly PeerId[] | null {
    const ledger = this.parts.ledger()
    const named = ledger?.members.get(clusterPeer(cluster))?.addresses
    if (ledger === null || named === undefined) return null
    const peers = named.map((address) => peerId(address.slice(address.lastIndexOf(at) + at.length)))
    return peers.filter((peer) => ledger.revoked[peer] === undefined)
  }

  #isFollowed({ cluster, epoch, term }: SpeakerClaim, peer: PeerId): boolean {
    const answers = this.#answers.get(cluster) ?? []
    return answers.some((since) => since.leader === peer && since.epoch === epoch && since.term === term)
  }

  /**
   * A peer that may not speak yet tries again with its next heartbeat, and by then one of the named replicas
   * may have vouched for it. Who claims to lead makes no difference to the questions, so a liar can neither
   * cause more of them nor delay anyone.
   */
  async #askWhoLeads(cluster: string): Promise<void> {
    const replicas = this.#replicasOf(cluster) ?? []
    if (replicas.length === 0 || this.parts.now() < (this.#quietUntil.get(cluster) ?? 0)) return
    this.#quietUntil.set(cluster, Number.POSITIVE_INFINITY)
    const answers = await Promise.allSettled(replicas.map(this.parts.ask))
    this.#answers.set(
      cluster,
      answers.flatMap((answer) => (answer.status === 'fulfilled' ? [answer.value] : [])),
    )
    this.#quietUntil.set(cluster, this.parts.now() + askAgainMs)
  }
}

type Since = Pick<SpeakerClaim, 'epoch' | 'term'>

const isOlder = (a: Since, b: Since): boolean => a.epoch < b.epoch || (a.epoch === b.epoch && a.term < b.term)

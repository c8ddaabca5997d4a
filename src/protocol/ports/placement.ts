// What a joining peer asks before it takes its place. Only the leader decides, so peers that start together agree.
import type { PeerId } from '../../base/ids.js'

/** A peer that is about to join a run in which each cluster acts as one worker. */
export interface Newcomer {
  readonly name: string
  /** Null until its user or a leader has named one. */
  readonly cluster: string | null
  readonly addresses: readonly string[]
  /** Its local networks, as in 192.168.0.7/24. */
  readonly subnets: readonly string[]
  /** A hash of its host name. */
  readonly machine: string
  /** The peers that did not answer at their addresses on those networks. */
  readonly tried: readonly PeerId[]
}

export interface PlacedPeer {
  readonly id: PeerId
  readonly name: string
  readonly cluster: string
  readonly addresses: readonly string[]
}

export type Placement =
  /** These peers may be on the newcomer's network, or on another that uses the same addresses. */
  | { readonly kind: 'candidates'; readonly peers: readonly PlacedPeer[] }
  | { readonly kind: 'granted'; readonly cluster: string }
  /** To a peer that announces its place: the ledger has it now. */
  | { readonly kind: 'taken' }

/** The answer of a peer that cannot decide. */
export interface Referral {
  readonly kind: 'referral'
  readonly leader: PeerId | null
  readonly leaderAddresses: readonly string[]
}

export type PlacementSource = (from: PeerId, request: Newcomer) => Placement | Referral

/** Most peers in an answer, and so the most that a newcomer dials at once. */
export const maxCandidates = 16
/** A newcomer that has tried this many gets no more candidates. */
export const maxTried = 4 * maxCandidates
export const maxSubnets = 32

// The port through which a peer communicates with others: control messages over direct streams, gossip on
// topics, and bulk data by name. The sender is identified by the connection or by a signature.

import type { Hash, PeerId, RunId } from '../../base/ids.js'
import type { Address, Manifest, Message, Topic } from '../core/messages.js'
import type { LinkEnd } from '../swarmfile/link-queues.js'
import type { BulkName, Hello, HelloAnswer } from '../wire/schemas.js'
import type { StepMessage } from '../wire/shared-steps.js'
import type { Refusal } from './admission.js'
import type { HistoryAnswer, HistoryRequest, HistorySource } from './history.js'
import type { AddressSource, Attempt, PeerPath } from './paths.js'
import type { Newcomer, Placement, PlacementSource, Referral } from './placement.js'
import type { BriefRequest, PeerStatus, StatusSource } from './status.js'

export { maxFillerBytes } from '../core/ledger/limits.js'
export type { BulkName, Hello, HelloAnswer }

export type JoinAnswer = HelloAnswer & {
  /** The protocol version of the peer that answered, if it differs. Joining is then impossible. */
  readonly otherVersion?: number
  /** The kind of refusal, in a run that requires tickets. */
  readonly refusal?: Refusal['kind']
}

/** Content that a donor provides. It must not change during a transfer; the receiver would notice. */
export interface BulkContent {
  readonly bytes: number
  /** The hashes of its chunks, if they are known. Otherwise the donor reads it once more to compute them. */
  readonly chunks?: readonly Hash[]
  /**
   * The bytes from `start` to `end`, without a copy if they are in memory. Rejects if they no longer exist.
   */
  read(start: number, end: number): Uint8Array | Promise<Uint8Array>
  /** Called when nobody needs the content any more. */
  close?(): void
}
/** Looks up content that others request from this peer; null if it does not have it. */
export type BulkSource = (
  name: BulkName,
) => Uint8Array | BulkContent | null | Promise<Uint8Array | BulkContent | null>

/** A download in an open file, which is gone once it is closed. */
export interface FetchedFile extends BulkContent {
  readonly descriptor: number
  close(): void
}

/** A download, in memory or in a file. */
export type Fetched = Uint8Array | FetchedFile

/** The progress of a download. */
export interface FetchProgress {
  /** Verified bytes, including any that were already here. */
  readonly bytes: number
  readonly total: number
  /** Number of peers currently sending. */
  readonly donors: number
}

/** If a donor takes longer to answer, the next one is asked as well. */
export const hedgeMs = 1_000

export interface FetchOptions {
  /** Called after every chunk. */
  readonly progress?: (progress: FetchProgress) => void
  /**
   * Maximum size of the content in bytes. A donor that announces more is rejected
   * before any memory is allocated.
   */
  readonly atMost?: number
  /**
   * Local content, or a function that produces it, that may have some chunks in common at the same positions.
   * Those are not downloaded.
   */
  readonly deltaBase?: Uint8Array | ((bytes: number) => BulkContent)
  /** The range of bytes that is needed, excluding the end; others may be missing. Everything by default. */
  readonly only?: { readonly from: number; readonly to: number }
}

export type Purpose = 'control' | 'gossip' | 'bulk'
/**
 * Sends bytes over an emulated line that other processes on this machine also use. Resolves to the time in
 * ms until they have left the line.
 *
 * @param from cluster of this peer
 */
export type SharedLink = (from: string, to: LinkEnd, bytes: number) => Promise<number>

export interface Traffic {
  readonly sent: Readonly<Record<Purpose, number>>
  readonly received: Readonly<Record<Purpose, number>>
  /** Application bytes that left the cluster and that entered it, also on the way to or from a relay. */
  readonly interClusterSent: number
  readonly interClusterReceived: number
}

/** No connected peer subscribes to the topic, so anything published there would reach nobody. */
export class NoSubscribers extends Error {
  override readonly name = 'NobodyListens'
  constructor(topic: string) {
    super(`No connected peer subscribes to ${topic}; offer the contribution to the leader directly.`)
  }
}

export interface MeshHandlers {
  message(from: PeerId, message: Message): void
  /**
   * Whether a contribution with this manifest is plausible. If not, no memory is allocated for it, and
   * it is reported as incomplete.
   */
  fits(manifest: Manifest): boolean
  /** Called for a contribution whose chunks have all arrived and match the hashes in its manifest. */
  contribution(from: PeerId, manifest: Manifest, payload: Uint8Array): void
  /**
   * Called for a contribution whose chunks did not all arrive by gossip in time, so that
   * it has to be fetched.
   */
  incomplete(from: PeerId, manifest: Manifest): void
  connected(peer: PeerId): void
  disconnected(peer: PeerId): void
  /** Called when a known member refuses this peer as revoked. */
  revoked(by: PeerId, reason: string): void
  /** Called when data was dropped because it was malformed, oversized, forged or from another run. */
  refused(from: PeerId | null, what: string, reason: string): void
  hello(from: PeerId, hello: Hello): HelloAnswer
  /** Called about once a second, and at the end, for downloads that take more than a second. */
  transferring(what: string, progress: FetchProgress): void
}

/** A peer in its run, as seen by the network. */
export type RunHandlers = Pick<
  MeshHandlers,
  'message' | 'fits' | 'contribution' | 'incomplete' | 'connected' | 'disconnected' | 'revoked'
>

/** Carries the messages of shared steps, directly from one member of the run to another. */
export interface StepChannel {
  /**
   * Queues a message behind the earlier ones for this peer. Returns false if the peer is not connected.
   *
   * @param stale drops the message if it is still in the queue
   */
  send(to: PeerId, message: StepMessage, stale?: AbortSignal): boolean
  listen(hear: (from: PeerId, message: StepMessage) => void): void
}

export interface Mesh {
  readonly self: PeerId
  readonly steps: StepChannel
  /** This peer's multiaddrs, including its peer id. */
  addresses(): readonly string[]
  peers(): readonly PeerId[]
  /** Joins a run: from then on, topics, control messages and bulk data are limited to that run. Others look for it by `origin`. */
  enter(run: RunId, cluster: string, origin?: RunId): void
  /** Dials an address; rejects with a message that says what failed and for which address. */
  dial(address: string): Promise<PeerId>
  /**
   * Like `dial`, but opens a new connection at just this address. Simultaneous calls of `dial` for one peer share
   * their time limit and their error.
   */
  dialExactly(address: string): Promise<PeerId>
  /**
   * Dials a peer at these addresses and those already known, now and whenever the connection is lost.
   * Addresses that do not belong to it are ignored.
   */
  call(peer: PeerId, addresses: readonly string[], by?: AddressSource): void
  /** Asks a connected peer for admission, with credentials if the run is not open to everyone. */
  hello(peer: PeerId, hello: Hello): Promise<JoinAnswer>
  /** Disconnects peers that no longer belong to the run, after its membership has changed. */
  reconsider(): void
  /** Asks a connected peer for the status of its run, whichever run that is. A brief one has no members or paths. */
  status(peer: PeerId, brief?: BriefRequest): Promise<PeerStatus>
  /** Sets the source of the status that other peers can request. */
  tellStatus(source: StatusSource): void
  /** Asks a connected member for a piece of the run's history that this peer lacks. */
  askHistory(peer: PeerId, request: HistoryRequest): Promise<HistoryAnswer>
  tellHistory(source: HistorySource): void
  /**
   * Queues a control message, split if it is too large. Returns false if the peer is not connected or its
   * bounded queue is full.
   */
  send(peer: PeerId, message: Message): boolean
  subscribe(topic: Topic): void
  unsubscribe(topic: Topic): void
  publish(topic: Topic, message: Message): void
  /**
   * Publishes a contribution in paced chunks on a gradients topic. Resolves when the last chunk has been
   * sent to all subscribers except those that are much slower than the rest, which receive it later. Rejects
   * with NobodyListens if there are no subscribers.
   */
  publishContribution(topic: Topic, manifest: Manifest, payload: Uint8Array): Promise<void>
  /**
   * Whether this payload is arriving by gossip: it was announced, but is neither
   * complete nor reported as `incomplete`.
   */
  arriving(payload: Hash): boolean
  /**
   * Downloads content from several `donors` at once, preferring the peer's own cluster, and from other peers
   * that are downloading it too. Every chunk is verified against `expected`, the hash of the content; with
   * null, whatever the first donor announces is accepted. Large content is written to disk as it arrives, so
   * that a later call can resume. Rejects with a UserError that includes the answer of every donor.
   */
  fetch(
    name: BulkName,
    donors: readonly PeerId[],
    expected: Hash | null,
    options?: FetchOptions,
  ): Promise<Uint8Array>
  /** Like `fetch`, but content as large as a large model stays on the disk, if this peer has one. */
  fetchLarge(
    name: BulkName,
    donors: readonly PeerId[],
    expected: Hash | null,
    options?: FetchOptions,
  ): Promise<Fetched>
  /** Downloads to a file, whose name ends in `.part` until it is complete. */
  fetchFile(
    name: BulkName,
    donors: readonly PeerId[],
    expected: Hash | null,
    path: string,
    options?: FetchOptions,
  ): Promise<void>
  serve(source: BulkSource): void
  traffic(): Traffic
  /** The path in use to each connected peer. */
  paths(): readonly PeerPath[]
  /** Multiaddrs of relays through which this peer can be reached. */
  relays(): readonly string[]
  /** The latest connection attempt for each address, oldest first. */
  attempts(): readonly Attempt[]
  /**
   * Looks for members of a run before joining it. Does nothing if peers on other networks cannot be found.
   */
  seek(run: RunId): void
  /** Whether a machine has answered by its key, but a router that randomizes its ports delays the connection. */
  isPunching(): boolean
  /** Asks a connected peer of the run for the addresses of other members, starts to dial them, and returns them. */
  askForPeers(peer: PeerId): Promise<readonly PeerId[]>
  /** Sets the source of the addresses that members can request. */
  tellPeers(source: () => readonly Address[]): void
  /** Asks a connected replica for the members at which peers meet again if they lose their relays. Dials none. */
  askForRelayCandidates(peer: PeerId): Promise<readonly Address[]>
  tellRelayCandidates(source: () => readonly Address[]): void
  /** Asks a connected peer of the run where this one belongs. */
  askPlacement(peer: PeerId, request: Newcomer): Promise<Placement | Referral>
  tellPlacement(source: PlacementSource): void
  /** Whether a peer proves its identity at one of exactly these addresses. */
  answersAt(peer: PeerId, addresses: readonly string[], stop: AbortSignal): Promise<boolean>
  close(): Promise<void>
}

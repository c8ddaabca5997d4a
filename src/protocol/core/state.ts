// The state of one peer.

import type { CodecName } from '../../base/codec-names.js'
import type { AssignmentId, Epoch, Hash, Index, PeerId, Term, Version } from '../../base/ids.js'
import type { Table } from '../../base/table.js'
import type { Transfer } from '../outer/compression.js'
import type { Pass } from '../recipe/epochs.js'
import type { Splitting } from '../recipe/global-batch.js'
import type { HomeText } from '../recipe/site-shares.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import type { StopConfig } from '../swarmfile/stop-schema.js'
import type { WorkApart } from './apart/state.js'
import type { HardState, Model } from './events.js'
import type { LeaderState } from './leader-state.js'
import type { Assignment, Entry, InvitationUsed, OuterEntry, Role, Team } from './ledger/entries.js'
import type { Configuration, LedgerState } from './ledger/ledger.js'
import type { Log } from './ledger/log.js'
import type { Rejoined } from './ledger/manifest.js'
import type { Address, LogPoint, Manifest } from './messages.js'

/** Fixed facts that a peer is given before its first event. */
export interface PeerSetup {
  readonly self: {
    readonly id: PeerId
    readonly name: string
    readonly cluster: string
    readonly role: Role
    /** Multiaddrs where other peers can reach this one. */
    readonly addresses: readonly string[]
    /** Its own dataset, in a private run. */
    readonly home?: HomeText
    /** The ticket that it joined with, which may name its site. */
    readonly through?: InvitationUsed | null
  }
  readonly run: RunConfig
  /** Stop rule of the run, unless the ledger holds another. */
  readonly stop: StopConfig
  /** Stop rule that this peer's user asks for; absent to keep the current one. */
  readonly requestedStop?: StopConfig
  /** Set if the run had finished when this peer last took part. */
  readonly finishedBefore?: RunEnd
  /** The peer that created the run, and its first voter. */
  readonly founder: PeerId
  readonly clusters: readonly string[]
  /** Sequences per shard, |D_i| of Eq. 2. */
  readonly shardSizes: readonly number[]
  /** Total local steps scheduled per shard, T_i of Eq. 3. */
  readonly scheduleSteps: readonly number[]
  /** Average over the run's data. */
  readonly tokensPerStep: number
  /** In a simulation whose vectors stand for longer ones: their length, for estimates of time. */
  readonly realParameters?: number
  readonly isOnGpu?: boolean
  /** Set if a validation delays this peer's next round. */
  readonly validatesBetweenRounds?: boolean
  /** Whether this peer can compute version 0 by itself, so that it can validate it after joining late. */
  readonly knowsInitialModel?: boolean
  /** Set if workers split a global batch. */
  readonly splitting?: Splitting
  /** Number of parameters in the model. */
  readonly parameters: number
  /** True if the run started from a trained model. */
  readonly isWarm?: boolean
  /** What that model is taught; undefined if it has nothing to forget. */
  readonly newData?: 'answers' | 'text'
  /** How much the base model's linear layers amplify a random input. It scales the learning rate of adapters. */
  readonly weightGain?: number
  /** Undefined if the size of the data is not known. */
  readonly pass?: Pass
  /** Held-out examples that a validation measures; absent if the run does not look for its best version. */
  readonly examples?: number
  /** Set if a rising validation loss is no reason to warn or to stop. */
  readonly isLastResult?: boolean
  /** True in an upper swarm, whose workers are whole clusters. */
  readonly isUpper?: boolean
  /** True if nobody could start a peer that is missing, as in a simulation. The wait for `startPeers` is then limited. */
  readonly isUnattended?: boolean
  /** What a replica holds before its first event: the initial state of a new run, or what was on disk. */
  readonly held: HeldState | null
}

export interface HeldState {
  readonly hard: HardState
  /** Ledger state of the newest durable snapshot. Later entries in the log may or may not be committed. */
  readonly ledger: LedgerState
  readonly digest: Hash
  readonly stateDigest: Hash
  readonly base: LogPoint
  readonly log: readonly Entry[]
  /** Hashes of the payloads on disk. */
  readonly payloads: readonly Hash[]
}

/** A finished contribution that has arrived, with `problem` set if it failed its checks. The leader orders it. */
export interface Arrival {
  readonly from: PeerId
  readonly manifest: Manifest
  readonly problem: string | null
  /** Absent in runs that do not watch their workers, and if it has no direction. */
  readonly sketch?: Float32Array
}

/** A pending outer step: a committed entry that changes theta, and the ledger state after it. */
export interface OuterStep {
  readonly entry: OuterEntry
  readonly ledger: LedgerState
}

/** A replica's ledger and the metadata of its outer state. The vectors themselves are kept outside the core. */
export interface Replica extends Log {
  /** Ledger state after all committed entries. */
  readonly ledger: LedgerState
  /** The voters according to the newest such entry in the log, committed or not. */
  readonly configuration: Configuration
  /** The log is known to match the leader's up to this index. */
  readonly matched: Index
  /** Entries held back until the payload named by the first of them arrives. */
  readonly waiting: { readonly entries: readonly Entry[]; readonly payload: Hash } | null
  /** Payloads that are durable on this peer. */
  readonly payloads: readonly Hash[]
  /** Contributions without a verdict. Every replica keeps them, in case it becomes the leader. */
  readonly arrived: Table<AssignmentId, Arrival>
  /** The version whose vectors are held, followed by its digests. */
  readonly applied: Version
  readonly digest: Hash
  readonly stateDigest: Hash
  /** The latest versions computed here, oldest first, for the leader's inquiries and for validations. */
  readonly made: readonly { readonly version: Version; readonly stateDigest: Hash; readonly steps: number }[]
  readonly queue: readonly OuterStep[]
  readonly busy: boolean
  /** Consecutive outer steps that failed because their payload was missing. */
  readonly failures: number
  /** The latest version that merged work trained without a leader; 0 if there is none. */
  readonly returned: Version
  /** Why no replica can compute the next version. The run then ends at the current one. */
  readonly broken: string | null
  /** Why the vectors held must not be used. A snapshot will replace them. */
  readonly healing: string | null
  /** Log positions of durable snapshots, oldest first: the newest one, and the one before it as a fallback. */
  readonly saved: readonly LogPoint[]
  /** Log index of the latest snapshot requested. */
  readonly saving: Index
}

export type WorkerPhase =
  | { readonly phase: 'idle' }
  /** Unless the base version was requested, it comes from this peer's own outer state, or after the welcome. */
  | { readonly phase: 'fetching'; readonly assignment: Assignment; readonly isBaseRequested: boolean }
  | {
      readonly phase: 'training'
      readonly assignment: Assignment
      readonly base: Version
      readonly step: number
    }

/** A finished round of this peer's worker. */
export interface Pending {
  readonly manifest: Manifest
  /** The version it produced; null until its verdict is known. */
  readonly version: Version | null
  /** When this process published it; null if that was before a restart. */
  readonly publishedAt: number | null
}

export interface Worker {
  readonly now: WorkerPhase
  /** The version that the latest round started from; 0 before the first round. */
  readonly base: Version
  /** Whether its latest round was in a crowd. */
  readonly inCrowd: boolean
  /**
   * Contributions kept until their verdict is known and, if rounds continue meanwhile, until a version that
   * includes them is held. Oldest first.
   */
  readonly pending: readonly Pending[]
  /** How often the contributions without a verdict have been offered again. */
  readonly offers: number
  /** Rounds assigned in advance, in order. */
  readonly ahead: readonly Assignment[]
  /** Completed assignments, oldest first. */
  readonly over: readonly AssignmentId[]
  /** Those of them that failed here, reported again if a leader still waits for one. */
  readonly gaveUp: readonly { readonly assignment: AssignmentId; readonly reason: string }[]
  readonly speed: number | null
  /** Work trained without a leader that the run does not have yet; null if there is none. */
  readonly apart: WorkApart | null
  readonly rejoined: Rejoined | null
  /** The current codec and the latest transfer times, if the run lets workers choose their codec. */
  readonly codec: CodecName | null
  readonly transfers: readonly Transfer[]
  /** The index of the latest entry that gave it a share of a batch. */
  readonly splitAt?: number
  /** Set while this member of a team relies on its head. */
  readonly teamRound?: { readonly assignment: AssignmentId; readonly head: PeerId }
  /** The latest round for whose base version it no longer waits for its head. */
  readonly baseAtHead?: AssignmentId
  /** The latest head whose certificates showed that it belongs to this peer's site. */
  readonly headInSite?: PeerId
  /** Set from the assignment of a head until it has its team's average. */
  readonly collecting?: Collecting
}

/** `rounds` lacks those that the leader has settled meanwhile. */
export interface Collecting extends Team {
  readonly assignment: AssignmentId
  readonly ready: readonly { readonly manifest: Manifest; readonly at: number }[]
  readonly isClosed: boolean
  readonly allowedStepNorm: number
}

export interface Validation {
  /** The first loss known to this peer, followed by the latest measurement. */
  readonly first: number | null
  readonly measured: { readonly version: Version; readonly loss: number } | null
  /** The loss of version 0, which in a short run may come too late for the ledger. */
  readonly initial?: number
  /** This leader validates the final version itself, because its delegate did not. */
  readonly standsIn?: true
  readonly running: Version | null
  /** The run's local steps up to the running version, which may have left `made` before its loss is known. */
  readonly steps?: number
  /** The latest version whose validation failed. */
  readonly failed: Version | null
  /** A site's latest loss on its own dataset, and whether it is worse off than at first. `measured` is over all sites. */
  readonly own?: { readonly version: Version; readonly loss: number }
  readonly isWorse?: boolean
  /** The latest warning about the site's dataset, which is not repeated. */
  readonly advice?: string
}

/** The digests of a version, as announced by its leader. */
export interface Announced {
  readonly version: Version
  readonly digest: Hash
  readonly stateDigest: Hash
}

/** A voter's attempt to become the leader. */
export interface Campaign {
  readonly pre: boolean
  readonly term: Term
  readonly transfer: boolean
  /** Why it is running for leader, as text. */
  readonly reason: string
  readonly askedAt: number
  readonly granted: readonly PeerId[]
}

/** The newest version of the run's model announced to a peer that does not hold its outer state. */
export interface Newest extends Model {
  readonly phase: 'fetching' | 'held' | 'missed'
  /** Announced when the run ended or this peer left, so there is no point in waiting for a newer one. */
  readonly isLast: boolean
  readonly askedAt: number
  /** No newer version is fetched before this time while the run is in progress. */
  readonly restsUntil: number
}

/** Raft's state, besides the log in `replica`. It knows nothing of training. */
interface Consensus {
  readonly epoch: Epoch
  readonly term: Term
  /** The candidate that this peer voted for in this term. */
  readonly vote: PeerId | null
  /** The values of `epoch`, `term` and `vote` on disk. A term that a worker only heard about is never stored. */
  readonly hard: HardState
  /** Null if no leader is known. */
  readonly leader: PeerId | null
  readonly campaign: Campaign | null
  readonly heardLeaderAt: number
  /** Intervals in ms between the leader's latest signs of life, oldest first. */
  readonly gaps: readonly number[]
  /** The replicas and their addresses as last announced by the leader, and the ledger index of that list. */
  readonly replicas: readonly Address[]
  readonly replicasAt: Index
  /** Claims leadership that this peer cannot verify: either it lies, or this peer was away for long. */
  readonly unverifiedLeader: PeerId | null
  /** The connections to other replicas that this replica last reported, to avoid repeating them. */
  readonly toldReach: string
}

/** This peer's connections and its place in the run. */
interface Membership {
  /** Local setup is complete. Joining earlier would bring work that this peer could not do yet. */
  readonly ready: boolean
  readonly connected: readonly PeerId[]
  /** Whether the leader admitted this peer. Reset when the leader falls silent, so that the peer asks again. */
  readonly joined: boolean
  /** The leader that others have named and this peer has asked since its rejoin timer last ran. */
  readonly referredTo: PeerId | null
  /** Peers and invitations that this voter was asked to revoke, with the reason, until the ledger records it. */
  readonly pendingRevocations: Readonly<Record<PeerId, string>>
  /** Number of refusals by kind. */
  readonly refusals: Readonly<Record<string, number>>
  /** Why this peer is stopping, if it is. It hands over what it can first. */
  readonly leaving: string | false
  /** Whether its user has paused its training. */
  readonly paused: boolean
  /** That of the setup, until this peer has a leader, who decides whether the run goes on. */
  readonly finishedBefore: RunEnd | null
}

/** Rounds, versions and their losses. */
interface Training {
  readonly worker: Worker
  /** Contributions that survived a restart, held until a leader has readmitted the worker. */
  readonly restored: readonly Manifest[]
  readonly validation: Validation
  /** Versions recently announced by the leader, oldest first. */
  readonly announced: readonly Announced[]
  readonly newest: Newest | null
  /** When the run began, by this peer's clock. Time without a leader counts too. */
  readonly beganAt: number
  /** Local steps taken by the run when its leader was last heard, if the run lets peers train without one. */
  readonly ran: number
  /** The stop rule that this peer's user asks for, until the ledger records it. */
  readonly requestedStop: StopConfig | null
}

/** The end of the run. */
interface Ending {
  /** Why and when the run ended; null while it is in progress. */
  readonly finishing: { readonly reason: string; readonly ok: boolean; readonly since: number } | null
  readonly sentFinalStats: boolean
  /** The leader has summed up the run and needs this peer no longer. */
  readonly dismissed: boolean
  /** The best version of a run that has ended, and whether this peer is still saving or fetching it. */
  readonly result: { readonly version: Version; readonly isPending: boolean } | null
  readonly ended: boolean
}

/** Every peer is a worker or a holder. It may also be a replica, and a replica may lead. */
export interface PeerState extends Consensus, Membership, Training, Ending {
  readonly setup: PeerSetup
  readonly replica: Replica | null
  /** A snapshot is being fetched. */
  readonly installing: boolean
  readonly lead: LeaderState | null
}

/** The leader's latest announcement of a version. */
export function announcedOf({ announced }: PeerState, version: Version): Announced | undefined {
  return announced.findLast((one) => one.version === version)
}

export interface RunEnd {
  readonly version: Version
  readonly reason: string
}

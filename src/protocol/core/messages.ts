// Messages between peers. Control messages travel on direct streams, published ones on gossip topics.
// Messages never contain tensors: they refer to them by hash, and tensors travel in chunks.

import type { AssignmentId, Epoch, Hash, Index, PeerId, Term, Version } from '../../base/ids.js'
import type { HomeText } from '../recipe/site-shares.js'
import type { StopConfig } from '../swarmfile/stop-schema.js'
import type { Copy } from './apart/state.js'
import type { Candidate } from './ledger/best.js'
import type { Entry, InvitationUsed, Role, Verdict } from './ledger/entries.js'
import type { Manifest } from './ledger/manifest.js'

export type { Manifest }

/** Common to all messages from a leader or candidate. Receivers ignore those from an older epoch or term. */
interface Fenced {
  readonly epoch: Epoch
  readonly term: Term
}

/** Part of the messages in which a worker says how it is doing. */
interface TurnRequest {
  /** Set if it has trained without a leader, and asks for a turn to merge the result. */
  readonly apart?: true
}

/** A position in a log: the index of an entry, and the term it belongs to. */
export interface LogPoint {
  readonly index: Index
  readonly term: Term
}

/** leader -> members: I lead this term, and the ledger is committed up to here. */
export interface Heartbeat extends Fenced {
  readonly type: 'heartbeat'
  readonly index: Index
  readonly version: Version
  /** The leader's clock at the time of sending. The answer echoes it, and the leader's lease counts from it. */
  readonly beat: number
  /** How long the run has been in progress, in ms. */
  readonly elapsedMs: number
  /**
   * Ledger index of the newest entry that changed the set of replicas. A worker that only knows an older one
   * asks for the current set.
   */
  readonly replicasAt: Index
  /** Local steps applied so far, if the run lets peers train without a leader. */
  readonly steps?: number
}
/** member -> leader, in answer to a heartbeat: what I am doing and what I have. */
export interface Pulse extends Fenced, TurnRequest {
  readonly type: 'pulse'
  readonly beat: number
  /** Last entry in a replica's log that the leader need not send again; 0 from a plain worker. */
  readonly index: Index
  /** The version held and the digest of its outer state; null if none is held. */
  readonly held: { readonly version: Version; readonly stateDigest: Hash } | null
  readonly phase: 'idle' | 'fetching' | 'training' | 'offering'
  /** All open assignments that this member knows to be its own. */
  readonly assignments: readonly AssignmentId[]
  readonly step: number
  /** A site's latest loss, in case its message was lost or the leader has changed. */
  readonly validated?: Omit<Validated, 'type'>
  /** Its user has paused it, so it wants no rounds. */
  readonly paused?: true
}
/** peer -> leader: admit me. A peer that does not lead answers with `redirect`. */
export interface Join extends TurnRequest {
  readonly type: 'join'
  readonly name: string
  readonly cluster: string
  readonly role: Role
  /** Local steps per second in a short calibration; null if not measured. */
  readonly speed: number | null
  /** Assignments in progress, including those restored after a restart or continued without a leader. */
  readonly holding: readonly AssignmentId[]
  /** Where the log of this peer's replica ends, if it still holds one. */
  readonly log: LogPoint | null
  readonly addresses: readonly string[]
  /** How the peer was admitted. The receiver fills this in from the certificates that were presented. */
  readonly through: InvitationUsed | null
  readonly home?: HomeText
}
/** any peer -> joining peer: I am not the leader; this is the one I know of. */
export interface Redirect extends Fenced {
  readonly type: 'redirect'
  readonly leader: PeerId | null
  readonly replicas: readonly Address[]
}
/** A replica and its addresses. */
export interface Address {
  readonly peer: PeerId
  readonly addresses: readonly string[]
}
/** leader -> peer: you are admitted; start from this snapshot. */
export interface Welcome extends Fenced {
  readonly type: 'welcome'
  readonly replica: boolean
  readonly replicas: readonly Address[]
  readonly replicasAt: Index
  /** Peers and invitations revoked so far. Later revocations arrive as entries. */
  readonly revoked: readonly PeerId[]
  /** The outer state that a replica should fetch; null if entries are enough to bring it up to date. */
  readonly snapshot: { readonly version: Version; readonly stateDigest: Hash } | null
  /** In a repeated offer: where the leader's log begins. A replica that has got this far since needs no snapshot. */
  readonly logBase?: Index
  /** Filled in by the receiver, as for `Join`. A sender that leaves it out has proved nothing about its ticket. */
  readonly through?: InvitationUsed | null
}
/** leader -> peer: you are not admitted, for this reason. */
export interface JoinRefused extends Fenced {
  readonly type: 'turned-away'
  readonly reason: string
}
/** leader -> replica: the entries that follow `prev`, and how far the ledger is committed. */
export interface Append extends Fenced {
  readonly type: 'append'
  readonly prev: LogPoint
  readonly entries: readonly Entry[]
  readonly commit: Index
}
/** replica -> leader: my log is durable up to `index`, with payloads. Without `ok`: resend what follows it. */
export interface Appended extends Fenced {
  readonly type: 'appended'
  readonly ok: boolean
  readonly index: Index
}
/** candidate -> voters: may I lead this term? With `pre`, this only asks how they would vote. */
export interface AskVote extends Fenced {
  readonly type: 'ask-vote'
  readonly pre: boolean
  readonly last: LogPoint
  /** The leader itself asked for this election, so its lease is no reason to refuse. */
  readonly transfer: boolean
}
/** voter -> candidate. */
export interface Vote extends Fenced {
  readonly type: 'vote'
  readonly pre: boolean
  readonly granted: boolean
  readonly reason: string
}
/** leader -> its chosen successor: start an election now. */
export interface TakeOver extends Fenced {
  readonly type: 'take-over'
}
/** Committed entries for the workers concerned, sent by gossip or resent directly. */
export interface Entries extends Fenced {
  readonly type: 'entries'
  readonly entries: readonly Entry[]
}
/** leader -> worker: the outcome of a round whose entry is no longer in the log. */
export interface Settled extends Fenced {
  readonly type: 'settled'
  readonly assignment: AssignmentId
  /** Null if the outcome is forgotten, or if this worker never had such a round. */
  readonly outcome: Verdict['kind'] | null
  /** The version it produced, if it was applied. */
  readonly version: Version | null
}
/**
 * leader -> all: this version exists, and its state has these digests. Also sent directly to a worker at the
 * end, to name the final version.
 */
export interface VersionReady extends Fenced {
  readonly type: 'version'
  readonly version: Version
  /** Digest of theta alone. */
  readonly digest: Hash
  /** Digest of the whole outer state. */
  readonly stateDigest: Hash
}
/** leader of a cluster -> its peers: the newest model of the upper swarm held here; version 0 if none. */
export interface ModelReady extends Fenced {
  readonly type: 'model'
  readonly version: Version
  readonly digest: Hash
}
/** leader -> peer, at the end of a run: this is its best version, to be kept. */
export interface BestNamed extends Fenced {
  readonly type: 'best'
  readonly best: Candidate
  /** The loss of the version that the run began with. */
  readonly firstLoss: number | null
}
/** peer -> leader: I have the best version, or cannot get it. */
export interface BestSaved {
  readonly type: 'kept'
  readonly version: Version
}
/** leader of a private run -> members: how each site is doing. */
export interface HomesTable extends Fenced {
  readonly type: 'homes'
  readonly homes: readonly HomeRow[]
  /** Why nobody trains: the number of sites that the start lacks, or the names of those that have to return. */
  readonly awaited: number | readonly string[] | null
}
export interface HomeRow {
  readonly name: string
  /** The present machines with its dataset, unless that is only the one it is named after. */
  readonly machines?: readonly string[]
  /** The machines that wait because they have an earlier dataset. */
  readonly outdated?: readonly string[]
  /** An earlier site in the same cluster whose dataset has the same size. */
  readonly twin?: string
  readonly isPresent: boolean
  /** Size of its text. */
  readonly tokens: number
  /** Its part of the steps so far, from 0 to 1. */
  readonly share: number
  readonly passes: number
  /** Its validation loss before it took part, and the latest; null until measured. */
  readonly before: number | null
  readonly loss: number | null
}
/** leader -> members: the run is summed up, and you are no longer needed. */
export interface Dismiss extends Fenced {
  readonly type: 'dismiss'
}
/** leader -> voters: which state did you compute for this version? Two voters disagree. */
export interface WantDigest extends Fenced {
  readonly type: 'want-digest'
  readonly version: Version
}
/** voter -> leader: digest of the outer state; null if I never computed that version, or no longer remember. */
export interface DigestOf extends Fenced {
  readonly type: 'digest-of'
  readonly version: Version
  readonly stateDigest: Hash | null
}
/** leader -> replica: most voters have a different state from yours. */
export interface Heal extends Fenced {
  readonly type: 'heal'
  readonly version: Version
  readonly stateDigest: Hash
}
/** worker -> leader: here is a finished contribution (possibly repeated), to be pulled by hash. */
export interface Offer {
  readonly type: 'offer'
  readonly manifest: Manifest
}
/** head -> member of its team: the version that your round starts from can be fetched here. */
export interface BaseReady {
  readonly type: 'base-ready'
  /** As in `Join`: the receiver takes it from the sender's certificates. */
  readonly through: InvitationUsed | null
  readonly assignment: AssignmentId
}
/** member of a team -> head: here is my contribution (possibly repeated), to be pulled by hash. */
export interface PartReady {
  readonly type: 'part-ready'
  readonly manifest: Manifest
}
/** worker -> leader: this round failed, and its contribution will not come. */
export interface GiveUp extends TurnRequest {
  readonly type: 'give-up'
  /** Set if the worker has finished the round, and needs to hear its verdict if there is one already. */
  readonly isTrained?: true
  readonly assignment: AssignmentId
  readonly reason: string
}
/** validator or site -> leader: the loss of a version. */
export interface Validated {
  readonly type: 'validated'
  readonly version: Version
  /** Nats per token on the validation set. */
  readonly loss: number
}
/** member -> leader: I am leaving. */
export interface Leave {
  readonly type: 'leave'
  readonly reason: string
}
/** voter -> leader: shut out a peer, or everyone who joined by an invitation. */
export interface RevokeRequest {
  readonly type: 'shut-out'
  /** The peer, or the key that identifies the invitation. */
  readonly who: PeerId
  readonly reason: string
}
/** replica -> leader, on every change: the other replicas that I am connected to. */
export interface ReplicaConnections {
  readonly type: 'reaches'
  readonly peers: readonly PeerId[]
}
export type BenchmarkKind = 'steps' | 'link'
/** leader -> member: time a few steps, or a download from me. */
export interface Benchmark extends Fenced {
  readonly type: 'benchmark'
  readonly of: BenchmarkKind
}
/** member -> leader: the time of a step with a whole batch, or of a download as large as a contribution. */
export interface Benchmarked {
  readonly type: 'benchmarked'
  readonly of: BenchmarkKind
  readonly ms: number
}
/** replica -> leader: the run should end by this rule. */
export interface AskLimit {
  readonly type: 'ask-limit'
  readonly stop: StopConfig
}
/** member -> leader, once at the end of a run: my totals. */
export interface FinalStats {
  readonly type: 'farewell'
  /** Share of wall-clock time spent in local steps, and the part of it that emulates a slower device. */
  readonly utilisation: number
  readonly emulated: number
  readonly bytesSent: Readonly<Record<string, number>>
  readonly interClusterBytes: number
  /**
   * Local steps applied in a cluster, as the upper swarm only counts contributions. The other fields then
   * cover all its peers.
   */
  readonly steps?: number
}

/** peer without a leader -> all that it can reach: I train apart, and these copies of my model can be fetched. */
export interface Branching {
  readonly type: 'branching'
  readonly copies: readonly Copy[]
  /** Filled in by the receiver, as for `Join`. */
  readonly through: InvitationUsed | null
}

/** founder or replica -> all that it can reach: save and stop without handing anything over, as I do. */
export interface StopRun {
  readonly type: 'stop-run'
  /** The name of the peer whose user has asked for it. */
  readonly by: string
}
/** any other peer -> all that it can reach: I have received `stop-run`. */
export interface Stopping {
  readonly type: 'stopping'
}

/** Messages that only a leader sends. Each one names its term. */
export type LeaderMessage =
  | Heartbeat
  | Welcome
  | JoinRefused
  | Append
  | TakeOver
  | Entries
  | Settled
  | VersionReady
  | ModelReady
  | BestNamed
  | HomesTable
  | Dismiss
  | WantDigest
  | Benchmark
  | Heal
/** Messages addressed to a leader. */
export type MemberMessage =
  | Pulse
  | Join
  | Appended
  | DigestOf
  | Benchmarked
  | Offer
  | GiveUp
  | Validated
  | Leave
  | RevokeRequest
  | AskLimit
  | ReplicaConnections
  | FinalStats
  | BestSaved
/** Messages between voters in an election. */
export type ElectionMessage = AskVote | Vote
export type Message =
  | LeaderMessage
  | MemberMessage
  | ElectionMessage
  | Redirect
  | Branching
  | StopRun
  | Stopping
  | BaseReady
  | PartReady

/** Gossip topics by content. The network layer scopes them to the run and to one of its swarms. */
export type Topic =
  | { readonly kind: 'ledger' }
  | { readonly kind: 'assignments'; readonly cluster: string }
  | { readonly kind: 'gradients'; readonly cluster: string }

/**
 * Identifies the speaker of a cluster in the upper swarm, which is the cluster's leader in this term. The
 * leader of a later term replaces it.
 */
export interface SpeakerClaim {
  readonly cluster: string
  readonly epoch: Epoch
  readonly term: Term
}
/** The swarm that a message belongs to, and the role of its sender. All fields are null in a flat run. */
export interface Channel {
  /** The cluster whose own swarm this is; null for the only swarm, or the upper one. */
  readonly swarm: string | null
  /** Set if the sender speaks for a cluster. */
  readonly voice: SpeakerClaim | null
  /** Set if the message is for the speaker of this cluster, not for the peer itself. */
  readonly hearer: string | null
}
export const mainChannel: Channel = { swarm: null, voice: null, hearer: null }

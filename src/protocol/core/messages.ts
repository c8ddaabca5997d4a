// The core's names for messages, and the topics and channels that carry them. `wire/messages.ts` describes each message.

import type { Generation, Term } from '../../base/ids.js'
import type { Message } from '../wire/messages.js'

export type { LeaderMessage, MemberMessage, Message } from '../wire/messages.js'
export type { Manifest } from './ledger/manifest.js'

type MessageOf<Type extends Message['type']> = Extract<Message, { type: Type }>
export type Heartbeat = MessageOf<'heartbeat'>
export type Pulse = MessageOf<'pulse'>
export type Join = MessageOf<'join'>
export type Redirect = MessageOf<'redirect'>
export type Welcome = MessageOf<'welcome'>
export type Append = MessageOf<'append'>
export type Appended = MessageOf<'appended'>
export type AskVote = MessageOf<'ask-vote'>
export type Vote = MessageOf<'vote'>
export type Entries = MessageOf<'entries'>
export type VersionReady = MessageOf<'version'>
export type ModelReady = MessageOf<'model'>
export type BestNamed = MessageOf<'best'>
export type SitesTable = MessageOf<'homes'>
export type DigestOf = MessageOf<'digest-of'>
export type BaseReady = MessageOf<'base-ready'>
export type GiveUp = MessageOf<'give-up'>
export type Validated = MessageOf<'validated'>
export type RevokeRequest = MessageOf<'shut-out'>
export type Benchmarked = MessageOf<'benchmarked'>
export type AskLimit = MessageOf<'ask-limit'>
export type FinalStats = MessageOf<'farewell'>
export type Branching = MessageOf<'branching'>
export type StopRun = MessageOf<'stop-run'>

/** A position in a log: the index of an entry, and that entry's term. */
export type LogPoint = Append['prev']
/** A replica and its addresses. */
export type Address = Welcome['replicas'][number]
export type BenchmarkKind = Benchmarked['of']
export type SiteRow = SitesTable['homes'][number]

/** A gossip topic, named by its content. The network layer scopes it to the run and to one of the run's swarms. */
export type Topic =
  | { readonly kind: 'ledger' }
  | { readonly kind: 'assignments'; readonly cluster: string }
  | { readonly kind: 'gradients'; readonly cluster: string }

/**
 * A peer's claim to represent a cluster in the upper swarm, because it leads the cluster in this recovery generation
 * (`epoch`) and term. The claim of a later leader replaces it.
 */
export interface SpeakerClaim {
  readonly cluster: string
  readonly epoch: Generation
  readonly term: Term
}
/** The swarm that a message belongs to, and the role of its sender. All fields are null in a flat run. */
export interface Channel {
  /** The cluster whose swarm the message belongs to; null in a flat run and in the upper swarm. */
  readonly swarm: string | null
  /** Set if the sender speaks for a cluster. */
  readonly voice: SpeakerClaim | null
  /** Set if the message is for the speaker of this cluster, not for the peer itself. */
  readonly hearer: string | null
}
export const mainChannel: Channel = { swarm: null, voice: null, hearer: null }

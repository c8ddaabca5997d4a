// The core's names for messages, and the topics and channels that carry them. `wire/messages.ts` describes each message.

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

/** A gossip topic, named by its content. The network layer scopes it to the run. */
export type Topic =
  | { readonly kind: 'ledger' }
  | { readonly kind: 'assignments'; readonly cluster: string }
  | { readonly kind: 'gradients'; readonly cluster: string }

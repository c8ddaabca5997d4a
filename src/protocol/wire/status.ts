// The schema and the types of a peer's status, which is read from its folder or over the network.

import * as z from 'zod'
import type { Rejoined } from '../core/ledger/manifest.js'
import type { ClusterRow, EndForecast, Tuned } from '../core/reports.js'
import { stopSchema } from '../swarmfile/stop-schema.js'
import { measuredSchema } from './apart.js'
import { tuningSchema } from './entries.js'
import {
  addressesSchema,
  entryText,
  exactly,
  name,
  type Parsed,
  peerIdSchema,
  runIdSchema,
  text,
  whole,
} from './fields.js'
import { timeOfStartSchema, timeRowsSchema } from './time-spent.js'

/** Maximum number of members in one status. Even with the longest names they fit in a control message. */
export const MAX_STATUS_MEMBERS = 100

/** Maximum number of revocations in one status. */
export const MAX_STATUS_REVOKED = 40
export const MAX_STATUS_DOUBTED = 8
/** Maximum number of paths in one status. */
export const MAX_STATUS_PATHS = 100

/** Maximum number of rows in the table of clusters, which every member keeps asking for, and of machines named in it. */
export const MAX_CLUSTER_ROWS = 12
export const MAX_CLUSTER_NAMES = 48

/** Members keep asking their leader for a brief status, without members and paths, and say what they have sent and done. */
export type BriefRequest = Parsed<typeof briefRequestSchema>
export const briefRequestSchema = z.strictObject({
  interClusterBytes: whole,
  /** The same in the member's earlier starts. */
  interClusterBefore: whole.optional(),
  timeSpent: timeOfStartSchema.optional(),
})

const names = z.array(name).max(MAX_CLUSTER_NAMES).readonly()
export const clusterRowSchema = exactly<ClusterRow>()(
  z.strictObject({
    cluster: name,
    size: whole,
    machines: names,
    voters: names,
    heads: names,
    interClusterBytes: z.number().nonnegative(),
  }),
)

export type NamedPeer = Parsed<typeof namedSchema>
const namedSchema = z.strictObject({ name, id: peerIdSchema })

const votersSchema = z.array(namedSchema).max(16).readonly()

const { innerRate, localSteps, outerRate, momentum, bufferSize, validateEvery, teams } = tuningSchema.shape

export const tunedSchema = exactly<Tuned>()(
  z.strictObject({
    method: z.enum(['adamw', 'muon', 'gradient', 'loop']),
    innerRate,
    localSteps,
    isTimed: z.boolean(),
    outer: z.strictObject({ rate: outerRate, momentum, bufferSize }).optional(),
    validateEvery,
    teams,
    reason: entryText,
  }),
)

/** A member is reachable from anywhere, through a relay, from its own network, or at most from its own machine. */
export type MemberReach = Parsed<typeof reachSchema>
const reachSchema = z.enum(['public', 'relayed', 'lan', 'none'])

export type StatusMember = Parsed<typeof memberSchema>
const memberSchema = z.strictObject({
  name,
  id: peerIdSchema,
  cluster: name,
  replica: z.boolean(),
  /** False once the leader has evicted it. */
  present: z.boolean(),
  reach: reachSchema,
  paused: z.literal(true).optional(),
})

/** The current path to another peer. */
export type StatusPath = Parsed<typeof pathSchema>
const pathSchema = z.strictObject({
  id: peerIdSchema,
  kind: z.enum(['lan', 'direct', 'punched', 'relayed']),
  roundTripMs: z.number().nonnegative().nullable(),
  /** Peak throughput of the last minute, in both directions together. */
  bytesPerSecond: z.number().nonnegative().nullable(),
})

/** The voters according to a log that ends at this entry. */
export type KnownVoters = Parsed<typeof knownVotersSchema>
const knownVotersSchema = z.strictObject({
  epoch: whole,
  term: whole,
  index: whole,
  voters: votersSchema,
  next: votersSchema.nullable(),
})

const outlookSchema = exactly<EndForecast>()(
  z.strictObject({
    stop: stopSchema,
    pass: z
      .strictObject({ steps: z.number().positive(), auto: whole, from: z.number().optional() })
      .optional(),
    elapsedMs: whole,
    leftMs: whole.nullable(),
    isEstimate: z.boolean(),
  }),
)
const rejoinedSchema = exactly<Rejoined>()(
  z.strictObject({ since: whole, steps: whole, measured: measuredSchema.nullable() }),
)

/** Bytes by purpose, and how many of them went to other clusters. */
export type Sent = Parsed<typeof sentSchema>
const sentSchema = z.strictObject({ bytesSent: z.record(name, whole).readonly(), interClusterBytes: whole })

/** Content of `peers/NAME/status.json`. */
export type PeerStatus = Parsed<typeof peerStatusSchema>
export const peerStatusSchema = z.strictObject({
  name,
  id: peerIdSchema,
  cluster: name,
  pid: whole,
  run: runIdSchema,
  /** Time of this status, in ISO format. */
  time: z.string().max(64),
  /** The recovery generation, which counts forced recoveries. */
  epoch: whole,
  term: whole,
  /** Null while no leader is known. */
  leader: namedSchema.nullable(),
  /** Why the leader leads, in words, if this peer or its log knows. */
  leads: z.string().max(4000).nullable(),
  /** The voters; null from pure workers, which do not know them. */
  voters: votersSchema.nullable(),
  /** The future voters while a change of voters is in progress. */
  next: votersSchema.nullable(),
  /** What losing voters would mean, in words. */
  tolerance: text.nullable(),
  version: whole,
  /** Ledger index of the last entry that this peer knows to be committed. */
  committed: whole,
  /** Why the run has ended; absent while it continues. */
  finished: text.optional(),
  /** Set if it has ended because training could not continue. */
  failed: z.literal(true).optional(),
  /** All members in a replica's ledger; empty from pure workers. */
  members: z.array(memberSchema).max(MAX_STATUS_MEMBERS).readonly(),
  /** The ids of revoked peers and the keys of revoked invitations; empty from pure workers. */
  revoked: z
    .array(z.strictObject({ who: peerIdSchema, reason: entryText }))
    .max(MAX_STATUS_REVOKED)
    .readonly(),
  /** Members whose latest contributions were refused, how many in a row, and the latest reason; absent if none. */
  doubted: z
    .array(z.strictObject({ who: peerIdSchema, reason: entryText, refusals: whole }))
    .max(MAX_STATUS_DOUBTED)
    .readonly()
    .optional(),
  /** Multiaddrs at which the peer can be reached. */
  addresses: addressesSchema,
  /** The current path to each connected peer. */
  paths: z.array(pathSchema).max(MAX_STATUS_PATHS).readonly(),
  /** Number of refusals of each kind since the peer started. */
  refusals: z.record(z.string().max(256), whole).readonly(),
  phase: z.string().max(64),
  /** Steps trained alone since a version that the run does not include yet; absent if there are none. */
  apart: z
    .strictObject({ since: whole, steps: whole, peers: whole.optional(), of: whole.optional() })
    .optional(),
  /** The newest voters that it has heard of; absent from replicas with a leader, whose own are current. */
  knownVoters: knownVotersSchema.optional(),
  /** The names of the absent voters, if no leader can be elected without them. */
  waitsFor: names.optional(),
  /** How its latest time without a leader ended. */
  rejoined: rejoinedSchema.optional(),
  /** When the run will end; absent until this peer knows. */
  outlook: outlookSchema.optional(),
  /** What the run's recipe chose; absent without one, and until this peer knows. */
  tuned: tunedSchema.optional(),
  /** Absent with a single cluster, and until this peer knows. */
  byCluster: z.array(clusterRowSchema).max(MAX_CLUSTER_ROWS).readonly().optional(),
  /** How the machines have spent their time, as far as this peer knows. */
  timeSpent: timeRowsSchema.optional(),
  /** What the peer has sent in all of its starts; only in its folder. */
  sent: sentSchema.optional(),
})

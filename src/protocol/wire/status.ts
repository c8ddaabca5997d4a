// The schema of a peer's status, which is read from its folder or over the network.

import * as z from 'zod'
import {
  type BriefRequest,
  type ClusterStatus,
  memberReaches,
  type NamedPeer,
  type PeerStatus,
  type UpperStatus,
} from '../ports/status.js'
import { stopSchema } from '../swarmfile/stop-schema.js'
import { measuredSchema } from './apart.js'
import { tuningSchema } from './entries.js'
import {
  addressesSchema,
  assignmentIdSchema,
  entryText,
  exactly,
  name,
  peerIdSchema,
  runIdSchema,
  text,
  whole,
} from './fields.js'

/** Maximum number of members in one status. Even with the longest names they fit in a control message. */
export const MAX_STATUS_MEMBERS = 100

/** Maximum number of revocations in one status. */
export const MAX_STATUS_REVOKED = 40
export const MAX_STATUS_DOUBTED = 8
/** Maximum number of paths in one status. */
export const MAX_STATUS_PATHS = 100
/** Maximum number of clusters in one status. */
export const MAX_STATUS_CLUSTERS = 40

/** Maximum number of rows in the table of clusters, which every member keeps asking for, and of machines named in it. */
export const MAX_CLUSTER_ROWS = 12
export const MAX_CLUSTER_NAMES = 48

export const briefRequestSchema = exactly<BriefRequest>()(z.strictObject({ interClusterBytes: whole }))

const names = z.array(name).max(MAX_CLUSTER_NAMES).readonly()
export const clusterRowSchema = z.strictObject({
  cluster: name,
  size: whole,
  machines: names,
  voters: names,
  heads: names,
  interClusterBytes: z.number().nonnegative(),
})

const namedSchema = exactly<NamedPeer>()(z.strictObject({ name, id: peerIdSchema }))
const votersSchema = z.array(namedSchema).max(16).readonly()

const standing = {
  epoch: whole,
  term: whole,
  leader: namedSchema.nullable(),
  leads: z.string().max(4000).nullable(),
  voters: votersSchema.nullable(),
  next: votersSchema.nullable(),
  tolerance: text.nullable(),
  version: whole,
  committed: whole,
  finished: text.optional(),
  failed: z.literal(true).optional(),
}

const upperSchema = exactly<UpperStatus>()(
  z.strictObject({
    ...standing,
    clusters: z
      .array(
        z.strictObject({
          cluster: name,
          speaker: namedSchema.nullable(),
          present: z.boolean(),
          reports: whole,
          contributions: whole,
          reported: whole.nullable(),
          given: whole.nullable(),
        }),
      )
      .max(MAX_STATUS_CLUSTERS)
      .readonly(),
  }),
)

const clusterStandingSchema = exactly<ClusterStatus>()(
  z.strictObject({
    merged: whole,
    round: assignmentIdSchema.nullable(),
    collected: whole,
    wanted: whole,
    reporting: z.boolean(),
  }),
)

const { innerRate, localSteps, outerRate, momentum, bufferSize, validateEvery } = tuningSchema.shape

export const tunedSchema = z.strictObject({
  method: z.enum(['adamw', 'muon', 'gradient', 'loop']),
  innerRate,
  localSteps,
  isTimed: z.boolean(),
  outer: z.strictObject({ rate: outerRate, momentum, bufferSize }).optional(),
  validateEvery,
  reason: entryText,
})

export const peerStatusSchema = exactly<PeerStatus>()(
  z.strictObject({
    name,
    id: peerIdSchema,
    cluster: name,
    pid: whole,
    run: runIdSchema,
    time: z.string().max(64),
    ...standing,
    above: upperSchema.nullable(),
    parent: clusterStandingSchema.nullable(),
    members: z
      .array(
        z.strictObject({
          name,
          id: peerIdSchema,
          cluster: name,
          replica: z.boolean(),
          present: z.boolean(),
          reach: z.enum(memberReaches),
          paused: z.literal(true).optional(),
        }),
      )
      .max(MAX_STATUS_MEMBERS)
      .readonly(),
    revoked: z
      .array(z.strictObject({ who: peerIdSchema, reason: entryText }))
      .max(MAX_STATUS_REVOKED)
      .readonly(),
    doubted: z
      .array(z.strictObject({ who: peerIdSchema, reason: entryText, refusals: whole }))
      .max(MAX_STATUS_DOUBTED)
      .readonly()
      .optional(),
    addresses: addressesSchema,
    paths: z
      .array(
        z.strictObject({
          id: peerIdSchema,
          kind: z.enum(['lan', 'direct', 'punched', 'relayed']),
          roundTripMs: z.number().nonnegative().nullable(),
          bytesPerSecond: z.number().nonnegative().nullable(),
        }),
      )
      .max(MAX_STATUS_PATHS)
      .readonly(),
    refusals: z.record(z.string().max(256), whole).readonly(),
    phase: z.string().max(64),
    apart: z
      .strictObject({ since: whole, steps: whole, peers: whole.optional(), of: whole.optional() })
      .optional(),
    knownVoters: z
      .strictObject({
        epoch: whole,
        term: whole,
        index: whole,
        voters: votersSchema,
        next: votersSchema.nullable(),
      })
      .optional(),
    waitsFor: names.optional(),
    rejoined: z.strictObject({ since: whole, steps: whole, measured: measuredSchema.nullable() }).optional(),
    outlook: z
      .strictObject({
        stop: stopSchema,
        pass: z.strictObject({ steps: z.number().positive(), auto: whole }).optional(),
        elapsedMs: whole,
        leftMs: whole.nullable(),
        isEstimate: z.boolean(),
      })
      .optional(),
    tuned: tunedSchema.optional(),
    byCluster: z.array(clusterRowSchema).max(MAX_CLUSTER_ROWS).readonly().optional(),
  }),
)

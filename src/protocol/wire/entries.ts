// The entries of the ledger. Each is validated against its schema on receipt and when a log is read from disk, and its
// type is inferred from that schema.
//
// Every replica applies the committed entries in order, and must arrive at the same bits. Anything that depends on
// time, randomness or a local check is therefore decided once by the leader, and written into an entry as data.
// Entries are stored, so a new field has to be optional.

import * as z from 'zod'
import { allCodecNames } from '../../base/codec-names.js'
import { type Broadcast, deltasKept } from '../core/ledger/broadcast.js'
import { maxReturnedIntervals, maxTeam } from '../core/ledger/limits.js'
import type { UpdateSize } from '../core/ledger/manifest.js'
import { type RoundPlan, shareUnit } from '../inner/round-plan.js'
import type { TunedStep } from '../outer/optimizers/delayed-nesterov.js'
import { groupBackends } from '../ports/group.js'
import { stepChoices } from '../recipe/shared-steps.js'
import type { Tuning } from '../recipe/tuning.js'
import { stopSchema } from '../swarmfile/stop-schema.js'
import { stintsSchema } from './apart.js'
import {
  addressesSchema,
  assignmentIdSchema,
  entryText,
  exactly,
  hashSchema,
  index,
  invitationUsedSchema,
  name,
  type Parsed,
  peerIdSchema,
  roleSchema,
  speed,
  votersSchema,
  whole,
} from './fields.js'
import { ownerTagSchema, sharingSchema } from './shared-steps.js'
import { siteDatasetSchema, siteLossesSchema } from './sites.js'
import { bookmarkSchema, streamOrderSchema } from './stream.js'

const rate = z.number().nonnegative()

/** An amount of data, in batches. */
const batches = z
  .number()
  .nonnegative()
  .max(Number.MAX_SAFE_INTEGER)
  .refine((value) => Number.isInteger(value / shareUnit), { error: 'is no multiple of 1/64' })
const batchSchema = z.strictObject({ share: batches.max(1), cost: z.number().positive().max(1) })

const roundPlanSchema = exactly<RoundPlan>()(
  z.strictObject({
    intervals: z
      .array(z.strictObject({ position: batches, steps: batches.positive() }))
      .min(1)
      .max(maxReturnedIntervals + 1)
      .readonly(),
    rates: z.strictObject({ from: rate, to: rate, warmed: whole, warmupSteps: whole.optional() }),
    forMs: z.number().positive().optional(),
    batch: batchSchema.extend({ share: batches.positive().lt(1) }).optional(),
    adamw: z
      .strictObject({ beta1: rate.lt(1).optional(), beta2: rate.lt(1), weightDecay: rate.optional() })
      .optional(),
    ahead: index.optional(),
    lookahead: rate.optional(),
    progress: z
      .tuple([rate.max(1), rate.max(1)])
      .readonly()
      .optional(),
  }),
)

const planSchema = roundPlanSchema.extend({
  /** The round's expected steps, as a share of the steps that the fastest worker takes in a whole round. */
  share: z.number().positive(),
  /** The grace window that waits for this round; absent if the round takes longer, or the pacing has no windows. */
  window: whole.optional(),
  /** The codec of the contribution, or of a team's average, if the recipe chooses it. */
  codec: z.enum(allCodecNames).optional(),
  /** Set if the site is to validate the version that the round starts from. */
  validates: z.literal(true).optional(),
})

export const tuningSchema = exactly<Tuning>()(
  z.strictObject({
    bufferSize: index,
    machines: index.optional(),
    localSteps: index,
    outerRate: rate,
    momentum: rate,
    innerRate: rate,
    validateEvery: index,
    split: z.strictObject({ globalBatch: rate, weightDecay: rate }).optional(),
    epochFactor: rate.min(1).optional(),
    codec: z.enum(allCodecNames).optional(),
    standby: z.array(name).readonly().optional(),
    needReplicas: z.array(name).readonly().optional(),
    overlaps: z.literal(true).optional(),
    teams: z
      .array(
        z.strictObject({
          cluster: name,
          choice: z.enum(stepChoices),
          by: z.enum([...groupBackends, 'skein']).optional(),
        }),
      )
      .readonly()
      .optional(),
  }),
)

const deltasSchema = z
  .array(z.strictObject({ payload: hashSchema, codec: z.enum(allCodecNames) }))
  .max(deltasKept)
  .readonly()
const broadcastSchema = exactly<Broadcast>()(
  z.strictObject({
    digest: hashSchema,
    since: z.strictObject({ digest: hashSchema.nullable(), deltas: deltasSchema }).optional(),
  }),
)

/** Machines of one cluster or site that start from the same version, and send one average of their pseudo-gradients. */
export type Team = Parsed<typeof teamSchema>
const teamSchema = z.strictObject({
  /** The rounds with their relative weights in the average. The team head's own round comes first. */
  rounds: z
    .array(
      z.strictObject({ assignment: assignmentIdSchema, worker: peerIdSchema, weight: z.number().positive() }),
    )
    .max(maxTeam)
    .readonly(),
  /** How long the team head waits for the other members after its own round. */
  waitMs: whole,
})

/** A round of local training that is assigned to one worker. It stays open until the ledger has a verdict on it. */
export type Assignment = Parsed<typeof assignmentSchema>
const assignmentSchema = z
  .strictObject({
    id: assignmentIdSchema,
    worker: peerIdSchema,
    /** The round that this round continues, if it was assigned in advance; null if it starts from `base` alone. */
    after: assignmentIdSchema.nullable(),
    /** The version to start from. A round that continues another may start from a newer version. */
    base: whole,
    /** The digest of that version's theta. */
    baseDigest: hashSchema,
    /** Set if a worker without the outer state is to start from an approximation of that theta. */
    broadcast: broadcastSchema.optional(),
    /** Set if plain workers are to fetch the version from each other, as they are too many for the leader's link. */
    inCrowd: z.literal(true).optional(),
    /** The shard to read, as an index among the shards that the worker trains on. */
    shard: whole,
    /** The local steps reserved on this shard before this round. They give the position in the data and the schedule. */
    position: batches,
    /** The number of local steps to take (DyLU, Eq. 6). It is only an estimate if the plan limits the round's time. */
    steps: whole,
    /** The round's data, learning rates and duration. Set in runs with a recipe. */
    plan: planSchema.optional(),
    /** Set if the dataset is streamed. */
    stream: streamOrderSchema.optional(),
    /** The fragment of the parameters to send; absent if all parameters are sent at once. */
    fragment: whole.optional(),
    /** The time allowed for the round. As this is a duration, a new leader restarts the clock. */
    deadlineMs: z.number().nonnegative(),
    /**
     * Set if the worker takes no steps, but merges what it trained without a leader. `ran` counts all local steps in
     * the base version, and `merged` lists the steps that came from branches, so that no step counts twice.
     */
    merge: z.strictObject({ ran: whole, merged: stintsSchema }).optional(),
    /** Set for a team member: the team head, which serves the base version and takes the member's contribution. */
    head: peerIdSchema.optional(),
    /** Set if the member may not be connected to the team head yet. */
    headAddresses: addressesSchema.optional(),
    /** How long the member waits for the team head to announce the base version. */
    headWaitMs: z.number().nonnegative().optional(),
    /** Set for a team head. */
    team: teamSchema.optional(),
    /** Set if the worker averages its gradients with others of its team in every step. */
    sharing: sharingSchema.optional(),
  })
  .refine(({ steps, merge }) => (steps === 0) === (merge !== undefined), {
    path: ['steps'],
    error: 'a round has steps, and a merge has none',
  })

const settled = { assignment: assignmentIdSchema, worker: peerIdSchema, reason: entryText }

const movedSchema = exactly<UpdateSize>()(
  z.strictObject({ norm: z.number().nonnegative(), reach: z.number().nonnegative() }),
)
const tunedStepSchema = exactly<TunedStep>()(
  z.strictObject({ learningRate: rate, momentum: rate, isMilestone: z.boolean() }),
)

/** What the ledger records about each round whose contribution is applied. */
export type AppliedRound = Parsed<typeof appliedRoundSchema>
const appliedRoundSchema = z.strictObject({
  assignment: assignmentIdSchema,
  worker: peerIdSchema,
  steps: whole,
  /** The measured local steps per second. */
  speed,
  /** The mean training loss of the round, in nats per token. */
  loss: z.number(),
  /** How far the round moved the parameters; absent in old ledgers. */
  moved: movedSchema.optional(),
  /** Where the round ended in a streamed shard. */
  bookmark: bookmarkSchema.optional(),
})

const entry = <Kind extends string, Fields extends z.ZodRawShape>(kind: Kind, fields: Fields) =>
  z.strictObject({ index, term: whole, kind: z.literal(kind), ...fields })

const entrySchemas = [
  // Opens every term. Committing this entry also commits all entries before it.
  entry('no-op', {
    leader: peerIdSchema,
    /** How this peer became the leader. */
    reason: entryText,
    /** How long the run had been in progress under earlier leaders. */
    elapsedMs: z.number().nonnegative(),
  }),
  // Changes the voters by joint consensus, which takes two entries. After the first, a decision needs majorities of
  // both `voters` and `next`. The second names the new set alone. Each takes effect in a log before it is committed.
  entry('configure', {
    voters: votersSchema,
    next: votersSchema.nullable(),
    /** The recovery generation, which only a forced recovery raises. Messages from earlier generations do not count. */
    epoch: whole,
    reason: entryText,
  }),
  // Gives a machine one of the limited uses of an invitation. No member serves it anything before this is committed.
  entry('redeem', { invitation: peerIdSchema, peer: peerIdSchema }),
  // Admits a peer to the run.
  entry('admit', {
    peer: peerIdSchema,
    name,
    cluster: name,
    replica: z.boolean(),
    role: roleSchema,
    /** The local steps per second in the peer's calibration; null if there was no calibration. */
    speed: speed.nullable(),
    /** The same for machines that one owner has started together, and whose engines can form a group. */
    owner: ownerTagSchema.optional(),
    /** The peer's multiaddrs, so that everyone who follows the ledger can dial it. */
    addresses: addressesSchema,
    /** The invitation by which the peer joined; null for the founder, and in runs that are open to everyone. */
    through: invitationUsedSchema,
    /** Describes the dataset of the peer's site. Set in a federated run, unless the peer is a holder. */
    home: siteDatasetSchema.optional(),
  }),
  // Marks a member as absent until it is admitted again. `left` says whether it announced its departure.
  entry('evict', { peer: peerIdSchema, left: z.boolean(), reason: entryText }),
  // Deletes the record of a member that has long been absent. It may still return, as a new member.
  entry('forget', { peer: peerIdSchema }),
  // Permanently revokes a peer, whose messages are then refused, or an invitation, so that nobody can join by it.
  entry('revoke', {
    /** The id of the peer, or the key of the invitation. */
    who: peerIdSchema,
    reason: entryText,
    /** Set if only the peer itself is revoked, while the certificates that it signed stay valid. */
    alone: z.literal(true).optional(),
  }),
  // Opens a round, and reserves its data.
  entry('assign', {
    assignment: assignmentSchema,
    /** The estimated steps per second of this worker and of the fastest worker. They determine the round's steps. */
    speed: speed.nullable(),
    fastest: speed.nullable(),
    /** The number of the grace window that ended with this assignment. */
    window: whole,
  }),
  // Settles an assignment by applying its contribution, which produces the next version.
  entry('apply', {
    /** How long the run had been in progress. Set if the run has a time limit. */
    elapsedMs: whole.optional(),
    ...appliedRoundSchema.shape,
    payload: hashSchema,
    /** How the payload is encoded. */
    codec: z.enum(allCodecNames),
    /** The fragment of the parameters that the payload covers; absent if it covers all parameters. */
    fragment: whole.optional(),
    /** The version that this entry produces. */
    version: whole,
    staleness: whole,
    /** The factor on the pseudo-gradient, which the leader computes once for all replicas. */
    weight: z.number(),
    /** The scheduled learning rate of the outer step. Set only if workers send gradients. */
    learningRate: z.number().optional(),
    /** The settings of the outer step, if the recipe chose them. */
    tuned: tunedStepSchema.optional(),
    /** The other members' rounds, if the payload is a team's average. The fields above describe the team head's round. */
    parts: z.array(appliedRoundSchema).max(maxTeam).readonly().optional(),
    /**
     * Set if the payload merges a model that was trained without a leader, which bypasses the outer optimizer.
     * `steps` counts only the steps of `stints` that the run did not include yet.
     */
    apart: z
      .strictObject({
        since: whole,
        steps: whole,
        stints: stintsSchema.optional(),
        lossBefore: z.number().optional(),
      })
      .optional(),
  }),
  // Settles an assignment without applying its contribution. Its data is assigned again.
  entry('refuse', {
    ...settled,
    /** Set if the refusal does not count against the worker, as for a contribution that is too old or a duplicate. */
    stale: z.literal(true).optional(),
    /** Set if the contribution moved the parameters too far. */
    moved: movedSchema.optional(),
  }),
  // Settles an assignment whose contribution is no longer expected. Its data is assigned again.
  entry('expire', settled),
  // Records the validation loss of a version, in nats per token.
  entry('validate', {
    version: whole,
    loss: z.number(),
    /** Set if the version may be the run's best: the digest of its theta, and how many examples were measured. */
    candidate: z.strictObject({ digest: hashSchema, examples: index }).optional(),
    /** The sites' losses in a federated run. `loss` is their mean. */
    homes: siteLossesSchema.optional(),
  }),
  // Replaces the run's stop rule.
  entry('limit', { stop: stopSchema }),
  // Records the settings that the recipe has chosen. They hold until the next such entry.
  entry('tune', { tuning: tuningSchema, reason: entryText }),
  // Records that a member pauses or continues, because of its user or while it waits for its data. A paused member gets
  // no rounds, but keeps its other duties.
  entry('pause', { peer: peerIdSchema, paused: z.boolean(), forData: z.literal(true).optional() }),
  // Records the benchmark of a member without rounds, in whole batches per second. It replaces all earlier speeds.
  entry('speed', { peer: peerIdSchema, speed }),
  // Sets a worker's share of a batch from its next round on. A share of 0 puts the worker on standby.
  entry('split', { worker: peerIdSchema, batch: batchSchema }),
  // Ends the run.
  entry('finish', {
    /** How long the run had been in progress. Set if the run has a time limit. */
    elapsedMs: whole.optional(),
    reason: entryText,
    /** False if the run ends because training could not go on. */
    ok: z.boolean(),
  }),
] as const

export type Entry = Parsed<(typeof entrySchemas)[number]>
export const entrySchema: z.ZodType<Entry> = z.discriminatedUnion('kind', entrySchemas)

// Schemas of all ledger entries, validated on receipt and when a log is read from disk.

import * as z from 'zod'
import { codecNames } from '../../base/codec-names.js'
import { deltasKept } from '../core/ledger/broadcast.js'
import { maxTeam } from '../core/ledger/crowd.js'
import type {
  AdmitEntry,
  ApplyEntry,
  AssignEntry,
  Assignment,
  ConfigureEntry,
  Entry,
  EvictEntry,
  ExpireEntry,
  FinishEntry,
  LimitEntry,
  MergeEntry,
  NoopEntry,
  PauseEntry,
  RefuseEntry,
  ReportEntry,
  RevokeEntry,
  SpeedEntry,
  SplitEntry,
  TuneEntry,
  ValidateEntry,
} from '../core/ledger/entries.js'
import { maxReturnedIntervals } from '../core/ledger/ledger.js'
import { shareUnit } from '../inner/round-plan.js'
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
  peerIdSchema,
  roleSchema,
  speed,
  votersSchema,
  whole,
} from './fields.js'
import { homeLossesSchema, homeTextSchema } from './homes.js'
import { manifestSchema } from './manifest.js'

const rate = z.number().nonnegative()

/** An amount of data. */
const batches = z
  .number()
  .nonnegative()
  .max(Number.MAX_SAFE_INTEGER)
  .refine((value) => Number.isInteger(value / shareUnit), { error: 'is no multiple of 1/64' })
const batchSchema = z.strictObject({ share: batches.max(1), cost: z.number().positive().max(1) })

const planSchema = z.strictObject({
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
  progress: z
    .tuple([rate.max(1), rate.max(1)])
    .readonly()
    .optional(),
  share: z.number().positive(),
  window: whole.optional(),
  validates: z.literal(true).optional(),
})

export const tuningSchema = z.strictObject({
  bufferSize: index,
  machines: index.optional(),
  localSteps: index,
  outerRate: rate,
  momentum: rate,
  innerRate: rate,
  validateEvery: index,
  split: z.strictObject({ globalBatch: rate, weightDecay: rate }).optional(),
  epochFactor: rate.min(1).optional(),
})

const deltasSchema = z
  .array(z.strictObject({ payload: hashSchema, codec: z.enum(codecNames) }))
  .max(deltasKept)
  .readonly()
const broadcastSchema = z.strictObject({
  digest: hashSchema,
  since: z.strictObject({ digest: hashSchema.nullable(), deltas: deltasSchema }).optional(),
})

const teamSchema = z.strictObject({
  rounds: z
    .array(
      z.strictObject({ assignment: assignmentIdSchema, worker: peerIdSchema, weight: z.number().positive() }),
    )
    .max(maxTeam)
    .readonly(),
  waitMs: whole,
})

const assignmentSchema = exactly<Assignment>()(
  z
    .strictObject({
      id: assignmentIdSchema,
      worker: peerIdSchema,
      after: assignmentIdSchema.nullable(),
      base: whole,
      baseDigest: hashSchema,
      broadcast: broadcastSchema.optional(),
      inCrowd: z.literal(true).optional(),
      shard: whole,
      position: batches,
      steps: whole,
      plan: planSchema.optional(),
      fragment: whole.optional(),
      deadlineMs: z.number().nonnegative(),
      merge: z.strictObject({ ran: whole, merged: stintsSchema }).optional(),
      head: peerIdSchema.optional(),
      headAddresses: addressesSchema.optional(),
      team: teamSchema.optional(),
    })
    .refine(({ steps, merge }) => (steps === 0) === (merge !== undefined), {
      path: ['steps'],
      error: 'a round has steps, and a merge has none',
    }),
)

type EntryPosition = Pick<Entry, 'index' | 'term'>
const place = { index, term: whole }
const settled = { assignment: assignmentIdSchema, worker: peerIdSchema, reason: entryText }

const movedSchema = z.strictObject({ norm: z.number().nonnegative(), reach: z.number().nonnegative() })

const appliedRound = {
  assignment: assignmentIdSchema,
  worker: peerIdSchema,
  steps: whole,
  speed,
  loss: z.number(),
  moved: movedSchema.optional(),
}

const entrySchemas = [
  exactly<NoopEntry & EntryPosition>()(
    z.strictObject({
      ...place,
      kind: z.literal('no-op'),
      leader: peerIdSchema,
      reason: entryText,
      elapsedMs: z.number().nonnegative(),
    }),
  ),
  exactly<ConfigureEntry & EntryPosition>()(
    z.strictObject({
      ...place,
      kind: z.literal('configure'),
      voters: votersSchema,
      next: votersSchema.nullable(),
      epoch: whole,
      reason: entryText,
    }),
  ),
  exactly<AdmitEntry & EntryPosition>()(
    z.strictObject({
      ...place,
      kind: z.literal('admit'),
      peer: peerIdSchema,
      name,
      cluster: name,
      replica: z.boolean(),
      role: roleSchema,
      speed: speed.nullable(),
      addresses: addressesSchema,
      through: invitationUsedSchema,
      home: homeTextSchema.optional(),
    }),
  ),
  exactly<EvictEntry & EntryPosition>()(
    z.strictObject({
      ...place,
      kind: z.literal('evict'),
      peer: peerIdSchema,
      left: z.boolean(),
      reason: entryText,
    }),
  ),
  exactly<RevokeEntry & EntryPosition>()(
    z.strictObject({
      ...place,
      kind: z.literal('revoke'),
      who: peerIdSchema,
      reason: entryText,
      alone: z.literal(true).optional(),
    }),
  ),
  exactly<AssignEntry & EntryPosition>()(
    z.strictObject({
      ...place,
      kind: z.literal('assign'),
      assignment: assignmentSchema,
      speed: speed.nullable(),
      fastest: speed.nullable(),
      window: whole,
    }),
  ),
  exactly<ApplyEntry & EntryPosition>()(
    z.strictObject({
      ...place,
      kind: z.literal('apply'),
      elapsedMs: whole.optional(),
      ...appliedRound,
      payload: hashSchema,
      codec: z.enum(codecNames),
      fragment: whole.optional(),
      version: whole,
      staleness: whole,
      weight: z.number(),
      learningRate: z.number().optional(),
      tuned: z.strictObject({ learningRate: rate, momentum: rate, isMilestone: z.boolean() }).optional(),
      parts: z.array(z.strictObject(appliedRound)).max(maxTeam).readonly().optional(),
      apart: z
        .strictObject({
          since: whole,
          steps: whole,
          stints: stintsSchema.optional(),
          lossBefore: z.number().optional(),
        })
        .optional(),
    }),
  ),
  exactly<RefuseEntry & EntryPosition>()(
    z.strictObject({
      ...place,
      kind: z.literal('refuse'),
      ...settled,
      stale: z.literal(true).optional(),
      moved: movedSchema.optional(),
    }),
  ),
  exactly<ExpireEntry & EntryPosition>()(z.strictObject({ ...place, kind: z.literal('expire'), ...settled })),
  exactly<ValidateEntry & EntryPosition>()(
    z.strictObject({
      ...place,
      kind: z.literal('validate'),
      version: whole,
      loss: z.number(),
      candidate: z.strictObject({ digest: hashSchema, examples: index }).optional(),
      homes: homeLossesSchema.optional(),
    }),
  ),
  exactly<ReportEntry & EntryPosition>()(
    z.strictObject({ ...place, kind: z.literal('report'), manifest: manifestSchema }),
  ),
  exactly<MergeEntry & EntryPosition>()(
    z.strictObject({
      ...place,
      kind: z.literal('merge'),
      round: z.strictObject({ id: assignmentIdSchema, base: whole, steps: z.int().positive() }),
      payload: hashSchema.nullable(),
      sent: z.strictObject({ payload: hashSchema, codec: z.enum(codecNames) }).nullable(),
      afresh: z.boolean(),
      version: whole,
    }),
  ),
  exactly<LimitEntry & EntryPosition>()(
    z.strictObject({ ...place, kind: z.literal('limit'), stop: stopSchema }),
  ),
  exactly<TuneEntry & EntryPosition>()(
    z.strictObject({ ...place, kind: z.literal('tune'), tuning: tuningSchema, reason: entryText }),
  ),
  exactly<PauseEntry & EntryPosition>()(
    z.strictObject({ ...place, kind: z.literal('pause'), peer: peerIdSchema, paused: z.boolean() }),
  ),
  exactly<SpeedEntry & EntryPosition>()(
    z.strictObject({ ...place, kind: z.literal('speed'), peer: peerIdSchema, speed }),
  ),
  exactly<SplitEntry & EntryPosition>()(
    z.strictObject({ ...place, kind: z.literal('split'), worker: peerIdSchema, batch: batchSchema }),
  ),
  exactly<FinishEntry & EntryPosition>()(
    z.strictObject({
      ...place,
      kind: z.literal('finish'),
      elapsedMs: whole.optional(),
      reason: entryText,
      ok: z.boolean(),
    }),
  ),
] as const

export const entrySchema = exactly<Entry>()(z.discriminatedUnion('kind', entrySchemas))

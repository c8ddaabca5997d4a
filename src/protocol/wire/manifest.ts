// The schema of a contribution's manifest, used in messages and entries.

import * as z from 'zod'
import { allCodecNames } from '../../base/codec-names.js'
import { MAX_CHUNKS } from '../../base/content.js'
import { maxTeam } from '../core/ledger/limits.js'
import { signedValues } from '../vectors/sketch.js'
import { apartFields, measuredSchema } from './apart.js'
import { assignmentIdSchema, hashSchema, type Parsed, speed, whole } from './fields.js'
import { sharingReportSchema } from './shared-steps.js'
import { bookmarkSchema } from './stream.js'

const round = {
  assignment: assignmentIdSchema,
  steps: whole,
  /** Euclidean norm of what is sent. */
  norm: z.number().nonnegative(),
  /** Measured local steps per second, including emulated slowdown. */
  speed,
  /** With overlap, how long the worker had already been training when the round began. */
  aheadMs: z.number().nonnegative().optional(),
  /** With a split batch, the time that the worker spent loading, encoding and saving. */
  busyMs: z.number().nonnegative().optional(),
  /** Set if the round's steps were shared with a team. */
  shared: sharingReportSchema.optional(),
  /** Mean training loss over the round, in nats per token. */
  loss: z.number(),
  /** Where the round ended, if the dataset is streamed. */
  bookmark: bookmarkSchema.optional(),
}

/** One machine's contribution to the average of its team. */
export type Part = Parsed<typeof partSchema>
const partSchema = z.strictObject({
  ...round,
  /** How long the part waited at the team head for the other parts. */
  waitedMs: z.number().nonnegative().optional(),
  /** Its cosine similarity with the next part, in cyclic order; absent if the run does not compare its workers. */
  cosine: z.number().optional(),
})

/** Describes a contribution without its payload. */
export type Manifest = Parsed<typeof manifestSchema>
export const manifestSchema = z.strictObject({
  ...round,
  base: whole,
  /** How the pseudo-gradient is encoded in the payload. */
  codec: z.enum(allCodecNames),
  /** The fragment of the parameters it covers; absent if all of them are sent at once. */
  fragment: whole.optional(),
  payload: hashSchema,
  bytes: z.int().positive(),
  chunkBytes: z.int().positive(),
  chunks: z.array(hashSchema).min(1).max(MAX_CHUNKS).readonly(),
  /** Set if the payload is a team's average: the rounds that it includes, beginning with the team head's. */
  parts: z.array(partSchema).min(1).max(maxTeam).readonly().optional(),
  /** In a site, the rounds whose updates the team head found invalid. */
  invalid: z.array(assignmentIdSchema).max(maxTeam).readonly().optional(),
  /** Outside a site, the rounds for which the team head has waited in vain. */
  late: z.array(assignmentIdSchema).max(maxTeam).readonly().optional(),
  /** After shared steps, the signs of a few values. They are only for the team head. */
  signs: z.string().length(signedValues).optional(),
  /** Set on a machine's part, which must not leave its site. The flag is stored, so it also holds after a restart. */
  staysInSite: z.literal(true).optional(),
  /** Set if this merges a model that was trained without a leader. */
  apart: z.strictObject({ ...apartFields, measured: measuredSchema.optional() }).optional(),
})

// The schema of a contribution's manifest, used in messages and entries.

import * as z from 'zod'
import { allCodecNames } from '../../base/codec-names.js'
import { MAX_CHUNKS } from '../../base/content.js'
import { maxTeam } from '../core/ledger/limits.js'
import type { Manifest } from '../core/ledger/manifest.js'
import { signedValues } from '../vectors/sketch.js'
import { apartFields, measuredSchema } from './apart.js'
import { assignmentIdSchema, exactly, hashSchema, speed, whole } from './fields.js'
import { sharingReportSchema } from './shared-steps.js'
import { bookmarkSchema } from './stream.js'

const round = {
  assignment: assignmentIdSchema,
  steps: whole,
  norm: z.number().nonnegative(),
  speed,
  aheadMs: z.number().nonnegative().optional(),
  busyMs: z.number().nonnegative().optional(),
  shared: sharingReportSchema.optional(),
  loss: z.number(),
  bookmark: bookmarkSchema.optional(),
}
const partSchema = z.strictObject({
  ...round,
  waitedMs: z.number().nonnegative().optional(),
  cosine: z.number().optional(),
})

export const manifestSchema = exactly<Manifest>()(
  z.strictObject({
    ...round,
    base: whole,
    codec: z.enum(allCodecNames),
    fragment: whole.optional(),
    payload: hashSchema,
    bytes: z.int().positive(),
    chunkBytes: z.int().positive(),
    chunks: z.array(hashSchema).min(1).max(MAX_CHUNKS).readonly(),
    parts: z.array(partSchema).min(1).max(maxTeam).readonly().optional(),
    invalid: z.array(assignmentIdSchema).max(maxTeam).readonly().optional(),
    late: z.array(assignmentIdSchema).max(maxTeam).readonly().optional(),
    signs: z.string().length(signedValues).optional(),
    staysInSite: z.literal(true).optional(),
    apart: z.strictObject({ ...apartFields, measured: measuredSchema.optional() }).optional(),
  }),
)

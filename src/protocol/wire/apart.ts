// Schemas of what peers say about training without a leader.

import * as z from 'zod'
import type { Copy } from '../core/apart/state.js'
import { maxStints } from '../core/ledger/stints.js'
import { mergeChoices } from '../outer/apart.js'
import { exactly, hashSchema, peerIdSchema, whole } from './fields.js'

export const stintsSchema = z
  .array(z.strictObject({ peer: peerIdSchema, since: whole, steps: whole }))
  .max(maxStints)
  .refine((stints) => new Set(stints.map(({ peer }) => peer)).size === stints.length, 'a peer is named twice')
  .readonly()

export const measuredSchema = z.strictObject({
  choice: z.enum(mergeChoices),
  before: z.number().optional(),
  after: z.number().optional(),
})

export const apartFields = {
  since: whole,
  ran: whole,
  steps: z.int().positive(),
  others: stintsSchema.optional(),
}

export const copySchema = exactly<Copy>()(
  z.strictObject({ exchange: whole, hash: hashSchema, ran: whole, stints: stintsSchema }),
)

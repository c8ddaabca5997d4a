// Schemas of what peers say about training without a leader.

import * as z from 'zod'
import { maxStints } from '../core/ledger/stints.js'
import type { Branching } from '../core/messages.js'
import { mergeChoices } from '../outer/apart.js'
import { exactly, hashSchema, invitationUsedSchema, peerIdSchema, whole } from './fields.js'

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

const copySchema = z.strictObject({ exchange: whole, hash: hashSchema, ran: whole, stints: stintsSchema })

export const branchingSchema = exactly<Branching>()(
  z.strictObject({
    type: z.literal('branching'),
    copies: z.array(copySchema).max(2).readonly(),
    through: invitationUsedSchema,
  }),
)

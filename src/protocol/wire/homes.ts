// Schemas of what the sites of a private run tell each other.

import * as z from 'zod'
import { maxMembers } from '../core/ledger/crowd.js'
import type { HomeLoss } from '../core/ledger/entries.js'
import type { HomesTable } from '../core/messages.js'
import type { HomeText } from '../recipe/site-shares.js'
import { maxHomes } from '../swarmfile/private.js'
import { exactly, index, name, peerIdSchema, whole } from './fields.js'

const size = z
  .number()
  .min(1e-3)
  .max(2 ** 40)

export const homeTextSchema = exactly<HomeText>()(
  z.strictObject({
    tokens: index,
    passSteps: size,
    answerTokens: size.optional(),
    examples: index.max(2 ** 32),
    revision: whole,
    baseLoss: z.number().optional(),
  }),
)

export const homeLossesSchema = z
  .array(
    exactly<HomeLoss>()(
      z.strictObject({
        peer: peerIdSchema,
        revision: whole,
        version: whole,
        loss: z.number(),
        first: z.number(),
      }),
    ),
  )
  .max(maxHomes)
  .readonly()

const rowSchema = z.strictObject({
  name,
  machines: z.array(name).max(maxMembers).readonly().optional(),
  outdated: z.array(name).max(maxMembers).readonly().optional(),
  twin: name.optional(),
  isPresent: z.boolean(),
  tokens: index,
  share: z.number().nonnegative(),
  passes: z.number().nonnegative(),
  before: z.number().nullable(),
  loss: z.number().nullable(),
})

export const homesTableSchema = exactly<HomesTable>()(
  z.strictObject({
    type: z.literal('homes'),
    epoch: whole,
    term: whole,
    homes: z.array(rowSchema).max(maxHomes).readonly(),
    awaited: z.union([index, z.array(name).max(maxHomes).readonly()]).nullable(),
  }),
)

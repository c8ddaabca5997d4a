// Schemas of what the sites of a federated run tell each other.

import * as z from 'zod'
import { maxMembers } from '../core/ledger/limits.js'
import type { SiteDataset } from '../outer/site-shares.js'
import { maxSites } from '../swarmfile/private.js'
import { exactly, index, name, type Parsed, peerIdSchema, whole } from './fields.js'

const size = z
  .number()
  .min(1e-3)
  .max(2 ** 40)

export const siteDatasetSchema = exactly<SiteDataset>()(
  z.strictObject({
    tokens: index,
    passSteps: size,
    answerTokens: size.optional(),
    examples: index.max(2 ** 32),
    revision: whole,
    baseLoss: z.number().optional(),
  }),
)

/** The loss of a version on a site's validation set. */
export type SiteLoss = Parsed<typeof lossSchema>
const lossSchema = z.strictObject({
  peer: peerIdSchema,
  /** The revision of the site's dataset. */
  revision: whole,
  version: whole,
  loss: z.number(),
  /** The first loss that this leader heard from the site. It may have come too late to be part of any mean. */
  first: z.number(),
})
export const siteLossesSchema = z.array(lossSchema).max(maxSites).readonly()

const rowSchema = z.strictObject({
  name,
  /** The present machines with the site's dataset; absent if there is only the machine that the site is named after. */
  machines: z.array(name).max(maxMembers).readonly().optional(),
  /** The machines that get no rounds because they have an earlier revision of the dataset. */
  outdated: z.array(name).max(maxMembers).readonly().optional(),
  /** An earlier site in the same cluster whose dataset has the same size, and so may be the same data. */
  twin: name.optional(),
  isPresent: z.boolean(),
  /** The size of the site's training set. */
  tokens: index,
  /** The site's share of all steps so far, from 0 to 1. */
  share: z.number().nonnegative(),
  /** The epochs that the site has trained. */
  passes: z.number().nonnegative(),
  /** The site's validation loss before it took part, and its latest loss. Each is null until it is measured. */
  before: z.number().nullable(),
  loss: z.number().nullable(),
})

export const sitesTableFields = {
  homes: z.array(rowSchema).max(maxSites).readonly(),
  /** Why nobody trains: how many more sites the run needs to start, or the names of the sites that have to return. */
  awaited: z.union([index, z.array(name).max(maxSites).readonly()]).nullable(),
}

// The provenance of a model: the base model that its run started from, the size of the run's dataset, and its training.

import { readFile } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { parse } from 'yaml'
import * as z from 'zod'
import { hubModel } from '../../data/hub/reference.js'
import { type BaseModel, baseModelSchema } from '../../protocol/swarmfile/base-model.js'
import { chatFactsSchema } from '../../protocol/swarmfile/data-schema.js'
import { publicAddress } from '../pretrained/hub-model.js'
import { objectsIn } from '../pretrained/pretrained-tokens.js'
import type { CheckpointMetadata } from './checkpoints.js'
import { trainingSchema } from './training-facts.js'

/** The tag by which skein recognises the model cards of its own exports. */
export const SKEIN_TAG = 'skein'

const originSchema = z.object({
  base: baseModelSchema.optional(),
  /** The part of the run's manifest that matters here; absent if the model was only converted. */
  data: z
    .object({
      content: z.string().optional(),
      trainTokens: z.number(),
      heldOutTokens: z.number(),
      stream: z.object({}).optional(),
      rules: z.number().optional(),
      learned: z.literal('answers').optional(),
      chats: chatFactsSchema.optional(),
      packing: z.object({ conversations: z.number(), heldOut: z.number() }).optional(),
    })
    .optional(),
  training: trainingSchema.optional(),
})

export type Origin = z.infer<typeof originSchema>

/** Reads the provenance from a checkpoint's metadata. The result is empty if the checkpoint does not record any. */
export const originIn = (metadata: CheckpointMetadata | null): Origin =>
  originSchema.safeParse(metadata?.origin).data ?? {}

/** Describes a transformers folder as a base model. If skein exported it, the base named in its model card is used. */
export async function baseModelIn(folder: string): Promise<BaseModel> {
  const [card, address] = await Promise.all([frontMatterOf(folder), publicAddress(folder)])
  const own = address === null ? { name: basename(resolve(folder)) } : hubModel(address)
  const isExport = address === null && [card.tags].flat().includes(SKEIN_TAG) && 'base_model' in card
  const [generation] = await objectsIn(folder, 'generation_config.json')
  const base = baseModelSchema.parse({
    ...(isExport ? { name: card.base_model, isIndirect: true } : own),
    // A list of licences means that any one of them may be chosen.
    license: [card.license].flat()[0],
    licenseName: card.license_name,
    licenseLink: card.license_link,
    sampling: Object.fromEntries(Object.entries(generation).filter(([, value]) => value !== null)),
  })
  return Object.fromEntries(Object.entries(base).filter(([, value]) => value !== undefined))
}

/** The limit on front matter, in characters. Even model cards with benchmark results have only tens of thousands. */
const LONGEST_FRONT_MATTER = 500_000

const cardIn = (folder: string): Promise<string> =>
  readFile(join(folder, 'README.md'), 'utf8').catch(() => '')

/** The tokens of the dataset that the card of an export describes, infinite for a stream; undefined for other cards. */
export async function datasetSizeInCard(folder: string): Promise<number | undefined> {
  const [, trained, heldOut] =
    /^\| trained on \| (.*) \|\r?\n\| held out \| (.*) \|/m.exec(await cardIn(folder)) ?? []
  const tokensIn = (size: string) => Number(/([\d,]+) tokens$/.exec(size)?.[1].replaceAll(',', ''))
  return trained === undefined ? undefined : (tokensIn(trained) || Infinity) + (tokensIn(heldOut) || 0)
}

/** Parses the front matter of a folder's model card. The result is empty if it is missing or unreadable. */
async function frontMatterOf(folder: string): Promise<Record<string, unknown>> {
  try {
    const text = (await cardIn(folder)).slice(0, LONGEST_FRONT_MATTER)
    const [, yaml = ''] = /^\s*---\r?\n(.*?)\n---/s.exec(text) ?? []
    return z.looseObject({}).parse(parse(yaml, { logLevel: 'error', uniqueKeys: false }))
  } catch {
    return {}
  }
}

// A model whose architecture only transformers has: what skein reads of its folder, and where a run's copy is.
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import * as z from 'zod'
import { UserError } from '../../base/user-error.js'
import type { HubListener } from '../../data/hub/hub.js'
import { adapterSchema } from '../../protocol/swarmfile/adapter-schema.js'
import { type ModelChoice, modelSchema } from '../../protocol/swarmfile/model-schema.js'
import { predictionsOf } from '../../training/model/config.js'
import { ensureLocalModel } from '../pretrained/hub-model.js'
import { isPretrained, noTokenizerError, readJson, tokenizerIn, writeJson } from '../pretrained/pretrained.js'

const size = z.number().int().positive()
const sizesSchema = z.object({
  vocab_size: size,
  hidden_size: size.optional().catch(undefined),
  max_position_embeddings: size.optional().catch(undefined),
})
/** A model that also sees images keeps the sizes of its text apart, and may leave out those that are the default. */
const configSchema = z.union([
  z.object({ text_config: sizesSchema.partial() }).transform(({ text_config }) => text_config),
  sizesSchema,
])

/** Reads no weights. @throws UserError if it is no language model, or has no tokenizer that skein can read */
export async function describeTransformers(folder: string) {
  const path = join(folder, 'config.json')
  const sizes = configSchema.safeParse(await readJson(path)).data
  if (sizes === undefined)
    throw new UserError(
      'config',
      `${path} has no vocab_size`,
      'give a language model that transformers saved',
    )
  // Its size is not compared, as some tokenizers have tokens for images that their model lacks.
  const tokenizer = await tokenizerIn(folder)
  if (tokenizer === null) throw noTokenizerError(folder)
  const usual = modelSchema.parse({ kind: 'transformers' })
  const { hidden_size: width, max_position_embeddings: positions } = sizes
  const model: ModelChoice = {
    ...usual,
    ...(width && { width }),
    ...(positions && { rope: { positions }, context: Math.min(positions, predictionsOf(usual)) }),
  }
  return { path, model, tokenizer }
}

const baseSchema = z.object({
  folder: z.string(),
  /** Its address on Hugging Face, at a commit. */
  from: z.string().optional(),
  adapter: adapterSchema.optional(),
})

/** What a checkpoint needs besides its own tensors. The weights are too large to keep a copy of. */
export type TransformersBase = z.infer<typeof baseSchema>

const fileIn = (checkpoints: string): string => join(checkpoints, 'base.json')

export const saveBase = (checkpoints: string, base: TransformersBase): Promise<void> =>
  writeJson(fileIn(checkpoints), { ...base, folder: resolve(base.folder) })

/** Reads which base model the checkpoints belong to; null if the checkpoints name none. */
export const loadBase = async (checkpoints: string): Promise<TransformersBase | null> =>
  existsSync(fileIn(checkpoints))
    ? (baseSchema.safeParse(await readJson(fileIn(checkpoints))).data ?? null)
    : null

/** The base of checkpoints, fetched again if it is gone. @throws UserError if that cannot be done */
export async function baseOfCheckpoints(
  checkpoints: string,
  listener?: HubListener,
): Promise<TransformersBase> {
  const base = await loadBase(checkpoints)
  const place = base !== null && isPretrained(base.folder) ? base.folder : base?.from
  if (base !== null && place !== undefined)
    return { ...base, folder: await ensureLocalModel(place, listener) }
  throw new UserError(
    'storage',
    `the checkpoints in ${checkpoints} need the model that their run started from, which is ${base === null ? 'unknown' : `no longer at ${base.folder}`}`,
    base === null
      ? `copy base.json there from the checkpoints of another peer of the run`
      : `write its new path as "folder" in ${fileIn(checkpoints)}`,
  )
}

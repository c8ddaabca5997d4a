// Writes and opens a run's checkpoints together with the files that they need: tokenizer, custom model and frozen base.
import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as z from 'zod'
import type { Version } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import type { Vector } from '../../base/vectors.js'
import { isBuiltinTokenizer, openTokenizer } from '../../data/tokenizers/open-tokenizer.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import type { TrainedApart } from '../../protocol/core/apart/state.js'
import { adapterSchema } from '../../protocol/swarmfile/adapter-schema.js'
import { frozenBaseSchema } from '../../protocol/swarmfile/base-model.js'
import { dataSchema } from '../../protocol/swarmfile/data-schema.js'
import { type ModelChoice, modelSchema } from '../../protocol/swarmfile/model-schema.js'
import { isOfLanguage } from '../../training/model/config.js'
import { writeFileAtomically } from '../store/atomic.js'
import { ensureFolder } from '../store/versioned-files.js'
import { type MetadataSource, metadataOf } from './checkpoint-metadata.js'
import {
  apartPath,
  type CheckpointMetadata,
  pruneCheckpoints,
  saveCheckpoint,
  saveCheckpointAt,
} from './checkpoints.js'
import { customModelAmong, saveCustomModel } from './custom-model.js'
import { keepBase } from './frozen-base.js'
import { retentionOf } from './thinning.js'

export interface CheckpointedRun extends MetadataSource {
  readonly folder: string
  /** How far the run has read by now; undefined if this peer does not know. */
  readonly progress?: () => unknown
}

/**
 * Writes a version's checkpoint and its supporting files, and prunes older checkpoints.
 *
 * @param loss null if this version was not validated
 * @returns the path of the checkpoint
 * @throws StoreError
 */
export async function writeCheckpoint(
  run: CheckpointedRun,
  version: Version,
  theta: Vector,
  loss: number | null,
  firstLoss: number | null = null,
): Promise<string> {
  const metadata = { ...metadataOf(run, version, loss, firstLoss), progress: run.progress?.() }
  const path = await saveCheckpoint(run.folder, theta, run.figures.model.layout, metadata)
  await pruneCheckpointsOf(run, version)
  await saveModelFiles(run)
  return path
}

/** Removes the checkpoints that `run.checkpoints` does not keep. @throws StoreError */
export function pruneCheckpointsOf(
  { genesis, figures, folder }: CheckpointedRun,
  ...spared: Version[]
): Promise<void> {
  return pruneCheckpoints(folder, retentionOf(genesis.run, figures.model.layout.size), ...spared)
}

/** Saves a model that a peer has trained without a leader and that the run has not merged yet. @throws StoreError */
export async function writeApart(
  run: CheckpointedRun,
  peer: string,
  theta: Float32Array,
  apart: TrainedApart,
): Promise<void> {
  const metadata = { ...metadataOf(run, apart.since, null), apart }
  await saveCheckpointAt(apartPath(run.folder, peer), theta, run.figures.model.layout, metadata)
  await saveModelFiles(run)
}

/** Saves any custom tokenizer, custom model and private base, which are needed to use or resume the run. */
export async function saveModelFiles({
  genesis: { run, frozen },
  tokenizer,
  folder,
}: Pick<CheckpointedRun, 'genesis' | 'tokenizer' | 'folder'>): Promise<void> {
  if (tokenizer !== null) await saveTokenizer(tokenizer, join(folder, 'tokenizer.json'))
  if (run.model.module !== undefined) await saveCustomModel(run.model.module, join(folder, 'model.mjs'))
  if (frozen !== undefined) await keepBase(frozen, folder)
}

/** Saves a tokenizer, unless it is built in or has been saved already. */
async function saveTokenizer(tokenizer: Tokenizer, path: string): Promise<void> {
  if (isBuiltinTokenizer(tokenizer.name) || existsSync(path)) return
  await ensureFolder(dirname(path))
  await writeFileAtomically(path, [new TextEncoder().encode(tokenizer.json())])
}

const siblingPath = (checkpoint: string, name: string): string => join(dirname(checkpoint), name)

/**
 * Returns a checkpoint's model. A custom model is loaded from the module beside the checkpoint.
 *
 * @throws UserError if the module is missing or has different content
 */
export async function checkpointModel(checkpoint: string, model: ModelChoice): Promise<ModelChoice> {
  const path = siblingPath(checkpoint, 'model.mjs')
  if (model.module === undefined || existsSync(path)) return customModelAmong([path], model)
  throw new UserError(
    'storage',
    `${checkpoint} needs its model's program, but there is no ${path}`,
    'copy it there from the founder or another peer of the run',
  )
}

/**
 * Opens the tokenizer that a checkpoint was trained with.
 *
 * @param name the tokenizer's name in the checkpoint's metadata
 * @throws UserError if the file beside the checkpoint is missing or is a different tokenizer
 */
export async function checkpointTokenizer(checkpoint: string, name: string): Promise<Tokenizer> {
  if (isBuiltinTokenizer(name)) return openTokenizer(name)
  const path = siblingPath(checkpoint, 'tokenizer.json')
  const remedy = 'copy tokenizer.json there from the checkpoints of its run'
  if (!existsSync(path))
    throw new UserError('data', `${checkpoint} needs its tokenizer, but there is no ${path}`, remedy)
  const tokenizer = await openTokenizer(path)
  if (tokenizer.name === name) return tokenizer
  throw new UserError('data', `${path} is not the tokenizer that ${checkpoint} was trained with`, remedy)
}

/** The model's configuration and the shape of its data, which together determine the shapes of all tensors. */
const sizesSchema = modelSchema
  .extend({ vocabulary: z.number().int().positive(), sample: z.array(z.number()).optional() })
  .refine((model) => isOfLanguage(model) || model.sample !== undefined)
  .transform(({ vocabulary, sample, ...model }) => ({ model, data: { vocabulary, sample } }))

const describedSchema = z
  .object({
    model: sizesSchema,
    tokenizer: dataSchema.shape.tokenizer,
    specialTokens: dataSchema.shape.specialTokens,
    adapted: z.object({ adapter: adapterSchema, frozen: frozenBaseSchema }).optional(),
  })
  .transform(({ model: sizes, ...rest }) => ({ ...sizes, ...rest }))

/** What a checkpoint's metadata says about its model, the shape of its data and the name of its tokenizer. */
export type CheckpointedModel = z.infer<typeof describedSchema>

/** Parses the description of the model in a checkpoint's metadata, or returns null if it is missing or invalid. */
export const checkpointedModel = (metadata: CheckpointMetadata | null): CheckpointedModel | null =>
  describedSchema.safeParse(metadata).data ?? null

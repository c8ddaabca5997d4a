// Reads and writes LoRA adapters as folders in the format of Hugging Face's PEFT.

import { existsSync, readdirSync } from 'node:fs'
import { join, resolve } from 'node:path'
import * as z from 'zod'
import { UserError } from '../../base/user-error.js'
import { localFile } from '../../data/corpus/data-file.js'
import type { HubListener } from '../../data/hub/hub.js'
import { asAdapter, isPeftAmong, isWhole, peftFiles } from '../../data/hub/model-formats.js'
import { type AdapterConfig, adapterSchema, linearLayers } from '../../protocol/swarmfile/adapter-schema.js'
import { viewOf } from '../../protocol/vectors/layout.js'
import { layerOf, loraLayout, targetsOf } from '../../training/model/adapters/lora.js'
import { familyOf } from '../../training/model/families/families.js'
import type { Decoder } from '../../training/model/pretrained/decoder.js'
import { inTextModel, whole } from '../../training/model/pretrained/tensors.js'
import { openSafetensors, writeSafetensors } from '../store/safetensors-file.js'
import { ensureFolder, namesIn } from '../store/versioned-files.js'
import type { TokenConventions } from './exported-tokens.js'
import { ensureLocalModel } from './hub-model.js'
import {
  decoderOf,
  openPretrained,
  type PretrainedModel,
  readJson,
  writeJson,
  writeTokenizer,
} from './pretrained.js'

const [WEIGHTS, CONFIG] = peftFiles

export const isPeft = (place: string): boolean =>
  existsSync(join(place, CONFIG)) && isPeftAmong(readdirSync(place))

export interface Adapters {
  readonly adapter: AdapterConfig
  readonly theta: Float32Array
}

/** Defined if PEFT loads the whole multimodal checkpoint, so that the adapters do not fit its text model alone. */
export const multimodalPrefix = ({ kind, config }: Decoder): string | undefined =>
  kind === 'llama' ? familyOf(config).peftPrefix?.(config) : undefined

/** @returns what will work differently in transformers */
export async function writePeft(
  folder: string,
  { adapter, theta }: Adapters,
  decoder: Decoder,
  base: { readonly name?: string; readonly revision?: string | null },
  speech: TokenConventions,
): Promise<readonly string[]> {
  const weights = targetsOf(decoder, adapter).map(({ weight }) => weight)
  const layers = [...new Set(weights.map(layerOf))]
  const prefix = multimodalPrefix(decoder)
  const tensors = loraLayout(decoder, adapter).tensors.map((one) => ({
    ...one,
    name: prefix ? one.name.replace('model.layers.', `${prefix}layers.`) : one.name,
    data: viewOf(theta, one),
  }))
  await ensureFolder(folder)
  await writeSafetensors(join(folder, WEIGHTS), tensors, { format: 'pt' })
  const warnings = await writeTokenizer(folder, decoder, speech)
  await writeJson(join(folder, CONFIG), {
    peft_type: 'LORA',
    task_type: 'CAUSAL_LM',
    base_model_name_or_path: base.name ?? null,
    revision: base.revision ?? null,
    r: adapter.rank,
    lora_alpha: adapter.alpha,
    lora_dropout: 0,
    bias: 'none',
    // The vision model has layers of the same names.
    target_modules: prefix ? `${prefix}*[.](${layers.join('|')})` : layers,
    fan_in_fan_out: !weights[0].transposed,
    inference_mode: true,
  })
  return warnings
}

const unset = z.union([z.null(), z.literal(false), z.strictObject({}), z.tuple([])]).optional()

/** Plain LoRA. Most variants also show in tensors that skein does not know. */
const configSchema = z.looseObject({
  peft_type: z.literal('LORA'),
  base_model_name_or_path: z.string().max(500).nullish(),
  revision: z
    .string()
    .regex(/^[\w.-]+$/)
    .nullish(),
  r: adapterSchema.shape.rank.unwrap().default(8),
  lora_alpha: z.number().positive().default(8),
  use_rslora: z.boolean().nullish(),
  // The others change the base when they start.
  init_lora_weights: z.literal([true, false, 'gaussian', 'eva', 'orthogonal', 'nora', 'mica']).optional(),
  use_dora: unset,
  rank_pattern: unset,
  alpha_pattern: unset,
  layer_replication: unset,
  alora_invocation_tokens: unset,
})

type PeftConfig = z.infer<typeof configSchema>

export interface PeftModel extends PretrainedModel {
  /** The folder of the base, which all other fields describe. */
  readonly baseFolder: string
  readonly adapters: Adapters
}

/** @returns the folder of the base, and the settings of the adapters @throws UserError */
export async function fetchPeftBase(
  folder: string,
  listener?: HubListener,
): Promise<{ readonly baseFolder: string; readonly config: PeftConfig }> {
  const { data: config, error } = configSchema.safeParse(await readJson(join(folder, CONFIG)))
  if (config === undefined)
    throw await unsupported(folder, `its ${error.issues[0].path.join('.')} is not that of plain LoRA`)
  return { baseFolder: await ensureLocalModel(await placeOfBase(folder, config), listener), config }
}

/** Reads the adapters, and fetches their base if necessary. @throws UserError */
export async function openPeft(folder: string, listener?: HubListener): Promise<PeftModel> {
  const { baseFolder, config } = await fetchPeftBase(folder, listener)
  const base = await openPretrained(baseFolder)
  const given = new Map(
    (await openSafetensors(join(folder, WEIGHTS))).map((tensor) => [inTextModel(tensor.name), tensor]),
  )
  const decoder = decoderOf(base.model, base.vocabulary)
  const { r: rank, lora_alpha: alpha, use_rslora } = config
  const all = { rank, alpha: use_rslora ? alpha * Math.sqrt(rank) : alpha, baseBits: 16 } as const
  const layers = targetsOf(decoder, all)
  const used = layers.filter(({ a }) => given.has(a)).map(({ weight }) => layerOf(weight))
  const adapter =
    used.length === layers.length
      ? all
      : { ...all, targets: linearLayers.filter((one) => used.includes(one)) }
  const layout = loraLayout(decoder, adapter)
  const theta = new Float32Array(layout.size)
  for (const { name, shape, offset } of layout.tensors) {
    const tensor = given.get(name)
    if (tensor?.shape.join() !== shape.join())
      throw await unsupported(folder, `it has no tensor ${name} of shape [${shape.join(', ')}]`)
    theta.set(await whole(tensor), offset)
    given.delete(name)
  }
  const [other] = given.keys()
  if (other !== undefined) throw await unsupported(folder, `it also has a tensor ${other}`)
  return { ...base, baseFolder, adapters: { adapter, theta } }
}

/** Finds the base model of adapters. As in PEFT, the name is a path if there is such a folder. */
async function placeOfBase(folder: string, config: PeftConfig): Promise<string> {
  const { base_model_name_or_path: name, revision } = config
  const remedy = `set base_model_name_or_path in ${join(folder, CONFIG)} to the folder of that model, or to its OWNER/NAME on Hugging Face`
  if (!name) throw new UserError('storage', `${folder} does not say which model its adapters are for`, remedy)
  for (const path of [name, resolve(folder, '..', name)])
    if (existsSync(path) && isWhole(await namesIn(path))) return path
  if (/^\w[\w.-]*\/[\w.-]+$/.test(name)) return `hf://${name}${revision == null ? '' : `@${revision}`}`
  throw new UserError(
    'storage',
    `${folder} has adapters for the model ${name}, but there is no such folder`,
    remedy,
  )
}

async function unsupported(folder: string, why: string): Promise<UserError> {
  const names = [CONFIG, 'tokenizer.json'].filter((name) => existsSync(join(folder, name)))
  const files = await Promise.all(
    names.map(async (name) => ({ ...(await localFile(join(folder, name))), name })),
  )
  const { remedy } = await asAdapter({ name: folder, source: folder, files })
  return new UserError('storage', `${folder} is an adapter that skein does not read: ${why}`, remedy)
}

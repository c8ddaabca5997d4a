// Converts between skein's model sizes and a config.json of Hugging Face's transformers.
import * as z from 'zod'
import { UserError } from '../../../base/user-error.js'
import type { Decoder } from './decoder.js'
import { gpt2Schema, gptJson, neoSchema } from './gpt-config.js'
import { llamaJson, llamaSchema, qwen2Schema, qwen3Schema } from './llama-config.js'
import type { PretrainedSizes } from './sizes.js'

/** Without the special tokens. @throws UserError for a model that transformers has no architecture for */
export const configJson = (decoder: Decoder): Readonly<Record<string, unknown>> => ({
  ...(decoder.kind === 'gpt' ? gptJson(decoder.config) : llamaJson(decoder.config)),
  initializer_range: 0.02,
  use_cache: true,
  vocab_size: decoder.config.vocabulary,
  torch_dtype: 'float32',
})

const schemas: Readonly<Record<string, z.ZodType<PretrainedSizes>>> = {
  gpt2: gpt2Schema,
  gpt_neo: neoSchema,
  llama: llamaSchema,
  qwen2: qwen2Schema,
  qwen3: qwen3Schema,
}

/** The architecture that a config.json names, if skein does not have it. */
export function foreignType(config: unknown): string | null {
  const type = typeIn(config)
  return type === undefined || Object.hasOwn(schemas, type) ? null : type
}

const typeIn = (config: unknown) =>
  z.looseObject({ model_type: z.string() }).safeParse(config).data?.model_type

/**
 * @param path path of the config.json, for messages
 * @throws UserError for an architecture that skein does not have
 */
export function sizesOf(config: unknown, path: string): PretrainedSizes {
  const type = typeIn(config)
  const remedy = 'give the folder of a Llama, Qwen2, Qwen3, GPT-2 or GPT-Neo that was saved by transformers'
  if (type === undefined)
    throw new UserError(
      'config',
      `${path} does not say which kind of model it describes (model_type)`,
      remedy,
    )
  if (!Object.hasOwn(schemas, type))
    throw new UserError(
      'config',
      `${path} describes the architecture ${type}, which skein does not train`,
      remedy,
    )
  const parsed = schemas[type].safeParse(config)
  if (parsed.success) return parsed.data
  const [{ path: key, message }] = parsed.error.issues
  throw new UserError(
    'config',
    `${path} describes a ${type} that skein does not train: ${key.join('.')}: ${message}`,
    `${remedy}, with the usual ${(key[0] ?? 'sizes').toString()}; or let transformers train it, with --set run.model.kind=transformers`,
  )
}

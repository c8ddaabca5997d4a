// Reads and writes models as folders in the format of Hugging Face's transformers.

import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { UserError } from '../../base/user-error.js'
import { openTokenizer } from '../../data/tokenizers/open-tokenizer.js'
import { idsOf, sameTokens } from '../../data/tokenizers/same-tokens.js'
import { withSpecialTokens } from '../../data/tokenizers/special-tokens.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import type { LazyTensor } from '../../protocol/vectors/layout.js'
import { elements } from '../../protocol/vectors/layout.js'
import { quantize } from '../../training/model/adapters/quantize.js'
import { resolveModel } from '../../training/model/config.js'
import { resolveLlama } from '../../training/model/llama-sizes.js'
import { configJson, sizesOf, unimplementedIn } from '../../training/model/pretrained/config.js'
import type { Decoder } from '../../training/model/pretrained/decoder.js'
import type { PretrainedSizes } from '../../training/model/pretrained/sizes.js'
import { fromPretrained, tensorMismatch, tensorsFor } from '../../training/model/pretrained/tensors.js'
import { writeFileAtomically } from '../store/atomic.js'
import type { StorableTensor } from '../store/safetensors.js'
import { openSafetensors, writeSafetensors } from '../store/safetensors-file.js'
import { storeError } from '../store/store-error.js'
import { ensureFolder } from '../store/versioned-files.js'
import { exportedSampling, exportedTokens, type TokenConventions, tokenWarnings } from './exported-tokens.js'
import { withoutImageToken } from './image-token.js'
import { pretrainedTokens } from './pretrained-tokens.js'

export interface WholeModel {
  readonly model: ModelChoice
  readonly vocabulary: number
  /** The model's tensors, under their names in transformers. */
  readonly tensors: readonly LazyTensor[]
}

export interface PretrainedModel extends WholeModel {
  /** The path of the parameters. */
  readonly path: string
  /** The model's tokenizer; null if the folder has none. */
  readonly tokenizer: Tokenizer | null
}

const WEIGHTS = 'model.safetensors'
const INDEX = `${WEIGHTS}.index.json`
const CONFIG = 'config.json'
const TOKENIZER = 'tokenizer.json'

export const isPretrained = (place: string): boolean => existsSync(join(place, CONFIG))

/**
 * Writes the folder, overwriting existing files.
 *
 * @param bits of the matrices in the file. transformers computes in 32 either way, as skein does
 * @returns what will work differently in transformers
 * @throws UserError if transformers has no architecture for the model, before anything is written
 */
export async function writePretrained(
  folder: string,
  { model, vocabulary, tensors }: WholeModel,
  speech: TokenConventions,
  bits: 16 | 32 = 32,
): Promise<readonly string[]> {
  const decoder = decoderOf(model, vocabulary)
  const config = configJson(decoder)
  const { bos, configBos = bos, eos = [], pad } = exportedTokens(speech)
  const ids = { bos_token_id: configBos ?? null, eos_token_id: eos[0] ?? null, pad_token_id: pad ?? null }
  const most = maxContextOf(decoder)
  await ensureFolder(folder)
  // config.json is written last, so if it exists, the other files do too.
  const stored = tensors.map((tensor) => storable(tensor, tensor.shape.length === 2 ? bits : 32))
  await writeSafetensors(join(folder, WEIGHTS), stored, { format: 'pt' })
  const warnings = await writeTokenizer(folder, decoder, speech)
  await writeJson(join(folder, 'generation_config.json'), {
    do_sample: true,
    ...exportedSampling(speech),
    ...ids,
    pad_token_id: fillerOf(speech) ?? null,
    ...(eos.length > 1 && { eos_token_id: eos }),
    ...(most <= SHORT && { max_length: most }),
  })
  await writeJson(join(folder, CONFIG), { ...config, ...ids })
  return warnings
}

function storable({ name, shape, read }: LazyTensor, bits: 16 | 32): StorableTensor {
  const each = bits / 8
  const bytesAt = async (start: number, end: number) => quantize(await read(start / each, end / each), bits)
  return { name, shape, data: { dtype: `F${bits}`, bytes: elements(shape) * each, read: bytesAt } }
}

/** Batching needs a pad token. config.json has only the original one, as transformers does not train its embedding. */
function fillerOf(speech: TokenConventions): number | undefined {
  const { pad, eos } = exportedTokens(speech)
  return pad ?? speech.tokenizer.endOfText ?? eos?.at(0)
}

/** @returns what will work differently in transformers */
export async function writeTokenizer(
  folder: string,
  decoder: Decoder,
  speech: TokenConventions,
): Promise<readonly string[]> {
  const { tokenizer, template = null } = speech
  const { bos, eos = [], unk } = exportedTokens(speech)
  const names = new Map([...idsOf(tokenizer)].map(([name, id]) => [id, name]))
  const nameOf = (id = -1) => names.get(id) ?? null
  await writeText(join(folder, TOKENIZER), tokenizer.json())
  await writeJson(join(folder, 'tokenizer_config.json'), {
    tokenizer_class: 'PreTrainedTokenizerFast',
    model_max_length: maxContextOf(decoder),
    clean_up_tokenization_spaces: false,
    bos_token: nameOf(bos),
    eos_token: nameOf(eos[0]),
    pad_token: nameOf(fillerOf(speech)),
    unk_token: nameOf(unk),
    ...(template !== null && { chat_template: template }),
  })
  return tokenWarnings(speech, decoder, 'folder')
}

/** @throws UserError if transformers has no architecture for this kind of model */
export function decoderOf(model: ModelChoice, vocabulary: number): Decoder {
  if (model.kind === 'gpt') return { kind: 'gpt', config: resolveModel(model, vocabulary) }
  if (model.kind === 'llama') return { kind: 'llama', config: resolveLlama(model, vocabulary) }
  throw new UserError(
    'usage',
    `transformers has no architecture for a ${model.kind === 'own' ? 'custom model' : model.kind}`,
    'choose a run that trained a GPT or a Llama (run.model.kind: gpt or llama)',
  )
}

/**
 * The context length, in tokens, up to which an export limits generation to it. By default the transformers pipeline
 * generates 256 tokens beyond the prompt, which is too many for models of short texts.
 */
const SHORT = 1024

/** The longest text that the model supports, in tokens. */
export const maxContextOf = ({ kind, config }: Decoder): number =>
  kind === 'llama' ? config.positions : config.context

export const writeJson = (path: string, value: unknown): Promise<void> =>
  writeText(path, `${JSON.stringify(value, null, 2)}\n`)
const writeText = (path: string, text: string): Promise<void> =>
  writeFileAtomically(path, [new TextEncoder().encode(text)])

/**
 * Opens such a folder, including one saved by transformers.
 *
 * @throws UserError that says what is wrong with it
 */
export async function openPretrained(folder: string): Promise<PretrainedModel> {
  const config = join(folder, CONFIG)
  const { choice, vocabulary } = sizesOf(await readJson(config), config)
  const { path, tensors: floats } = await readWeights(folder)
  const decoder = decoderOf(choice, vocabulary)
  const problem = await tensorMismatch(floats, decoder)
  if (problem !== null)
    throw new UserError(
      'storage',
      `${path} does not match the ${CONFIG} beside it: ${problem}`,
      'use both files from the same model, which must have a language-modelling head',
    )
  const tokenizer = await tokenizerIn(folder, vocabulary)
  const used = tokenizer?.vocabulary ?? vocabulary
  const tensors = tensorsFor(floats, decoderOf(choice, used))
  return { path, model: choice, vocabulary: used, tensors, tokenizer }
}

/**
 * Reads a model's tokenizer; null if the folder has none.
 *
 * @throws UserError if it does not match a model with so many tokens
 */
export async function tokenizerIn(folder: string, vocabulary?: number): Promise<Tokenizer | null> {
  const plain = await tokenizerOf(folder, vocabulary)
  return plain && withSpecialTokens(plain, await pretrainedTokens(folder, plain))
}

export const noTokenizerError = (folder: string): UserError =>
  new UserError(
    'storage',
    `${folder} has no ${TOKENIZER}`,
    'save the tokenizer there too, with transformers: tokenizer.save_pretrained(FOLDER)',
  )

/** All parameters in one vector. */
export const thetaOf = ({ model, vocabulary, tensors }: WholeModel): Promise<Float32Array> =>
  fromPretrained(tensors, decoderOf(model, vocabulary))

/** Large models are split into several files, with an index that tells which tensor is in which. */
export async function readWeights(folder: string): Promise<Pick<PretrainedModel, 'path' | 'tensors'>> {
  const path = join(folder, WEIGHTS)
  if (existsSync(path)) return { path, tensors: await openSafetensors(path) }
  const index = join(folder, INDEX)
  if (!existsSync(index))
    throw new UserError(
      'storage',
      `${folder} has no ${WEIGHTS}`,
      'save the model again with transformers: model.save_pretrained(FOLDER)',
    )
  const { data } = indexSchema.safeParse(await readJson(index))
  const files = [...new Set(Object.values(data?.weight_map ?? {}))]
  const missing = files.find((file) => !existsSync(join(folder, file)))
  if (files.length === 0 || missing !== undefined)
    throw new UserError(
      'storage',
      missing === undefined
        ? `${index} does not list any parameter files`
        : `${folder} has no ${missing}, which contains some of the parameters`,
      'copy the whole folder again',
    )
  const tensors: LazyTensor[] = []
  for (const file of files) tensors.push(...(await openSafetensors(join(folder, file))))
  return { path: index, tensors }
}

/** The index of a model in several files. Only accepts file names beside the index. */
const indexSchema = z.object({ weight_map: z.record(z.string(), z.string().regex(/^[\w-][\w.-]*$/)) })

export async function readJson(path: string): Promise<unknown> {
  const text = await readFile(path, 'utf8').catch((error) => Promise.reject(storeError('read', path, error)))
  return parseJson(text, path)
}

/** @param place where the model is @throws UserError if the text of its config.json describes none that skein trains */
export const sizesIn = (config: string, place: string): PretrainedSizes => {
  const path = `${place}/${CONFIG}`
  return sizesOf(parseJson(config, path), path)
}

/** Why only transformers can compute the model, given the text of its config.json; null if skein can. */
export const whyTransformersIn = (config: string, place: string): string | null =>
  reasonFor(parseJson(config, `${place}/${CONFIG}`))

export const whyTransformers = async (place: string): Promise<string | null> =>
  isPretrained(place) ? reasonFor(await readJson(join(place, CONFIG))) : null

function reasonFor(config: unknown): string | null {
  const what = unimplementedIn(config)
  return what && `skein does not implement ${what}`
}

function parseJson(text: string, path: string): unknown {
  try {
    return JSON.parse(text)
  } catch (cause) {
    const remedy = 'get another copy of the file'
    throw new UserError('storage', `${path} is not JSON: ${(cause as Error).message}`, remedy, { cause })
  }
}

/** Models are often padded to a round number of tokens. This is the most that the tokenizer may lack. */
const maxUnused = (tokens: number): number => Math.max(1_024, tokens / 20)

/**
 * The folder's tokenizer, or the built-in one if it has the same tokens.
 *
 * @throws UserError if it does not match the model
 */
async function tokenizerOf(folder: string, vocabulary?: number): Promise<Tokenizer | null> {
  const path = join(folder, TOKENIZER)
  if (!existsSync(path)) return null
  const tokenizer = await withoutImageToken(await openTokenizer(path), vocabulary)
  const unused = (vocabulary ?? tokenizer.vocabulary) - tokenizer.vocabulary
  if (unused < 0 || unused > maxUnused(tokenizer.vocabulary))
    throw new UserError(
      'data',
      `${path} has ${tokenizer.vocabulary} tokens, but the model beside it has ${vocabulary}`,
      "use the model's own tokenizer; to remove unused tokens with transformers, call model.resize_token_embeddings(len(tokenizer))",
    )
  for (const name of ['byte', 'gpt2']) {
    const known = await openTokenizer(name)
    if (tokenizer.startOfText === undefined && sameTokens(tokenizer, known)) return known
  }
  return tokenizer
}

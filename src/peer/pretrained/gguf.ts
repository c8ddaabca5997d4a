// Writes a trained model for llama.cpp and Ollama.
import { join } from 'node:path'
import { ggufTokenizer } from '../../data/tokenizers/gguf.js'
import type { Decoder } from '../../training/model/pretrained/decoder.js'
import { ggufAdapters, ggufModel } from '../../training/model/pretrained/gguf.js'
import { writeFileAtomically } from '../store/atomic.js'
import { ensureFolder } from '../store/versioned-files.js'
import { endOfAnswers, exportedTokens, type TokenConventions, tokenWarnings } from './exported-tokens.js'
import { type GgufPrecision, writeGguf } from './gguf-file.js'
import { modelfile } from './modelfile.js'
import type { Adapters } from './peft.js'
import { decoderOf, type WholeModel } from './pretrained.js'

/** The ids that llama.cpp uses for files with mostly this type. */
const fileTypes: Readonly<Record<GgufPrecision, number>> = { f16: 1, q8_0: 7 }

export const ggufName = (precision: GgufPrecision): string => `model-${precision}.gguf`

/**
 * Writes the model, and the Modelfile with which Ollama imports it.
 *
 * @returns the path of the model, and what will work differently there
 * @throws UserError if llama.cpp does not support the model's architecture or tokenizer, before anything is
 * written
 */
export async function writeGgufModel(
  folder: string,
  { model, vocabulary, tensors: own }: WholeModel,
  speech: TokenConventions,
  precision: GgufPrecision,
): Promise<{ readonly path: string; readonly warnings: readonly string[] }> {
  const { tokenizer, template = null } = speech
  const { startOfText } = tokenizer
  const decoder = decoderOf(model, vocabulary)
  const { architecture, integers, floats, strings = {}, tensors } = ggufModel(own, decoder)
  const { cut, tokens, kinds, merges, sentencePiece, warning } = ggufTokenizer(tokenizer)
  const { bos, configBos, eos, pad, unk } = exportedTokens(speech)
  const ids = {
    // Without one, llama.cpp takes token 11.
    bos: startOfText ?? bos ?? configBos ?? eos?.[0],
    eos: eos?.[0],
    eot: endOfAnswers(speech),
    // The only other token at which it can be told to stop.
    eom: eos?.slice(1).find((id) => id !== endOfAnswers(speech)),
    padding: pad,
    unknown: unk,
  }
  const roles = Object.entries(ids).flatMap(([role, integer]) =>
    integer == null ? [] : [[`tokenizer.ggml.${role}_token_id`, { integer }] as const],
  )
  const sizes = [
    ...Object.entries(integers).map(
      ([key, integer]) =>
        [`${architecture}.${key}`, typeof integer === 'number' ? { integer } : integer] as const,
    ),
    ...Object.entries(floats).map(([key, float]) => [`${architecture}.${key}`, { float }] as const),
    ...Object.entries(strings).map(([key, text]) => [`${architecture}.${key}`, text] as const),
  ]
  const known = {
    'general.architecture': architecture,
    'general.name': 'skein',
    'general.file_type': { integer: fileTypes[precision] },
    ...Object.fromEntries(sizes),
    'tokenizer.ggml.model': sentencePiece ? 'llama' : 'gpt2',
    'tokenizer.ggml.pre': cut,
    'tokenizer.ggml.tokens': tokens,
    'tokenizer.ggml.token_type': kinds,
    ...(!sentencePiece && { 'tokenizer.ggml.merges': merges }),
    ...(sentencePiece && {
      'tokenizer.ggml.scores': { floats: sentencePiece.scores },
      'tokenizer.ggml.add_space_prefix': sentencePiece.addsSpace,
    }),
    'tokenizer.ggml.add_bos_token': startOfText !== undefined,
    ...Object.fromEntries(roles),
    ...(template !== null && { 'tokenizer.chat_template': template }),
  }
  const name = ggufName(precision)
  const ollama = modelfile(name, template, startOfText === undefined ? '' : tokens[startOfText])
  const warnings = [
    ...tokenWarnings(speech, decoder, 'gguf'),
    ...(warning ? [warning] : []),
    ...ollama.warnings,
  ]
  await ensureFolder(folder)
  await writeGguf(join(folder, name), { known, tensors }, precision)
  await writeFileAtomically(join(folder, 'Modelfile'), [new TextEncoder().encode(ollama.text)])
  return { path: join(folder, name), warnings }
}

/** Writes adapters for llama.cpp's `--lora`. @returns their path @throws UserError if it lacks the architecture */
export async function writeGgufAdapters(
  folder: string,
  { adapter, theta }: Adapters,
  decoder: Decoder,
  precision: GgufPrecision,
): Promise<string> {
  const { architecture, tensors } = ggufAdapters(theta, decoder, adapter)
  const known = {
    'general.architecture': architecture,
    'general.type': 'adapter',
    'adapter.type': 'lora',
    'adapter.lora.alpha': { float: adapter.alpha },
  }
  const path = join(folder, `adapter-${precision}.gguf`)
  await ensureFolder(folder)
  await writeGguf(path, { known, tensors }, precision)
  return path
}

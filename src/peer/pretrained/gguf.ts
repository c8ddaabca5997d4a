// Writes a trained model for llama.cpp and Ollama.

import { link } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { closesReasoning } from '../../data/chat/reasoning.js'
import { templateOf } from '../../data/chat/template.js'
import { usesVariable, withVariables } from '../../data/chat/template-settings.js'
import { ggufTokenizer } from '../../data/tokenizers/gguf.js'
import type { Decoder } from '../../training/model/pretrained/decoder.js'
import { ggufAdapters, ggufModel } from '../../training/model/pretrained/gguf.js'
import { writeFileAtomically } from '../store/atomic.js'
import { ensureFolder } from '../store/versioned-files.js'
import { frameOf } from './chat-frame.js'
import {
  endOfAnswers,
  exportedSampling,
  exportedTokens,
  type TokenConventions,
  tokenWarnings,
} from './exported-tokens.js'
import { type GgufPrecision, writeGguf } from './gguf-file.js'
import { modelfile } from './modelfile.js'
import type { Adapters } from './peft.js'
import { decoderOf, type WholeModel } from './pretrained.js'

/** The ids that llama.cpp uses for files with mostly this type. */
const fileTypes: Readonly<Record<GgufPrecision, number>> = { f16: 1, q8_0: 7 }

export const ggufName = (precision: GgufPrecision): string => `model-${precision}.gguf`

export interface GgufExport {
  readonly path: string
  /** The same file under the model's name, for programs that list models by their files. */
  readonly namedPath?: string
  /** Where llama.cpp has to put a copy in Q4_K_M, and the Modelfile for that. Only 16 bits should be quantized. */
  readonly quantized?: { readonly path: string; readonly modelfile: string }
  /** What will work differently in those programs. */
  readonly warnings: readonly string[]
}

/**
 * Writes the model, and the Modelfile with which Ollama imports it.
 *
 * @param title the model's name, which has to be usable in a file name
 * @throws UserError if llama.cpp does not support the model's architecture or tokenizer, before anything is
 * written
 */
export async function writeGgufModel(
  folder: string,
  { model, vocabulary, tensors: own }: WholeModel,
  speech: TokenConventions,
  precision: GgufPrecision,
  title = 'model',
): Promise<GgufExport> {
  const { tokenizer, template = null } = speech
  const { startOfText } = tokenizer
  const decoder = decoderOf(model, vocabulary)
  const { architecture, integers, floats, strings = {}, tensors } = ggufModel(own, decoder)
  const prompt =
    template === null || speech.learnedAnswers === false ? undefined : frameOf(templateOf(template))?.start
  const { cut, tokens, kinds, merges, sentencePiece, stripsLikePhi, warning } = ggufTokenizer(
    tokenizer,
    prompt,
  )
  // Plain text begins with BOS if the tokenizer has one, and a conversation only if its template writes it.
  const addsBos = startOfText !== undefined && (prompt?.startsWith(tokens[startOfText]) ?? true)
  const { temperature: temp, repetition_penalty: penalty_repeat, top_k, ...shares } = exportedSampling(speech)
  const sampling = Object.entries({ temp, penalty_repeat, ...shares }).flatMap(([key, float]) =>
    float === undefined ? [] : [[`general.sampling.${key}`, { float }] as const],
  )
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
    // llama.cpp chooses how to tokenize by these words in the name.
    'general.name': title.replace(/(phi|modern)-?(3|bert)/gi, '$1_$2') + (stripsLikePhi ? ' (phi-3)' : ''),
    ...Object.fromEntries(sampling),
    ...(top_k !== undefined && { 'general.sampling.top_k': { integer: top_k } }),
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
    'tokenizer.ggml.add_bos_token': addsBos,
    ...Object.fromEntries(roles),
    ...(template !== null && { 'tokenizer.chat_template': withOwnDefaults(template) }),
  }
  const name = ggufName(precision)
  const ollama = modelfile(name, speech, addsBos ? tokens[startOfText] : '')
  const warnings = [
    ...tokenWarnings(speech, decoder, 'gguf'),
    ...(warning ? [warning] : []),
    ...ollama.warnings,
  ]
  await ensureFolder(folder)
  const path = join(folder, name)
  await writeGguf(path, { known, tensors }, precision)
  const writeModelfile = (to: string, from: string) =>
    writeFileAtomically(to, [new TextEncoder().encode(ollama.text.replace(name, from))])
  await writeModelfile(join(folder, 'Modelfile'), name)
  const written = {
    path,
    namedPath: await linked(path, join(folder, `${title}-${precision}.gguf`)),
    warnings,
  }
  if (precision !== 'f16') return written
  const quantized = {
    path: join(folder, `${title}-q4_k_m.gguf`),
    modelfile: join(folder, 'Modelfile.q4_k_m'),
  }
  await writeModelfile(quantized.modelfile, basename(quantized.path))
  return { ...written, quantized }
}

/** Unlike transformers, llama.cpp turns thinking on, and passes today's date as a variable. This undoes both. */
function withOwnDefaults(source: string): string {
  const skipsThinking =
    usesVariable(source, 'enable_thinking') && closesReasoning(frameOf(templateOf(source))?.toAnswer ?? '')
  const template = skipsThinking ? withVariables(source, { enable_thinking: false }) : source
  return usesVariable(source, 'date_string') ? `{% set date_string = nothing %}\n${template}` : template
}

/** Gives a file a second name; undefined on a file system without hard links, where that would double its size. */
async function linked(path: string, other: string): Promise<string | undefined> {
  if (other === path) return undefined
  return link(path, other).then(
    () => other,
    () => undefined,
  )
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

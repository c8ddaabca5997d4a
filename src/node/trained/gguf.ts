// Writes a trained model for llama.cpp and Ollama.
import { join } from 'node:path'
import { templateOf } from '../../data/chat/template.js'
import type { Tokenizer } from '../../data/tokenizer.js'
import { ggufTokenizer } from '../../data/tokenizers/gguf.js'
import { ggufModel } from '../../model/pretrained/gguf.js'
import { writeFileAtomically } from '../../store/atomic.js'
import { type GgufPrecision, writeGguf } from '../../store/gguf-file.js'
import { ensureFolder } from '../../store/versioned-files.js'
import { decoderOf, endOfAnswers, type LanguageModel } from './pretrained.js'

/** The ids that llama.cpp uses for files with mostly this type. */
const fileTypes: Readonly<Record<GgufPrecision, number>> = { f16: 1, q8_0: 7 }

/**
 * Writes the model, and the Modelfile with which Ollama imports it.
 *
 * @returns the path of the model
 * @throws UserError if llama.cpp does not support the model's architecture or tokenizer, before anything is
 * written
 */
export async function writeGgufModel(
  folder: string,
  { model, vocabulary, theta }: LanguageModel,
  tokenizer: Tokenizer,
  template: string | null,
  precision: GgufPrecision,
): Promise<string> {
  const { architecture, integers, floats, tensors } = ggufModel(theta, decoderOf(model, vocabulary))
  const { cut, tokens, kinds, merges, endOfText } = ggufTokenizer(tokenizer)
  const endsAnswers = template === null ? null : endOfAnswers(template, tokenizer)
  const sizes = [
    ...Object.entries(integers).map(([key, integer]) => [`${architecture}.${key}`, { integer }] as const),
    ...Object.entries(floats).map(([key, float]) => [`${architecture}.${key}`, { float }] as const),
  ]
  const known = {
    'general.architecture': architecture,
    'general.name': 'skein',
    'general.file_type': { integer: fileTypes[precision] },
    ...Object.fromEntries(sizes),
    'tokenizer.ggml.model': 'gpt2',
    'tokenizer.ggml.pre': cut,
    'tokenizer.ggml.tokens': tokens,
    'tokenizer.ggml.token_type': kinds,
    'tokenizer.ggml.merges': merges,
    'tokenizer.ggml.add_bos_token': false,
    ...(endOfText !== null && {
      'tokenizer.ggml.bos_token_id': { integer: endOfText },
      'tokenizer.ggml.eos_token_id': { integer: endOfText },
    }),
    ...(template !== null && { 'tokenizer.chat_template': template }),
    ...(endsAnswers !== null && { 'tokenizer.ggml.eot_token_id': { integer: endsAnswers } }),
  }
  const name = `model-${precision}.gguf`
  await ensureFolder(folder)
  await writeGguf(join(folder, name), { known, tensors }, precision)
  await writeFileAtomically(join(folder, 'Modelfile'), [new TextEncoder().encode(modelfile(name, template))])
  return join(folder, name)
}

/**
 * Ollama's Modelfile, which names the model's file and the text around questions and answers.
 *
 * @param template how the model reads conversations; null if it simply continues a text
 */
export function modelfile(model: string, template: string | null): string {
  const lines = [`FROM ./${model}`, ...(template === null ? ['TEMPLATE "{{ .Prompt }}"'] : ofChats(template))]
  return [...lines, 'PARAMETER temperature 0.8', ''].join('\n')
}

/**
 * Uses `.Messages`, because otherwise Ollama would repeat the template for each question, including the part
 * that belongs only at the start.
 */
function ofChats(template: string): readonly string[] {
  const { system, before, after, between, ending } = templateOf(template).frame()
  const beginning =
    system === null
      ? before
      : `{{ if $.System }}${system.before}{{ $.System }}${system.after}{{ else }}${before}{{ end }}`
  const question = `{{ if $asked }}${between}{{ else }}${beginning}{{ $asked = true }}{{ end }}{{ .Content }}${after}`
  const message = `{{ if eq .Role "user" }}${question}{{ else if eq .Role "assistant" }}{{ .Content }}{{ end }}`
  return [
    `TEMPLATE """{{ $asked := false }}{{ range .Messages }}${message}{{ end }}"""`,
    ...(ending === '' ? [] : [`PARAMETER stop ${JSON.stringify(ending)}`]),
  ]
}

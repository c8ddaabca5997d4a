// What `skein export` prints: the commands that use what it wrote.

import { basename, join } from 'node:path'
import { quoted } from '../../base/node/shell.js'
import { templateOf } from '../../data/chat/template.js'
import { plainTokens } from '../../data/tokenizers/special-tokens.js'
import type { Origin } from '../../peer/checkpoints/origin.js'
import type { DescribedModel } from '../../peer/checkpoints/trained-model.js'
import type { GgufExport } from '../../peer/pretrained/gguf.js'
import type { GgufPrecision } from '../../peer/pretrained/gguf-file.js'
import { decoderOf, maxContextOf } from '../../peer/pretrained/pretrained.js'
import { commandLine } from '../command-line.js'

const PROMPT = 'Once upon a time'
const QUESTION = 'Who flies south?'

/** @param what the model's name in messages */
export function folderUsage(
  what: string,
  folder: string,
  { template, adapter }: DescribedModel,
  { base, data }: Origin,
): readonly string[] {
  // Three copies of a pretrained model rarely fit on one machine.
  const file = adapter === undefined && base?.name === undefined ? 'peers/trio.yaml' : 'finetune'
  return [
    `${folder} holds ${what}. To use it in Python:`,
    '  from transformers import pipeline',
    template !== null
      ? `  print(pipeline("text-generation", ${JSON.stringify(folder)})([{"role": "user", "content": "${QUESTION}"}])[0]["generated_text"][-1]["content"])`
      : `  print(pipeline("text-generation", ${JSON.stringify(folder)})("${PROMPT}")[0]["generated_text"])`,
    ...systemNote({ data }),
    'To train it further:',
    `  ${commandLine(['up', file, '--from', folder])}`,
  ]
}

/** @param title the model's name in Ollama @param folder where the files have moved to */
export function ggufUsage(
  what: string,
  title: string,
  folder: string,
  { path, namedPath, quantized }: GgufExport,
  trained: DescribedModel,
): readonly string[] {
  const moved = (file: string) => join(folder, basename(file))
  return [
    `${moved(path)} holds ${what}. To use it with llama.cpp:`,
    `  ${llamaCommand(trained, ['-m', moved(path)])}`,
    ...systemNote(trained.origin),
    'With Ollama:',
    `  ${shellCommand(['ollama', 'create', title, '-f', moved('Modelfile')])}`,
    `  ${shellCommand(['ollama', 'run', title, trained.template === null ? promptFor(trained) : QUESTION])}`,
    ...(quantized === undefined
      ? []
      : [
          "For a smaller and less accurate copy in 4 bits, with llama.cpp's quantizer:",
          `  ${shellCommand(['llama-quantize', moved(path), moved(quantized.path), 'Q4_K_M'])}`,
          `  ${shellCommand(['ollama', 'create', `${title}:q4_k_m`, '-f', moved(quantized.modelfile)])}`,
        ]),
    ...(namedPath === undefined ? [] : [`${moved(namedPath)} is a second name for the exported file.`]),
  ]
}

const systemNote = (origin: Origin | undefined): readonly string[] =>
  origin?.data?.chats?.system === undefined
    ? []
    : ["It was always trained with the dataset's system prompt, so give it that there too."]

interface ExportedAdapters {
  readonly what: string
  /** Where they were exported from. */
  readonly place: string
  readonly baseName: string | undefined
  readonly trained: DescribedModel
}

/**
 * Names the run's own base. Unlike the original, that has the run's chat template and rounding.
 *
 * @param basePath where `--base` writes it
 */
export const adapterUsage = (
  { what, place, baseName, trained }: ExportedAdapters,
  path: string,
  basePath: string,
  gguf?: GgufPrecision,
): readonly string[] => [
  `${path} holds the adapters of ${what}, for ${baseName ?? 'the model that the run started from'}. To write that model too:`,
  `  ${commandLine(['export', place, '--base', ...(gguf === undefined ? [] : ['--gguf', gguf])])}`,
  ...(gguf === undefined
    ? peftUsage(basePath, path)
    : ['To use both with llama.cpp:', `  ${llamaCommand(trained, ['-m', basePath, '--lora', path])}`]),
]

/** `--base` would write only the text model, so these adapters need the original checkpoint. */
export const multimodalAdapterUsage = (
  { what, baseName = 'MODEL' }: ExportedAdapters,
  path: string,
): readonly string[] => [
  `${path} holds the adapters of ${what}, for the multimodal model that it started from. If that was a folder, replace ${baseName} with its path below.`,
  ...peftUsage(baseName, path),
]

const peftUsage = (base: string, adapters: string): readonly string[] => [
  'To use both in Python:',
  '  from peft import PeftModel',
  '  from transformers import AutoModelForCausalLM',
  `  model = PeftModel.from_pretrained(AutoModelForCausalLM.from_pretrained(${JSON.stringify(base)}), ${JSON.stringify(adapters)})`,
]

/** @param files the options that name the model */
function llamaCommand(trained: DescribedModel, files: readonly string[]): string {
  const { template } = trained
  const prompt =
    template === null ? promptFor(trained) : templateOf(template).ask([{ role: 'user', content: QUESTION }])
  // llama.cpp would write on beyond the context, and aborts if a GPT has no more positions.
  const limit = ['-n', String(Math.max(1, roomAfter(prompt, trained)))]
  return shellCommand(
    template === null
      ? ['llama-completion', ...files, '-no-cnv', ...limit, '-p', prompt]
      : ['llama-cli', ...files, ...limit],
  )
}

/** How many tokens of the context are left after the prompt. */
const roomAfter = (prompt: string, { model, data, tokenizer }: DescribedModel): number =>
  maxContextOf(decoderOf(model, data.vocabulary)) - plainTokens(tokenizer, prompt).length

const promptFor = (trained: DescribedModel): string => (roomAfter(PROMPT, trained) > 0 ? PROMPT : PROMPT[0])

/** A command line, quoted for the shell. */
const shellCommand = (words: readonly string[]): string => words.map((word) => quoted(word)).join(' ')

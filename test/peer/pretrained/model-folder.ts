// Tiny Llamas with random parameters, saved as transformers does, whose tokens are bytes and a few added ones.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { byteLevelJson } from '../../../src/data/tokenizers/byte-level.js'
import {
  decoderOf,
  openPretrained,
  thetaOf,
  type WholeModel,
} from '../../../src/peer/pretrained/pretrained.js'
import { writeSafetensors } from '../../../src/peer/store/safetensors-file.js'
import { ensureFolder } from '../../../src/peer/store/versioned-files.js'
import { type ModelChoice, modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { architectureOf } from '../../../src/training/model/kinds.js'
import { configJson } from '../../../src/training/model/pretrained/config.js'
import { lazy, toPretrained } from '../../../src/training/model/pretrained/tensors.js'

export interface TinyModel {
  /** Their ids begin at `FIRST_ADDED`. */
  readonly special: readonly string[]
  /** Added tokens that are not special; they come last. */
  readonly plain?: readonly string[]
  /** Whether the tokenizer puts the first special token before each text. */
  readonly addsBos?: boolean
  /** Sizes that differ from those of the preset `nano`. */
  readonly sizes?: object
  /** Multiplies all parameters. */
  readonly scale?: number
  /** Further files, as JSON or text. config.json gets these keys besides the sizes. */
  readonly files: Readonly<Record<string, object | string>>
}

/** After the bytes and one merged token, as llama.cpp needs a merge. */
export const FIRST_ADDED = 257

function tokenizerJson({ special, plain = [], addsBos }: TinyModel): object {
  const tokens = [...Array.from({ length: 256 }, (_, byte) => [byte]), [0x74, 0x68]]
  const json = JSON.parse(
    byteLevelJson({ tokens, merges: [[[0x74], [0x68]]], special: [...special, ...plain] }),
  )
  for (const added of json.added_tokens) added.special = special.includes(added.content)
  if (!addsBos) return json
  const [bos] = special
  const single = [{ SpecialToken: { id: bos, type_id: 0 } }, { Sequence: { id: 'A', type_id: 0 } }]
  const pair = [...single, { Sequence: { id: 'B', type_id: 1 } }]
  const special_tokens = { [bos]: { id: bos, ids: [FIRST_ADDED], tokens: [bos] } }
  // As Llama 3 has it.
  const processors = [json.decoder, { type: 'TemplateProcessing', single, pair, special_tokens }]
  return { ...json, post_processor: { type: 'Sequence', processors } }
}

/** @returns the folder */
export async function saveModel(folder: string, model: TinyModel): Promise<string> {
  const vocabulary = FIRST_ADDED + model.special.length + (model.plain?.length ?? 0)
  const choice = modelSchema.parse({ kind: 'llama', preset: 'nano', ...model.sizes })
  const decoder = decoderOf(choice, vocabulary)
  const theta = architectureOf(choice, { vocabulary })
    .initial(1)
    .map((value) => value * (model.scale ?? 1))
  const config = {
    ...configJson(decoder),
    max_position_embeddings: 2_048,
    ...(model.files['config.json'] as object),
  }
  await ensureFolder(folder)
  await writeSafetensors(join(folder, 'model.safetensors'), toPretrained(theta, decoder), { format: 'pt' })
  const files = { ...model.files, 'tokenizer.json': tokenizerJson(model), 'config.json': config }
  for (const [name, content] of Object.entries(files))
    await writeFile(join(folder, name), typeof content === 'string' ? content : JSON.stringify(content))
  return folder
}

const turns = (body: string): string =>
  `{% for m in messages %}${body}{% endfor %}{% if add_generation_prompt %}{{ '<|im_start|>assistant\\n' }}{% endif %}`

/** With the tokens of SmolLM2-Instruct. */
export const chatModel: TinyModel = {
  special: ['<|endoftext|>', '<|im_start|>', '<|im_end|>'],
  files: {
    'config.json': { bos_token_id: 258, eos_token_id: 259, pad_token_id: 259 },
    'tokenizer_config.json': {
      ...{ bos_token: '<|im_start|>', eos_token: '<|im_end|>', pad_token: '<|im_end|>' },
      unk_token: '<|endoftext|>',
      chat_template: turns("{{ '<|im_start|>' + m.role + '\\n' + m.content + '<|im_end|>\\n' }}"),
    },
  },
}

/** Without tokens for conversations, as GPT-2. */
export const baseModel: TinyModel = {
  special: ['<|endoftext|>'],
  files: { 'tokenizer_config.json': { bos_token: '<|endoftext|>', eos_token: '<|endoftext|>' } },
}

/** Begins every text with BOS, and has an eos whose name does not give it away. */
export const bosModel: TinyModel = {
  special: ['<|bos|>', '<|eos|>'],
  addsBos: true,
  files: {
    'config.json': { bos_token_id: 257, eos_token_id: 258 },
    'special_tokens_map.json': { bos_token: { content: '<|bos|>' }, eos_token: '<|eos|>' },
  },
}

/** Writes tools, calls and results in the way of Qwen2.5. */
export const toolTemplate = [
  "{% set told = messages[0].content if messages[0].role == 'system' else 'Help.' %}",
  "{{ '<|im_start|>system\\n' + told }}",
  "{% if tools %}{{ '\\n<tools>' }}{% for t in tools %}{{ '\\n' + (t | tojson) }}{% endfor %}{{ '\\n</tools>' }}{% endif %}",
  "{{ '<|im_end|>\\n' }}",
  turns(
    [
      "{% if m.role == 'tool' %}",
      "{{ '' if messages[loop.index0 - 1].role == 'tool' else '<|im_start|>user' }}",
      "{{ '\\n<tool_response>\\n' + m.content + '\\n</tool_response>' }}",
      "{{ '<|im_end|>\\n' if loop.last or messages[loop.index0 + 1].role != 'tool' else '' }}",
      "{% elif m.role != 'system' %}",
      "{{ '<|im_start|>' + m.role + ('\\n' + m.content if m.content else '') }}",
      '{% for c in m.tool_calls or [] %}',
      `{{ '\\n<tool_call>\\n{"name": "' + c.function.name + '", "arguments": ' + (c.function.arguments | tojson) + '}\\n</tool_call>' }}`,
      "{% endfor %}{{ '<|im_end|>\\n' }}{% endif %}",
    ].join(''),
  ),
].join('')

/** With the tokens of Qwen: tags that are not special, and a bos that only the model's configuration names. */
export const toolModel: TinyModel = {
  special: chatModel.special,
  plain: ['<tool_call>', '</tool_call>', '<think>', '</think>', '<|fim_pad|>'],
  files: {
    'config.json': { bos_token_id: 257, eos_token_id: 259 },
    'generation_config.json': { eos_token_id: [259, 257], pad_token_id: 257 },
    'tokenizer_config.json': {
      ...{ bos_token: null, eos_token: '<|im_end|>', pad_token: '<|endoftext|>' },
      chat_template: toolTemplate,
    },
  },
}

export const wholeModel = (model: ModelChoice, vocabulary: number, theta: Float32Array): WholeModel => ({
  model,
  vocabulary,
  tensors: toPretrained(theta, decoderOf(model, vocabulary)).map(lazy),
})

export async function readPretrained(folder: string) {
  const opened = await openPretrained(folder)
  return { ...opened, theta: await thetaOf(opened) }
}

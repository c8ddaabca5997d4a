// Settles the chat template of a new run: its date and variables, its thinking mode, and special tokens that the model
// can write. A base model often has a template whose tokens it never saw, and adapters leave their rows frozen.

import { openTokens } from '../../base/node/token-file.js'
import { median } from '../../base/statistics.js'
import { UserError } from '../../base/user-error.js'
import { chatmlFor } from '../../data/chat/chatml.js'
import { thinkTags } from '../../data/chat/reasoning.js'
import { templateOf } from '../../data/chat/template.js'
import {
  settledTemplate,
  usesVariable,
  withDefault,
  withVariables,
} from '../../data/chat/template-settings.js'
import type { CorpusListener } from '../../data/corpus/source.js'
import { addedTokensOf, endsOf, singleToken } from '../../data/tokenizers/special-tokens.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import { withValues } from '../../protocol/swarmfile/fitted.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { LazyTensor } from '../../protocol/vectors/layout.js'
import { openStoredModel } from '../checkpoints/stored-model.js'
import { ensureLocalModel } from '../pretrained/hub-model.js'
import { isPretrained, readWeights } from '../pretrained/pretrained.js'
import { StoreError } from '../store/store-error.js'
import type { Dataset } from './dataset.js'
import type { FittedText } from './fitted-run.js'

/**
 * `<|im_end|>` has 0.015 in SmolLM2-135M, and 0.14 after its instruction tuning. A model that names a token as its eos
 * is believed, unless the row is a copy of another.
 */
const leastDistinctness = { mark: 0.05, eos: 0.001 }

/**
 * Loads the data of a new run, and again with another template if the model should not think, or cannot write its
 * special tokens.
 *
 * @throws UserError if the template lacks a variable, or if no token can end an answer
 */
export async function withRunTemplate(
  asked: RunConfig,
  load: (run: RunConfig) => Promise<FittedText>,
  listener: CorpusListener,
): Promise<FittedText> {
  const written = withValues(asked, { 'data.template': settledTemplate(asked.data) ?? null })
  const text = await load(written)
  const { tokenizer } = text.dataset
  if (written.warmStart === undefined || tokenizer === null) return text
  const source = written.data.template ?? chatmlFor(tokenizer)
  const writable = await withWritableTokens(source, written, text.dataset, listener)
  const template = withThinkingAsInData(writable, written, text.dataset, listener)
  return template === source ? text : load(withValues(written, { 'data.template': template }))
}

/**
 * Turns thinking off for answers without reasoning. With it on, the model would learn to skip its reasoning even when it is
 * asked for it. The other sites of a federated run may have reasoning.
 */
function withThinkingAsInData(
  source: string,
  run: RunConfig,
  { tokens, manifest }: Dataset,
  listener: CorpusListener,
): string {
  const isOpen = !isPrivate(run) && run.data.templateVariables?.enable_thinking === undefined
  if (
    !isOpen ||
    !tokens.masksPrompts ||
    manifest.chats?.hasReasoning ||
    !usesVariable(source, 'enable_thinking')
  )
    return source
  const promptWith = (variables = {}) =>
    templateOf(source).ask([{ role: 'user', content: 'Who flies?' }], undefined, variables)
  if (promptWith() === promptWith({ enable_thinking: false })) return source
  listener.warn(
    'The dataset has no reasoning, so the model is trained with thinking off, which becomes its default. It still thinks if a request sets enable_thinking.',
  )
  return withDefault(source, 'enable_thinking', false)
}

async function withWritableTokens(
  source: string,
  written: RunConfig,
  dataset: Dataset,
  listener: CorpusListener,
): Promise<string> {
  const { tokens, tokenizer } = dataset
  const { warmStart, adapter } = written
  // Other sites may have conversations.
  const mayAnswer = tokens.masksPrompts || isPrivate(written)
  if (!mayAnswer || warmStart === undefined || adapter === undefined || tokenizer === null) return source
  const outputLayer = await outputLayerOf(await ensureLocalModel(warmStart, listener), written, listener)
  if (outputLayer === undefined) {
    listener.warn(
      `skein cannot read the output layer of ${warmStart}, and so cannot tell whether it can end an answer. If answers run on, start from an instruction-tuned model.`,
    )
    return source
  }
  const isUntrained = async (id: number) =>
    (await distinctness(outputLayer, id)) < leastDistinctness[endsOf(tokenizer).includes(id) ? 'eos' : 'mark']
  const model = { tokenizer, isUntrained, warn: (message: string) => listener.warn(message) }
  return withWritableEnd(await withWritableAnswers(source, dataset, model), model)
}

interface FrozenModel {
  readonly tokenizer: Tokenizer
  isUntrained(id: number): Promise<boolean>
  warn(message: string): void
}

const SEARCHED_TOKENS = 2 ** 22

/** Checks the added tokens within answers. Empty reasoning moves into the prompt, and anything else is reported. */
async function withWritableAnswers(
  source: string,
  { tokens, manifest, sample }: Dataset,
  { tokenizer, isUntrained, warn }: FrozenModel,
): Promise<string> {
  const read = openTokens(sample ?? tokens.train)
  const learned = new Set(read.subarray(0, Math.min(read.length, SEARCHED_TOKENS)))
  const untrained: string[] = []
  for (const { id, content } of addedTokensOf(tokenizer))
    if (learned.has(id) && content !== templateOf(source).ending.trim() && (await isUntrained(id)))
      untrained.push(content)
  const maySkipThinking = usesVariable(source, 'enable_thinking') && !manifest.chats?.hasReasoning
  const avoided = untrained.filter(
    (token) => maySkipThinking && (token === thinkTags.open || token === thinkTags.close),
  )
  const left = untrained.filter((token) => !avoided.includes(token))
  if (left.length > 0)
    warn(
      `Answers contain ${left.slice(0, 5).join(', ')}, ${UNTRAINED}. Start from an instruction-tuned model, or train all weights with --set run.adapter=null.`,
    )
  if (avoided.length === 0) return source
  warn(
    `The chat template begins answers with ${avoided.join(' and ')}, ${UNTRAINED}. The run and its exports set enable_thinking to false.`,
  )
  return withVariables(source, { enable_thinking: false })
}

const UNTRAINED = 'which this model was never trained to write, and adapters cannot teach it a new token'

async function outputLayerOf(place: string, { model }: RunConfig, listener: CorpusListener) {
  try {
    return outputLayerAmong(
      (await (isPretrained(place) ? readWeights(place) : openStoredModel(place, listener))).tensors,
    )
  } catch (error) {
    // transformers reads more types of tensors, and reports a damaged file itself.
    if (model.kind === 'transformers' && error instanceof StoreError) return undefined
    throw error
  }
}

/** Replaces the end of answers by the model's eos, if it has to. */
async function withWritableEnd(
  source: string,
  { tokenizer, isUntrained, warn }: FrozenModel,
): Promise<string> {
  const mark = templateOf(source).ending.trim()
  const id = singleToken(tokenizer, mark)
  if (id === null || !(await isUntrained(id))) return source
  const problem = `ends answers with ${mark}, ${UNTRAINED}`
  for (const other of endsOf(tokenizer)) {
    const eos = tokenizer.decode([other])
    const mended = source.replaceAll(mark, () => eos)
    if ((await isUntrained(other)) || singleToken(tokenizer, templateOf(mended).ending.trim()) !== other)
      continue
    warn(`The chat template ${problem}. The run and its exports use ${eos} in its place.`)
    return mended
  }
  throw new UserError(
    'config',
    `the chat template ${problem}, so its answers would never end`,
    'start from an instruction-tuned model, or train all weights with --set run.adapter=null',
  )
}

/** Reserved tokens have neighbouring ids, so the rest of a large matrix need not be read. */
const nearby = 128

/** The matrix with a row for each token that gives the logits; undefined if it has an unusual name. */
const outputLayerAmong = (tensors: readonly LazyTensor[]): LazyTensor | undefined =>
  [/\b(lm_head|embed_out)\.weight$/, /\b(embed_tokens|wte|word_embeddings|embeddings)\.weight$/]
    .map((pattern) => tensors.find(({ name, shape }) => pattern.test(name) && shape.length === 2))
    .find((tensor) => tensor !== undefined)

/**
 * How far a token's row is from the closest other one, where 1 is usual between ordinary tokens. Pretraining pushes
 * the output rows of all unseen tokens the same way, so they end up almost equal and the model cannot single one out.
 */
async function distinctness(outputLayer: LazyTensor, token: number): Promise<number> {
  const ordinary = await rowsAround(outputLayer, outputLayer.shape[0] >> 1)
  const usual = median(ordinary.slice(1).map((row, i) => distance(row, ordinary[i])))
  const others = await rowsAround(outputLayer, token)
  const [own] = others.splice(Math.min(token, nearby), 1)
  return own === undefined ? 0 : Math.min(...others.map((row) => distance(own, row))) / usual
}

async function rowsAround(
  { shape: [rows, width], read }: LazyTensor,
  token: number,
): Promise<Float32Array[]> {
  const [from, to] = [Math.max(0, token - nearby), token + nearby].map((row) => Math.min(rows, row))
  const values = await read(from * width, to * width)
  return Array.from({ length: to - from }, (_, row) => values.subarray(row * width, (row + 1) * width))
}

const distance = (one: Float32Array, other: Float32Array): number =>
  Math.sqrt(one.reduce((sum, value, i) => sum + (value - other[i]) ** 2, 0))

// Lets a trained model continue a text or answer in a conversation, for `skein sample` and the JavaScript API.

import { UserError } from '../../base/user-error.js'
import { chatmlFor } from '../../data/chat/chatml.js'
import type { Message } from '../../data/chat/conversation.js'
import { endTokensOf } from '../../data/chat/end-tokens.js'
import { type ChatTemplate, templateOf } from '../../data/chat/template.js'
import { endsOf, plainTokens } from '../../data/tokenizers/special-tokens.js'
import { AnswerStream, TextStream } from '../../data/tokenizers/text-stream.js'
import type { GenerationRequest, Trainer } from '../../protocol/ports/trainer.js'
import { isOfLanguage, predictionsOf } from '../../training/model/config.js'
import { canGrow } from '../dataset/packed-text.js'
import { openTrained, type ReadOptions, type TrainedModel } from './trained-model.js'

/** An answer normally ends by itself, so its limit is higher than that of plain text. */
export const usualSampling = { temperature: 0.8, seed: 1, length: 200, answerLength: 1_000 }

/** The context grows at most to this length, unless the model was trained with a longer one. */
const MAX_CONTEXT = 16_384

export function longestContext({ model }: TrainedModel): number {
  const grown = canGrow(model) ? Math.min(MAX_CONTEXT, model.rope?.positions ?? MAX_CONTEXT) : 0
  return Math.max(predictionsOf(model), grown)
}

export interface Writer {
  readonly trained: TrainedModel
  /** The context length of the model, in tokens. */
  readonly context: number
  /** `context` is the length that a prompt and the beginning of its answer need. */
  readonly trainer: {
    generate(...call: [...Parameters<Trainer['generate']>, context?: number]): Promise<number[]>
  }
}

export type Order = Omit<GenerationRequest, 'prompt' | 'endings'>

/** What a model has written. */
export interface Generated {
  readonly text: string
  /** Whether it reached the maximum length before it ended. */
  readonly truncated: boolean
}

/**
 * A fine-tune shortens the context to that of its dataset. For a longer question, the engine is opened again with as much
 * of the base model's context as it takes.
 *
 * @throws UserError
 */
export async function openWriter(
  trained: TrainedModel,
  options: ReadOptions,
  warn: (message: string) => void,
): Promise<Writer & { close(): Promise<void> }> {
  const { model, path } = trained
  if (!isOfLanguage(model))
    throw new UserError(
      'usage',
      `${path} holds a ${model.kind}, which writes no text`,
      'choose a run that trained a language model; `skein eval` measures this one',
    )
  const open = (one: TrainedModel) => openTrained(one, options, new Uint16Array(0), warn)
  const context = predictionsOf(model)
  const most = model.rope?.positions === undefined ? context : longestContext(trained)
  let opened = { context, trainer: await open(trained) }
  const generate: Writer['trainer']['generate'] = async (theta, request, onToken, needed = 0) => {
    if (Math.min(needed, most) > opened.context) {
      const grown = Math.min(most, 2 * needed)
      await opened.trainer.close()
      opened = { context: grown, trainer: await open({ ...trained, model: { ...model, context: grown } }) }
    }
    if (needed > 0 && request.prompt.length > most)
      warn(
        `The question has ${request.prompt.length} tokens with its template, and the model sees at most the last ${most}.`,
      )
    return opened.trainer.generate(theta, request, onToken)
  }
  return { trained, context, trainer: { generate }, close: () => opened.trainer.close() }
}

/** @param onText called with each new piece of the text */
export function continueText(
  writer: Writer,
  text: string,
  order: Order,
  onText?: (piece: string) => void,
): Promise<Generated> {
  const { tokenizer } = writer.trained
  const request = {
    ...order,
    prompt: [...plainTokens(tokenizer, text)],
    endings: endsOf(tokenizer).map((id) => [id]),
  }
  return write(writer, request, new TextStream(tokenizer), onText)
}

/** Answers the last message. Earlier questions that do not fit into the context are removed from `messages`. */
export async function answerIn(
  writer: Writer,
  messages: Message[],
  order: Order,
  onText?: (piece: string) => void,
): Promise<Generated> {
  const { tokenizer, template: source } = writer.trained
  const template = templateOf(source ?? chatmlFor(tokenizer))
  const room = Math.min(order.length, Math.floor(writer.context / 2))
  const prompt = promptFor(writer, template, messages, room)
  let answer = ''
  const show = (piece: string) => {
    // Models often begin with a space or an empty line.
    const shown = answer === '' ? piece.trimStart() : piece
    answer += shown
    if (shown !== '') onText?.(shown)
  }
  const request = { ...order, prompt, endings: endTokensOf(template, tokenizer) }
  const { truncated } = await write(writer, request, new AnswerStream(tokenizer), show, prompt.length + room)
  return { text: answer.trimEnd(), truncated }
}

async function write(
  { trained, trainer }: Writer,
  request: GenerationRequest,
  stream: TextStream,
  onText?: (piece: string) => void,
  context?: number,
): Promise<Generated> {
  let text = ''
  const add = (piece: string) => {
    text += piece
    if (piece !== '') onText?.(piece)
  }
  const tokens = await trainer.generate(trained.theta, request, (token) => add(stream.add(token)), context)
  add(stream.end())
  return { text, truncated: tokens.length >= request.length }
}

/** Builds a prompt from as much of the conversation as leaves room for an answer; the oldest questions are dropped first. */
function promptFor(
  { trained, context }: Writer,
  template: ChatTemplate,
  messages: Message[],
  room: number,
): number[] {
  for (;;) {
    const prompt = [...trained.tokenizer.encode(template.ask(messages))]
    const first = messages.findIndex(({ role }) => role === 'user')
    const next = messages.findIndex(({ role }, i) => i > first && role === 'user')
    if (prompt.length + room <= context || next < 0) return prompt
    messages.splice(first, next - first)
  }
}

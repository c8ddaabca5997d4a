// Loads a trained model into your own program, to generate text and to answer questions.

import pLimit from 'p-limit'
import { UserError } from '../base/user-error.js'
import { opening } from '../data/chat/conversation.js'
import {
  answerIn,
  continueText,
  type Generated,
  type Order,
  openWriter,
  usualSampling,
} from '../peer/checkpoints/generation.js'
import { loadTrainedModel } from '../peer/checkpoints/trained-model.js'
import { ensureLocalModel } from '../peer/pretrained/hub-model.js'
import { fetchPeftBase, isPeft } from '../peer/pretrained/peft.js'

/** Options of `loadModel`, as in `skein sample --help`. */
export interface ModelOptions {
  /** Which checkpoint of a run folder: `best`, `last` or a version. */
  readonly checkpoint?: 'best' | 'last' | number
  readonly engine?: string
  readonly device?: number
  readonly threads?: number
  readonly int8?: 'auto' | 'off'
  /** Called with each warning; the default is `process.emitWarning`. */
  readonly onWarning?: (message: string) => void
}

/** Options of `generate` and `chat`, with the defaults of `skein sample`. */
export interface GenerateOptions {
  /** Maximum number of tokens. */
  readonly length?: number
  /** 0 always picks the likeliest token, as `skein eval` does. */
  readonly temperature?: number
  readonly topK?: number
  readonly topP?: number
  readonly seed?: number
  /** Called with each new piece of the text. */
  readonly onText?: (piece: string) => void
}

/** A turn of a conversation. */
export interface ChatMessage {
  /** `system`, `user` or `assistant`. */
  readonly role: string
  readonly content: string
}

/** A loaded model. It takes calls in turn, and remembers nothing between them. */
export interface Model {
  /** Continues a text. The result does not repeat it. */
  generate(prompt: string, options?: GenerateOptions): Promise<Generated>
  /** Answers a question, or the last of these messages. Without a system message, that of the run's dataset is added. */
  chat(messages: string | readonly ChatMessage[], options?: GenerateOptions): Promise<Generated>
  /** Frees the model once the calls so far are answered. */
  close(): Promise<void>
}

/**
 * @param place a run folder, a checkpoint, a folder saved by transformers or PEFT, or `hf://OWNER/NAME`
 * @throws UserError
 */
export async function loadModel(place: string, options: ModelOptions = {}): Promise<Model> {
  const {
    checkpoint,
    engine = 'auto',
    int8 = 'auto',
    onWarning: warn = (text) => process.emitWarning(text),
    ...rest
  } = options
  const listener = { warn, fetching: () => {} }
  const path = await ensureLocalModel(place, listener)
  if (isPeft(path)) await fetchPeftBase(path, listener)
  const trained = await loadTrainedModel(path, checkpoint, undefined, listener)
  const writer = await openWriter(trained, { ...rest, engine, int8 }, warn)
  const queue = pLimit(1)
  let isClosed = false
  const inTurn = async (work: () => Promise<Generated>) => {
    if (isClosed) throw new UserError('usage', 'the model is closed', 'load it again with loadModel')
    return queue(work)
  }
  return {
    generate: (prompt, given = {}) =>
      inTurn(async () => continueText(writer, prompt, orderOf(given, usualSampling.length), given.onText)),
    chat: (asked, given = {}) =>
      inTurn(async () => {
        const turns =
          typeof asked === 'string' ? [{ role: 'user', content: asked }] : asked.map((one) => ({ ...one }))
        if (!turns.at(-1)?.content)
          throw new UserError('usage', 'the question is empty', 'give a text, or messages that end with one')
        const system = turns[0].role === 'system' ? [] : opening(trained.origin?.data?.chats?.system)
        return answerIn(
          writer,
          [...system, ...turns],
          orderOf(given, usualSampling.answerLength),
          given.onText,
        )
      }),
    close: () => {
      isClosed = true
      return queue(writer.close)
    },
  }
}

function orderOf(options: GenerateOptions, usualLength: number): Order {
  const {
    length = usualLength,
    temperature = usualSampling.temperature,
    seed = usualSampling.seed,
    topK,
    topP,
  } = options
  const isWhole = (value: number, least: number) => Number.isInteger(value) && value >= least
  const [wrong] = [
    !isWhole(length, 1) && 'length has to be a whole number of at least 1',
    !isWhole(topK ?? 1, 1) && 'topK has to be a whole number of at least 1',
    !isWhole(seed, 0) && 'seed has to be a whole number of at least 0',
    !(Number.isFinite(temperature) && temperature >= 0) && 'temperature has to be a number of at least 0',
    topP !== undefined && !(topP > 0 && topP <= 1) && 'topP has to be above 0 and at most 1',
  ].filter(Boolean)
  if (wrong) throw new UserError('usage', wrong, 'correct it, or leave it out')
  return { length, temperature, seed, topK, topP }
}

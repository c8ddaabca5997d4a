// Picks a few questions from the validation set, and generates a model's answers to them.

import { idOf, isStart, type Tokens } from '../../base/tokens.js'
import type { Vector } from '../../base/vectors.js'
import { endTokensOf } from '../../data/chat/end-tokens.js'
import { shownAnswer } from '../../data/chat/reasoning.js'
import { type ChatTemplate, templateOf } from '../../data/chat/template.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import type { Answered } from '../../protocol/core/reports.js'
import type { Trainer } from '../../protocol/ports/trainer.js'
import { type Dataset, tokensToShow } from '../dataset/dataset.js'
import { askedIn, frameOf } from '../pretrained/chat-frame.js'
import { type MetadataSource, templateOfRun } from './checkpoint-metadata.js'

const QUESTIONS = 3
/** The number of validation tokens that are searched for questions. */
const SEARCHED_TOKENS = 2 ** 16
/** Generating competes with training for the cores, so an answer may be only a little longer than the expected one. */
const answerTokens = { spare: 8, most: 48 }
const QUESTION_CHARACTERS = 240

export interface Question extends Omit<Answered, 'answer'> {
  /** The conversation up to where its first answer begins. */
  readonly prompt: readonly number[]
  /** The maximum number of tokens to generate. */
  readonly length: number
  readonly endings: readonly (readonly number[])[]
}

/** Returns the sample questions of a run, or none if it does not train on the answers of conversations. */
export function questionsOf(
  genesis: MetadataSource['genesis'],
  { tokens, tokenizer }: Dataset,
): readonly Question[] {
  if (genesis.data.learned !== 'answers' || tokenizer === null) return []
  return questionsIn(tokensToShow(tokens), tokenizer, templateOf(templateOfRun(genesis, tokenizer)))
}

/** Returns the first few distinct questions, or none if the starts of conversations are not marked in the tokens. */
export function questionsIn(
  heldOut: Tokens,
  tokenizer: Tokenizer,
  template: ChatTemplate,
): readonly Question[] {
  const tokens = [...heldOut.subarray(0, Math.min(heldOut.length, SEARCHED_TOKENS))]
  const starts = tokens.flatMap((token, at) => (isStart(token) ? [at] : []))
  if (starts.length === 0) return []
  const endings = endTokensOf(template, tokenizer)
  const frame = frameOf(template)
  const questions = new Map<string, Question>()
  for (const [i, start] of starts.entries()) {
    if (questions.size === QUESTIONS) break
    const conversation = tokens.slice(start, starts[i + 1])
    const from = conversation.findIndex((token) => token >= 0)
    if (from < 0) continue
    const to = conversation.findIndex((token, at) => at > from && token < 0)
    const prompt = conversation.slice(0, from).map(idOf)
    const answer = withoutEnding(conversation.slice(from, to < 0 ? undefined : to), endings)
    const question = truncateMiddle(askedIn(tokenizer.decode(prompt), frame))
    const expected = decodeAnswer(
      tokenizer,
      answer.slice(0, answerTokens.most),
      answer.length > answerTokens.most,
    )
    const length = Math.min(answerTokens.most, answer.length + answerTokens.spare)
    if (!questions.has(question)) questions.set(question, { question, expected, prompt, length, endings })
  }
  return [...questions.values()]
}

/** Generates an answer by greedy decoding. */
export async function answerTo(
  { question, expected, ...request }: Question,
  theta: Vector,
  engine: Pick<Trainer, 'generate'>,
  tokenizer: Tokenizer,
): Promise<Answered> {
  const tokens = await engine.generate(theta, { ...request, temperature: 0, seed: 0 })
  return { question, expected, answer: decodeAnswer(tokenizer, tokens, tokens.length >= request.length) }
}

const decodeAnswer = (tokenizer: Tokenizer, tokens: readonly number[], isTruncated: boolean): string =>
  `${shownAnswer(tokenizer.decode(tokens)).trim()}${isTruncated ? '…' : ''}`

export function withoutEnding(answer: readonly number[], endings: Question['endings']): readonly number[] {
  const ending = endings.find((one) => one.every((id, i) => answer.at(i - one.length) === id))
  return answer.slice(0, answer.length - (ending?.length ?? 0))
}

/** A long question often follows its context, so truncation keeps both ends. */
function truncateMiddle(question: string): string {
  const characters = [...question]
  if (characters.length <= QUESTION_CHARACTERS) return question
  const half = QUESTION_CHARACTERS / 2
  return `${characters.slice(0, half).join('')} … ${characters.slice(-half).join('')}`
}

// Writes a conversation as texts in which only what the model should write is learned: answers and their endings.

import { BOUNDARY, type Tokenizer, tokensAfter } from '../tokenizers/tokenizer.js'
import type { Conversation } from './conversation.js'
import { withMarks } from './loss-mask.js'
import { closesReasoning, opensReasoning, thinkTags } from './reasoning.js'
import type { ChatTemplate } from './template.js'

/** A text that ends with an answer. */
interface Answer {
  readonly text: string
  /** Where the answer begins. */
  readonly from: number
  /** Where its ending begins. */
  readonly ending: number
}

/**
 * Renders a conversation with its loss mask. This gives one text, or one per answer if earlier answers have other text
 * or tokens within a later prompt. The result is empty if nothing is answered.
 *
 * @param endOfText ends the answers if the template does not, because models also stop at this token
 * @throws UserError if the template fails
 */
export function markedTexts(
  template: ChatTemplate,
  { messages, tools }: Conversation,
  endOfText = '',
  tokenizer?: Tokenizer,
): readonly Uint8Array[] {
  const answers = learnedAnswers(messages).map((i) => {
    const { text, from } = withLastAnswer(template, messages.slice(0, i + 1), tools)
    return ended(text, from, template.ending, endOfText)
  })
  const last = answers.at(-1)
  if (last === undefined) return []
  const keepsTokens = ({ text, from, ending }: Answer) =>
    !tokenizer || [from, ending, text.length].every((at) => isBetweenTokens(last.text, at, tokenizer))
  if (
    answers.length > 1 &&
    answers.slice(0, -1).every((one) => beginsWith(last.text, one.text) && keepsTokens(one))
  )
    return [withMarks(last.text, answers.flatMap(partsOf))]
  return answers.map((answer) => withMarks(answer.text, partsOf(answer)))
}

const isBetweenTokens = (text: string, at: number, tokenizer: Tokenizer): boolean =>
  tokensAfter(tokenizer, text.slice(Math.max(0, at - BOUNDARY), at), text.slice(at, at + BOUNDARY)) !== null

/** Writes the prompt for the last message, exactly as the model will be asked, and then that message. */
export function withLastAnswer(
  template: ChatTemplate,
  messages: Conversation['messages'],
  tools: Conversation['tools'],
): Pick<Answer, 'text' | 'from'> {
  const text = template.write(messages, tools)
  const prompt = template.ask(messages.slice(0, -1), tools)
  if (beginsWith(text, prompt)) return { text, from: startOf(text, prompt) }
  // The template writes a question differently once it is answered. A marker shows where it ends in both texts.
  const marked = messages.with(-2, { ...messages.at(-2)!, content: MARKER })
  const [lead, rest] = [template.ask(marked.slice(0, -1), tools), template.write(marked, tools)].map(
    (whole) => whole.slice(Math.max(0, whole.indexOf(MARKER))),
  )
  return { text: prompt + continuation(lead, rest), from: prompt.length }
}

/** A placeholder for a question. It consists of digits, because templates may change the case of letters. */
const MARKER = '80808171717'

/** What a model has to write after `prompt` to give the answer that `text` ends with. */
function continuation(prompt: string, text: string): string {
  const from = startOf(text, prompt)
  const answer = text.slice(from)
  if (from === prompt.length) return answer
  const { close } = thinkTags
  const end = answer.indexOf(close)
  if (end < 0) return opensReasoning(prompt) ? `\n${close}\n\n${answer}` : answer
  return closesReasoning(prompt) ? answer.slice(end + close.length).replace(/^\n+/, '') : answer
}

/** The positions of the assistant's messages, except for those that precede the first question. */
export function answersIn(messages: Conversation['messages']): readonly number[] {
  const firstAsked = messages.findIndex(({ role }) => role !== 'system' && role !== 'assistant')
  if (firstAsked < 0) return []
  return messages.map((_, i) => i).filter((i) => i > firstAsked && messages[i].role === 'assistant')
}

/** The positions of the answers to train on: those that are not empty and whose weight is not 0. */
export const learnedAnswers = (messages: Conversation['messages']): readonly number[] =>
  answersIn(messages).filter((i) => {
    const { weight, content, tool_calls: calls } = messages[i]
    return weight !== 0 && (content.trim() !== '' || calls !== undefined)
  })

/** Where the answer begins. If the prompt goes on with another tag, as `<think>` for `</think>`, neither is split. */
function startOf(text: string, prompt: string): number {
  const length = commonLength(prompt, text)
  if (length === prompt.length) return length
  return length - (/<[^<>\s]*$/.exec(text.slice(Math.max(0, length - longestTag), length))?.[0].length ?? 0)
}

const longestTag = 40

/** Cuts off what follows the ending, which the model is never asked to write. */
function ended(text: string, from: number, ending: string, endOfText: string): Answer {
  const written = text.slice(0, from) + text.slice(from).trimEnd()
  if (ending === '')
    return { text: endOfText === '' ? text : written + endOfText, from, ending: written.length }
  const at = text.lastIndexOf(ending)
  // Some templates end a call of a tool with a token of its own.
  if (at < from) return { text: written, from, ending: written.length }
  return { text: text.slice(0, at + ending.length), from, ending: at }
}

/** The answer and its ending are separate parts, because they are also separate tokens when a model writes them. */
export const partsOf = ({ text, from, ending }: Answer) => [
  { from, to: ending },
  { from: ending, to: text.length },
]

/** A faster `startsWith`. The built-in one compares one character at a time. */
const beginsWith = (text: string, start: string): boolean => text.slice(0, start.length) === start

/** Length of the common prefix of two texts. */
export function commonLength(one: string, other: string): number {
  let length = beginsWith(other, one) ? one.length : 0
  while (length < one.length && one[length] === other[length]) length += 1
  // Does not end in the middle of a surrogate pair.
  return /[\ud800-\udbff]/.test(one[length - 1] ?? '') ? length - 1 : length
}

// Turns a conversation into documents for a certain model, and accounts for all that is not learned.

import { memoized } from '../../base/memoized.js'
import type { CorpusStats } from '../corpus/stats.js'
import { type DocumentPart, markedDocument } from '../formats/document.js'
import { exampleHash } from '../splits/example-hash.js'
import { addedTokensOf } from '../tokenizers/special-tokens.js'
import type { Tokenizer } from '../tokenizers/tokenizer.js'
import { markedTexts } from './answers.js'
import { type Conversation, UnusableConversation } from './conversation.js'
import { exportWarnings } from './ollama/differences.js'
import { type ChatTemplate, TemplateError, templateOf } from './template.js'
import { adaptToTemplate } from './template-support.js'
import { textsForTokenizer } from './tokenizer-texts.js'

export interface ChatRendering {
  /** The source of the chat template; ChatML if omitted. */
  readonly template?: string
  /** The tokenizer that conversations are written for, if it is known. */
  readonly tokenizer?: Tokenizer
  /** Set when reading for a tokenizer. Conversations are then kept even if the template cannot render all parts. */
  readonly isForTokenizer?: boolean
  /** Whether to warn of what will differ in the programs that run an export. */
  readonly checksExport?: boolean
  /** Receives what is found. */
  readonly found: CorpusStats
}

/** How many conversations may exceed the template's limits before reading stops. Each such failure is slow. */
const maxOverLimit = 5

/** Renders a conversation as documents; none if it is skipped. @throws UserError if the template is unusable */
export function documentsOfChat(conversation: Conversation, writing: ChatRendering): DocumentPart[] {
  const { found, isForTokenizer } = writing
  const template = templateOf(writing.template)
  try {
    if (!isForTokenizer) return documentsToLearn(conversation, template, writing)
    const texts = textsForTokenizer(template, conversation)
    if (texts.length === 0)
      throw new UnusableConversation('there is no answer (no message has the role `assistant`)')
    return texts.map(markedDocument)
  } catch (error) {
    if (error instanceof UnusableConversation) found.leaveOut(error)
    else if (!(error instanceof TemplateError) || (error.isOverLimit && ++found.overLimit > maxOverLimit))
      throw error
    else found.leaveOut(new UnusableConversation(error.message, error.remedy))
    return []
  }
}

function documentsToLearn(
  given: Conversation,
  template: ChatTemplate,
  { tokenizer, found, checksExport }: ChatRendering,
): DocumentPart[] {
  const conversation = adaptToTemplate(template, given)
  const endOfText = tokenizer?.endOfText == null ? '' : tokenizer.decode([tokenizer.endOfText])
  const texts = markedTexts(template, conversation, endOfText, tokenizer)
  found.chats.add(conversation)
  if (checksExport && found.chats.isWorthChecking(conversation))
    for (const { text, topic } of exportWarnings(template, conversation, tokenizer)) found.warn(text, topic)
  const unused = new Map(conversation.unused?.map((one) => [`${one.what} ${one.why}`, one]))
  for (const one of unused.values()) found.leaveUnused(one)
  if (template.ending === '' && endOfText === '')
    found.warn(
      'Neither the chat template nor the tokenizer has anything that ends an answer, so the model will not learn to stop. Add an ending to run.data.template.',
    )
  const token = specialTokenIn(conversation, template.ending.trim(), tokenizer)
  if (token !== undefined) found.withSpecialToken(token)
  const said = given.messages.map(({ role, content, tool_calls: calls }) => [
    role,
    content,
    calls?.map((call) => call.function),
  ])
  const hash = exampleHash(JSON.stringify(said))
  return texts.map((bytes) => ({ starts: true, bytes, isMarked: true, hash }))
}

/** Finds a special token in the messages. In an answer, the template's ending counts too, as it stops generation. */
function specialTokenIn(
  { messages }: Conversation,
  ending: string,
  tokenizer?: Tokenizer,
): string | undefined {
  const special = tokenizer === undefined ? null : specialTokensOf(tokenizer)
  for (const { role, content, reasoning_content: reasoning = '', tool_calls: calls } of messages) {
    const text = content + reasoning + (JSON.stringify(calls) ?? '')
    const token =
      role === 'assistant' && ending !== '' && text.includes(ending) ? ending : special?.exec(text)?.[0]
    if (token !== undefined) return token
  }
  return undefined
}

/** A pattern that matches the tokenizer's special tokens; null if it has none. */
const specialTokensOf = memoized((tokenizer: Tokenizer): RegExp | null => {
  const texts = addedTokensOf(tokenizer).flatMap(({ content, special }) => (special ? [content] : []))
  const pattern = texts.map(RegExp.escape).join('|')
  return pattern === '' ? null : new RegExp(pattern)
})

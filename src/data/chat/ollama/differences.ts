// Says what will differ from training when Ollama or llama.cpp runs the exported model.

import { tokenDifferenceIn } from '../../tokenizers/gguf.js'
import type { Tokenizer } from '../../tokenizers/tokenizer.js'
import { commonLength } from '../answers.js'
import type { Conversation, Message } from '../conversation.js'
import { thinkTags } from '../reasoning.js'
import type { ChatTemplate } from '../template.js'
import { python, toolJson } from './formats.js'
import { layoutOf, type PromptLayout } from './layout.js'
import { ollamaPrompt } from './translation.js'

/** What Ollama lacks with this template, whatever the conversation; undefined if nothing. */
export function lostInOllama(layout: PromptLayout): string | undefined {
  if (!layout.isTranslatable)
    return 'The chat template cannot be translated for Ollama, which will pass questions on as they are. llama.cpp uses the template itself.'
  if (layout.knowsTools && layout.tools === undefined)
    return "Tools are lost in Ollama, because skein cannot translate how the chat template writes them. llama.cpp's server can use them."
  return undefined
}

/** A warning is given once for each topic. Its text may quote the conversation. */
export interface ExportWarning {
  readonly topic: string
  readonly text: string
}

/** Compares the prompt for the last answer of a conversation with the one that an export will get. */
export function exportWarnings(
  template: ChatTemplate,
  conversation: Conversation,
  tokenizer?: Tokenizer,
): ExportWarning[] {
  const { tools } = conversation
  const messages = conversation.messages.slice(0, -1)
  const layout = layoutOf(template)
  const prompt = template.ask(messages, tools)
  const lost = lostInOllama(layout)
  const warnings = [
    lost,
    lostInLlamaCpp(template, { messages, tools }, prompt),
    tokenizer && tokenDifferenceIn(prompt, tokenizer),
  ].flatMap((text) => (text ? [{ topic: text, text }] : []))
  if (!layout.isTranslatable || (lost && tools)) return warnings
  const predicted = ollamaPrompt(layout, {
    messages: layout.thinks ? messages.map(withReasoningApart) : messages,
    tools,
  })
  if (predicted === prompt) return warnings
  const at = commonLength(prompt, predicted)
  const [ours, theirs] = [prompt, predicted].map((text) =>
    JSON.stringify(text.slice(Math.max(0, at - 20), at + 30)),
  )
  const topic = tools?.some((tool) => toolJson(tool) !== JSON.stringify(tool))
    ? "To match, list a tool's required parameters first and the others alphabetically, each with only type, items, description and enum, in that order."
    : 'llama.cpp uses the chat template itself.'
  return [
    ...warnings,
    {
      topic,
      text: `In Ollama, some prompts will differ from those of training: ${theirs} instead of ${ours}. ${topic}`,
    },
  ]
}

/** llama.cpp renders the template itself, but not quite as transformers does. */
function lostInLlamaCpp(
  template: ChatTemplate,
  { messages, tools }: Pick<Conversation, 'messages' | 'tools'>,
  prompt: string,
): string | undefined {
  if (layoutOf(template).tools?.format === python && JSON.stringify(tools)?.includes('\\\\'))
    return 'llama.cpp does not escape the backslashes in tools as this chat template expects, so those prompts will differ there.'
  const passed = messages.map(({ thinking: _, ...message }) => message)
  return messages.some(({ thinking }) => thinking) && template.ask(passed, tools) !== prompt
    ? 'llama.cpp does not pass earlier reasoning to this chat template, so some prompts will lack it there.'
    : undefined
}

/** Ollama returns the reasoning in a field of its own, so that is how it comes back with the next question. */
function withReasoningApart(message: Message): Message {
  const [reasoning, answer] = message.content.split(thinkTags.close)
  if (message.role !== 'assistant' || answer === undefined) return message
  return {
    ...message,
    content: answer.trimStart(),
    reasoning_content: reasoning.replace(thinkTags.open, '').trim(),
  }
}

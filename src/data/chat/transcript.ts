// Divides a dialogue that is stored as one text into messages: `Human: ...` as Anthropic writes it, or `USER: ...`.
import { type Fields, UnusableConversation } from './conversation.js'
import { asJson } from './values.js'

/** The styles of speaker labels. A dialogue uses only one, so a label in another style is part of a message. */
const styles = [
  /(?:^|\n\n)(Human|Assistant):/,
  /(?:^|\n)(System|User|Assistant):/,
  /(?:^|\n|(?<=<\|endoftext\|>) *)(SYSTEM|USER|ASSISTANT|FUNCTION RESPONSE):/,
]

/** The messages, as `messagesOf` takes them; null if it is no such dialogue. @throws UnusableConversation */
export function transcriptIn(value: unknown): readonly Fields[] | null {
  if (typeof value !== 'string' || !/^\s*(human|user|system):/i.test(value)) return null
  const parts = styles.map((style) => value.trimStart().split(style)).find(([before]) => before === '') ?? []
  const messages: Fields[] = []
  for (let i = 1; i < parts.length; i += 2) messages.push(messageOf(parts[i], parts[i + 1]))
  return messages.length > 1 ? messages : null
}

function messageOf(speaker: string, text: string): Fields {
  const role = speaker.toLowerCase().replace(' ', '_')
  const said = text.trim().replace(/<\|endoftext\|>$/, '')
  const [content, ...calls] = role === 'assistant' ? said.split('<functioncall>') : [said]
  return { role, content: content.trim(), tool_calls: calls.map(callOf) }
}

/** Glaive puts the arguments in single quotes, which JSON does not allow. */
function callOf(text: string): unknown {
  const bare = text
    .trim()
    .replace(/("arguments":\s*)'/, '$1')
    .replace(/'\s*\}$/, '}')
  const call = asJson(text) ?? asJson(bare.replaceAll("\\'", "'"))
  if (call === null) throw new UnusableConversation('a <functioncall> is not JSON')
  return call
}

/** Separates a system prompt that begins with `SYSTEM:` from the tools that it ends with. */
export function systemFields(text: unknown): Fields {
  if (typeof text !== 'string' || !text.startsWith('SYSTEM:')) return {}
  const system = text.slice('SYSTEM:'.length)
  const [words, ...definitions] = system.split(/\n(?=\{)/)
  const tools = definitions.map(asJson)
  return tools.length === 0 || tools.includes(null)
    ? { system }
    : { system: words.replace(/ -$/, '.'), tools }
}

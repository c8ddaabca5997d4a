// Reads a conversation of ChatGPT's export, a tree of messages in which every edit or new attempt is a branch.
import { isObject } from '../../base/records.js'
import { type Fields, UnusableConversation, type Unused } from './conversation.js'
import { fieldsOf } from './values.js'

export const isChatGptExport = ({ mapping }: Fields): boolean =>
  isObject(mapping) &&
  Object.values(mapping).some((node) => isObject(node) && 'message' in node && 'children' in node)

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : [])

const beyondText = "a file, an image or one of ChatGPT's own tools"

/**
 * The messages that the user saw last, as long as they depend on nothing but text.
 *
 * @param unused receives what is not learned
 * @throws Unfit
 */
export function chatGptMessages(record: Fields, unused: Unused[]): readonly Fields[] {
  const nodes = new Map(Object.entries(fieldsOf(record.mapping)).map(([id, node]) => [id, fieldsOf(node)]))
  const path = new Set<Fields>()
  const last = nodes.get(String(record.current_node)) ?? [...nodes.values()].at(-1)
  for (let node = last; node !== undefined && !path.has(node); node = nodes.get(String(node.parent)))
    path.add(node)
  if ([...nodes.values()].some((node) => !path.has(node) && isObject(node.message)))
    unused.push({ what: 'earlier versions of messages', why: 'they were edited or generated again' })
  const messages: Fields[] = []
  let thoughts: readonly unknown[] = []
  for (const node of [...path].reverse()) {
    const { author, content, metadata, recipient = 'all', weight } = fieldsOf(node.message)
    const [{ role }, said, facts] = [author, content, metadata].map(fieldsOf)
    const parts = listOf(said.parts).map((part) => (isObject(part) ? part.text : part))
    if (said.content_type === 'user_editable_context')
      messages.push({
        role: 'system',
        content: [said.user_profile, said.user_instructions].filter(Boolean).join('\n\n'),
      })
    else if (said.content_type === 'thoughts')
      thoughts = [...thoughts, ...listOf(said.thoughts).map((thought) => fieldsOf(thought).content)]
    else if (role === undefined || facts.is_visually_hidden_from_conversation || isNotice(said)) continue
    else if (
      role === 'tool' ||
      (recipient ?? 'all') !== 'all' ||
      listOf(facts.attachments).length > 0 ||
      !Array.isArray(said.parts) ||
      !parts.every((part) => typeof part === 'string')
    ) {
      if (!messages.some((message) => message.role === 'assistant'))
        throw new UnusableConversation(`the first answer depends on ${beyondText}`)
      unused.push({ what: 'later turns', why: `they depend on ${beyondText}` })
      return messages.slice(0, messages.findLastIndex((message) => message.role === 'assistant') + 1)
    } else if (parts.join('') !== '') {
      messages.push({ role, content: parts.join('\n'), reasoning_content: thoughts.join('\n\n'), weight })
      thoughts = []
    }
  }
  return messages
}

/** Whether the content is a notice from ChatGPT itself, such as "Thought for 5 seconds". */
const isNotice = ({ content_type: type }: Fields): boolean =>
  type === 'reasoning_recap' || type === 'model_editable_context'

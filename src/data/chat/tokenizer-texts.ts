// Writes a conversation as the texts that a tokenizer is trained on, which include all that its template writes.
import { answersIn, commonLength, partsOf } from './answers.js'
import type { Conversation } from './conversation.js'
import { withMarks } from './loss-mask.js'
import type { ChatTemplate } from './template.js'

/** Like `markedTexts`, but everything that the template writes after an answer is learned too. */
export function textsForTokenizer(
  template: ChatTemplate,
  { messages, tools }: Conversation,
): readonly Uint8Array[] {
  const answers = answersIn(messages).map((i) => {
    const text = template.write(messages.slice(0, i + 1), tools)
    const from = commonLength(template.ask(messages.slice(0, i), tools), text)
    const ending = template.afterAnswer.trimEnd()
    const end = ending === '' ? text.length : Math.max(from, text.lastIndexOf(ending))
    return { text, parts: partsOf({ text, from, ending: end }) }
  })
  const last = answers.at(-1)
  if (last === undefined) return []
  const all = answers.flatMap(({ parts }) => parts)
  if (answers.every(({ text }) => last.text.startsWith(text))) return [withMarks(last.text, all)]
  return answers.map(({ text, parts }) => withMarks(text, parts))
}

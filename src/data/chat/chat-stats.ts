// Collects what the conversations of a dataset have in common.
import { type ChatFacts, MAX_SYSTEM_PROMPT } from '../../protocol/swarmfile/data-schema.js'
import type { Conversation } from './conversation.js'
import { shownAnswer, thinkTags } from './reasoning.js'

const SAMPLED_CHARACTERS = 2 ** 21
/** Limits the checks per sequence of roles, and the number of such sequences. Each check renders the text again. */
const checked = { ofEachShape: 50, shapes: 100 }

export class ChatStats {
  /** The first questions and answers, without system prompts or anything that the template adds. */
  sample = ''
  #facts: ChatFacts | null = null
  readonly #shapes = new Map<string, number>()

  add({ messages, tools }: Conversation): void {
    const [first] = messages
    const system = first.role === 'system' && first.content.length <= MAX_SYSTEM_PROMPT ? first.content : ''
    const { system: shared, ...others } = this.#facts ?? { system }
    const hasReasoning = messages.some(
      (one) =>
        one.role === 'assistant' &&
        (one.reasoning_content || shownAnswer(one.content).includes(thinkTags.close)),
    )
    this.#facts = {
      ...others,
      ...(system === shared && system.trim() !== '' && { system }),
      ...(tools !== undefined && { hasTools: true }),
      ...(hasReasoning && { hasReasoning }),
    }
    for (const { role, content, tool_calls: calls } of messages)
      if (role !== 'system' && this.sample.length < SAMPLED_CHARACTERS)
        this.sample += `${content}${JSON.stringify(calls) ?? ''}\n`
  }

  /** The facts collected about the conversations; undefined if there are none. */
  get facts(): ChatFacts | undefined {
    return this.#facts !== null && Object.keys(this.#facts).length > 0 ? this.#facts : undefined
  }

  /** Whether the limits allow checking this conversation. If so, it counts towards them. */
  isWorthChecking({ messages, tools }: Conversation): boolean {
    const shape = String([tools !== undefined, messages.map(({ role }) => role)])
    const count = this.#shapes.get(shape) ?? 0
    if (count >= checked.ofEachShape || this.#shapes.size >= checked.shapes) return false
    this.#shapes.set(shape, count + 1)
    return true
  }
}

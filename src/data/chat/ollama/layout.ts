// Finds out how a chat template lays out a prompt, by rendering probes.
//
// A prompt is a sequence of items (questions, answers, calls and their results) with a gap before each, and one at the
// end. The text of a gap depends only on the kinds of its two neighbours and on a few conditions. It may contain
// markers, which stand for the system prompt, the tools, an answer's reasoning and the id of a call.

import { memoized } from '../../../base/memoized.js'
import type { Message } from '../conversation.js'
import { closesReasoning, thinkTags } from '../reasoning.js'
import { type ChatTemplate, TemplateError } from '../template.js'
import {
  type CallFormat,
  type Format,
  jsonCall,
  jsonFormats,
  listedCalls,
  textFormats,
  toolJson,
} from './formats.js'

export type Kind = 'start' | 'user' | 'assistant' | 'call' | 'tool' | 'end'

export interface Conditions {
  readonly hasSystem?: boolean
  readonly hasTools?: boolean
  /** Whether the request has turned thinking off. */
  readonly skipsThinking?: boolean
  /** Whether the item after the gap is the last question or follows it. The next fields describe that item too. */
  readonly isInLastTurn?: boolean
  readonly isLast?: boolean
  readonly hasReasoning?: boolean
}

/** Begins every text of the probes. */
const PROBE = 'Probe'
/** Mistral's template insists on ids of nine characters. */
export const markers = {
  system: 'ProbeSystem',
  tools: 'ProbeTools',
  reasoning: 'ProbeReasoning',
  id: 'ProbeCall',
} as const
export const markerPattern = new RegExp(`(${Object.values(markers).join('|')})`, 'g')

const textAt = (position: number): string => `${PROBE}Text${position}`
const probeArguments = { a: `${PROBE}Value`, b: 1 }
const probeTools = [1, 2].map((n) => ({
  type: 'function',
  function: {
    name: `${PROBE}Tool${n}`,
    description: PROBE,
    parameters: { type: 'object', properties: { a: { type: 'string' } } },
  },
}))

/** The shortest conversation that ends with each kind of item. */
const leadingTo: Readonly<Partial<Record<Kind, readonly Kind[]>>> = {
  user: ['user'],
  assistant: ['user', 'assistant'],
  call: ['user', 'call'],
  tool: ['user', 'call', 'tool'],
}
/** What has to follow an item before the next question. */
const endingTurn: typeof leadingTo = { user: ['assistant'], call: ['tool', 'assistant'], tool: ['assistant'] }
/** What has to follow an item for the model to be asked again within the same turn. */
const continuingTurn: typeof leadingTo = {
  user: ['call', 'tool'],
  assistant: ['call', 'tool'],
  call: ['tool'],
}

/** Builds the messages of a probe. A tool call is added to the assistant message before it, if there is one. */
function messagesOf(kinds: readonly Kind[], reasonedAt = -1): Message[] {
  const messages: Message[] = []
  for (const [at, role] of kinds.entries()) {
    const reasoning = at === reasonedAt && {
      reasoning_content: markers.reasoning,
      thinking: markers.reasoning,
    }
    if (role === 'call') {
      const answer: Message =
        messages.at(-1)?.role === 'assistant'
          ? messages.pop()!
          : { role: 'assistant', content: '', ...reasoning }
      const call = {
        id: markers.id,
        type: 'function',
        function: { name: textAt(at), arguments: probeArguments },
      }
      messages.push({ ...answer, tool_calls: [...(answer.tool_calls ?? []), call] })
    } else
      messages.push({
        role,
        content: textAt(at),
        ...(role === 'tool' && { tool_call_id: markers.id }),
        ...(role === 'assistant' && reasoning),
      })
  }
  return messages
}

/** The text between `first` and `last` (by default, the end); undefined unless both occur in this order. */
function between(text: string, first: string, last?: string): string | undefined {
  const from = text.indexOf(first)
  const to = last === undefined ? text.length : text.indexOf(last, from + first.length)
  return text === '' || from < 0 || to < 0 ? undefined : text.slice(from + first.length, to)
}

export const layoutOf = memoized((template: ChatTemplate) => new PromptLayout(template))

export class PromptLayout {
  /** Whether the template writes tools or calls in any way. */
  readonly knowsTools: boolean
  /** How it lists tools; undefined if it does not, or if Ollama cannot use them. */
  readonly tools?: { readonly format: Format; readonly separator: string; readonly probe: string }
  /** How the template writes tool calls; undefined if it expects them within the text of answers. */
  readonly call?: CallFormat
  /** How Ollama recognizes calls: by the name of its parser, or as JSON after a tag, which may be empty. */
  readonly parsing?: { readonly parser?: string; readonly tag?: string }
  /** Whether the model may reason when it is asked as usual. */
  readonly thinks: boolean
  readonly #prompts = new Map<string, string>()

  constructor(private readonly template: ChatTemplate) {
    const listing = this.#prompt(messagesOf(['user']), { hasTools: true })
    const calling = this.#prompt(messagesOf(['user', 'call', 'tool'], 1), { hasTools: true })
    const plain = this.#prompt(messagesOf(['user']), {})
    this.knowsTools = listing.includes(probeTools[0].function.name) || calling.includes(textAt(1))
    this.thinks = !closesReasoning(plain) && (plain + calling).includes(thinkTags.open)

    const [tools] = jsonFormats.flatMap((format) => {
      const [first, second] = probeTools.map((tool) => format.write(toolJson(tool)))
      const separator = between(listing, first, second)
      return separator === undefined ? [] : [{ format, separator, probe: first + separator + second }]
    })
    const call = [jsonCall(between(calling, textAt(1), '{') ?? ''), ...listedCalls].find((format) =>
      calling.includes(textAt(1) + format.write(probeArguments)),
    )
    const parsing = calling.includes(textAt(1)) ? call && this.#parsingOf(call) : parsingNamedIn(listing)
    if (tools && parsing) [this.tools, this.call, this.parsing] = [tools, call, parsing]
  }

  #parsingOf({ parser }: CallFormat): PromptLayout['parsing'] {
    if (parser !== undefined) return { parser }
    const gap = between(this.#prompt(messagesOf(['user', 'call', 'tool']), {}), textAt(0), textAt(1)) ?? ''
    const opening = /(<[\w|]+>|\[\w+\])?\s{0,9}\[?\s{0,9}\{\s*"name": ?"$/.exec(gap)
    // A tag that is also in the prompt belongs to the header of the answer.
    return opening
      ? { tag: this.#prompt(messagesOf(['user']), {}).includes(opening[1] ?? '') ? '' : opening[1] }
      : undefined
  }

  /** Whether the template does no more than write fixed text around ordinary messages. */
  get isTranslatable(): boolean {
    const kinds = ['start', 'user', 'assistant', 'user', 'end'] as const
    return kinds.slice(1).every((next, i) => this.#probeGap(kinds[i], next, {}) !== undefined)
  }

  /** The text between two items. If the template rejects the probe, conditions are dropped; empty if all fail. */
  gap(before: Kind, next: Kind, given: Conditions): string {
    const conditions = {
      ...given,
      hasTools: this.tools && given.hasTools,
      skipsThinking: this.thinks && given.skipsThinking,
    }
    return (
      this.#probeGap(before, next, conditions) ??
      this.#probeGap(before, next, { ...conditions, isInLastTurn: false }) ??
      this.#probeGap(before, next, {}) ??
      ''
    )
  }

  #probeGap(before: Kind, next: Kind, conditions: Conditions): string | undefined {
    const { isInLastTurn, isLast, hasReasoning } = conditions
    const start = leadingTo[before] ?? []
    const rest: readonly Kind[] = !isInLastTurn
      ? [...(endingTurn[next] ?? []), 'user']
      : next === 'user' && isLast
        ? []
        : (continuingTurn[next] ?? [])
    const kinds = next === 'end' ? start : [...start, next, ...rest]
    const prompt = this.#prompt(messagesOf(kinds, hasReasoning ? start.length : -1), conditions)
    const first =
      before === 'start'
        ? ''
        : textAt(start.length - 1) + (before === 'call' ? this.call?.write(probeArguments) : '')
    const found = between(prompt, first, next === 'end' ? undefined : textAt(start.length))
    const gap = this.tools ? found?.replaceAll(this.tools.probe, markers.tools) : found
    return gap?.replace(markerPattern, '').includes(PROBE) ? undefined : gap
  }

  /** How the template changes a kind of text, for example by trimming it. */
  formatOf(kind: Kind | 'system' | 'reasoning', { hasSystem, isInLastTurn }: Conditions = {}): Format {
    const isInGap = kind === 'system' || kind === 'reasoning'
    const start = (isInGap ? leadingTo[kind === 'system' ? 'user' : 'assistant'] : leadingTo[kind]) ?? []
    const rest: readonly Kind[] =
      start.at(-1) !== 'assistant' ? [] : isInLastTurn || isInGap ? ['call', 'tool'] : ['user']
    const messages = messagesOf([...start, ...rest], kind === 'reasoning' ? 1 : -1)
    const conditions = { hasSystem: hasSystem || kind === 'system' }
    const text = isInGap ? markers[kind] : textAt(start.length - 1)
    const padded = `\n ${text} \n`
    const [usual, changed] = [
      this.#prompt(messages, conditions),
      this.#prompt(messages, conditions, [text, padded]),
    ]
    return (
      textFormats.find((format) => usual.replaceAll(text, format.write(padded)) === changed) ?? textFormats[0]
    )
  }

  /** Renders and caches a prompt; empty if the template rejects the messages. */
  #prompt(
    messages: readonly Message[],
    { hasSystem, hasTools, skipsThinking }: Conditions,
    [text, replacement]: readonly string[] = [],
  ): string {
    const all = hasSystem ? [{ role: 'system', content: markers.system }, ...messages] : messages
    const json = JSON.stringify(all, (_, value) => (value === text ? replacement : value))
    const key = String([json, !hasTools, !skipsThinking])
    const variables = skipsThinking ? { enable_thinking: false } : {}
    return this.#prompts.getOrInsertComputed(key, () => {
      try {
        return this.template.ask(JSON.parse(json), hasTools ? probeTools : undefined, variables)
      } catch (error) {
        if (error instanceof TemplateError) return ''
        throw error
      }
    })
  }
}

/** A template that writes no calls itself may still tell the model how to write them. */
function parsingNamedIn(prompt: string): PromptLayout['parsing'] {
  if (prompt.includes('<|tool_list_start|>')) return { parser: 'lfm2' }
  const tag = /<\|?tool_call\|?>/.exec(prompt)?.[0]
  return tag === undefined ? undefined : { tag }
}

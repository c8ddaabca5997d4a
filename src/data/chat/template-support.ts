// Finds out what a template makes of a conversation. Templates skip whatever they do not know, without a word, so
// each part is replaced by a marker that is then looked for in the text.
import { memoized } from '../../base/memoized.js'
import { isObject } from '../../base/records.js'
import { answersIn, learnedAnswers, withLastAnswer } from './answers.js'
import {
  type Conversation,
  emptyAnswer,
  type Message,
  UnusableConversation,
  type Unused,
} from './conversation.js'
import { isUsualRole, onlyRead } from './messages.js'
import { thinkTags } from './reasoning.js'
import { type ChatTemplate, TemplateError } from './template.js'
import { usesVariable } from './template-settings.js'
import { isBookkeeping, quoted } from './values.js'

/** The limit per conversation. Each answer is rendered with all that precedes it, so the work is quadratic. */
const maxMessages = 1_000

/**
 * The conversation as far as it is learned, in the form that the template needs, with a note on all that is not.
 *
 * @throws UnusableConversation, or TemplateError
 */
export function adaptToTemplate(template: ChatTemplate, conversation: Conversation): Conversation {
  const { messages: all, tools } = conversation
  if (all.length > maxMessages)
    throw new UnusableConversation(
      `there are more than ${maxMessages} messages`,
      'divide them into shorter conversations',
    )
  const last = learnedAnswers(all).at(-1)
  if (last === undefined) throw new UnusableConversation(whyUnanswered(all))
  // Templates for gpt-oss call the reasoning `thinking`.
  const messages = all
    .slice(0, last + 1)
    .map((one) => (one.reasoning_content === undefined ? one : { ...one, thinking: one.reasoning_content }))
  if (messages.some(({ role, content }) => role === 'user' && content.trim() === ''))
    throw new UnusableConversation('the question is empty')
  const { unfit, unused, needsText } = fitOf(template, messages, tools)
  if (unfit !== undefined) throw unfit
  return {
    ...conversation,
    messages: needsText ? messages.map(withArgumentsAsText) : messages,
    unused: [...(conversation.unused ?? []), ...unlearned(all, last), ...unused],
  }
}

function whyUnanswered(messages: readonly Message[]): string {
  const answers = answersIn(messages)
  if (answers.length > 0)
    return answers.some((i) => messages[i].weight === 0) ? 'every answer is switched off' : emptyAnswer
  if (messages.some(({ role }) => role === 'assistant')) return 'no question precedes the answer'
  const others = [...new Set(messages.map(({ role }) => role))].filter((role) => !isUsualRole(role)).sort()
  if (others.length === 0) return 'there is no answer (no message has the role `assistant`)'
  const names = others.slice(0, 3).map(quoted).join(' and ')
  return `the roles are ${names}${others.length > 3 ? ' and others' : ''}, not \`user\` and \`assistant\``
}

function unlearned(messages: readonly Message[], last: number): readonly Unused[] {
  const [answers, learned] = [answersIn(messages), learnedAnswers(messages)]
  const isGreeted = messages.findIndex(({ role }) => role === 'assistant') < answers[0]
  const hasEmpty = answers.some((i) => messages[i].weight !== 0 && !learned.includes(i))
  const others = messages.slice(0, last).filter(({ role }) => !isUsualRole(role))
  return [
    ...others.map(({ role }) => ({ what: `messages of the role ${quoted(role)}`, why: onlyRead })),
    ...(isGreeted ? [{ what: 'answers before the first question', why: onlyRead }] : []),
    ...(hasEmpty ? [{ what: 'empty answers', why: onlyRead }] : []),
    ...(last < messages.length - 1
      ? [{ what: 'the last messages', why: 'no answer to learn follows them' }]
      : []),
  ]
}

interface Fit {
  readonly unfit?: UnusableConversation
  readonly unused: readonly Unused[]
  /** Whether the template expects the arguments of a call as JSON text, as DeepSeek's does. */
  readonly needsText: boolean
}

/** Caches what a template supports for each shape of conversation. A corpus has only a few shapes. */
const fitsOf = memoized((_: ChatTemplate) => new Map<string, Fit>())
const maxShapes = 1_000

function fitOf(template: ChatTemplate, messages: readonly Message[], tools: Conversation['tools']): Fit {
  const known = fitsOf(template)
  const shape = JSON.stringify([tools === undefined, messages.map(shapeOf)])
  const fit = known.get(shape) ?? bestFit(template, messages, tools)
  if (known.size < maxShapes) known.set(shape, fit)
  return fit
}

const shapeOf = (message: Message) => [
  message.role,
  message.content.trim() === '',
  message.content.includes(endOfThought),
  message.tool_calls?.length,
  Object.keys(message),
  Object.values(message).map((value) => typeof value),
]
const endOfThought = thinkTags.close

function bestFit(template: ChatTemplate, messages: readonly Message[], tools: Conversation['tools']): Fit {
  const tried = (needsText: boolean): Fit | TemplateError => {
    try {
      return trial(template, messages, tools, needsText)
    } catch (error) {
      if (error instanceof TemplateError && !error.isOverLimit) return error
      throw error
    }
  }
  const isGood = (fit: Fit | TemplateError) => !(fit instanceof TemplateError) && fit.unfit === undefined
  const usual = tried(false)
  const other = isGood(usual) || !messages.some((one) => one.tool_calls !== undefined) ? usual : tried(true)
  const best = isGood(other) ? other : usual
  if (best instanceof TemplateError) throw best
  return best
}

const withArgumentsAsText = (message: Message): Message =>
  message.tool_calls === undefined
    ? message
    : {
        ...message,
        tool_calls: message.tool_calls.map((call) => ({
          ...call,
          function: { ...call.function, arguments: JSON.stringify(call.function.arguments) },
        })),
      }

interface Marker {
  readonly what: string
  /** Whether the answers make no sense without it. */
  readonly isNeeded: boolean
}
type Mark = (what: string, isNeeded?: boolean) => string

function trial(
  template: ChatTemplate,
  messages: readonly Message[],
  tools: Conversation['tools'],
  needsText: boolean,
): Fit {
  const markers: Marker[] = []
  // Digits, because templates may change the case of letters.
  const mark: Mark = (what, isNeeded = false) => `70707${markers.push({ what, isNeeded }) - 1}_`
  const asObjects = messages.map((message) => marked(message, mark, template.source))
  const all = needsText ? asObjects.map(withArgumentsAsText) : asObjects
  const offered = tools?.map((tool, i) =>
    i === 0 && isObject(tool) && isObject(tool.function)
      ? { ...tool, function: { ...tool.function, name: mark('the list of tools') } }
      : tool,
  )
  const written = new Set<number>()
  for (const i of learnedAnswers(messages))
    for (const [, number] of withLastAnswer(template, all.slice(0, i + 1), offered).text.matchAll(
      /70707(\d+)_/g,
    ))
      written.add(Number(number))
  const missing = markers.filter((_, i) => !written.has(i))
  const needed = missing.find(({ isNeeded }) => isNeeded)
  const canThink =
    usesVariable(template.source, 'enable_thinking') && template.source.includes('reasoning_content')
  const unused = missing.map(({ what }) => ({
    what,
    why: `not written by the chat template${what === 'the reasoning' && canThink ? ' unless run.data.templateVariables.enable_thinking is true' : ''}`,
  }))
  const remedy =
    'use a model whose chat template writes them; `skein up` and `skein data` take it with --from'
  const unfit = needed && new UnusableConversation(`the chat template writes no ${needed.what}`, remedy)
  return { unfit, unused, needsText }
}

/** Fields that link the result of a tool to its call. */
const links = ['name', 'tool_call_id']

function marked(message: Message, mark: Mark, source: string): Message {
  const {
    role,
    content,
    tool_calls: calls,
    reasoning_content: reasoning,
    thinking: _,
    weight: __,
    ...more
  } = message
  const others = Object.entries(more).flatMap(([name, value]) => {
    if (isBookkeeping(name) || (role === 'tool' && links.includes(name))) return []
    // Only a text can be replaced by a marker; any other value counts as used if the template names it.
    if (
      typeof value !== 'string' &&
      [`.${name}`, `'${name}'`, `"${name}"`].some((use) => source.includes(use))
    )
      return []
    const marker = mark(`${quoted(name)} of messages`)
    return typeof value === 'string' ? [[name, marker]] : []
  })
  const markedCalls = calls?.map((call) => ({
    ...call,
    function: { name: mark('tool calls', true), arguments: { key: mark('arguments of tool calls', true) } },
  }))
  const thought = reasoning === undefined ? undefined : mark('the reasoning')
  const inline =
    role === 'assistant' && content.includes(endOfThought)
      ? `<think>${mark('the reasoning')}${endOfThought}`
      : ''
  const said = () => {
    if (role === 'system') return mark('the system prompt')
    return calls === undefined
      ? mark(`messages of the role ${quoted(role)}`, true)
      : mark('text beside tool calls')
  }
  return {
    ...message,
    ...Object.fromEntries(others),
    content: content.trim() === '' ? content : inline + said(),
    ...(markedCalls && { tool_calls: markedCalls }),
    ...(thought && { reasoning_content: thought, thinking: thought }),
  }
}

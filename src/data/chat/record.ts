// Finds the conversation in a record, under the many names that fine-tuning data has for its parts, and notes
// every field that does not become part of it.

import { isDeepStrictEqual } from 'node:util'
import { isObject } from '../../base/records.js'
import { spelled, usualColumn } from '../formats/columns.js'
import type { Pair } from '../formats/pairs.js'
import { chatGptMessages, isChatGptExport } from './chatgpt.js'
import {
  type Conversation,
  emptyAnswer,
  type Fields,
  type Message,
  UnusableConversation,
  type Unused,
} from './conversation.js'
import {
  hasUsualRoles,
  listIn,
  messagesOf,
  onlyOnOrOff,
  onlyRead,
  reasoningKeys,
  textOf,
} from './messages.js'
import { toolsOf } from './tools.js'
import { flagOf, isBookkeeping, isEmpty, quoted, unpacked } from './values.js'

const lists = ['messages', 'conversations', 'conversation', 'dialogue', 'dialog']
/** The message lists of Claude's export and of Gemini. They count only in JSON: such table columns hold text. */
const listsOfJson = ['chat_messages', 'contents']
const questions = ['instruction', 'prompt', 'question', 'query', 'input']
const contexts = ['input', 'context', 'passage']
const answers = ['chosen', 'output', 'completion', 'response', 'answer']
const systems = ['system', 'system_prompt', 'system_message', 'system_instruction', 'systemInstruction']
const histories = ['history', 'chat_history']
const toolLists = ['tools', 'functions']
const labels = ['label', 'kto_tag']
const media = ['image', 'images', 'audio', 'audios', 'video', 'videos']
const besides = [
  ...[...questions, ...contexts, ...systems, ...histories, ...toolLists],
  ...[...reasoningKeys, ...labels, 'weight'],
]

const columnsAmong = (names: readonly string[], wanted: readonly string[]) =>
  wanted.flatMap((name) => spelled(names, name) ?? [])

/**
 * The columns of a table that hold a conversation or its parts; empty if they do not form a complete one.
 *
 * @param column the requested column; the default stands for any
 * @param withMedia whether to include images and the like, which are large
 */
export function chatColumns(names: readonly string[], column: string, withMedia = true): readonly string[] {
  const among = (wanted: readonly string[]) => columnsAmong(names, wanted)
  const has = (wanted: readonly string[]) => among(wanted).length > 0
  const isUsual = column === usualColumn
  const isComplete = has(lists) || (has(questions) && has(answers)) || (has(['chosen']) && has(['rejected']))
  if (!(isUsual ? isComplete : has([column]))) return []
  return [
    ...new Set(
      among([...(isUsual ? [...lists, ...answers] : [column]), ...besides, ...(withMedia ? media : [])]),
    ),
  ]
}

/** The column that usually has a list of messages. */
export const listColumn = (names: readonly string[]): string | undefined => columnsAmong(names, lists)[0]

/** The usual columns of a question, followed by its context, and of its answer; null unless there are both. */
export function questionAndAnswer(names: readonly string[]): Pair | null {
  const [[question], [answer]] = [columnsAmong(names, questions), columnsAmong(names, answers)]
  if (question === undefined || answer === undefined) return null
  return { prompts: [...new Set([question, ...columnsAmong(names, contexts)])], answer }
}

/**
 * The conversation in a record: a list of messages, or a question and its answer. Null if there is none.
 *
 * @param column the requested column; the default stands for any
 */
export function conversationIn(fields: Fields, column: string): Conversation | UnusableConversation | null {
  return orUnusable(() => {
    if (column !== usualColumn || !isChatGptExport(fields))
      return new RecordReader(fields).conversation(column)
    const unused: Unused[] = []
    return { messages: messagesOf(chatGptMessages(fields, unused), unused), column: 'mapping', unused }
  })
}

/**
 * The conversation in certain columns.
 *
 * @param isNamed whether the user chose them. In such a table, a `weight` or an `image` may mean anything.
 */
export const conversationOfPair = (fields: Fields, pair: Pair, isNamed: boolean) =>
  orUnusable(() => new RecordReader(fields).ofPair(pair, isNamed))

/** The columns that `conversationOfPair` reads. */
export const pairColumns = (names: readonly string[], { prompts, answer }: Pair, isNamed: boolean) => [
  ...new Set([...prompts, answer, ...columnsAmong(names, isNamed ? systems : [...besides, ...media])]),
]

export function orUnusable<Found>(read: () => Found): Found | UnusableConversation {
  try {
    return read()
  } catch (error) {
    if (error instanceof UnusableConversation) return error
    if (error instanceof RangeError) return new UnusableConversation('a value is nested too deeply')
    throw error
  }
}

/** Says why a field beside a conversation is not used; empty for one that nobody would miss. */
export function unusedField(name: string): readonly Unused[] {
  if (isBookkeeping(name)) return []
  const why = /^rejected/i.test(name.trim())
    ? 'only the chosen answer is learned'
    : 'not read as part of a conversation'
  return [{ what: quoted(name), why }]
}

/** A context longer than this counts as quoted if a message contains it. A shorter one may match by chance. */
const longQuote = 40

interface Field {
  readonly name: string
  readonly value: unknown
}

class RecordReader {
  readonly #names: readonly string[]
  /** The fields that have a value and have not been used yet. */
  readonly #left: Set<string>
  readonly #unused: Unused[] = []

  constructor(private readonly fields: Fields) {
    this.#names = Object.keys(fields)
    this.#left = new Set(this.#names.filter((name) => !isEmpty(fields[name]) || fields[name] === '[]'))
  }

  /** @throws UnusableConversation */
  conversation(column: string): Conversation | null {
    const turns = column === usualColumn ? this.#anyTurns() : this.#turnsIn(column)
    return turns && this.#completed(turns)
  }

  /** @throws UnusableConversation */
  ofPair({ prompts, answer: name }: Pair, isNamed: boolean): Conversation {
    // An empty list is a valid answer: the model has to learn that no label applies.
    if (isNamed && Array.isArray(this.fields[name])) this.#left.add(name)
    const answer = this.#take([name])
    if (answer === undefined) throw new UnusableConversation(emptyAnswer)
    const parts = prompts.flatMap((prompt) => this.#take([prompt]) ?? [])
    if (parts.length === 0) throw new UnusableConversation('the question is empty')
    // A list beside a text may hold its choices. Lists alone may be whole columns.
    const isRow = parts.some(({ value }) => typeof value !== 'object')
    const written = (part: Field) => textOf(isRow ? flattened(part.value) : part.value, quoted(part.name))
    const asked =
      prompts.length === 1
        ? this.#messagesOf(parts[0], 'user')
        : [{ role: 'user', content: parts.map(written).join('\n\n') }]
    const column = [...prompts, name].join(', ')
    if (!isNamed)
      return this.#completed({
        messages: this.#answered(this.#withContext(asked), prompts[0], answer),
        column,
      })
    // Several labels, or a structured answer, are learned as JSON.
    const value = flattened(answer.value)
    const messages = this.#withSystem(this.#answered(asked, prompts[0], { name, value }))
    return this.#accounted({ messages, column })
  }

  #completed(turns: Turns): Conversation {
    this.#checkWanted()
    const messages = this.#withReasoning(this.#withSystem(this.#withHistory(turns.messages)))
    const offered = this.#take(toolLists, (value) => !isEmpty(value))
    return this.#accounted({ ...turns, messages }, offered && toolsOf(offered.value))
  }

  #accounted({ messages, column }: Turns, tools: readonly unknown[] = []): Conversation {
    for (const name of this.#left) {
      const value = this.fields[name]
      const isRepeated = isEmpty(value) || messages.some(({ content }) => content === value)
      if (!isRepeated) this.#unused.push(...unusedField(name))
    }
    return {
      messages,
      column,
      ...(tools.length > 0 && { tools }),
      ...(this.#unused.length > 0 && { unused: this.#unused }),
    }
  }

  /** The first of these fields that has a suitable value; it then counts as used. */
  #take(wanted: readonly string[], suits: (value: unknown) => boolean = () => true): Field | undefined {
    for (const one of this.#left.size === 0 ? [] : wanted) {
      const name = spelled(this.#names, one)
      if (name === undefined || !this.#left.has(name) || !suits(this.fields[name])) continue
      this.#left.delete(name)
      return { name, value: this.fields[name] }
    }
    return undefined
  }

  #anyTurns(): Turns | null {
    const listed = this.#take([...lists, ...listsOfJson], (value) => listIn(value) !== null)
    if (listed !== undefined) {
      const messages = this.#messagesOf(listed, 'user')
      // Preference data may repeat the list as the chosen one.
      this.#take(answers, (value) => isDeepStrictEqual(value, listed.value))
      const answer = messages.at(-1)?.role === 'assistant' ? undefined : this.#take(answers)
      if (answer === undefined) return { messages: this.#withContext(messages), column: listed.name }
      return {
        messages: this.#answered(this.#withContext(messages), listed.name, answer),
        column: `${listed.name}, ${answer.name}`,
      }
    }
    const has = (wanted: readonly string[]) => columnsAmong(this.#names, wanted).length > 0
    if (has(questions) && has(answers)) return this.#pair(this.#take(answers))
    const empty = columnsAmong(this.#names, lists).find((name) => isEmpty(this.fields[name]))
    if (empty !== undefined) throw new UnusableConversation(`${quoted(empty)} is empty`)
    // Preference data may have the question in both lists.
    return this.#turnsIn('chosen')
  }

  #turnsIn(column: string): Turns | null {
    const listed = this.#take([column], (value) => listIn(value) !== null)
    return listed === undefined ? null : this.#pair(listed)
  }

  #pair(answer: Field | undefined): Turns {
    if (answer === undefined) throw new UnusableConversation(emptyAnswer)
    const whole =
      typeof answer.value === 'string' && !isOfMessages(answer.value) ? null : listIn(answer.value)
    const own = whole === null ? [] : messagesOf(whole, this.#unused)
    if (own.length > 0 && own[0].role !== 'assistant')
      return { messages: this.#withContext(own), column: answer.name }
    const question = this.#take(questions)
    if (question === undefined && whole !== null) return { messages: own, column: answer.name }
    if (question === undefined) throw new UnusableConversation('the question is empty')
    const asked = this.#withContext(this.#messagesOf(question, 'user'))
    return {
      messages: this.#answered(asked, question.name, answer),
      column: `${question.name}, ${answer.name}`,
    }
  }

  /** Earlier answers are part of the question: a label or a choice says nothing about them. */
  #answered(asked: readonly Message[], name: string, answer: Field): readonly Message[] {
    if (asked.some(({ role }) => role === 'assistant'))
      this.#unused.push({ what: `answers in ${quoted(name)}`, why: onlyRead })
    const read = asked.map((one) => (one.role === 'assistant' ? { ...one, weight: 0 } : one))
    return joined(read, this.#messagesOf(answer, 'assistant'))
  }

  /** @param role who speaks if the field has no messages but a text */
  #messagesOf({ name, value }: Field, role: string): readonly Message[] {
    const isText = typeof value === 'string' && !lists.includes(name.toLowerCase()) && !isOfMessages(value)
    const list = isText ? null : listIn(value)
    return list === null ? [{ role, content: textOf(value, quoted(name)) }] : messagesOf(list, this.#unused)
  }

  /** Adds the record's context to the first question, where all answers see it, unless a message already has it. */
  #withContext(asked: readonly Message[]): readonly Message[] {
    const at = asked.findIndex(({ role }) => role === 'user')
    if (at < 0) return asked
    const isNew = (text: string) =>
      !asked.some(
        ({ content }) => content.trim() === text || (text.length > longQuote && content.includes(text)),
      )
    const texts = contexts.flatMap((one) => {
      const { name, value } = this.#take([one], (given) => !isEmpty(given)) ?? { name: one, value: [] }
      const parts = [value]
        .flat()
        .map((part) => (isObject(part) ? JSON.stringify(part) : textOf(part, quoted(name))))
      return parts.map((part) => part.trim()).filter(isNew)
    })
    return asked.with(at, { ...asked[at], content: [asked[at].content, ...texts].join('\n\n') })
  }

  /** History is a list of messages, or of pairs of a question and its answer. */
  #withHistory(messages: readonly Message[]): readonly Message[] {
    const history = this.#take(histories, (value) => !isEmpty(value))
    if (history === undefined) return messages
    const pairs = unpacked(history.value)
    const arePairs = Array.isArray(pairs) && pairs.every((pair) => Array.isArray(pair) && pair.length === 2)
    const list = arePairs
      ? pairs.flatMap(([asked, answered]) => [
          { role: 'user', content: asked },
          { role: 'assistant', content: answered },
        ])
      : listIn(pairs)
    if (list === null)
      throw new UnusableConversation(
        `${quoted(history.name)} is neither a list of messages nor of pairs`,
        'write it as [["question", "answer"], ...], or rename it if it is not part of the conversation',
      )
    const start = messages[0]?.role === 'system' ? 1 : 0
    return [...messages.slice(0, start), ...messagesOf(list, this.#unused), ...messages.slice(start)]
  }

  #withSystem(messages: readonly Message[]): readonly Message[] {
    const system = this.#take(systems)
    if (system === undefined) return messages
    const { name, value } = system
    const [{ content }] = messagesOf(
      [{ role: 'system', content: isObject(value) ? (value.parts ?? value.content ?? value) : value }],
      [],
    )
    if (messages[0]?.role !== 'system') return [{ role: 'system', content: content.trim() }, ...messages]
    if (messages[0].content.trim() !== content.trim())
      this.#unused.push({ what: quoted(name), why: 'the messages have a system prompt of their own' })
    return messages
  }

  /** A column of reasoning belongs to the last answer. */
  #withReasoning(messages: readonly Message[]): readonly Message[] {
    const last = messages.at(-1)
    if (last?.role !== 'assistant' || last.reasoning_content !== undefined) return messages
    const reasoning = this.#take(reasoningKeys, (value) => typeof value === 'string')
    if (reasoning === undefined) return messages
    return [...messages.slice(0, -1), { ...last, reasoning_content: reasoning.value as string }]
  }

  /** @throws UnusableConversation if the record is marked as a bad example, or is about something that a model cannot read */
  #checkWanted(): void {
    // Beside other fields than those of KTO, a label of 0 or 1 is more likely a class.
    const isOfKto = columnsAmong(this.#names, ['completion', 'kto_tag']).length > 0
    const isVerdict = (value: unknown) =>
      flagOf(value) !== undefined && (isOfKto || /^\s*(true|false)\s*$/i.test(String(value)))
    const label = this.#take(labels, isVerdict)
    if (label !== undefined && !flagOf(label.value))
      throw new UnusableConversation(
        `${quoted(label.name)} is false, which marks a bad answer`,
        renamed(label),
      )
    const weight = this.#take(['weight'])
    if (weight !== undefined && flagOf(weight.value) === false)
      throw new UnusableConversation(`${quoted(weight.name)} is 0`, renamed(weight))
    if (weight !== undefined && flagOf(weight.value) === undefined)
      this.#unused.push({ what: quoted(weight.name), why: onlyOnOrOff })
    const shown = this.#take(media, (value) => !isEmpty(value))
    if (shown !== undefined)
      throw new UnusableConversation(
        `the answer depends on ${quoted(shown.name)}, and a language model reads only text`,
        renamed(shown),
      )
  }
}

type Turns = Pick<Conversation, 'messages' | 'column'>

/** Joins a prompt and its reply. If the reply is a conversation that repeats the question, the copy is dropped. */
function joined(asked: readonly Message[], reply: readonly Message[]): readonly Message[] {
  const [given, repeated] = [asked, reply].map((list) => list.filter(({ role }) => role === 'user'))
  // The question may have a context after it.
  const isRepeated = given.every(
    ({ content }, i) => i < repeated.length && content.trim().startsWith(repeated[i].content.trim()),
  )
  if (!isRepeated || asked.at(-1)?.role !== 'user') return [...asked, ...reply]
  const system = reply[0].role === 'system' && asked[0].role !== 'system' ? [reply[0]] : []
  return [...system, ...asked, ...reply.slice(reply.indexOf(repeated[given.length - 1]) + 1)]
}

const flattened = (value: unknown): unknown => (typeof value === 'object' ? JSON.stringify(value) : value)

const renamed = ({ name }: Field): string => `to learn them anyway, remove or rename ${quoted(name)}`

/** Whether a text is a serialized list of messages, and not other JSON that happens to have `from` or `role`. */
function isOfMessages(text: string): boolean {
  const list = listIn(text)
  return list !== null && hasUsualRoles(list) && /['"](content|value)['"]\s*:/.test(text)
}

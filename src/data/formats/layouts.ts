// Decides from the names of the columns how their rows are read. A layout brings
// a row into a form that chat/record.ts knows: it evaluates paths and templates, and resolves classes and choices.
import { filterKeys, isObject } from '../../base/records.js'
import type { ColumnPair } from '../../protocol/ports/corpus-summary.js'
import type { LearnedLayout } from '../../protocol/swarmfile/data-layout.js'
import { type Conversation, type Fields, UnusableConversation } from '../chat/conversation.js'
import { listIn, onlyRead, textOf } from '../chat/messages.js'
import {
  chatColumns,
  conversationIn,
  conversationOfPair,
  listColumn,
  pairColumns,
  questionAndAnswer,
} from '../chat/record.js'
import { systemFields, transcriptIn } from '../chat/transcript.js'
import { isEmpty, quoted } from '../chat/values.js'
import { dataError } from '../data-error.js'
import { numberIn, parseCell } from './cells.js'
import {
  type Choice,
  choiceColumns,
  choicesIn,
  letterOf,
  letters,
  MiscountedChoices,
  withChoices,
} from './choices.js'
import { classNamesOf } from './class-names.js'
import { listOf, spelled, usualColumn } from './columns.js'
import type { Row } from './document.js'
import { isMessageTree, treeColumns, treeNodeOf } from './message-trees.js'
import { asOptions, isQuizAnswer, listed, type Pair, quizPairIn, usualPairIn } from './pairs.js'
import { type Selector, selectorOf, type Templates, valueAt } from './selectors.js'

export interface Layout {
  /** The columns to read; empty if the rows hold plain text or nothing usable. */
  readonly columns: readonly string[]
  /** A column that the user named, but the file lacks. */
  readonly missing?: string
  /** Whether it has a path or a template. */
  readonly isComputed?: boolean
  /** Reads one row; null if it has another layout. @throws UnusableConversation, or UserError */
  readonly read: (fields: Fields, features: Fields) => Row | null
}

/** If `classes` is `numbers`, the number of a choice stays a number too, instead of becoming its letter. */
export interface LayoutRequest extends Pick<LearnedLayout, 'classes'> {
  /** The columns of prompts and answers, if the user named them. */
  readonly pair?: ColumnPair
  /** The parsed templates among the column options. */
  readonly templates?: Templates
}

export function layoutFor(names: readonly string[], column: string, request: LayoutRequest): Layout {
  const { pair, templates } = request
  if (pair !== undefined) return namedLayout(names, pair, request)
  if (column !== usualColumn) return columnLayout(names, selectorOf(names, column, templates))
  if (isMessageTree(names))
    return { columns: names.filter((name) => treeColumns.includes(name)), read: treeNodeOf }
  return usualLayout(names, request)
}

const lacking = (missing?: string): Layout => ({ columns: [], missing, read: () => null })

const without = (fields: Fields, columns: readonly string[]): Fields =>
  columns.length === 0 ? fields : filterKeys(fields, (name) => !columns.includes(name))

/** For `--column`, which may select a text or a list of messages. */
function columnLayout(names: readonly string[], selector: Selector): Layout {
  const { kind, name, columns, missing, valueIn } = selector
  if (missing !== undefined) return lacking(kind === 'template' ? missing : undefined)
  if (kind === 'column')
    return { columns: chatColumns(names, name), read: (fields) => conversationIn(fields, name) }
  return {
    columns: kind === 'path' ? chatColumns(names, columns[0], false) : columns,
    isComputed: true,
    read(fields, features) {
      const value = valueIn(fields, features)
      if (value === undefined) throw notFound(selector, fields)
      if (listIn(value) !== null) return conversationIn({ ...without(fields, columns), [name]: value }, name)
      return [value]
        .flat()
        .map((part) => textOf(part, quoted(name)))
        .join('\n')
    },
  }
}

/** For `--prompt-column` and `--answer-column`. */
function namedLayout(
  names: readonly string[],
  named: ColumnPair,
  { templates, classes }: LayoutRequest,
): Layout {
  const keepsNumbers = classes === 'numbers'
  const { promptColumn, answerColumn } = named
  const wanted = templates?.has(promptColumn) ? [promptColumn] : listed(names, promptColumn)
  const all = [answerColumn, ...wanted].map((one) => selectorOf(names, one, templates))
  const [answer, ...prompts] = all
  const missing = [...prompts, answer].find((one) => one.missing !== undefined)?.missing
  if (missing !== undefined) return lacking(missing)
  const used = [...new Set([...prompts, answer].flatMap(({ columns }) => columns))]
  const options = choicesFor(names, prompts, answer)
  const isComputed = all.some(({ kind }) => kind !== 'column')
  const shown = [...prompts, answer].flatMap((one) => (one.kind === 'template' ? one.columns : [one.name]))
  const column = [...new Set(shown)].join(', ')
  return {
    columns: pairColumns(names, { prompts: [...used, ...options], answer: answer.columns[0] }, true),
    isComputed,
    read(fields, features) {
      const choices = quizChoices(fields, options, answer)
      const asked =
        choices === null ? prompts : prompts.filter(({ columns }) => !options.includes(columns[0]))
      const values = Object.fromEntries([
        ...asked.map((one) => [one.name, one.valueIn(fields, features)]),
        [answer.name, answerIn(fields, features, answer, keepsNumbers ? null : choices, promptColumn)],
      ])
      const isAbsent = ({ kind, name }: Selector) => kind === 'path' && values[name] === undefined
      if (isAbsent(answer)) throw notFound(answer, fields)
      if (asked.every(isAbsent)) throw notFound(asked[0], fields)
      const rest = without(fields, choices === null ? used : [...used, ...options])
      const pair = { prompts: asked.map(({ name }) => name), answer: answer.name }
      const found = conversationOfPair({ ...rest, ...values }, pair, true)
      if (found instanceof UnusableConversation) return found
      const absent = asked.filter(isAbsent).map(({ name }) => ({ what: quoted(name), why: 'not found' }))
      return appendChoices(
        { ...found, column, unused: [...(found.unused ?? []), ...absent] },
        choices,
        options,
      )
    },
  }
}

/** The choice columns to append, if the user named them or the answer column suggests a quiz. Templates get none. */
function choicesFor(
  names: readonly string[],
  prompts: readonly Selector[],
  answer: Selector,
): readonly string[] {
  const options = choiceColumns(names)
  const named = prompts.filter(({ columns }) => options.includes(columns[0]))
  const isAnswer = answer.kind !== 'template' && options.includes(answer.columns[0])
  if (prompts[0].kind === 'template' || named.length === prompts.length || isAnswer) return []
  return named.length === options.length || answer.columns.some(isQuizAnswer) ? options : []
}

/** Reads a row's choices. Numeric columns `a` and `b` with a numeric answer are taken for operands instead. */
function quizChoices(fields: Fields, options: readonly string[], answer: Selector): readonly Choice[] | null {
  const areOperands =
    options.length === 2 &&
    options[0].length === 1 &&
    options.every((name) => numberIn(fields[name]) !== undefined)
  return areOperands && numberIn(fields[answer.name]) !== undefined ? null : choicesIn(fields, options)
}

function notFound({ name, columns: [column] }: Selector, fields: Fields): UnusableConversation {
  const [inner] = [parseCell(fields[column])].flat()
  const has = isObject(inner) ? `the fields ${listOf(Object.keys(inner))}` : 'no fields'
  return new UnusableConversation(
    `there is no ${quoted(name)}`,
    `check the path: ${quoted(column)} has ${has}`,
  )
}

/** @param promptColumn for the command that a remedy suggests */
function answerIn(
  fields: Fields,
  features: Fields,
  { kind, name, columns: [column], valueIn }: Selector,
  choices: readonly Choice[] | null,
  promptColumn: string,
): unknown {
  const value = valueIn(fields, features)
  if (kind === 'template') return value
  if (choices === null) {
    // Extractive datasets list every span that their annotators accepted, and the first is the one to train on.
    const spans = /^answers?$/i.test(column) ? parseCell(fields[column]) : null
    if (valueAt([spans].flat()[0], 'answer_start') === undefined || value === undefined) return value
    return [kind === 'column' ? valueAt(spans, 'text') : value].flat()[0] ?? ''
  }
  if (classNamesOf(features[name])?.length === choices.length) return letters[fields[name] as number] ?? value
  try {
    return letterOf(value, name, choices)
  } catch (error) {
    if (!(error instanceof MiscountedChoices)) throw error
    const index = `${kind === 'path' ? name : name.replace(/\W/g, '_')}${error.first === 1 ? ' - 1' : ''}`
    const answerColumn = `{{ "${letters.slice(0, Math.max(10, choices.length))}"[${index}] }}`
    throw dataError(
      `${quoted(name)} is ${error.answer} in a row whose ${choices.length} choices are counted from ${1 - error.first}`,
      `if ${error.first} stands for the first choice, use ${asOptions({ promptColumn, answerColumn })}`,
    )
  }
}

/** Adds the choices to the last question. */
function appendChoices(
  found: Conversation,
  choices: readonly Choice[] | null,
  options: readonly string[],
): Conversation {
  const at = found.messages.findLastIndex(({ role }) => role === 'user')
  if (choices === null || at < 0) return found
  const question = { ...found.messages[at], content: withChoices(found.messages[at].content, choices) }
  const read = found.column.split(', ')
  const column = [...new Set([...read.slice(0, -1), ...options, ...read.slice(-1)])].join(', ')
  return { ...found, messages: found.messages.with(at, question), column }
}

/** For usual column names, which need no option. */
function usualLayout(names: readonly string[], { classes }: LayoutRequest): Layout {
  const keepsNumbers = classes === 'numbers'
  const known = chatColumns(names, usualColumn)
  const options = choiceColumns(names)
  const others = names.filter((name) => !options.includes(name))
  const headed =
    known.length > 0 ? null : (usualPairIn(others) ?? (options.length > 0 ? quizPairIn(others) : null))
  const pair = headed ?? questionAndAnswer(names)
  const list = listColumn(names)
  if (pair === null || list !== undefined) return dialogueLayout(names, known, list)
  const answer = selectorOf(names, pair.answer)
  const hasTools = spelled(names, 'tools') !== undefined
  return {
    columns: [...(headed === null ? known : pairColumns(names, headed, false)), ...options],
    read(fields, features) {
      const choices = quizChoices(fields, options, answer)
      const value = answerIn(fields, features, answer, keepsNumbers ? null : choices, pair.prompts.join())
      const row = {
        ...without(fields, choices === null ? [] : options),
        [pair.answer]: (hasTools && callsIn(value)) || value,
        ...openDialogue(fields, pair),
      }
      const found =
        headed === null ? conversationIn(row, usualColumn) : conversationOfPair(row, headed, false)
      return found === null || found instanceof UnusableConversation
        ? found
        : appendChoices(found, choices, options)
    },
  }
}

/** The message for an answer that consists of tool calls; null for any other. */
function callsIn(answer: unknown): readonly Fields[] | null {
  const calls = [parseCell(answer)].flat()
  const isCall = (one: unknown) => isObject(one) && 'name' in one && 'arguments' in one
  return calls.length > 0 && calls.every(isCall) ? [{ role: 'assistant', tool_calls: calls }] : null
}

/** Splits a prompt that is a transcript ending in `Assistant:` into messages, and trims the answer that follows. */
function openDialogue(fields: Fields, { prompts: [question], answer }: Pair): Fields {
  const [turns, reply] = [transcriptIn(fields[question]), fields[answer]]
  if (turns === null || !isEmpty(turns.at(-1)?.content) || typeof reply !== 'string') return {}
  return { [question]: turns.slice(0, -1), [answer]: reply.trim() }
}

/** For a column with the whole conversation, as messages or as one text. */
function dialogueLayout(names: readonly string[], known: readonly string[], list?: string): Layout {
  const chosen = spelled(names, 'chosen')
  // Among other columns, `chat` is more likely the name of a channel.
  const chat = names.length === 1 || names.includes('system') ? spelled(names, 'chat') : undefined
  const column = list ?? chosen ?? chat
  return {
    columns: known.length === 0 && chat !== undefined ? chatColumns(names, chat) : known,
    read(fields) {
      const turns = column === undefined ? null : transcriptIn(fields[column])
      if (column === undefined || turns === null)
        return (
          conversationIn(fields, usualColumn) ?? (chat === undefined ? null : conversationIn(fields, chat))
        )
      const found = conversationIn({ ...fields, ...systemFields(fields.system), [column]: turns }, column)
      const isPreference = column === chosen && found !== null && !(found instanceof UnusableConversation)
      return isPreference ? withLastAnswerOnly(found) : found
    },
  }
}

/** Masks all answers but the last. The earlier ones are in the rejected dialogue too, so nobody preferred them. */
function withLastAnswerOnly({ messages, unused = [], ...rest }: Conversation): Conversation {
  const earlier = messages.filter(({ role }) => role === 'assistant').slice(0, -1)
  return {
    ...rest,
    messages: messages.map((one) => (earlier.includes(one) ? { ...one, weight: 0 } : one)),
    unused: earlier.length === 0 ? unused : [...unused, { what: 'earlier answers', why: onlyRead }],
  }
}

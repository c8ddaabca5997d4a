// Recognises conversations by version 2 of the rules for reading, so that runs started with it keep the same tokens.
import { isObject } from '../../base/records.js'
import { columnIn, fieldOf, usualColumn } from '../formats/columns.js'
import type { Conversation, Fields, Message } from './conversation.js'
import { asJson, rowsOf } from './values.js'

const lists = ['messages', 'conversations', 'conversation', 'dialogue', 'dialog']
const questions = ['instruction', 'prompt', 'question', 'query', 'input']
const contexts = ['input', 'context']
const answers = ['output', 'completion', 'response', 'answer']
const systems = ['system', 'system_prompt']

/**
 * The columns of a table that hold a conversation or its parts; empty if they do not form a complete one.
 *
 * @param column the requested column; the default stands for any
 */
export function chatColumns(names: readonly string[], column: string): readonly string[] {
  const among = (wanted: readonly string[]) =>
    wanted.flatMap((name) => names[columnIn(names, name) ?? -1] ?? [])
  if (column !== usualColumn) return among([column]).length > 0 ? among([column, 'tools']) : []
  const listed = among(lists)
  const pairs = [questions, answers].map(among)
  if (listed.length === 0 && pairs.some((found) => found.length === 0)) return []
  return [...new Set([...listed, ...pairs.flat(), ...among([...contexts, ...systems, 'tools'])])]
}

/**
 * The conversation in a record: a list of messages, or a question and its answer. Null if there is none.
 *
 * @param column the requested column; the default stands for any
 */
export function conversationIn(fields: Fields, column: string): Conversation | null {
  const tools = fieldOf(fields, 'tools')
  const others = Array.isArray(tools) && tools.length > 0 ? { tools } : {}
  for (const name of column === usualColumn ? lists : [column]) {
    const messages = messagesOf(fieldOf(fields, name))
    if (messages !== null) return { messages, ...others, column: name }
  }
  if (column !== usualColumn) return null
  const [question, answer] = [questions, answers].map((names) => nameAmong(fields, names))
  if (question === undefined || answer === undefined) return null
  const both = `${question}, ${answer}`
  const [asked, answered] = [question, answer].map((name) => fieldOf(fields, name))
  const [before, after] = [asked, answered].map(messagesOf)
  if (before !== null && after !== null) return { messages: [...before, ...after], ...others, column: both }
  if (typeof asked !== 'string' || typeof answered !== 'string') return null
  const textIn = (names: readonly string[]): string => {
    const name = nameAmong(
      fields,
      names.filter((one) => one !== question),
    )
    const text = name === undefined ? '' : fieldOf(fields, name)
    return typeof text === 'string' ? text.trim() : ''
  }
  const [system, context] = [textIn(systems), textIn(contexts)]
  const messages = [
    ...(system === '' ? [] : [{ role: 'system', content: system }]),
    { role: 'user', content: context === '' ? asked : `${asked}\n\n${context}` },
    ...(answered.trim() === '' ? [] : [{ role: 'assistant', content: answered }]),
  ]
  return { messages, column: both }
}

const nameAmong = (fields: Fields, names: readonly string[]): string | undefined =>
  names.find((name) => fieldOf(fields, name) !== undefined)

/** Other names for roles. */
const roles: Readonly<Record<string, string>> = {
  human: 'user',
  gpt: 'assistant',
  chatgpt: 'assistant',
  bot: 'assistant',
  ai: 'assistant',
  model: 'assistant',
  observation: 'tool',
}

/** Parses a list of messages; null if the value is something else. */
function messagesOf(value: unknown): readonly Message[] | null {
  // Tables contain them as JSON.
  const list = typeof value === 'string' && /^\s*\[\s*\{/.test(value) ? asJson(value) : rowsOf(value)
  if (!Array.isArray(list) || list.length === 0) return null
  const messages = list.map(messageOf)
  return messages.every((message) => message !== null) ? messages : null
}

function messageOf(value: unknown): Message | null {
  if (!isObject(value)) return null
  const { role, from, content, value: said, text, ...more } = value
  const who = role ?? from
  const what = textOf(content ?? said ?? text ?? '')
  if (typeof who !== 'string' || what === null) return null
  return { ...more, role: roles[who.toLowerCase()] ?? who.toLowerCase(), content: what }
}

/**
 * The text of a message, joined if it has several parts. Returns null if a part is an image or a sound, which a
 * language model cannot read.
 */
function textOf(content: unknown): string | null {
  if (typeof content === 'string') return content
  if (!Array.isArray(content)) return null
  const texts = content.map((part) => (isObject(part) ? part.text : part))
  return texts.every((text) => typeof text === 'string') ? texts.join('') : null
}

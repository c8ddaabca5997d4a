// Reads messages in the spellings of OpenAI, ShareGPT, Anthropic and Gemini, and of the trainers that take them.
import { isObject } from '../../base/records.js'
import { type Fields, type Message, UnusableConversation, type Unused } from './conversation.js'
import { callsOf } from './tools.js'
import { flagOf, isEmpty, quoted, rowsOf, unpacked } from './values.js'

const otherNames = {
  system: ['developer'],
  user: ['human', 'prompter'],
  assistant: ['gpt', 'chatgpt', 'bot', 'ai', 'model'],
  tool: ['observation', 'function', 'function_response', 'function-response', 'tool_response', 'ipython'],
  /** Roles for an assistant message whose content is a tool call. */
  call: ['function_call', 'function-call', 'tool_call'],
}
const roles = new Map(
  Object.entries(otherNames).flatMap(([role, names]) =>
    [role, ...names].map((name) => [name, role] as const),
  ),
)
export const isUsualRole = (role: string): boolean => roles.has(role.trim().toLowerCase())

const roleKeys = ['role', 'from', 'sender', 'speaker', 'author']
const contentKeys = ['content', 'value', 'text', 'parts', 'message']
export const reasoningKeys = ['reasoning_content', 'reasoning', 'thinking']
const callKeys = ['tool_calls', 'function_call']
/** Fields that turn the loss on for a message (OpenAI, Axolotl, ms-swift), and one that turns it off (torchtune). */
const switches = ['weight', 'train', 'training', 'loss', 'loss_mask', 'loss_scale']
const mask = 'masked'

const roleKeyOf = (message: unknown): string | undefined =>
  isObject(message) ? roleKeys.find((key) => typeof message[key] === 'string') : undefined

/** The elements of a list of messages, or of a single one; null if the value is something else. */
export function listIn(value: unknown): readonly unknown[] | null {
  const inner = rowsOf(unpacked(value))
  const list: readonly unknown[] = Array.isArray(inner) ? inner : [inner]
  return list.some((one) => roleKeyOf(one) !== undefined) ? list : null
}

/** Whether all speakers are usual ones, so that the list cannot be anything but messages. */
export const hasUsualRoles = (list: readonly unknown[]): boolean =>
  list.every((one) => {
    const key = roleKeyOf(one)
    return key !== undefined && isUsualRole((one as Fields)[key] as string)
  })

/** @param unused receives what is not learned @throws UnusableConversation */
export function messagesOf(list: readonly unknown[], unused: Unused[]): readonly Message[] {
  return list.flatMap((one) => {
    const key = roleKeyOf(one)
    if (key === undefined) throw new UnusableConversation('a message has no role')
    return messageOf(one as Fields, key, unused)
  })
}

/** Normalizes one message. Each tool result in it becomes a message of its own, as templates expect. */
function messageOf(fields: Fields, roleKey: string, unused: Unused[]): readonly Message[] {
  const named = (fields[roleKey] as string).trim()
  const role = roles.get(named.toLowerCase()) ?? named
  const [contentKey, reasoningKey] = [contentKeys, reasoningKeys].map((keys) =>
    keys.find((key) => (typeof fields[key] === 'string' ? fields[key] !== '' : fields[key] != null)),
  )
  const said = contentKey === undefined ? '' : fields[contentKey]
  const parts = partsOf(role === 'call' ? '' : role === 'tool' ? resultOf(said) : said)
  const calls = [role === 'call' ? said : null, ...callKeys.map((key) => fields[key]), parts.calls].flatMap(
    callsOf,
  )
  const reasoning = (reasoningKey === undefined ? '' : partsOf(fields[reasoningKey]).text) + parts.reasoning
  const read = [roleKey, contentKey, reasoningKey, ...callKeys, ...switches, mask]
  const more = Object.entries(fields).filter(
    ([key, value]) =>
      !read.includes(key) && !isEmpty(value) && !(contentKeys.includes(key) && value === parts.text),
  )
  const isAnswer = role === 'assistant' || role === 'call'
  const message: Message = {
    ...Object.fromEntries(more),
    role: isAnswer ? 'assistant' : role,
    content: parts.text,
    ...(calls.length > 0 && { tool_calls: calls }),
    ...(reasoning.trim() !== '' && { reasoning_content: reasoning }),
    ...(isAnswer && isSwitchedOff(fields, unused) && { weight: 0 }),
  }
  return parts.results.length > 0 && parts.text === '' ? parts.results : [...parts.results, message]
}

function isSwitchedOff(fields: Fields, unused: Unused[]): boolean {
  const given = [...switches, mask].filter((key) => !isEmpty(fields[key]))
  const off = given.find((key) => flagOf(fields[key]) === (key === mask))
  if (off !== undefined) unused.push({ what: `answers that ${quoted(off)} switches off`, why: onlyRead })
  for (const key of given)
    if (flagOf(fields[key]) === undefined)
      unused.push({ what: `${quoted(key)} of messages`, why: onlyOnOrOff })
  return off !== undefined
}

export const onlyRead = 'read, but not learned'
export const onlyOnOrOff = 'values other than 0 count as 1'

/** Serializes a tool's result as JSON, unless it is a scalar or a list of content parts. */
function resultOf(value: unknown): unknown {
  const isParts =
    Array.isArray(value) && value.length > 0 && value.every((part) => isObject(part) && isPart(part))
  return typeof value === 'object' && !isParts ? JSON.stringify(value) : value
}

const isPart = (part: Fields): boolean =>
  /^((input_|output_)?text|image(_url)?)$/.test(String(part.type)) || 'functionResponse' in part

interface Parts {
  text: string
  reasoning: string
  readonly calls: unknown[]
  readonly results: Message[]
}

function partsOf(content: unknown, depth = 0): Parts {
  const parts: Parts = { text: '', reasoning: '', calls: [], results: [] }
  const result = (value: unknown, more: Fields) => {
    if (depth > 0) throw new UnusableConversation('the result of a tool contains another')
    parts.results.push({ ...more, role: 'tool', content: partsOf(resultOf(value ?? ''), 1).text })
  }
  for (const part of Array.isArray(content) ? content : [content]) {
    if (!isObject(part)) parts.text += textOf(part, 'a message')
    else if (part.type === 'tool_use') parts.calls.push(part)
    else if (isObject(part.functionCall)) parts.calls.push(part.functionCall)
    else if (part.type === 'tool_result') result(part.content, { tool_call_id: part.tool_use_id })
    else if (isObject(part.functionResponse))
      result(part.functionResponse.response, { name: part.functionResponse.name })
    else if (typeof part.thinking === 'string') parts.reasoning += part.thinking
    else if (part.thought === true || part.type === 'reasoning')
      parts.reasoning += textOf(part.text, 'a message')
    else if (typeof part.text === 'string') parts.text += part.text
    else if (part.type === 'text') parts.text += textOf(part.content ?? part.value, 'a message')
    else throw new UnusableConversation('a message has a part that is not text, such as an image')
  }
  return parts
}

/** @param what names the value in the reason @throws UnusableConversation unless it is text, a number, or yes or no */
export function textOf(value: unknown, what: string): string {
  if (typeof value === 'string') return value
  if (value === null || value === undefined || Number.isNaN(value)) return ''
  if (typeof value === 'object')
    throw new UnusableConversation(
      `${what} is neither text nor a number`,
      'name the columns, and select a part with a path, as in NAME.FIELD or NAME.0',
    )
  if (Number.isInteger(value) && !Number.isSafeInteger(value))
    throw new UnusableConversation(
      `${what} is a number with too many digits to be read exactly`,
      'put such numbers in quotes',
    )
  return String(value)
}

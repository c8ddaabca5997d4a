// Finds out what a chat template writes around messages, for programs without Jinja, by rendering probes.
import type { Message } from '../../data/chat/conversation.js'
import type { ChatTemplate } from '../../data/chat/template.js'

/** Text, the place of the system message, or that of the tools, each as JSON. */
export type Piece =
  | string
  | { readonly slot: 'system' }
  | { readonly slot: 'tools'; readonly between: string }

/** Everything before the first question. */
export interface Start {
  readonly plain: readonly Piece[]
  /** Null if the template rejects or ignores a system message. */
  readonly withSystem: readonly Piece[] | null
}

export interface Frame {
  readonly start: Start
  /** From a question to its answer. */
  readonly toAnswer: string
  /** From an answer to the next question. */
  readonly toQuestion: string
}

/** An answer with calls is: text, `afterText` or else `alone`, `tag`, `toName`, name, `toArguments`, JSON, `close`. */
export interface ToolFrame {
  readonly start: Start
  readonly alone: string
  readonly afterText: string
  /** Such as `<tool_call>`. It has only characters that mean nothing to a Modelfile or a Go template. */
  readonly tag: string
  readonly toName: string
  readonly toArguments: string
  /** From the arguments of one call to the name of the next. */
  readonly toNextName: string
  readonly close: string
  readonly toResult: string
  readonly toNextResult: string
  /** From the last result to the answer. */
  readonly toAnswer: string
}

/** Begins every text of the probes. */
const PROBE = 'Probe'
const said = (role: string, n = 1): Message => ({ role, content: `${PROBE}${role}${n}` })
const [system, question, answer, next] = [said('system'), said('user'), said('assistant'), said('user', 2)]
const results = [1, 2].map((n) => ({ ...said('tool', n), tool_call_id: `${PROBE}id0${n}` }))
const calls = results.map(({ tool_call_id: id }, n) => ({
  id,
  type: 'function',
  function: { name: `${PROBE}call${n}`, arguments: { a: `${PROBE}value${n}`, b: 1 } },
}))
const tools = calls.map(({ function: { name } }) => ({
  type: 'function',
  function: {
    name,
    description: PROBE,
    parameters: { type: 'object', properties: { a: { type: 'string' } } },
  },
}))

/** As Jinja's `tojson` writes it. No probe contains these characters. */
const spaced = (value: unknown): string => JSON.stringify(value).replace(/[,:]/g, '$& ')

/** Empty if the template rejects the messages. */
function asked(template: ChatTemplate, messages: readonly Message[], offered?: readonly unknown[]): string {
  try {
    return template.ask(messages, offered)
  } catch {
    return ''
  }
}

/** The texts before, between and after some parts; null unless all of them occur, in this order. */
function around(text: string, parts: readonly string[]): string[] | null {
  const texts: string[] = []
  let from = 0
  for (const part of parts) {
    const at = text.indexOf(part, from)
    if (at < 0) return null
    texts.push(text.slice(from, at))
    from = at + part.length
  }
  return [...texts, text.slice(from)]
}

/** Whether texts are the same in every conversation. */
const areFixed = (texts: readonly Piece[]): boolean =>
  texts.every((text) => typeof text !== 'string' || !text.includes(PROBE))

function startOf(template: ChatTemplate, offered?: typeof tools): Start | null {
  const listed = offered?.map(spaced)
  const withSlots = (text: string): Piece[] =>
    text.split(system.content).flatMap((part, i) => (i === 0 ? [part] : [{ slot: 'system' } as const, part]))
  const piecesOf = (messages: readonly Message[]): Piece[] | null => {
    const texts = around(asked(template, messages, offered), [...(listed ?? []), question.content])
    if (texts === null) return null
    const [before, between, after] = texts
    const list = listed === undefined ? [] : [{ slot: 'tools', between } as const, ...withSlots(after)]
    const pieces = [...withSlots(before), ...list]
    return areFixed(pieces) ? pieces : null
  }
  const [plain, both] = [piecesOf([question]), piecesOf([system, question])]
  const isHeard = both?.some((piece) => typeof piece !== 'string' && piece.slot === 'system')
  return plain && { plain, withSystem: isHeard ? both : null }
}

/** Null if the template does more than write fixed text around the messages. */
export function frameOf(template: ChatTemplate): Frame | null {
  const start = startOf(template)
  const toAnswer = around(asked(template, [question]), [question.content])?.[1]
  const toQuestion = around(asked(template, [question, answer, next]), [answer.content, next.content])?.[1]
  if (start === null || toAnswer === undefined || toQuestion === undefined) return null
  return areFixed([toAnswer, toQuestion]) ? { start, toAnswer, toQuestion } : null
}

/** What the user wrote last, without what the template puts around it; the whole prompt if that cannot be told. */
export function askedIn(prompt: string, frame: Frame | null): string {
  if (frame === null) return prompt
  const { start, toAnswer, toQuestion } = frame
  const end = prompt.lastIndexOf(toAnswer)
  const text = end < 0 ? prompt : prompt.slice(0, end)
  // A tokenizer may drop or add spaces beside special tokens. A mark of spaces alone may also be part of the question.
  const marks = [toQuestion, start.withSystem?.at(-1), start.plain.at(-1)].map((mark) =>
    typeof mark === 'string' ? mark.trim() : '',
  )
  const mark = marks.find((one) => one !== '' && text.includes(one))
  return (mark === undefined ? text : text.slice(text.lastIndexOf(mark) + mark.length)).trim()
}

const calling = (content: string): Message[] => [
  question,
  { ...answer, content, tool_calls: calls },
  ...results,
]

/** Whether the template writes tools or calls in any way. */
export const knowsTools = (template: ChatTemplate): boolean =>
  [[question], calling('')].some((messages) =>
    asked(template, messages, tools).includes(calls[0].function.name),
  )

/** Null unless tools are listed as JSON before the first question, and calls are a tag and JSON. */
export function toolFrameOf(template: ChatTemplate, frame: Frame): ToolFrame | null {
  const start = startOf(template, tools)
  const parts = [
    ...calls.flatMap((call) => [call.function.name, spaced(call.function.arguments)]),
    ...results.map(({ content }) => content),
  ]
  const texts = around(asked(template, calling(''), tools), [
    question.content + frame.toAnswer,
    ...parts,
  ])?.slice(1)
  if (start === null || texts === undefined || !areFixed(texts)) return null
  const [open, toArguments, toNextName, , afterCalls, toNextResult, toAnswer] = texts
  const [, alone, tag, toName] = /^(\s*)(<[\w|]+>|\[\w+\])(\s*\[?\s*\{.*)$/s.exec(open) ?? []
  if (tag === undefined) return null
  const afterText = around(asked(template, calling(answer.content), tools), [answer.content, tag])?.[1] ?? ''
  const end = Math.max(0, afterCalls.indexOf(template.ending))
  const [close, toResult] = [afterCalls.slice(0, end), afterCalls.slice(end)]
  return {
    start,
    alone,
    afterText,
    tag,
    toName,
    toArguments,
    toNextName,
    close,
    toResult,
    toNextResult,
    toAnswer,
  }
}

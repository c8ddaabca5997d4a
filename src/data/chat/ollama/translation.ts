// Translates the layout of a chat template into a Go template for Ollama, and predicts the prompts that this writes.
import type { Conversation } from '../conversation.js'
import { thinkTags } from '../reasoning.js'
import { argumentsOf, definitionsFor, goTool, toolJson } from './formats.js'
import { each, firstOf, literal, when } from './go.js'
import { type Conditions, type Kind, markerPattern, markers, type PromptLayout } from './layout.js'

const goConditions: Readonly<Record<keyof Conditions, string>> = {
  hasTools: '$.Tools',
  hasSystem: '$.System',
  skipsThinking: 'and $.IsThinkSet (not $.Think)',
  isInLastTurn: 'ge $i $lastQuestion',
  isLast: 'eq (len (slice $.Messages $i)) 1',
  hasReasoning: '$message.Thinking',
}

/** Branches on each condition that makes a difference. */
function branching(
  write: (conditions: Conditions) => string,
  names = Object.keys(goConditions),
  known: Conditions = {},
): string {
  const [name, ...others] = names as (keyof Conditions)[]
  if (name === undefined) return write(known)
  const [yes, no] = [true, false].map((holds) => branching(write, others, { ...known, [name]: holds }))
  return when(goConditions[name], yes, no)
}

/** The items that may precede each kind. Ollama merges neighbouring questions, and neighbouring answers. */
const predecessors: Readonly<Partial<Record<Kind, readonly Kind[]>>> = {
  user: ['start', 'assistant', 'user', 'call', 'tool'],
  assistant: ['start', 'user', 'tool'],
  call: ['user', 'assistant', 'call', 'tool'],
  tool: ['assistant', 'call', 'tool'],
  // A last answer stays open, so that the model continues it.
  end: ['user', 'tool'],
}

const hasKind = ({ call, tools }: PromptLayout, kind: Kind): boolean =>
  kind === 'call' ? call !== undefined : kind !== 'tool' || tools !== undefined

/** @param bos the token that Ollama itself puts before every prompt; '' if none */
export function goTemplate(layout: PromptLayout, bos: string): string {
  const { tools, call, parsing, thinks } = layout
  const slots = new Map<string, string>([
    [markers.system, layout.formatOf('system').go('$.System')],
    [markers.reasoning, layout.formatOf('reasoning').go('$message.Thinking')],
    [markers.tools, '{{ template "list" $.Tools }}'],
    [markers.id, '{{ $id }}'],
  ])
  const gap = (before: Kind, next: Kind) =>
    branching((conditions) => {
      const text = layout.gap(before, next, conditions)
      const own = before === 'start' && text.startsWith(bos) ? text.slice(bos.length) : text
      return own
        .split(markerPattern)
        .map((part) => slots.get(part) ?? literal(part))
        .join('')
    })
  const begin = (next: Kind) => {
    const possible = predecessors[next]!.filter((kind) => hasKind(layout, kind))
    return `${firstOf(possible.map((before) => [`eq $before "${before}"`, gap(before, next)]))}{{ $before = "${next}" }}`
  }
  const text = (kind: Kind) =>
    begin(kind) +
    branching((conditions) => layout.formatOf(kind, conditions).go('.Content'), ['hasSystem', 'isInLastTurn'])
  const answer = call
    ? when('or .Content (not $message.ToolCalls)', text('assistant')) +
      each('$call := .ToolCalls', `${begin('call')}{{ .Function.Name }}${call.go}{{ $id = .ID }}`)
    : text('assistant')
  const message = firstOf([
    ['eq .Role "user"', text('user')],
    ['eq .Role "assistant"', answer],
    ['eq .Role "tool"', tools ? `${text('tool')}{{ $id = .ToolCallID }}` : ''],
  ])
  // Ollama finds the tags of reasoning and of calls in the syntax tree, as bare text beside these two fields.
  const tags =
    (thinks ? when('true', `${thinkTags.open}{{ .Thinking }}${thinkTags.close}`) : '') +
    when('.ToolCalls', parsing?.tag ?? '')
  const body = [
    tools &&
      `{{ define "list" }}${each('$n, $_ := .', when('$n', literal(tools.separator)) + goTool + tools.format.go('$json'))}{{ end }}`,
    '{{ $before := "start" }}{{ $id := "" }}{{ $lastQuestion := 0 }}',
    each('$i, $_ := .Messages', when('eq .Role "user"', '{{ $lastQuestion = $i }}') + when('false', tags)),
    each('$i, $message := .Messages', message),
    begin('end'),
  ].join('')
  return definitionsFor(body) + body
}

/** What Ollama makes of a conversation with `goTemplate`, including the BOS. */
export function ollamaPrompt(
  layout: PromptLayout,
  { messages: given, tools }: Pick<Conversation, 'messages' | 'tools'>,
): string {
  const system = given.flatMap(({ role, content }) => (role === 'system' ? [content] : [])).join('\n\n')
  const messages = merged(given)
  const lastQuestion = messages.findLastIndex(({ role }) => role === 'user')
  const list = tools?.map((tool) => layout.tools?.format.write(toolJson(tool))).join(layout.tools?.separator)
  const slots: Record<string, string> = {
    [markers.system]: layout.formatOf('system').write(system),
    [markers.tools]: list ?? '',
  }
  const common = { hasSystem: system !== '', hasTools: Boolean(tools?.length) }
  let prompt = ''
  let before: Kind = 'start'
  const add = (next: Kind, conditions: Conditions, text = '', id?: unknown) => {
    const gap = predecessors[next]!.includes(before) ? layout.gap(before, next, conditions) : ''
    prompt += gap.replace(markerPattern, (marker) => slots[marker]) + text
    slots[markers.id] = String(id ?? '')
    before = next
  }
  for (const [i, { role, content, reasoning_content: reasoning = '', ...more }] of messages.entries()) {
    if ((role !== 'user' && role !== 'assistant' && role !== 'tool') || !hasKind(layout, role)) continue
    const conditions = {
      ...common,
      isInLastTurn: i >= lastQuestion,
      isLast: i === messages.length - 1,
      hasReasoning: reasoning !== '',
    }
    slots[markers.reasoning] = reasoning && layout.formatOf('reasoning').write(reasoning)
    const calls = (layout.call && more.tool_calls) ?? []
    if (content !== '' || calls.length === 0)
      add(role, conditions, layout.formatOf(role, conditions).write(content), more.tool_call_id)
    for (const {
      id,
      function: { name, arguments: values },
    } of calls)
      add('call', conditions, name + layout.call?.write(argumentsOf(name, values, tools)), id)
  }
  add('end', common)
  return prompt
}

function merged(messages: Conversation['messages']): Conversation['messages'] {
  const result: Conversation['messages'][number][] = []
  for (const message of messages) {
    const last = message.role !== 'tool' && result.at(-1)?.role === message.role ? result.pop() : undefined
    result.push(last === undefined ? message : { ...last, content: `${last.content}\n\n${message.content}` })
  }
  return result
}

// The ways in which chat templates write texts, tools and calls. Each exists twice: as a Go template for Ollama, and as
// a function that predicts its output, so that skein can compare prompts without Ollama.
import { isObject } from '../../../base/records.js'
import type { Fields } from '../conversation.js'
import { fieldsOf } from '../values.js'
import { append, each, firstOf, goString, isOneOf, literal, scoped, when } from './go.js'

export interface Format {
  /** @param text a Go expression for the text */
  go(text: string): string
  write(text: string): string
  /** The Go template that `go` calls. */
  readonly definition?: { readonly name: string; readonly body: string }
}

const defined = (name: string, body: string, write: Format['write']): Format => ({
  go: (text) => `{{ template "${name}" ${text} }}`,
  write,
  definition: { name, body },
})

function trimming(name: string, atStart: string, atEnd: string): Format {
  const cut = (characters: string, edge: string, rest: string) =>
    characters &&
    each(
      'len $s',
      when(isOneOf(`(slice $s ${edge})`, characters), `{{ $s = slice $s ${rest} }}`, '{{ break }}'),
    )
  const last = '(len (slice $s 1))'
  return defined(
    name,
    `{{ $s := . }}${cut(atStart, '0 1', '1')}${cut(atEnd, last, `0 ${last}`)}{{ $s }}`,
    (text) => {
      let [from, to] = [0, text.length]
      while (from < to && atStart.includes(text[from])) from++
      while (from < to && atEnd.includes(text[to - 1])) to--
      return text.slice(from, to)
    },
  )
}

interface JsonStyle {
  readonly indent?: string
  /** The indentation of the value itself. */
  readonly margin?: string
  /** Python's spelling, with single quotes, `True` and `None`. */
  readonly isPython?: boolean
  /** Writes a string without its quotes. */
  readonly isBare?: boolean
}

const pythonWords: Readonly<Record<string, string>> = { true: 'True', false: 'False', null: 'None' }

/** Restyles compact JSON, the only kind that Ollama writes. Go has to do that byte by byte. */
function jsonStyle(name: string, { indent = '', margin = '', isPython, isBare }: JsonStyle): Format {
  const skip = (bytes: number) => `{{ $s = slice $s ${bytes} }}`
  const isAt = (text: string) =>
    `and (ge (len $s) ${text.length}) (eq (slice $s 0 ${text.length}) ${goString(text)})`
  const replacing = (text: string, by: string) => [isAt(text), by + skip(text.length - 1)] as const
  const keep = (text: string) => append('$text', goString(text))
  const quote = isBare ? '' : '{{ $quote }}'
  const inString = firstOf(
    [
      // Go escapes these three for HTML.
      ...[...'<>&'].map((one) => replacing(`\\u00${one.charCodeAt(0).toString(16)}`, keep(one))),
      replacing('\\\\', keep('\\\\')),
      replacing('\\"', keep(isPython ? '"' : '\\"')),
      [isOneOf('$c', '"'), `${quote}{{ $text }}${quote}{{ $quote = "" }}{{ $text = "" }}`],
      [isOneOf('$c', "'"), `${keep("'")}{{ $quote = ${goString('"')} }}`],
    ],
    append('$text', '$c'),
  )
  const brackets = [
    ...['{}', '[]'].map((empty) => replacing(empty, literal(empty))),
    [isOneOf('$c', '{['), `${append('$gap', goString(indent))}{{ $c }}{{ $gap }}`],
    [isOneOf('$c', '}]'), `{{ $gap = slice $gap 0 (len (slice $gap ${indent.length})) }}{{ $gap }}{{ $c }}`],
  ] as const
  const step = firstOf(
    [
      ['$quote', inString],
      [isOneOf('$c', '"'), `{{ $quote = ${goString(isPython ? "'" : '"')} }}`],
      [isOneOf('$c', ':'), literal(': ')],
      [isOneOf('$c', ','), '{{ $c }}{{ $gap }}'],
      ...(indent ? brackets : []),
      ...(isPython
        ? Object.entries(pythonWords).map(([word, python]) => replacing(word, literal(python)))
        : []),
    ],
    '{{ $c }}',
  )
  const firstGap = indent ? `\n${margin}` : ' '
  const start = `{{ $s := . }}{{ $text := "" }}{{ $quote := "" }}{{ $gap := ${goString(firstGap)} }}`
  return defined(
    name,
    start + each('len .', when('$s', `{{ $c := slice $s 0 1 }}${step}${skip(1)}`)),
    (json) => {
      if (isBare) return json.slice(1, -1)
      if (indent) return JSON.stringify(JSON.parse(json), null, indent).replaceAll('\n', firstGap)
      return json.replace(/"([^"\\]*(?:\\.[^"\\]*)*)"|[,:]|true|false|null/g, (token, text?: string) => {
        if (token.length === 1) return `${token} `
        if (!isPython) return token
        const mark = text?.includes("'") ? '"' : "'"
        return text === undefined ? pythonWords[token] : mark + text.replaceAll('\\"', '"') + mark
      })
    },
  )
}

const spaced = jsonStyle('spaced', {})
export const python = jsonStyle('python', { isPython: true })
const bare = jsonStyle('bare', { isBare: true })

/** The JSON styles in which a template may list a tool. */
export const jsonFormats: readonly Format[] = [
  spaced,
  python,
  jsonStyle('indented', { indent: '    ' }),
  jsonStyle('nested', { indent: '    ', margin: '    ' }),
]

const SPACES = ' \n\t\r'

/** The ways in which a template may transform a message's text. The first leaves it unchanged. */
export const textFormats: readonly Format[] = [
  { go: (text) => `{{ ${text} }}`, write: (text) => text },
  trimming('trim', SPACES, SPACES),
  trimming('trimEnd', '', SPACES),
  trimming('trimLines', '\n', '\n'),
  trimming('trimFirstLines', '\n', ''),
  { ...bare, go: (text) => bare.go(`(json ${text})`), write: (text) => bare.write(JSON.stringify(text)) },
]

/** The definitions that a Go template calls. */
export const definitionsFor = (template: string): string =>
  [...jsonFormats, ...textFormats]
    .flatMap(({ definition }) =>
      definition && template.includes(`template "${definition.name}"`) ? [definition] : [],
    )
    .map(({ name, body }) => `{{ define "${name}" }}${body}{{ end }}`)
    .join('')

// Ollama forgets the order of a tool's parameters and of a call's arguments. Most people list the required ones first,
// so these come in the order of `required`, and the others alphabetically.

/** Runs `body` with `$key`, `$value` and `$later`, which is false for the first. `$order` has the required keys. */
function eachParameter(map: string, body: string): string {
  const all = (inner: string) => each(`$key, $value := ${map}`, inner)
  const once = `${body}{{ $later = true }}`
  const required = each('$name := $order', all(when('eq $key $name', once)))
  const others = all(
    `{{ $new := true }}${each('$order', when('eq . $key', '{{ $new = false }}'))}${when('$new', once)}`,
  )
  return `{{ $later := false }}${required}${others}`
}

function inOrder(map: unknown, required: unknown): [string, unknown][] {
  const keys = Object.keys(fieldsOf(map)).sort()
  const first = Array.isArray(required) ? required.filter((key) => keys.includes(key)) : []
  return [...new Set([...first, ...keys])].map((key) => [key, fieldsOf(map)[key]])
}

/** Go sorts the keys of any object that Ollama has no type for. */
function sorted(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(sorted)
  return isObject(value) ? mapValues(inOrder(value, []), sorted) : value
}

const mapValues = (entries: readonly [string, unknown][], change: (value: unknown) => unknown): Fields =>
  Object.fromEntries(entries.map(([key, value]) => [key, change(value)]))

const unlessEmpty = (value: unknown): unknown =>
  value === '' || (Array.isArray(value) && value.length === 0) ? undefined : value

/** What Ollama's type `ToolProperty` keeps of a parameter's schema, in its order. */
function propertyOf(schema: unknown): Fields {
  const { anyOf, type, items, description, enum: values, properties, required } = fieldsOf(schema)
  const kept = {
    anyOf: Array.isArray(anyOf) ? anyOf.map(propertyOf) : undefined,
    ...{ type, items: sorted(items), description, enum: values },
    properties: isObject(properties) ? mapValues(Object.entries(properties), propertyOf) : undefined,
    required,
  }
  return mapValues(Object.entries(kept), unlessEmpty)
}

const addText = (text: string): string => append('$json', goString(text))
const addField = (name: string, value: string): string =>
  when(value, append('$json', goString(`,"${name}":`), `(json ${value})`))
const addObject = (map: string): string =>
  addText('{') +
  eachParameter(map, when('$later', addText(',')) + append('$json', '(json $key) ":" (json $value)')) +
  addText('}')

/** Puts the JSON of the current tool into `$json`. Ollama itself would write `required` before `properties`. */
export const goTool = [
  '{{ $schema := .Function.Parameters }}{{ $order := $schema.Required }}',
  `{{ $json := print ${goString('{"type":"function","function":{"name":')} (json .Function.Name) }}`,
  addField('description', '.Function.Description'),
  addText(',"parameters":{"type":"object","properties":'),
  addObject('$schema.Properties'),
  addField('required', '$order'),
  addField('$defs', '$schema.Defs'),
  addText('}}}'),
].join('')

export function toolJson(tool: unknown): string {
  const { name, description, parameters } = fieldsOf(fieldsOf(tool).function)
  const { properties, required, $defs } = fieldsOf(parameters)
  const schema = {
    type: 'object',
    properties: mapValues(inOrder(properties, required), propertyOf),
    required: unlessEmpty(required),
    $defs: sorted($defs),
  }
  return JSON.stringify({
    type: 'function',
    function: { name, description: unlessEmpty(description), parameters: schema },
  })
}

/** The arguments of a call as Ollama has them. */
export function argumentsOf(name: string, given: unknown, tools: readonly unknown[] = []): Fields {
  const tool = tools.map((one) => fieldsOf(fieldsOf(one).function)).findLast((one) => one.name === name)
  return mapValues(
    inOrder(typeof given === 'string' ? JSON.parse(given) : given, fieldsOf(tool?.parameters).required),
    sorted,
  )
}

/** Writes what follows the name of the function in `$call`, up to its last argument. */
export interface CallFormat {
  readonly go: string
  write(values: Fields): string
  /** The name of Ollama's parser for such calls. It parses JSON without one. */
  readonly parser?: string
}

const ARGUMENTS = '$call.Function.Arguments'
const withOrder = (body: string): string =>
  scoped(
    `{{ $order := slice $.Tools 0 0 }}${each('$.Tools', when('eq .Function.Name $call.Function.Name', '{{ $order = .Function.Parameters.Required }}'))}${body}`,
  )

/** @param before the text between the name and the arguments */
export const jsonCall = (before: string): CallFormat => ({
  go: literal(before) + withOrder(`{{ $json := "" }}${addObject(ARGUMENTS)}${spaced.go('$json')}`),
  write: (values) => before + spaced.write(JSON.stringify(values)),
})

type Punctuation = Record<'open' | 'beforeKey' | 'beforeValue' | 'quote' | 'afterValue' | 'between', string>

/** @param asJson the opening brackets of the values that are written as JSON, and not in Python's spelling */
function listedCall(parser: string, asJson: string, marks: Punctuation): CallFormat {
  const { open, beforeKey, beforeValue, quote, afterValue, between } = marks
  const goValue = firstOf(
    [
      [isOneOf('(slice $json 0 1)', '"'), `${literal(quote)}{{ $value }}${literal(quote)}`],
      [isOneOf('(slice $json 0 1)', asJson), spaced.go('$json')],
    ],
    python.go('$json'),
  )
  const value = (given: unknown, json = JSON.stringify(given)) =>
    typeof given === 'string'
      ? quote + given + quote
      : (asJson.includes(json[0]) ? spaced : python).write(json)
  const goArgument = `{{ $json := json $value }}${when('$later', literal(between))}${literal(beforeKey)}{{ $key }}${literal(beforeValue)}${goValue}${literal(afterValue)}`
  return {
    parser,
    go: literal(open) + withOrder(eachParameter(ARGUMENTS, goArgument)),
    write: (values) =>
      open +
      Object.entries(values)
        .map(([key, one]) => beforeKey + key + beforeValue + value(one) + afterValue)
        .join(between),
  }
}

/** The XML of Qwen3.5, and the Python of LFM2.5. */
export const listedCalls: readonly CallFormat[] = [
  listedCall('qwen3-coder', '{[', {
    open: '>\n',
    beforeKey: '<parameter=',
    beforeValue: '>\n',
    quote: '',
    afterValue: '\n</parameter>\n',
    between: '',
  }),
  listedCall('lfm2', '{', {
    open: '(',
    beforeKey: '',
    beforeValue: '=',
    quote: "'",
    afterValue: '',
    between: ', ',
  }),
]

// Writes pieces of Go templates, the language in which Ollama builds prompts.

const escapes: Readonly<Record<string, string>> = { '\n': '\\n', '\\': '\\\\' }

/** A Go string of printable ASCII without inner quotes, so that neither Go nor a Modelfile takes any of it for code. */
export function goString(text: string): string {
  const escaped = Array.from(new TextEncoder().encode(text), (byte) => {
    const character = String.fromCharCode(byte)
    return /[^ -~]|["\\]/.test(character)
      ? (escapes[character] ?? `\\x${byte.toString(16).padStart(2, '0')}`)
      : character
  })
  return `"${escaped.join('')}"`
}

export const literal = (text: string): string => (text === '' ? '' : `{{ ${goString(text)} }}`)

export const when = (condition: string, then: string, otherwise = ''): string =>
  then === otherwise
    ? then
    : `{{ if ${condition} }}${then}${otherwise === '' ? '' : `{{ else }}${otherwise}`}{{ end }}`

/** The first branch whose condition holds. */
export const firstOf = (
  branches: readonly (readonly [condition: string, then: string])[],
  otherwise = '',
): string => branches.reduceRight((rest, [condition, then]) => when(condition, then, rest), otherwise)

export const each = (range: string, body: string): string => `{{ range ${range} }}${body}{{ end }}`

export const isOneOf = (value: string, texts: Iterable<string>): string =>
  `eq ${value} ${[...texts].map(goString).join(' ')}`

/** Adds values to the string in a variable. */
export const append = (variable: string, ...values: readonly string[]): string =>
  `{{ ${variable} = print ${variable} ${values.join(' ')} }}`

/** Keeps the variables that a piece declares to itself. */
export const scoped = (body: string): string => when('true', body)

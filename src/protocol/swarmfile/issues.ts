// Turns schema errors into messages that tell the user what to change.
import type * as z from 'zod'
import { nearest } from './nearest.js'
import { dotted, type Path, suggestKey } from './schema-keys.js'

/** A mistake in a swarm file, and where it is. */
export interface Problem {
  readonly path: Path
  readonly text: string
}

/** A problem whose message begins with its key, such as `peers.0.name`. */
export const about = (key: string, rest: string): Problem => ({
  path: key.split('.').map((part) => (/^\d+$/.test(part) ? Number(part) : part)),
  text: `${key} ${rest}`,
})

/** One problem for each wrong key or value in an issue. */
export function problemsOf(issue: z.core.$ZodIssue): readonly Problem[] {
  const path = issue.path.map((key) => (typeof key === 'symbol' ? String(key) : key))
  if (issue.code === 'unrecognized_keys')
    return issue.keys.map((key) => {
      const at = [...path, key]
      return { path: at, text: `unknown key ${dotted(at)}; ${suggestKey(at)}` }
    })
  const meant = issue.code === 'invalid_union' ? branchMeant(issue) : null
  if (meant !== null)
    return meant.flatMap((inner) => problemsOf({ ...inner, path: [...issue.path, ...inner.path] }))
  return [{ path, text: `${dotted(path) || 'the file'} ${describe(issue)}` }]
}

/**
 * For a union, the issues of the one alternative that the value was clearly meant to be;
 * null if that is ambiguous.
 */
function branchMeant({ errors }: z.core.$ZodIssueInvalidUnion): readonly z.core.$ZodIssue[] | null {
  const isInside = ({ code, path }: z.core.$ZodIssue) => path.length > 0 || code === 'unrecognized_keys'
  const meant = errors.filter((issues) => issues.length > 0 && issues.every(isInside))
  return meant.length === 1 ? meant[0] : null
}

/** Describes the problem as the rest of a sentence that begins with the key. */
function describe(issue: z.core.$ZodIssue): string {
  switch (issue.code) {
    case 'invalid_type':
      if (issue.input === undefined) {
        const other = dotted(issue.path as Path) === 'peers' ? '; or set devices.count' : ''
        return `is missing (expected ${kind(issue.expected)}${other})`
      }
      if (issue.input === null) {
        const none = issue.expected === 'record' ? ', {} for an empty one,' : ''
        return `has no value; give ${kind(issue.expected)}${none} or remove the key`
      }
      return `must be ${kind(issue.expected)}, not ${show(issue.input)}`
    case 'too_small':
      return `${mustBe(issue.origin)} ${issue.inclusive ? 'at least' : 'more than'} ${amount(issue.minimum, issue.origin)}, not ${size(issue.input)}`
    case 'too_big':
      return `${mustBe(issue.origin)} ${issue.inclusive ? 'at most' : 'less than'} ${amount(issue.maximum, issue.origin)}, not ${size(issue.input)}`
    case 'invalid_value': {
      const values = issue.values.map(String)
      const near = typeof issue.input === 'string' && values.length > 1 ? nearest(issue.input, values) : null
      const hint = near === null ? '' : ` (did you mean ${near}?)`
      const choice = values.length === 1 ? values[0] : `one of ${values.join(', ')}`
      return issue.input === undefined
        ? `is missing (expected ${choice})`
        : `must be ${choice}, not ${show(issue.input)}${hint}`
    }
    case 'invalid_format':
      return `${show(issue.input)} is not allowed: ${issue.message}`
    case 'invalid_union':
      return `must be ${alternatives.format(issue.errors.flatMap((branch) => branch.slice(0, 1).flatMap(expectations)))}, not ${show(issue.input)}`
    case 'custom':
      return issue.message
    default:
      return `is not allowed: ${issue.message}`
  }
}

/** Joins words as in `auto, all or a number`. */
const alternatives = new Intl.ListFormat('en-GB', { type: 'disjunction' })

/** What one alternative of a union expects; several words if it allows several values. */
function expectations(issue: z.core.$ZodIssue): readonly string[] {
  switch (issue.code) {
    case 'invalid_type':
      return [kind(issue.expected)]
    case 'invalid_value':
      return issue.values.map(String)
    case 'too_small': {
      const least = `${issue.inclusive ? 'at least' : 'more than'} ${amount(issue.minimum, issue.origin)}`
      return [issue.origin === 'array' ? `a list of ${least}` : least]
    }
    default:
      return [issue.message]
  }
}

const kinds: Readonly<Record<string, string>> = {
  int: 'a whole number',
  number: 'a number',
  string: 'text',
  boolean: 'true or false',
  array: 'a list',
  tuple: 'a list',
  object: 'a group of keys',
  record: 'a mapping of keys to values',
}
const kind = (expected: string): string => kinds[expected] ?? expected

const mustBe = (origin: string): string => (Object.hasOwn(units, origin) ? 'must have' : 'must be')

/** What the size of a value counts, if the value is not a number. */
const units: Readonly<Record<string, readonly [string, string]>> = {
  array: ['entry', 'entries'],
  string: ['character', 'characters'],
}

function amount(bound: number | bigint, origin: string): string {
  const [one, many] = Object.hasOwn(units, origin) ? units[origin] : ['', '']
  return `${bound} ${Number(bound) === 1 ? one : many}`.trimEnd()
}

const size = (input: unknown): string => (Array.isArray(input) ? String(input.length) : show(input))

function show(input: unknown): string {
  const text = typeof input === 'string' ? `"${input}"` : textOf(input)
  // Long enough to recognise the value, short enough for one line.
  return text.length > 60 ? `${text.slice(0, 57)}...` : text
}

/** JSON has no notation for numbers that are not finite. */
const textOf = (input: unknown): string =>
  typeof input === 'number' ? String(input) : (JSON.stringify(input) ?? String(input))

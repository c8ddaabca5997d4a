// Stores the options of a run in its folder, so that users need not repeat them when they resume it.
import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { Command } from 'commander'
import { optionRows } from '../../node/options/table.js'
import { lastingPath } from '../../node/swarm-source.js'
import { replaceFile } from '../../node/watching/loose-file.js'

/** A swarm file and options, with absolute paths. */
export interface Given {
  readonly file?: string
  readonly options: Readonly<Record<string, unknown>>
}

const rowsThat = (mark: 'isForOneSession' | 'isPath') =>
  optionRows.flatMap(([name, row]) => (row[mark] === true ? [name] : []))

/** Options that only apply to one session. Tickets are secret, and an admitted peer needs none to come back. */
const passing = new Set([
  ...rowsThat('isForOneSession'),
  ...['out', 'json', 'verbose', 'web', 'webAt', 'linkAt', 'ticket', 'name', 'from'],
  ...['reportToParent', 'onlyBootstrap', 'typedStop'],
])
const paths = new Set<string>(rowsThat('isPath'))

/** Null if there are none, or if they are unreadable; earlier versions stored none. */
export function loadGiven(path: string): Given | null {
  try {
    return JSON.parse(readFileSync(path, 'utf8')) as Given
  } catch {
    return null
  }
}

/** The options of a command, completed by the stored ones. The values of `--set` add up, in order. */
export function withGiven<Options extends { readonly set: readonly string[] }>(
  command: Command,
  given: Given | null,
): Options {
  const typed = command.optsWithGlobals<Options>()
  if (given === null) return typed
  const before = Object.entries(given.options).filter(
    ([key]) => !passing.has(key) && command.getOptionValueSourceWithGlobals(key) !== 'cli',
  )
  const set = [...(Array.isArray(given.options.set) ? given.options.set : []), ...typed.set]
  return { ...typed, ...Object.fromEntries(before), set }
}

/** @param options as returned by `withGiven` */
export function keepGiven(path: string, options: object, file?: string): void {
  const lasting = Object.entries(options).filter(([key]) => !passing.has(key))
  const placed = lasting.map(([key, value]) => [key, paths.has(key) ? fromAnywhere(value) : value])
  const given: Given = {
    ...(file !== undefined && { file: lastingPath(file) }),
    options: Object.fromEntries(placed),
  }
  if (!existsSync(dirname(path))) mkdirSync(dirname(path), { recursive: true })
  replaceFile(path, JSON.stringify(given, null, 2))
}

/** Makes paths absolute; `builtin` and URLs of data sets stay as they are. */
const fromAnywhere = (value: unknown): unknown =>
  typeof value !== 'string' || value === 'builtin' || /^\w+:\/\//.test(value) ? value : resolve(value)

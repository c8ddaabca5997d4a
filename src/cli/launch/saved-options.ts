// Stores the options and the swarm file of a run in its folder, so that users need neither when they resume it.

import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { basename, dirname, isAbsolute, join, relative, resolve } from 'node:path'
import type { Command } from 'commander'
import { isLocalCorpus } from '../../data/corpus/check.js'
import { isOwnCorpus, ownFile } from '../../peer/join/founding.js'
import { optionRows } from '../../peer/options/table.js'
import { replaceFile } from '../../peer/status/replace-file.js'
import { withoutRetiredKeys } from '../../peer/upgrade/retired-keys.js'
import {
  columnKeys,
  type DataLayout,
  splitKeys,
  withoutLayout,
} from '../../protocol/swarmfile/data-layout.js'
import { mapSources } from '../../protocol/swarmfile/mixture.js'

/** A swarm file and options, with absolute paths. */
export interface SavedOptions {
  readonly file?: string
  /** Where they were stored. Only then does a copy of the swarm file beside them belong to them. */
  readonly folder?: string
  /** `run.data.corpus` of the swarm file, which is relative to where the command was run. */
  readonly text?: { readonly written: string; readonly path: string }
  readonly options: Readonly<Record<string, unknown>>
}

const rowsThat = (mark: 'isForOneSession' | 'isPath') =>
  optionRows.flatMap(([name, row]) => (row[mark] === true ? [name] : []))

/** Options that only apply to one session. Tickets are secret, and an admitted peer needs none to come back. */
const passing = new Set([
  ...rowsThat('isForOneSession'),
  ...['out', 'json', 'follow', 'verbose', 'ticket', 'name', 'from', 'inLab', 'checkpoint'],
])
const paths = new Set<string>(rowsThat('isPath'))

/** Null if there are none, or if they are unreadable. */
export function loadSavedOptions(path: string): SavedOptions | null {
  try {
    return relocated(JSON.parse(readFileSync(path, 'utf8')) as SavedOptions, resolve(dirname(path)))
  } catch {
    return null
  }
}

/** Finds the files that have moved along with the run folder. */
function relocated(given: SavedOptions, here: string): SavedOptions {
  const { file, folder = here, text, options } = given
  const moved = (path: string) => resolve(here, relative(folder, path))
  const found = <Value>(path: Value) =>
    typeof path === 'string' && isAbsolute(path) && !isLocalCorpus(path) && isLocalCorpus(moved(path))
      ? moved(path)
      : path
  const placed = Object.entries(options).map(([key, value]) => [key, paths.has(key) ? found(value) : value])
  // In a project that was copied as a whole, a relative path means the copy.
  const isCopied = text !== undefined && !isAbsolute(text.written) && isLocalCorpus(moved(text.path))
  return {
    ...given,
    file: found(file),
    text: text && { ...text, path: isCopied ? moved(text.path) : found(text.path) },
    options: Object.fromEntries(placed),
  }
}

const copyName = 'given.yaml'

/** The copy of the swarm file. @param path that of the options */
export const copyBeside = (path: string): string => join(dirname(path), copyName)

export const isCopy = (file: string): boolean => basename(file) === copyName

export const storedSet = ({ options }: SavedOptions): readonly string[] =>
  Array.isArray(options.set) ? withoutRetiredKeys(options.set) : []

/** The options of a command, completed by the stored ones. The values of `--set` add up, in order. */
export function withSavedOptions<Options extends DataLayout & { readonly set: readonly string[] }>(
  command: Command,
  given: SavedOptions | null,
): Options {
  const typed = command.optsWithGlobals<Options>()
  if (given === null) return typed
  const isTyped = (key: string) => command.getOptionValueSourceWithGlobals(key) === 'cli'
  // Columns that are named now replace all the stored ones, which they might contradict.
  const replaced = columnKeys.some((key) => typed[key] !== undefined) ? columnKeys : []
  // The names of subsets and splits belong to one dataset.
  const isOtherDataset = ['newData', 'corpus'].every(isTyped)
  const outdated = [...replaced, ...(isOtherDataset ? splitKeys : [])]
  const hasNoWeb = isTyped('web') && command.opts().web === false
  const forgotten = new Set([...passing, 'command', ...(hasNoWeb ? ['webAt', 'link', 'linkAt'] : [])])
  const before = Object.entries(withoutLayout(given.options, outdated)).filter(
    ([key]) => !forgotten.has(key) && !isTyped(key),
  )
  const set = [...storedSet(given), ...typed.set]
  return { ...typed, ...Object.fromEntries(before), set }
}

export interface SavedSwarmFile {
  /** A path that is valid in any folder; undefined if the copy is all there is. */
  readonly original: string | undefined
  readonly content: string
  /** Its `run.data.corpus`. */
  readonly corpus: string
}

/** @param options as returned by `withSavedOptions` */
export function saveOptions(path: string, options: object, file?: SavedSwarmFile): void {
  const lasting = Object.entries(options).filter(([key]) => !passing.has(key))
  const placed = lasting.map(([key, value]) => [key, paths.has(key) ? fromAnywhere(value) : value])
  const written = file?.corpus ?? ownFile
  const given: SavedOptions = {
    file: file?.original,
    folder: resolve(dirname(path)),
    ...(written !== ownFile &&
      isOwnCorpus(written) && { text: { written, path: mapSources(written, absolute) } }),
    options: Object.fromEntries(placed),
  }
  if (!existsSync(dirname(path))) mkdirSync(dirname(path), { recursive: true })
  if (file !== undefined) replaceFile(copyBeside(path), file.content)
  replaceFile(path, JSON.stringify(given, null, 2))
}

/** Makes a path absolute; `builtin` and URLs of datasets stay as they are. */
const absolute = (path: string): string =>
  path === 'builtin' || /^\w+:\/\//.test(path) ? path : resolve(path)

const fromAnywhere = (value: unknown): unknown =>
  typeof value === 'string' ? mapSources(value, absolute) : value

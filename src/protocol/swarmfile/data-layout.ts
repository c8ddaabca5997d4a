// The keys of `run.data` that say how the files of a dataset are read. In a federated run, each site has its own.
import { filterKeys } from '../../base/records.js'
import type { DataConfig } from './data-schema.js'

export const columnKeys = ['column', 'promptColumn', 'answerColumn'] as const
export const splitKeys = ['subset', 'split', 'validationSplit'] as const
export const layoutKeys = [...splitKeys, ...columnKeys, 'speaker', 'noise'] as const
type LayoutKey = (typeof layoutKeys)[number]

export type DataLayout = Readonly<Pick<DataConfig, LayoutKey>>
/** With the form of classes, which belongs to the model, and so holds for every site and dataset. */
export type LearnedLayout = DataLayout & Readonly<Pick<DataConfig, 'classes'>>
type Given = { readonly [Key in LayoutKey]?: string | null }

/** Picks those that are set, from options or from `run.data`. */
export const layoutOf = (given: Given): DataLayout =>
  Object.fromEntries(layoutKeys.flatMap((key) => (given[key] == null ? [] : [[key, given[key]]])))

export const hasLayout = (given: Given): boolean => layoutKeys.some((key) => given[key] != null)

export const withoutLayout = <Data extends object>(data: Data, keys: readonly string[] = layoutKeys) =>
  filterKeys(data as Record<string, unknown>, (key) => !keys.includes(key)) as Data

/** As `--set` takes them. */
export const layoutAssignments = (given: Given): readonly string[] =>
  Object.entries(layoutOf(given)).map(([key, value]) => `run.data.${key}=${JSON.stringify(value)}`)

/** As a command line has them. */
export const layoutArguments = (given: Given): readonly string[] =>
  Object.entries(layoutOf(given)).flatMap(([key, value]) => [
    `--${key.replace(/[A-Z]/g, '-$&').toLowerCase()}`,
    value,
  ])

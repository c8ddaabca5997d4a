// Finds the files of a subset of a dataset, and the splits that its card assigns them to.
import { posix } from 'node:path'
import picomatch from 'picomatch'
import * as z from 'zod'
import { DataError, dataError } from '../data-error.js'
import { decompressedName } from '../formats/bytes.js'
import { asOptions } from '../formats/pairs.js'
import { isTokenFileName } from '../formats/token-files.js'
import { type ChosenSplits, chooseSplits, listed, type SplitRequest } from '../splits/choose-splits.js'
import type { Candidate } from '../splits/split-names.js'
import { isDescription, kindForWord } from '../splits/split-words.js'

const paths = z.union([z.string().transform((path) => [path]), z.array(z.string())])

/** The part of a card's metadata that locates the data. */
const cardSchema = z.object({
  configs: z.array(
    z.object({
      config_name: z.string(),
      default: z.boolean().optional(),
      /** Null for the root folder. */
      data_dir: z
        .string()
        .transform((folder) => posix.relative('/', posix.join('/', folder)) || null)
        .nullish(),
      data_files: z
        .union([
          z.array(z.object({ split: z.string(), path: paths })),
          paths.transform((path) => [{ split: undefined, path }]),
        ])
        .optional(),
    }),
  ),
})
type Configuration = z.infer<typeof cardSchema>['configs'][number]

const configurationsOf = (card: unknown): readonly Configuration[] =>
  cardSchema.safeParse(card).data?.configs ?? []

interface Listed {
  readonly path: string
}

type Placed<File> = Omit<Candidate<File>, 'hasRecords'>

/**
 * Divides the files of a dataset on the hub.
 *
 * @param card metadata of the dataset's card, not validated yet
 * @param inAddress a subset, folder, file or pattern; null for the default
 * @throws UserError that lists the available subsets or splits
 */
export function splitsOf<File extends Listed>(
  dataset: string,
  files: readonly File[],
  card: unknown,
  inAddress: string | null,
  request: SplitRequest = {},
): ChosenSplits<File> {
  const part = request.subset ?? inAddress
  if (inAddress !== null && part !== inAddress)
    throw dataError(
      `two subsets of ${dataset} are named, ${inAddress} and ${part}`,
      `use hf://${dataset} with --subset`,
    )
  const configurations = configurationsOf(card)
  const configuration = chosen(dataset, configurations, part)
  const isDeclared = configuration?.data_files !== undefined
  const own = filesOf(files, configuration, part)
  const data = isDeclared ? own : dataFiles(own)
  if (data.length === 0)
    throw isDeclared ? noDeclaredFiles(dataset) : noTextIn(dataset, part, files, configurations)
  return chooseSplits(
    dataset,
    data.map((one) => ({ ...one, hasRecords: true })),
    request,
    part ?? '',
  )
}

/** With more folders than this, listing the whole dataset probably takes fewer requests. */
const maxFolders = 16

/** The folders or files below which all files of a part are; `.` is the root. @throws like `splitsOf` */
export function foldersOf(dataset: string, card: unknown, part: string | null): readonly string[] {
  const configuration = chosen(dataset, configurationsOf(card), part)
  const fixedIn = (pattern: string) => (pattern.startsWith('!') ? '.' : picomatch.scan(pattern).base || '.')
  if (configuration === null) return [fixedIn(part ?? '.').replace(/\/$/, '')]
  const patterns = configuration.data_files?.flatMap(({ path }) => path) ?? ['*']
  const folderOf = (pattern: string) =>
    picomatch.scan(pattern).isGlob ? fixedIn(pattern) : posix.dirname(pattern)
  const folders = [...new Set(patterns.map((one) => posix.join(configuration.data_dir ?? '', folderOf(one))))]
  return folders.length > maxFolders ? ['.'] : folders.sort()
}

/**
 * The files of a subset in a local folder. Of the card's subsets, only those count that have been downloaded.
 *
 * @throws UserError that lists the available subsets
 */
export function localSubset<File extends Listed>(
  folder: string,
  files: readonly File[],
  card: unknown,
  subset: string | null,
): readonly Placed<File>[] {
  const present = configurationsOf(card).filter((one) => filesOf(files, one, null).length > 0)
  const own = filesOf(files, chosen(folder, present, subset), subset)
  if (own.length > 0) return own
  const names = subsetsOf(files, present)
  throw dataError(
    `${folder} has no subset \`${subset}\``,
    names === '' ? 'leave out --subset' : `give --subset one of these: ${names}`,
  )
}

/** The files of a configuration, or else of a folder, file or pattern, with their paths from that folder on. */
function filesOf<File extends Listed>(
  files: readonly File[],
  configuration: Configuration | null,
  part: string | null,
): readonly Placed<File>[] {
  const folder = configuration === null ? part : (configuration.data_dir ?? null)
  const below = files.filter(({ path }) => isBelow(path, folder))
  if (below.length === 0 && configuration === null && part !== null) {
    const matches = picomatch(part)
    return files.filter(({ path }) => matches(path)).map((file) => ({ file, path: file.path }))
  }
  const begin = folder === null ? 0 : folder.replace(/\/$/, '').length + 1
  const own = below.map((file) => ({ file, path: file.path.slice(begin) || posix.basename(file.path) }))
  return (
    configuration?.data_files?.flatMap(({ split, path: patterns }) => {
      const matches = picomatch(patterns)
      return own.filter(({ path }) => matches(path)).map((one) => ({ ...one, declared: split }))
    }) ?? own
  )
}

function chosen(dataset: string, all: readonly Configuration[], part: string | null): Configuration | null {
  const named = all.find(({ config_name }) => config_name === part)
  if (named !== undefined || part !== null || all.length === 0) return named ?? null
  const usual = all.find((one) => one.default === true || one.config_name === 'default')
  if (usual !== undefined || all.length === 1) return usual ?? all[0]
  const likely = all.find(({ config_name }) => /^(all|main)$/.test(config_name)) ?? all[0]
  throw dataError(
    `${dataset} has several subsets, but no default: ${namesOf(all)}`,
    `name one of them, as in ${asOptions({ subset: likely.config_name })}`,
  )
}

const namesOf = (all: readonly Configuration[]): string => listed(all.map(({ config_name }) => config_name))

const isBelow = (path: string, place: string | null): boolean =>
  place === null || path === place || path.startsWith(`${place.replace(/\/$/, '')}/`)

/** Readable formats, in order of preference if several have the same number of files. */
const formats = [/\.parquet$/i, /\.(jsonl|ndjson|json)$/i, /\.(csv|tsv)$/i, /\.txt$/i] as const
/** How libraries number the files of a dataset. */
const sharded = /\d{5}-of-\d{5}/

/** The files of a single format, because many datasets contain the same data in two. */
function dataFiles<File extends Listed>(files: readonly Placed<File>[]): readonly Placed<File>[] {
  const data = files.filter(({ file: { path } }) => !isDescription(path) && !/(^|\/)\./.test(path))
  const numbered = data.filter(({ file }) => sharded.test(file.path))
  const groups = formats.map((format) =>
    (numbered.length > 0 ? numbered : data).filter(({ path }) => format.test(decompressedName(path))),
  )
  const most = Math.max(...groups.map(({ length }) => length))
  if (most === 0) return data.filter(({ path }) => isTokenFileName(path))
  return groups.find(({ length }) => length === most)!
}

const noDeclaredFiles = (dataset: string): Error =>
  dataError(
    `${dataset} has none of the files that its card names`,
    'name one of its folders or files, as in hf://OWNER/NAME/FOLDER, or another revision with @',
  )

function subsetsOf(files: readonly Listed[], configurations: readonly Configuration[]): string {
  const folders = [...new Set(files.flatMap(({ path }) => (path.includes('/') ? [path.split('/')[0]] : [])))]
  return configurations.length > 0 ? namesOf(configurations) : listed(folders)
}

/** Its remedy names the dataset's other parts. */
export class NoText extends DataError {}

function noTextIn(
  dataset: string,
  part: string | null,
  files: readonly Listed[],
  configurations: readonly Configuration[],
): Error {
  const message = `${dataset} has no text, JSON or Parquet${part === null ? '' : ` in ${part}`}`
  const words = part !== null && /^\w+$/.test(part) ? part.toLowerCase().split(/[^a-z]+/) : []
  if (words.some(kindForWord))
    return dataError(message, `if that is a split, use hf://${dataset} with --split ${part}`)
  const parts = subsetsOf(files, configurations)
  return new NoText(
    message,
    parts === '' ? 'choose another dataset' : `name one of its parts, as in hf://${dataset}/PART: ${parts}`,
  )
}

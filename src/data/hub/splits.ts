// Decides which files of a dataset are for training and which are held out, by its card or else by their
// names.
import { posix } from 'node:path'
import picomatch from 'picomatch'
import * as z from 'zod'
import { dataError } from '../data-error.js'
import { decompressedName } from '../formats/bytes.js'
import { isDescription, type Part, partNamedIn } from '../parts.js'

export interface Splits<File> {
  readonly train: readonly File[]
  /** Empty if the dataset has no validation set of its own. */
  readonly heldOut: readonly File[]
}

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
          paths.transform((path) => [{ split: 'train', path }]),
        ])
        .optional(),
    }),
  ),
})
type Configuration = z.infer<typeof cardSchema>['configs'][number]

/**
 * @param card metadata of the dataset's card, not validated yet
 * @param part a configuration of the card, a folder or a file; null for the default
 * @param withTables whether to accept CSV, which the legacy rules do not read
 * @throws UserError that lists the available parts
 */
export function splitsOf<File extends { readonly path: string }>(
  dataset: string,
  files: readonly File[],
  card: unknown,
  part: string | null,
  withTables = true,
): Splits<File> {
  const configurations = cardSchema.safeParse(card).data?.configs ?? []
  const configuration = chosen(dataset, configurations, part)
  const folder = configuration === null ? part : (configuration.data_dir ?? null)
  const own = files.filter(({ path }) => isBelow(path, folder))
  const named = configuration?.data_files
  if (named !== undefined) {
    // Paths of files are relative to the folder of their configuration.
    const begin = folder === null ? 0 : folder.length + 1
    const splits = named.map(({ split, path }) => {
      const isOf = picomatch(path)
      return { split: kindOf(split), files: own.filter(({ path: whole }) => isOf(whole.slice(begin))) }
    })
    return divided(dataset, (kind) =>
      splits.flatMap(({ split, files: some }) => (split === kind ? some : [])),
    )
  }
  const data = dataFiles(own, withTables)
  if (data.length === 0) throw noTextIn(dataset, part, files, configurations)
  return divided(dataset, (kind) => data.filter(({ path }) => kindOf(path) === kind))
}

function chosen(dataset: string, all: readonly Configuration[], part: string | null): Configuration | null {
  const named = all.find(({ config_name }) => config_name === part)
  if (named !== undefined || part !== null || all.length === 0) return named ?? null
  const usual = all.find((one) => one.default === true || one.config_name === 'default')
  if (usual !== undefined || all.length === 1) return usual ?? all[0]
  throw dataError(
    `${dataset} has several configurations, but no default`,
    `name one of them, as in hf://${dataset}/${all[0].config_name}: ${namesOf(all)}`,
  )
}

const namesOf = (all: readonly Configuration[]): string => listed(all.map(({ config_name }) => config_name))
const listed = (names: readonly string[]): string =>
  names.length <= 12 ? names.join(', ') : `${names.slice(0, 12).join(', ')} and ${names.length - 12} more`

const isBelow = (path: string, place: string | null): boolean =>
  place === null || path === place || path.startsWith(`${place.replace(/\/$/, '')}/`)

/** Readable formats, in order of preference if several have the same number of files. */
const tables = /\.(csv|tsv)$/i
const formats = [/\.parquet$/i, /\.(jsonl|ndjson|json)$/i, tables, /\.txt$/i] as const
/** How libraries number the files of a dataset. */
const sharded = /\d{5}-of-\d{5}/

/** The files of a single format, because many datasets contain the same data in two. */
function dataFiles<File extends { readonly path: string }>(
  files: readonly File[],
  withTables: boolean,
): readonly File[] {
  const data = files.filter(({ path }) => !isDescription(path) && !/(^|\/)\./.test(path))
  const numbered = data.filter(({ path }) => sharded.test(path))
  const readable = formats.filter((format) => withTables || format !== tables)
  const groups = readable.map((format) =>
    (numbered.length > 0 ? numbered : data).filter(({ path }) => format.test(decompressedName(path))),
  )
  const most = Math.max(...groups.map(({ length }) => length))
  return groups.find(({ length }) => length === most)!
}

type Kind = Part | 'other'

const kindOf = (name: string): Kind => partNamedIn(name) ?? 'other'

/** If no files are named as training data, everything that is not held out is used. */
function divided<File>(dataset: string, of: (kind: Kind) => readonly File[]): Splits<File> {
  const [train, validation, test, other] = [of('train'), of('validation'), of('test'), of('other')]
  const own = train.length > 0 ? train : other
  if (own.length > 0) return { train: own, heldOut: validation.length > 0 ? validation : test }
  if (validation.length + test.length > 0) return { train: [...validation, ...test], heldOut: [] }
  throw dataError(
    `${dataset} has none of the files that its card names`,
    'name one of its folders or files, as in hf://OWNER/NAME/FOLDER, or another revision with @',
  )
}

function noTextIn(
  dataset: string,
  part: string | null,
  files: readonly { readonly path: string }[],
  configurations: readonly Configuration[],
): Error {
  const folders = [...new Set(files.flatMap(({ path }) => (path.includes('/') ? [path.split('/')[0]] : [])))]
  const parts = configurations.length > 0 ? namesOf(configurations) : listed(folders)
  return dataError(
    `${dataset} has no text, JSON or Parquet${part === null ? '' : ` in ${part}`}`,
    parts === '' ? 'choose another dataset' : `name one of its parts, as in hf://${dataset}/PART: ${parts}`,
  )
}

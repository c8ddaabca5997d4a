// Tells from the path of a file which split of a dataset it belongs to.
import { decompressedName } from '../formats/bytes.js'
import { kindForWord, type SplitKind } from './split-words.js'

export interface Candidate<File> {
  readonly file: File
  /** Relative to the dataset, with slashes. A workbook counts as a folder of sheets. */
  readonly path: string
  /** Whether it holds rows or records. The name of any other file may be a title, such as `The last test`. */
  readonly hasRecords: boolean
  /** Its split according to the dataset card. */
  readonly declared?: string
}

export interface SplitName {
  /** As `--split` takes it. */
  readonly name: string
  /** What the split is for; null if its name does not say. */
  readonly kind: SplitKind | null
  /** The words around the one that says so: `* sft` for both `train_sft` and `test_sft`, and `*` for `train`. */
  readonly variant: string
}

/** Parses a split's name. The last known word decides, as in `c4-validation`, `testset` or `ReviewsTrain`. */
export function parseSplit(name: string): SplitName {
  const spaced = name.replace(/(\p{Ll})(\p{Lu})/gu, '$1 $2').toLowerCase()
  const words: readonly string[] = spaced.match(/[\p{L}\p{M}]+|\d+/gu) ?? []
  const kinds = words.map((word) => kindForWord(word.replace(/(set|data|dataset)$/, '')))
  const at = kinds.findLastIndex((kind) => kind !== null)
  return { name, kind: kinds[at] ?? null, variant: words.map((word, i) => (i === at ? '*' : word)).join(' ') }
}

const shardNumber = /[-_.]\d+-of-\d+.*$/

export const isShard = (path: string): boolean => shardNumber.test(path)

/** A name without its shard number and extension, unless that is the split, as in `reviews.test`. */
export const stemOf = (name: string): string =>
  decompressedName(name)
    .replace(shardNumber, '')
    .replace(/\.([a-z]\w*)$/i, (extension, word) => (kindForWord(word) === null ? '' : extension))

/** The names along a path. `train_1` and `train.en` are files of the split `train`. */
const namesIn = (path: string): readonly SplitName[] =>
  path.split('/').map((segment) => {
    const bare = parseSplit(segment.replace(/(\.|[-_ ]?\d).*$/, ''))
    const whole = parseSplit(stemOf(segment))
    return bare.variant === '*' && bare.kind === whole.kind ? bare : whole
  })

const withoutNumbers = (variant: string): string => variant.replace(/ \d+|\d+ /g, '')

/** Adds the split to each file. The innermost name that says what the file is for decides. */
export function withSplits<File>(
  files: readonly Candidate<File>[],
): readonly (Candidate<File> & SplitName)[] {
  const names = files.map(({ path }) => namesIn(path))
  const trained = new Set(
    names.flat().flatMap(({ kind, variant }) => (kind === 'train' ? [withoutNumbers(variant)] : [])),
  )
  // Tells a split's name from a title: `wiki.test` beside `wiki.train`, or `test_matched` beside `train`.
  const isNoTitle = ({ name, variant }: SplitName) =>
    /^\*( set| data)?$/.test(variant) ||
    trained.has(withoutNumbers(variant)) ||
    (!name.includes(' ') && trained.has(withoutNumbers(variant).replace(/\*.*/, '*')))
  return files.map((file, i) => {
    if (file.declared !== undefined) return { ...file, ...parseSplit(file.declared) }
    const marked = names[i].filter((one) => one.kind !== null && (file.hasRecords || isNoTitle(one)))
    // `test/The train.txt` is test data all the same.
    const isWeak = ({ kind, variant }: SplitName) => !file.hasRecords && kind === 'train' && variant !== '*'
    const split = marked.findLast((one) => !isWeak(one)) ?? marked.at(-1)
    // Libraries save a split as `unsupervised/data-00000-of-00001.arrow` or `unsupervised/0000.parquet`.
    const other = names[i].findLast(({ name }) => !/^(data|\d+)$/.test(name)) ?? names[i].at(-1)!
    return { ...file, ...(split ?? { ...other, kind: null }) }
  })
}

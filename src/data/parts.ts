// The words that name the parts of a dataset, and how runs with reader versions 2 to 4 divide a folder by them.

export type Part = 'train' | 'validation' | 'test'

const words: Readonly<Record<Part, readonly string[]>> = {
  train: ['train', 'training'],
  validation: ['validation', 'valid', 'val', 'dev'],
  test: ['test', 'testing', 'eval', 'evaluation'],
}
const parts = Object.keys(words) as readonly Part[]
export const partForWord = (word: string): Part | null =>
  parts.find((part) => words[part].includes(word)) ?? null

/** The split that a path names last, as in `en/c4-validation.00000-of-00008.json.gz`; null if it names none. */
export const partNamedIn = (path: string): Part | null =>
  path
    .toLowerCase()
    .split(/[^a-z]+/)
    .reduce<Part | null>((before, word) => partForWord(word) ?? before, null)

/** Whether a file only describes the data next to it. */
export const isDescription = (path: string): boolean =>
  /(^|[\\/])((dataset_infos?|dataset_dict|config|state|package)\.json|readme(\.\w+)?)$/i.test(path)

export interface Division<File> {
  readonly train: readonly File[]
  readonly heldOut: readonly File[]
  /** A test set that is not needed because there is a validation set. */
  readonly unused: readonly File[]
}

/**
 * Divides the files of a folder. A file is held out if it or a parent folder is named like `test.txt` or
 * `dev/1.txt`, or if a file with the same name except for `train` exists. Other names may just contain the
 * word: `The last test`.
 *
 * @param pathOf returns a file's path relative to that folder
 */
export function dividedByName<File>(files: readonly File[], pathOf: (file: File) => string): Division<File> {
  const trained = new Set(
    files.flatMap((file) => (partNamedIn(pathOf(file)) === 'train' ? [withoutPart(pathOf(file))] : [])),
  )
  const partOf = (file: File): Part | null => {
    const path = pathOf(file)
    const part = partNamedIn(path)
    return part !== null && (isNamedAfterPart(path) || trained.has(withoutPart(path))) ? part : null
  }
  const of = (part: Part) => files.filter((file) => partOf(file) === part)
  const [validation, test] = [of('validation'), of('test')]
  const others = new Set([...validation, ...test])
  const train = files.filter((file) => !others.has(file))
  if (train.length === 0) return { train: files, heldOut: [], unused: [] }
  return validation.length > 0
    ? { train, heldOut: validation, unused: test }
    : { train, heldOut: test, unused: [] }
}

/** Whether a file or one of its parent folders is named after a part and nothing else, apart from numbers. */
const isNamedAfterPart = (path: string): boolean =>
  path
    .toLowerCase()
    .split(/[\\/]/)
    .some((name) => partForWord(name.replace(/\..*$/, '').replace(/[-_ ]?\d.*$/, '')) !== null)

/** A path with the word for its part masked and numbers removed, for comparison. */
const withoutPart = (path: string): string =>
  path
    .toLowerCase()
    .split(/[^a-z]+/)
    .map((word) => (partForWord(word) === null ? word : '*'))
    .join(' ')

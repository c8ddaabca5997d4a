// The words that name the parts of a dataset.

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

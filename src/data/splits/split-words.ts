// The words that say what a split of a dataset is for.

export type SplitKind = 'train' | 'validation' | 'test'

const words: Readonly<Record<SplitKind, readonly string[]>> = {
  train: ['train', 'training'],
  validation: ['validation', 'valid', 'val', 'dev'],
  test: ['test', 'testing', 'eval', 'evaluation'],
}
const kinds = Object.keys(words) as readonly SplitKind[]
export const kindForWord = (word: string): SplitKind | null =>
  kinds.find((kind) => words[kind].includes(word)) ?? null

/** Whether a file only describes the data next to it. */
export const isDescription = (path: string): boolean =>
  /(^|[\\/])((dataset_infos?|dataset_dict|config|state|package)\.json|readme(\.\w+)?)$/i.test(path)

// Stands in for the dataset of the stored run `features/parts`, whose files had the same number and size.

import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

/** @returns the folder of the texts */
export function writeTexts(parent: string): string {
  const folder = join(parent, 'texts')
  mkdirSync(folder)
  for (let file = 0; file < 9; file++) {
    const lines = Array.from({ length: 2_000 }, (_, i) => `Goose ${i} follows goose ${file}.\n`)
    writeFileSync(join(folder, `part-0${file}.txt`), lines.join('').slice(0, 40_000))
  }
  return folder
}

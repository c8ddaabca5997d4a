// Names the sources of a dataset for curves and model cards, without the folders or the owners that they belong to.

import { basename, resolve } from 'node:path'
import { rootOf } from '../corpus/files.js'
import { hubReference, isHubReference } from '../hub/reference.js'

const longestName = 60

function nameOf(corpus: string): string {
  if (!isHubReference(corpus)) return basename(resolve(rootOf(corpus)))
  const { dataset, part } = hubReference(corpus)
  return basename(dataset) + (part === null ? '' : `/${part}`)
}

/** Sources with the same name are numbered. */
export function namesOf(corpora: readonly string[]): string[] {
  const names = corpora.map((corpus) => nameOf(corpus).slice(0, longestName))
  return names.map((name, at) => (names.indexOf(name) < at ? `${name} (${at + 1})` : name))
}

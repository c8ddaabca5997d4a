// Identifies the files that a configuration refers to by content, because the same path
// may hold something else later.

import { digestOfPath } from '../../base/node/path-digest.js'
import { builtinName } from '../../data/corpus/corpus.js'
import { placesOf } from '../../data/corpus/files.js'
import { builtinTokenizers } from '../../data/tokenizers/open-tokenizer.js'

export class InputDigests {
  /**
   * Content by path, as many runs of a sweep share one text. Built-in texts and
   * tokenizers are identified by name.
   */
  readonly #known = new Map([builtinName, ...builtinTokenizers].map((name) => [name, name]))

  at(path: string): string {
    return this.#known.getOrInsertComputed(path, contentAt)
  }
}

function contentAt(path: string): string {
  try {
    const digests = placesOf(path).map((place) => digestOfPath(place))
    return digests.length > 0 ? digests.join(' ') : path
  } catch {
    // Errors are reported by the run that needs the file, which can explain them better.
    return path
  }
}

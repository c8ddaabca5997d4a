// Describes a run's data by content. As part of the run's id, it keeps peers from training on different texts
// unnoticed.

import { ContentHasher } from '../base/node/content-name.js'
import { openTokens } from '../base/node/token-file.js'
import { hasWideTokens, type Tokens } from '../base/tokens.js'
import type { TokenSplit } from '../protocol/ports/trainer.js'
import type { DataManifest } from '../protocol/swarmfile/genesis.js'
import { bytesUnder } from '../protocol/vectors/vector.js'
import { builtinName } from './corpus/corpus.js'
import { isHubReference } from './hub/reference.js'
import { isBuiltinTokenizer } from './tokenizers/open-tokenizer.js'
import type { Tokenizer } from './tokenizers/tokenizer.js'

/**
 * Stamps the manifest of a dataset that is read from files, and keys the caches of tokens. Raise it whenever a file
 * gives other tokens than before.
 */
export const readerStamp = 10

/** Tokens are hashed in pieces of this size, each copied first because hashes refuse shared memory. */
const pieceTokens = 2 ** 20

/**
 * The manifest of a split. It covers the text, the tokenizer and what is held out.
 *
 * @param content identifies the tokens: their hash, unless no peer has read them all
 */
export function dataManifest(
  split: TokenSplit & Pick<DataManifest, 'heldOutBy'>,
  tokenizer: Pick<Tokenizer, 'name'> | null,
  content = nameOfTokens([split.train, split.heldOut].map(openTokens)),
): DataManifest {
  const { train, heldOut, vocabulary, sample, masksPrompts, heldOutBy } = split
  return {
    content,
    vocabulary,
    ...(tokenizer !== null && !isBuiltinTokenizer(tokenizer.name) && { tokenizer: tokenizer.name }),
    trainTokens: train.length,
    heldOutTokens: heldOut.length,
    ...(heldOutBy && { heldOutBy }),
    ...(hasWideTokens(train) && { tokenBytes: 4 as const }),
    ...(masksPrompts && { learned: 'answers' as const }),
    ...(sample !== undefined && { sample: [...sample] }),
  }
}

/** Hash of the little-endian bytes of all tokens. */
export function nameOfTokens(splits: readonly Tokens[]): string {
  const bytes = splits.reduce((sum, { length, BYTES_PER_ELEMENT }) => sum + length * BYTES_PER_ELEMENT, 0)
  const hasher = new ContentHasher(bytes)
  for (const tokens of splits) {
    for (let start = 0; start < tokens.length; start += pieceTokens) {
      const piece = tokens.subarray(start, start + pieceTokens).slice()
      hasher.update(bytesUnder(piece))
    }
  }
  return hasher.name()
}

/**
 * Describes how this peer's data differs from the run's; null if it does not.
 *
 * @param source this peer's corpus: its path, or `the built-in corpus`
 * @param runCorpus the `corpus` in the run's configuration: `builtin`, a dataset on the hub, or another word
 */
export function manifestDifference(
  mine: DataManifest,
  source: string,
  run: DataManifest,
  runCorpus: string,
): string | null {
  const named = isHubReference(runCorpus) ? runCorpus : "its founder's own dataset"
  const theirs = runCorpus === builtinName ? 'the built-in corpus' : named
  const what = differingFacts(mine, run)
  return what === null ? null : `this peer's corpus is ${source}, but the run trains on ${theirs}: ${what}`
}

function differingFacts(mine: DataManifest, run: DataManifest): string | null {
  if (mine.vocabulary !== run.vocabulary) {
    return `its tokenizer has ${mine.vocabulary} tokens here and ${run.vocabulary} there`
  }
  const [here, there] = [mine, run].map(({ trainTokens, heldOutTokens }) => trainTokens + heldOutTokens)
  if (here !== there) return `${here} tokens here and ${there} there`
  if (mine.heldOutTokens !== run.heldOutTokens) {
    return `${mine.heldOutTokens} tokens are held out here and ${run.heldOutTokens} there`
  }
  if (mine.content === run.content) return null
  return `same length, but different text (${mine.content.slice(0, 12)} here, ${run.content.slice(0, 12)} there)`
}

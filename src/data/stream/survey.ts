// Prepares a dataset for streaming when its run is founded: lists its files, holds out an even sample of each source, and
// estimates its length. It reads some dozens of megabytes however large the dataset is, unless files have to be unpacked.

import { sum } from '../../base/statistics.js'
import type { TokenArray } from '../../base/tokens.js'
import type { UserError } from '../../base/user-error.js'
import type { SourceShare } from '../../protocol/ports/corpus-summary.js'
import type { MixedSource } from '../../protocol/swarmfile/genesis.js'
import { CorpusStats } from '../corpus/stats.js'
import { MissingColumn } from '../data-error.js'
import { withoutText } from '../formats/documents.js'
import { joined } from '../tokenizers/tokenize.js'
import type { FileList, ListedSource } from './file-list.js'
import { heldOutOf, type MeasuredWindow, measuredPart, validationTokens } from './held-out.js'
import { hashOf, type Piece, tokensOfPieces, usualBytesPerToken } from './pieces.js'
import { lengthOf } from './sections.js'
import { namesOf } from './source-names.js'
import { type FoundSource, SourceSampler, type SurveyOptions } from './source-sampler.js'
import { bytesIn, type Window, windowCount, type Yield } from './windows.js'

export interface Survey {
  readonly list: FileList
  readonly heldOut: TokenArray
  readonly sources: readonly MixedSource[]
  /** An even sample of the training files of the first source. */
  readonly sample: TokenArray
  readonly shares: readonly SourceShare[]
  /** What was found in the parts that were read. */
  readonly found: CorpusStats
}

/** What is tokenized of each window, to estimate the source's length. */
const sampleBytes = 2 ** 15
/** A window has up to this many times the text that it holds out. */
const mostChoice = 20

/** @throws UserError if a source cannot be read at all */
export async function surveyDataset(
  sources: readonly FoundSource[],
  options: SurveyOptions,
): Promise<Survey> {
  const found = new CorpusStats(options)
  const total = sum(sources.map(({ weight }) => weight))
  const surveys = []
  for (const source of sources)
    surveys.push(await surveySource(source, source.weight / total, options, found))
  const { seed, shards, isApart } = options
  const measured = surveys.map(({ held }) =>
    joined(isApart ? held.tokens : measuredPart(held, 1 / sources.length)),
  )
  const names = namesOf(sources.map(({ corpus }) => corpus))
  return {
    list: { seed, shards, sources: surveys.map(({ listed }) => listed) },
    heldOut: joined(measured),
    sources: surveys.map(({ listed: { share } }, i) => ({
      name: names[i],
      share,
      heldOutTokens: measured[i].length,
    })),
    sample: surveys[0].sample,
    shares: surveys.map(({ shares }) => shares),
    found,
  }
}

async function surveySource(source: FoundSource, share: number, options: SurveyOptions, found: CorpusStats) {
  const { corpus, files } = source
  const { tokenizer, heldOut, isApart = false } = options
  const tokenize = (pieces: readonly Piece[]) => tokensOfPieces(pieces, tokenizer, isApart)
  const sampler = new SourceSampler(source, options, found)
  const heldBytes = (usualBytesPerToken(tokenizer) * validationTokens) / windowCount
  const holdsOwn = heldOut > 0 && files.heldOut.length === 0
  const width = holdsOwn ? heldBytes * Math.min(mostChoice, 1 / heldOut) : 2 * sampleBytes
  const train = await sampler.sample(files.train, width)
  if (train.windows.every(({ pieces }) => pieces.length === 0))
    throw mostTelling([...sampler.faults.values()]) ?? withoutText(corpus, found)
  const windows = measuredWindows(train, tokenize)

  const longestDocument = (heldOut * train.length) / windowCount
  const held =
    files.heldOut.length === 0
      ? heldOutOf(windows, { share: heldOut, longestDocument, tokenize })
      : heldOutOf(measuredWindows(await sampler.sample(files.heldOut, 2 * heldBytes, train), tokenize), {
          ...{ share: Number.POSITIVE_INFINITY, longestDocument: 0, tokenize },
        })
  const seen = windows.flatMap(({ pieces }) => pieces)
  const lost = bytesIn(seen.filter((piece) => held.hashes.has(hashOf(piece)))) / bytesIn(seen)
  const canSpare = lost <= (1 + heldOut) / 2
  if (!canSpare)
    found.warn(
      `${corpus} has so little distinct text that its validation set is trained on too, so validation will overrate the model.`,
    )
  const all = sum(windows.map(({ tokens }) => tokens))
  // Copies lie all over the source, but what was chosen counts only once.
  const [chosen, chosenTokens] = holdsOwn
    ? [held.bytes / bytesIn(seen), sum(held.tokens.map(({ length }) => length))]
    : [0, 0]
  const tokens = Math.max(1, Math.ceil(canSpare ? all * (1 - lost + chosen) - chosenTokens : all))
  const listed = { ...train.source, share, heldOut: canSpare ? [...held.hashes] : [] }
  const yields = train.windows.flatMap((window) => window.yields)
  const shares = { name: corpus, share, tokens, parts: partsOf(listed, yields) }
  return { listed, held, shares, sample: joined(windows.map(({ sample }) => sample)) }
}

const mostTelling = (faults: readonly UserError[]): UserError | undefined =>
  faults.find((error) => error instanceof MissingColumn) ?? faults.at(0)

const bytesPerPlace = (yields: readonly Yield[]): number =>
  sum(yields.map(({ bytes }) => bytes)) / sum(yields.map(({ places }) => places))

/** The windows that have text. @param length that of their source, in places */
function measuredWindows(
  { windows, length }: { readonly windows: readonly Window[]; readonly length: number },
  tokenize: (pieces: readonly Piece[]) => TokenArray,
): (MeasuredWindow & { readonly sample: TokenArray })[] {
  const read = windows.filter(({ yields }) => yields.some(({ places }) => places > 0))
  return read.flatMap((window) => {
    let bytes = 0
    const first = window.pieces.filter((piece) => {
      if (bytes >= sampleBytes) return false
      bytes += piece.bytes.length
      return true
    })
    const sample = tokenize(first)
    const tokensPerByte = sample.length / bytes
    const tokens = (length / read.length) * bytesPerPlace(window.yields) * tokensPerByte
    return tokens > 0 ? { ...window, sample, tokensPerByte, tokens } : []
  })
}

const maxGroups = 12

/** The shares of a source's subfolders, or of its files whose names differ only in their numbers. */
function partsOf(source: ListedSource, yields: readonly Yield[]): SourceShare['parts'] {
  const groupOf = ({ path }: Yield['file']) => path.replace(/\/.*/s, '/').replace(/\d+(?!.*\/)/gs, '*')
  const lengths = new Map<string, number>()
  for (const file of source.files)
    lengths.set(groupOf(file), (lengths.get(groupOf(file)) ?? 0) + lengthOf(file, source))
  if (lengths.size < 2 || lengths.size > maxGroups) return []
  const groups = [...lengths].map(([name, length]) => {
    const own = yields.filter(({ file, places }) => places > 0 && groupOf(file) === name)
    return { name, bytes: length * bytesPerPlace(own.length > 0 ? own : yields) }
  })
  const total = sum(groups.map(({ bytes }) => bytes))
  return groups
    .filter(({ bytes }) => bytes > 0)
    .sort((a, b) => b.bytes - a.bytes)
    .map(({ name, bytes }) => ({ name, share: (source.share * bytes) / total }))
}

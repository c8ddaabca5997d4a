// Opens a dataset for streaming when a run is founded, or when it is only looked at.

import { contentName } from '../../../base/node/content-name.js'
import { sum } from '../../../base/statistics.js'
import { hasWideTokens, type TokenArray } from '../../../base/tokens.js'
import { UserError } from '../../../base/user-error.js'
import { isLarge, isTooLarge } from '../../../data/corpus/corpus.js'
import type { CorpusListener } from '../../../data/corpus/source.js'
import { summarizeSample } from '../../../data/corpus/summary.js'
import { dataManifest, nameOfTokens, readerStamp } from '../../../data/manifest.js'
import { fileListBytes } from '../../../data/stream/file-list.js'
import { timesOf } from '../../../data/stream/local-files.js'
import { HasConversations } from '../../../data/stream/passages.js'
import type { FoundSource } from '../../../data/stream/source-sampler.js'
import { surveyDataset } from '../../../data/stream/survey.js'
import type { Tokenizer } from '../../../data/tokenizers/tokenizer.js'
import type { DataManifest, MixedSource } from '../../../protocol/swarmfile/genesis.js'
import { maxSources } from '../../../protocol/swarmfile/mixture.js'
import type { RunConfig } from '../../../protocol/swarmfile/run-schema.js'
import { predictionsOf } from '../../../training/model/config.js'
import { DatasetStream, formatOf } from './dataset-stream.js'
import { pieceCache } from './piece-cache.js'
import { ReaderThreads } from './reader-threads.js'
import type { ReaderSetup } from './reader-worker.js'

/** A block takes less than a second to tokenize. */
const usualBlockTokens = 2 ** 18
/** A small shard gets at least this many blocks, as its last block overlaps with the next epoch. */
const leastBlocks = 32

/** Whether a dataset cannot be read as a whole, or is asked not to be. */
export const mustStream = ({ data }: RunConfig, [{ files }, ...others]: readonly FoundSource[]): boolean =>
  others.length > 0 || files.ids !== undefined || data.tokens !== undefined || isTooLarge(files.train)

/** A run with a budget of tokens may need only part of a text, so it streams all that would take a while to tokenize. */
export const suitsStreaming = ({ stop }: RunConfig, [{ files }]: readonly FoundSource[]): boolean =>
  stop.tokens !== undefined && isLarge(files.train)

/** What a survey has found, until the size of the rows is known and blocks can be read. */
export interface Surveyed extends Omit<ReaderSetup, 'data' | 'format'> {
  readonly heldOut: TokenArray
  /** The estimated number of training tokens in all files. */
  readonly tokens: number
  readonly sources: readonly MixedSource[]
}

/** @returns null for conversations that need not be streamed @throws UserError */
export async function surveyedDataset(
  run: RunConfig,
  sources: readonly FoundSource[],
  tokenizer: Tokenizer,
  listener: CorpusListener,
  texts: string,
) {
  const { data, seed } = run
  if (sources.length > maxSources || sources.some(({ weight }) => weight === 0))
    throw new UserError(
      'config',
      `a mixture can have at most ${maxSources} sources, each with a weight above 0`,
      'leave some out, or combine them in a folder',
    )
  const cache = pieceCache(texts, data, tokenizer)
  const options = { ...data, seed, tokenizer, cache, progress: listener.reading }
  let isApart = false as boolean
  const survey = await surveyDataset(sources, options).catch((error) => {
    if (!(error instanceof HasConversations) || sources.length > 1) throw error
    isApart = true
    return mustStream(run, sources) ? surveyDataset(sources, { ...options, isApart }) : null
  })
  if (survey === null) return null
  const { list, heldOut, sample, shares, found } = survey
  const tokens = sum(shares.map((source) => source.tokens))
  const length = data.tokens ?? tokens
  const split = {
    train: { path: '', begin: 0, length, isWide: hasWideTokens(heldOut) },
    heldOut,
    vocabulary: tokenizer.vocabulary,
    ...(isApart && { masksPrompts: true }),
  }
  const fileList = fileListBytes(list)
  const { revision } = sources[0].files
  const manifest = {
    ...dataManifest(split, tokenizer, contentName(fileList)),
    ...(sources.length === 1 && revision !== null && { revision }),
    rules: readerStamp,
  }
  const [train, validation, leftOut] = [
    sources.flatMap(({ files }) => files.train),
    sources.flatMap(({ files }) => files.heldOut),
    sources.flatMap(({ files }) => files.leftOut),
  ]
  const facts = { source: data.corpus, found, bytes: sum(train.map(({ bytes }) => bytes)), sample }
  listener.found?.({
    ...summarizeSample(facts, tokenizer, split, { train, heldOut: validation, leftOut }),
    sources: shares,
  })
  const places = sources.map(({ corpus }) => corpus)
  const surveyed: Surveyed = {
    fileList,
    places,
    times: timesOf(train),
    texts,
    heldOut,
    tokens,
    sources: survey.sources,
  }
  return { tokens: split, tokenizer, manifest, source: data.corpus, sample, surveyed }
}

/** Opens the stream of a dataset that has been surveyed. @param known its manifest, with the size of its rows */
export function newStream(
  { data, model }: RunConfig,
  { heldOut, tokens, sources, ...files }: Surveyed,
  known: DataManifest,
  listener: CorpusListener,
) {
  const { packing, trainTokens } = known
  const context = packing?.context ?? predictionsOf(model)
  const inRow = packing === undefined ? context : trainTokens / packing.rows
  const rows = Math.ceil(Math.min(usualBlockTokens, tokens / data.shards / leastBlocks) / inRow)
  const stream = { heldOut: nameOfTokens([heldOut]), blockTokens: context * Math.max(2, rows), tokens }
  const manifest = { ...known, stream: { ...stream, ...(sources.length > 1 && { sources: [...sources] }) } }
  const setup = { ...files, data, format: formatOf(manifest) }
  const threads = new ReaderThreads(setup, (message) => listener.warn(message))
  return { manifest, stream: new DatasetStream(threads, manifest, files.fileList) }
}

// Opens a dataset for streaming when a run is founded, or when it is only looked at.

import { contentName } from '../../../base/node/content-name.js'
import { sum } from '../../../base/statistics.js'
import { UserError } from '../../../base/user-error.js'
import { isLarge, isTooLarge } from '../../../data/corpus.js'
import type { CorpusListener, CorpusSource } from '../../../data/corpus-source.js'
import { usualColumn } from '../../../data/formats/columns.js'
import { dataManifest, nameOfTokens, readerStamp } from '../../../data/manifest.js'
import { fileListBytes } from '../../../data/stream/file-list.js'
import { HasConversations } from '../../../data/stream/passages.js'
import { type FoundSource, surveyDataset } from '../../../data/stream/survey.js'
import { summarizePart } from '../../../data/summary.js'
import { needsWide, type Tokenizer } from '../../../data/tokenizer.js'
import { maxSources } from '../../../protocol/swarmfile/mixture.js'
import type { RunConfig } from '../../../protocol/swarmfile/run-schema.js'
import { predictionsOf } from '../../../training/model/config.js'
import { DatasetStream, streamedDataset } from './dataset-stream.js'
import { ReaderThreads } from './reader-threads.js'

/** The default number of tokens from a large dataset, which keeps a few machines busy for hours. */
export const usualTokens = 100_000_000

/** A block takes less than a second to tokenize. */
const usualBlockTokens = 2 ** 18
/** A small shard gets at least this many blocks, as its last block overlaps with the next epoch. */
const leastBlocks = 32

/**
 * Whether a new run should stream these sources. A run with a budget of tokens may need only part of a dataset, so it
 * streams all that would take a while to tokenize.
 */
export function suitsStreaming({ data, stop }: RunConfig, sources: readonly FoundSource[]): boolean {
  const [{ files }] = sources
  if (sources.length > 1 || files.ids !== undefined) return true
  // The members of an archive and the sheets of a workbook cannot be opened by their paths.
  if (
    files.train.some(({ changed, fetch, sheet }) => (changed ?? fetch) === undefined || sheet !== undefined)
  )
    return false
  return (
    data.tokens !== undefined ||
    isTooLarge(files.train) ||
    (stop.tokens !== undefined && isLarge(files.train))
  )
}

/** Spares a dataset of conversations the survey. A file that cannot be read is reported later. */
async function beginsWithConversation(
  { train, heldOut, documents }: CorpusSource,
  { column = usualColumn, template }: RunConfig['data'],
): Promise<boolean> {
  try {
    for await (const { isMarked = false } of documents(heldOut.at(0) ?? train[0], { column, template }))
      return isMarked
  } catch (error) {
    if (!(error instanceof UserError)) throw error
  }
  return false
}

/** @returns null if the dataset consists of conversations, which are not streamed @throws UserError */
export async function newStream(
  run: RunConfig,
  sources: readonly FoundSource[],
  tokenizer: Tokenizer,
  listener: CorpusListener,
) {
  const { data, model, seed, stop } = run
  if (sources.length > maxSources || sources.some(({ weight }) => weight === 0))
    throw new UserError(
      'config',
      `a mixture can have at most ${maxSources} sources, each with a weight above 0`,
      'leave some out, or combine them in a folder',
    )
  if (sources.length === 1 && (await beginsWithConversation(sources[0].files, data))) return null
  const options = { ...data, seed, tokenizer }
  const survey = await surveyDataset(sources, options).catch((error) => {
    if (error instanceof HasConversations && sources.length === 1) return null
    throw error
  })
  if (survey === null) return null
  const { list, heldOut, example, shares, found } = survey
  const tokens = sum(shares.map((source) => source.tokens))
  const context = predictionsOf(model)
  const rows = Math.ceil(Math.min(usualBlockTokens, tokens / data.shards / leastBlocks) / context)
  const stream = { heldOut: nameOfTokens([heldOut]), blockTokens: context * Math.max(2, rows), tokens }
  const isCapped = data.tokens === undefined && stop.epochs === 'auto' && tokens > usualTokens
  if (isCapped)
    listener.warn(
      `Only ${usualTokens} of the about ${tokens} tokens of ${data.corpus} count as an epoch; change this with run.data.tokens.`,
    )
  const length = data.tokens ?? (isCapped ? usualTokens : tokens)
  const split = {
    train: { path: '', begin: 0, length, isWide: needsWide(tokenizer.vocabulary) },
    heldOut,
    vocabulary: tokenizer.vocabulary,
  }
  const fileList = fileListBytes(list)
  const { revision } = sources[0].files
  const manifest = {
    ...dataManifest(split, tokenizer, contentName(fileList)),
    ...(sources.length === 1 && revision !== null && { revision }),
    rules: readerStamp,
    stream,
  }
  const [train, validation, leftOut] = [
    sources.flatMap(({ files }) => files.train),
    sources.flatMap(({ files }) => files.heldOut),
    sources.flatMap(({ files }) => files.leftOut),
  ]
  const facts = { source: data.corpus, found, bytes: sum(train.map(({ bytes }) => bytes)), example }
  listener.found?.({
    ...summarizePart(facts, tokenizer, split, { train, heldOut: validation, leftOut }),
    sources: shares,
  })
  const places = sources.map(({ corpus }) => corpus)
  const setup = { data, fileList, places, blockTokens: stream.blockTokens }
  const threads = new ReaderThreads(setup, (message) => listener.warn(message))
  return streamedDataset(
    new DatasetStream(threads, manifest, fileList),
    manifest,
    heldOut,
    tokenizer,
    data.corpus,
  )
}

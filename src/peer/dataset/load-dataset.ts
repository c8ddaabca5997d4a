// Chooses how a run's data is loaded: as samples, as the built-in text, streamed, from the cache of tokens, or whole.

import { existsSync } from 'node:fs'
import { builtinCorpus, builtinName, isLarge, readCorpus } from '../../data/corpus/corpus.js'
import { rootOf } from '../../data/corpus/files.js'
import { checkReadable } from '../../data/corpus/readable-share.js'
import {
  type CorpusListener,
  type CorpusSource,
  corpusSource,
  silentListener,
} from '../../data/corpus/source.js'
import { summarize } from '../../data/corpus/summary.js'
import { textCacheFolder } from '../../data/corpus/text-builder.js'
import { dataManifest, readerStamp } from '../../data/manifest.js'
import { openSamples } from '../../data/samples/open-samples.js'
import { type SplitOptions, splitCorpus } from '../../data/splits/split.js'
import type { ListedSource } from '../../data/stream/file-list.js'
import { listedFile } from '../../data/stream/listing.js'
import type { FoundSource } from '../../data/stream/source-sampler.js'
import { isBuiltinTokenizer, openRunTokenizer, openTokenizer } from '../../data/tokenizers/open-tokenizer.js'
import { overrideTokenizer, type Tokenizer } from '../../data/tokenizers/tokenizer.js'
import type { CorpusSummary } from '../../protocol/ports/corpus-summary.js'
import type { TokenSplit } from '../../protocol/ports/trainer.js'
import type { DataManifest, Packing } from '../../protocol/swarmfile/genesis.js'
import { sourcesOf } from '../../protocol/swarmfile/mixture.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { isOfLanguage, predictionsOf } from '../../training/model/config.js'
import { loadCustomModel } from '../../training/model/custom/load.js'
import type { DataShape } from '../../training/model/kinds.js'
import { cachedText } from './cached-text.js'
import type { Dataset } from './dataset.js'
import { packed } from './packed-text.js'
import { mustStream, newStream, type Surveyed, suitsStreaming, surveyedDataset } from './stream/new-stream.js'

export interface LoadOptions {
  /** The folder that stores the tokens of large texts. */
  readonly texts?: string
  /** That of the run, if it exists already; `none` if the text is only looked at. */
  readonly packing?: Packing | 'none'
  /** Whether a text may be streamed that could also be read as a whole. Only a new run on common data has that choice. */
  readonly mayStream?: boolean
  /** Set if a run has begun on this dataset, so that it is not refused for what cannot be read. */
  readonly isInUse?: boolean
  /** Set if a stream goes on with some of its sources, however small they are. */
  readonly keepsStreaming?: boolean
  /** For each source, the files that it is limited to, because the run has listed it before. */
  readonly known?: readonly (ListedSource | undefined)[]
}

/**
 * Reads, tokenizes and splits a corpus according to the run's configuration. For a classifier, loads labelled
 * samples instead.
 *
 * @param corpus `builtin`, a path or pattern on this machine, or a dataset on Hugging Face
 * @param listener told what is read or left out, and about the progress of fetching, reading and tokenizing
 * @throws UserError of kind `data`
 */
export async function loadDataset(
  run: RunConfig,
  corpus: string,
  listener = silentListener,
  { texts = textCacheFolder(process.env), packing: known, isInUse, ...streaming }: LoadOptions = {},
): Promise<Dataset> {
  const looks: CorpusSummary[] = []
  const { surveyed, ...read } = await readDataset(
    run,
    corpus,
    { ...listener, found: (look) => looks.push(look) },
    { texts, ...streaming },
  )
  if (known !== 'none' && !isInUse) looks.forEach(checkReadable)
  const isPacked = read.tokens.masksPrompts && known !== 'none'
  const dataset = isPacked ? packed(run, read, looks[0], listener, known) : read
  if (!isPacked) for (const look of looks) listener.found?.(look)
  if (surveyed === undefined) return dataset
  const { manifest, stream } = newStream(run, surveyed, dataset.manifest, listener)
  return {
    ...dataset,
    tokens: { ...dataset.tokens, stream: stream.feed, sources: manifest.stream.sources },
    manifest,
    stream,
  }
}

async function readDataset(
  run: RunConfig,
  corpus: string,
  listener: CorpusListener,
  { texts, mayStream = false, keepsStreaming, known = [] }: LoadOptions & { readonly texts: string },
): Promise<Dataset & { readonly surveyed?: Surveyed }> {
  const { data, model } = run
  await loadCustomModel(model)
  if (!isOfLanguage(model)) {
    const samples = await openSamples(data, model, corpus)
    const source = corpus === builtinName ? 'the built-in data' : corpus
    return { tokens: samples, tokenizer: null, manifest: dataManifest(samples, null), source }
  }
  const tokenizer = await openRunTokenizer(data)
  if (tokenizer.endOfText === null && !isBuiltinTokenizer(data.tokenizer))
    listener.warn(
      `No end token was found in ${data.tokenizer}, so documents run together and the model cannot learn to stop. If it has one, give its id with --set 'run.data.specialTokens.eos=[ID]'.`,
    )
  const splitting = { heldOut: data.heldOut, shards: data.shards, context: predictionsOf(model) }
  if (corpus === builtinName) return builtinDataset(tokenizer, splitting, listener)
  const sources: FoundSource[] = []
  const named = mayStream && !existsSync(corpus) ? sourcesOf(corpus) : [{ corpus, weight: 1 }]
  for (const [at, source] of named.entries()) {
    const place = known[at]?.address ?? source.corpus
    const found = limitedTo(
      known[at],
      await corpusSource({ ...data, corpus: place, mayStream }, listener, tokenizer),
      place,
    )
    sources.push({ ...source, files: data.heldOut === 0 ? withoutTestSet(found) : found })
  }
  const [{ files }] = sources
  if (keepsStreaming || mustStream(run, sources) || (mayStream && suitsStreaming(run, sources))) {
    const onCorpus = { ...run, data: { ...data, corpus } }
    const streamed = await surveyedDataset(onCorpus, sources, tokenizer, listener, texts)
    if (streamed !== null) return streamed
  }
  if (isLarge(files.train)) {
    const options = { ...splitting, data: { ...data, corpus }, tokenizer }
    const { tokens, content, look } = await cachedText(files, options, listener, texts)
    listener.found?.(look)
    const manifest = ofFiles(dataManifest(tokens, tokenizer, content), files)
    return { tokens, tokenizer, manifest, source: corpus }
  }
  const opened = await readCorpus(files, { ...data, corpus }, listener)
  const tokens = await splitCorpus(opened, tokenizer, splitting, listener.tokenizing)
  listener.found?.(summarize(opened, tokenizer, tokens, files))
  return { tokens, tokenizer, manifest: ofFiles(dataManifest(tokens, tokenizer), files), source: corpus }
}

/** Every piece of the built-in text is encoded like the start of a text. Its manifest has a stamp if there is a BOS. */
async function builtinDataset(
  given: Tokenizer,
  splitting: SplitOptions,
  listener: CorpusListener,
): Promise<Dataset> {
  const tokenizer = overrideTokenizer(given, { encode: (text) => given.encode(text) })
  const corpus = builtinCorpus()
  const tokens = await splitCorpus(corpus, tokenizer, splitting, listener.tokenizing)
  const manifest = {
    ...dataManifest(tokens, tokenizer),
    ...(given.startOfText !== undefined && { rules: 8 }),
  }
  return { tokens, tokenizer, manifest, source: corpus.source }
}

/** Leaves out the files that have been added to a local source. One on the hub is read at its commit. */
function limitedTo(listed: ListedSource | undefined, files: CorpusSource, corpus: string): CorpusSource {
  if (listed === undefined || listed.address !== undefined) return files
  const paths = new Set(listed.files.map(({ path }) => path))
  const root = rootOf(corpus)
  return { ...files, train: files.train.filter((file) => paths.has(listedFile(file, root, files.ids).path)) }
}

/** A test set is still excluded from training, because `skein eval` uses it. */
const withoutTestSet = (files: CorpusSource): CorpusSource => ({
  ...files,
  heldOut: [],
  leftOut: [
    ...files.leftOut,
    ...files.heldOut.map(({ name }) => ({ path: name, why: 'for validation, which is off' })),
  ],
})

/**
 * The shape of the run's tokens or samples, found without reading any text.
 *
 * @throws UserError of kind `data`
 */
export async function dataShape(run: RunConfig): Promise<DataShape> {
  await loadCustomModel(run.model)
  if (isOfLanguage(run.model)) return openTokenizer(run.data.tokenizer)
  return (await loadDataset(run, run.data.corpus)).tokens
}

const ofFiles = (manifest: DataManifest, { revision }: CorpusSource): DataManifest => ({
  ...manifest,
  ...(revision !== null && { revision }),
  rules: readerStamp,
})

/** A run's corpus as tokens fetched from members. */
export async function datasetOfTokens(
  { data, model }: RunConfig,
  tokens: TokenSplit,
  manifest: DataManifest,
): Promise<Dataset> {
  await loadCustomModel(model)
  const tokenizer = isOfLanguage(model) ? await openRunTokenizer(data) : null
  const { packing } = manifest
  return { tokens: { ...tokens, packing }, tokenizer, manifest, source: 'tokens from other members' }
}

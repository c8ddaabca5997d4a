// Finds the files of a corpus, on this machine or on Hugging Face, without reading them yet.

import type { CorpusSummary, LeftOut } from '../protocol/ports/corpus-summary.js'
import { type DataLayout, splitKeys } from '../protocol/swarmfile/data-layout.js'
import { chatmlFor } from './chat/chatml.js'
import type { SplitRequest, Splits } from './choose-splits.js'
import { corpusFiles } from './corpus-files.js'
import { CorpusStats } from './corpus-stats.js'
import { MissingColumn } from './data-error.js'
import type { DataFile } from './data-file.js'
import { usualColumn } from './formats/columns.js'
import type { DocumentStream } from './formats/document.js'
import { documentsOf, dropsNoise, type Reading } from './formats/documents.js'
import { namedPair } from './formats/pairs.js'
import type { HubDataset, HubListener } from './hub/hub.js'
import { hubReference, isHubReference } from './hub/reference.js'
import type { LegacyRequest } from './hub/splits.js'
import { legacyDocuments, legacyFiles, withLegacyForm } from './legacy-reader.js'
import { asLeftOut, hasRecords } from './local-splits.js'
import { currentReaderVersion, type ReaderVersion, readerOf } from './reader-versions.js'
import type { Tokenizer } from './tokenizer.js'

export interface CorpusSource extends Splits<DataFile> {
  /** Commit of a Hugging Face dataset; null for any other corpus. */
  readonly revision: string | null
  readonly leftOut: readonly LeftOut[]
  readonly rules: ReaderVersion
  /** Reads the documents of one of its files. */
  readonly documents: (file: DataFile, reading: Reading) => DocumentStream
}

/** Callbacks for progress while a corpus is read. */
export interface CorpusListener extends HubListener {
  /** Share of the text that has been read, from 0 to 1. */
  readonly reading?: (share: number) => void
  /** Share of the text that has been tokenized, from 0 to 1. */
  readonly tokenizing?: (share: number) => void
  /** Called with a summary of what was read. */
  readonly found?: (look: CorpusSummary) => void
}

export const silentListener: CorpusListener = { warn: () => {}, fetching: () => {} }

export interface NamedCorpus
  extends DataLayout,
    Pick<Reading, 'isForTokenizer'>,
    Pick<SplitRequest, 'isForEvaluation'> {
  readonly corpus: string
  /** The share to hold out; with 0, a run opens no validation file. */
  readonly heldOut?: number
  readonly template?: string
}

/**
 * @param tokenizer the one that conversations are written for
 * @throws UserError if there is no such corpus
 */
export async function corpusSource(
  { corpus, isForTokenizer, ...layout }: NamedCorpus,
  listener: HubListener,
  rules: ReaderVersion = currentReaderVersion,
  tokenizer?: Tokenizer,
): Promise<CorpusSource> {
  if (!readerOf(rules).decodesFiles) return legacySource(corpus, listener)
  const pair = namedPair(layout)
  const column = pair?.answerColumn ?? layout.column ?? usualColumn
  const { speaker, noise } = layout
  const splits = splitRequest(layout, rules)
  const wanted = {
    splits,
    column,
    documents: readerOf(rules).readsDocuments,
    drawings: dropsNoise({ rules, noise }),
    hasSpeaker: speaker !== undefined,
  }
  const files = isHubReference(corpus)
    ? await hubDataset(corpus, listener, splits)
    : { ...(await corpusFiles(corpus, wanted)), revision: null }
  const usual = tokenizer && readerOf(rules).usesSpecialTokens ? chatmlFor(tokenizer) : undefined
  const source: CorpusSource = {
    ...files,
    rules,
    documents: (file, reading) =>
      documentsOf(file, {
        ...reading,
        template: reading.template ?? usual,
        checksExport: reading.template !== undefined && !layout.isForEvaluation,
        rules,
        tokenizer,
        pair,
        speaker,
        noise,
        isForTokenizer,
      }),
  }
  const isRequired = layout.validationSplit !== undefined || layout.isForEvaluation
  if (splits === null || isRequired || (layout.heldOut === 0 && !isForTokenizer)) return source
  return withoutUnlabelled(source, { column: layout.column ?? usualColumn, template: layout.template })
}

/** The splits to read. Null for training in a run that predates named splits, unless a site names its own. */
export const splitRequest = (request: SplitRequest, rules: ReaderVersion): SplitRequest | null =>
  readerOf(rules).knowsSplits ||
  request.isForEvaluation ||
  splitKeys.some((key) => request[key] !== undefined)
    ? request
    : null

/** Drops validation files without a usable example. Benchmarks often publish test sets without the answers. */
async function withoutUnlabelled(source: CorpusSource, reading: Reading): Promise<CorpusSource> {
  const heldOut: DataFile[] = []
  const leftOut = [...source.leftOut]
  // One file vouches for all that differ only in their numbers, so that not every shard is downloaded.
  const usable = new Set<string>()
  for (const file of source.heldOut) {
    const series = file.name.replace(/-of-\d.*|\d/g, '')
    const isText = file.form !== undefined && !hasRecords(file)
    const why = isText || usable.has(series) ? null : await whyUnusable(file, source, reading)
    if (why === null) {
      usable.add(series)
      heldOut.push(file)
    } else leftOut.push(asLeftOut({ file, why: `it cannot be used for validation: ${why}` }))
  }
  return { ...source, heldOut, leftOut }
}

/** Reads up to the first example of a file; null if there is one. */
async function whyUnusable(
  file: DataFile,
  { documents }: CorpusSource,
  reading: Reading,
): Promise<string | null> {
  const found = new CorpusStats()
  try {
    for await (const _ of documents(file, { ...reading, found })) return null
  } catch (error) {
    if (!(error instanceof MissingColumn)) throw error
    return error.message.replace(file.name, 'the file')
  }
  return [...found.skipped, ...found.dropped].at(0)?.why ?? 'it has no examples'
}

async function legacySource(corpus: string, listener: HubListener): Promise<CorpusSource> {
  const { train, heldOut, revision } = isHubReference(corpus)
    ? await hubDataset(corpus, listener, { withTables: false })
    : { train: await legacyFiles(corpus), heldOut: [], revision: null }
  const [own, test] = await Promise.all(
    [train, heldOut].map((files) => Promise.all(files.map(withLegacyForm))),
  )
  return { train: own, heldOut: test, revision, leftOut: [], rules: 1, documents: legacyDocuments }
}

/** Looks up a Hugging Face dataset. Its files are fetched as they are read. @throws UserError */
export async function hubDataset(
  corpus: string,
  listener: HubListener,
  request: SplitRequest | LegacyRequest | null,
): Promise<HubDataset> {
  // Loaded only when needed.
  const [{ openHubDataset }, { hubEndpoint }] = await Promise.all([
    import('./hub/hub.js'),
    import('./hub/endpoint.js'),
  ])
  const place = await hubEndpoint(process.env, listener)
  return openHubDataset(hubReference(corpus), place, listener.fetching, request ?? { withTables: true })
}

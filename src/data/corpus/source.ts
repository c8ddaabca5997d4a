// Finds the files of a corpus, on this machine or on Hugging Face, without reading them yet.

import { existsSync } from 'node:fs'
import type { CorpusSummary, LeftOut } from '../../protocol/ports/corpus-summary.js'
import type { LearnedLayout } from '../../protocol/swarmfile/data-layout.js'
import { isMixture } from '../../protocol/swarmfile/mixture.js'
import { chatmlFor } from '../chat/chatml.js'
import { dataError, MissingColumn } from '../data-error.js'
import { usualColumn } from '../formats/columns.js'
import type { DocumentStream } from '../formats/document.js'
import { documentsOf, dropsNoise, type Reading } from '../formats/documents.js'
import { namedPair } from '../formats/pairs.js'
import { isTokenFileName } from '../formats/token-files.js'
import type { HubDataset, HubListener } from '../hub/hub.js'
import { hubReference, isHubReference } from '../hub/reference.js'
import type { SplitRequest, Splits } from '../splits/choose-splits.js'
import { asLeftOut, hasRecords } from '../splits/local-splits.js'
import type { Tokenizer } from '../tokenizers/tokenizer.js'
import type { DataFile } from './data-file.js'
import { corpusFiles } from './files.js'
import { CorpusStats } from './stats.js'

export interface CorpusSource extends Splits<DataFile> {
  /** Commit of a Hugging Face dataset; null for any other corpus. */
  readonly revision: string | null
  readonly leftOut: readonly LeftOut[]
  /** Set if the files hold token ids: the column of Parquet files, or `raw`. */
  readonly ids?: string
  /** Reads the documents of one of its files. */
  readonly documents: (file: DataFile, reading: Reading) => DocumentStream
}

/** Callbacks for progress while a corpus is read. */
export interface CorpusListener extends HubListener {
  /** Share of the text that has been read, from 0 to 1. */
  readonly reading?: (share: number) => void
  /** Share of the text that has been tokenized, from 0 to 1. */
  readonly tokenizing?: (share: number) => void
  /** Says what the reading has to wait for; by default that is a warning. */
  readonly waiting?: (message: string) => void
  /** Called with a summary of what was read. */
  readonly found?: (look: CorpusSummary) => void
}

export const silentListener: CorpusListener = { warn: () => {}, fetching: () => {} }

export interface NamedCorpus
  extends LearnedLayout,
    Pick<Reading, 'isForTokenizer'>,
    Pick<SplitRequest, 'isForEvaluation'> {
  readonly corpus: string
  /** The share to hold out; with 0, a run opens no validation file. */
  readonly heldOut?: number
  readonly template?: string
  /** Set if the corpus may be streamed, which files of token ids have to be. */
  readonly mayStream?: boolean
}

/**
 * @param tokenizer the one that conversations are written for
 * @throws UserError if there is no such corpus
 */
export async function corpusSource(
  { corpus, isForTokenizer, mayStream, ...layout }: NamedCorpus,
  listener: HubListener,
  tokenizer?: Tokenizer,
): Promise<CorpusSource> {
  if (isMixture(corpus) && !existsSync(corpus))
    throw dataError(`${corpus} is a mixture of sources, which only a run can read`, 'name one of its sources')
  const column = namedPair(layout)?.answerColumn ?? layout.column ?? usualColumn
  const documents = documentReader({ ...layout, isForTokenizer }, tokenizer)
  const reading = { column: layout.column ?? usualColumn, template: layout.template }
  const wanted = {
    splits: layout,
    column,
    documents: true,
    drawings: dropsNoise(layout),
    hasSpeaker: layout.speaker !== undefined,
    ids: mayStream,
    read: (file: DataFile) => documents(file, reading),
  }
  const files = isHubReference(corpus)
    ? await hubDataset(corpus, listener, layout)
    : { ...(await corpusFiles(corpus, wanted)), revision: null }
  const source = { ...files, documents }
  const ids = mayStream ? await idsIn(files.train[0], layout.column) : null
  if (ids !== null) return { ...source, ids }
  const isRequired = layout.validationSplit !== undefined || layout.isForEvaluation
  if (isRequired || (layout.heldOut === 0 && !isForTokenizer)) return source
  return withoutUnlabelled(source, reading)
}

/** Reads the documents of files in the way that a run's configuration asks for. */
export function documentReader(
  layout: Omit<NamedCorpus, 'corpus'>,
  tokenizer?: Tokenizer,
): CorpusSource['documents'] {
  const { speaker, noise, classes, isForTokenizer, isForEvaluation } = layout
  const pair = namedPair(layout)
  const usual = tokenizer && chatmlFor(tokenizer)
  return (file, reading) =>
    documentsOf(file, {
      ...reading,
      template: reading.template ?? usual,
      checksExport: reading.template !== undefined && reading.found !== undefined && !isForEvaluation,
      ...{ tokenizer, pair, speaker, noise, classes, isForTokenizer },
    })
}

/** Where a dataset's first file has token ids; null if it has none. */
async function idsIn(file: DataFile, column: string | undefined): Promise<string | null> {
  if (file.form === undefined ? isTokenFileName(file.name) : file.form.kind === 'ids') return 'raw'
  if (file.form?.kind !== 'parquet' && !/\.parquet$/i.test(file.name)) return null
  // Damage is reported when the file is read.
  return (await import('../formats/parquet.js')).idColumnOf(file, column).catch(() => null)
}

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

/** Looks up a Hugging Face dataset. Its files are fetched as they are read. @throws UserError */
export async function hubDataset(
  corpus: string,
  listener: HubListener,
  request: SplitRequest,
): Promise<HubDataset> {
  // Loaded only when needed.
  const [{ openHubDataset }, { hubEndpoint }] = await Promise.all([
    import('../hub/hub.js'),
    import('../hub/endpoint.js'),
  ])
  const place = await hubEndpoint(process.env, listener)
  return openHubDataset(hubReference(corpus), place, listener.fetching, request)
}

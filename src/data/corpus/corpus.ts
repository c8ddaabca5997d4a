// Reads the corpus that a run trains on, from wherever its configuration says.

import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { packageRoot } from '../../base/node/package-root.js'
import type { LearnedLayout } from '../../protocol/swarmfile/data-layout.js'
import type { DataConfig } from '../../protocol/swarmfile/data-schema.js'
import { isDocument } from '../documents/read.js'
import { isCompressed } from '../formats/bytes.js'
import { usualColumn } from '../formats/columns.js'
import { withoutText } from '../formats/documents.js'
import type { Tokenizer } from '../tokenizers/tokenizer.js'
import type { DataFile } from './data-file.js'
import { type SampledFile, sampledFiles, thinned } from './even-sample.js'
import {
  type CorpusListener,
  type CorpusSource,
  corpusSource,
  type NamedCorpus,
  silentListener,
} from './source.js'
import { CorpusStats } from './stats.js'
import { type CollectedText, maxBytesInMemory, TextBuilder } from './text-builder.js'

/** The value of `corpus` in the configuration that selects the built-in one. */
export const builtinName = 'builtin'

const newline = Uint8Array.of(0x0a)

export interface Corpus extends CollectedText {
  /** The corpus's own validation set; null if it has none. */
  readonly heldOut: CollectedText | null
  /** Its path, or `the built-in corpus`; used in messages. */
  readonly source: string
  /** Commit of a Hugging Face dataset; null for any other corpus. */
  readonly revision: string | null
  /** What was found in its files, and how they were read. */
  readonly found: CorpusStats
  /** Set if hashes choose its validation set. The built-in corpus holds out blocks instead. */
  readonly holdsOutByHash?: true
}

type Named = NamedCorpus & Pick<DataConfig, 'template'>
type CorpusRequest = Named & Pick<DataConfig, 'heldOut'>

/**
 * Opens the corpus that a configuration names.
 *
 * @throws UserError of kind `data` that names the path and the remedy
 */
export async function openCorpus(
  named: CorpusRequest,
  listener: CorpusListener = silentListener,
): Promise<Corpus> {
  if (named.corpus === builtinName) return builtinCorpus()
  return readCorpus(await corpusSource(named, listener), named, listener)
}

/** Reads a corpus, or a sample of a very large one. @throws UserError as `openCorpus` does */
export async function readCorpus(
  { train, heldOut: test, revision, documents }: CorpusSource,
  named: CorpusRequest,
  { reading, warn }: Pick<CorpusListener, 'reading' | 'warn'> = silentListener,
  limit = maxBytes,
): Promise<Corpus> {
  const found = new CorpusStats(named)
  const files = withinLimit(train, limit, (what) => warn(`${named.corpus} ${what}`))
  // Every peer reads the validation files at its start, and keeps only a little of them.
  const validation = named.heldOut > 0 ? withinLimit(test, limit / 4) : []
  const tracked = withProgress([...files, ...validation], reading)
  const text = await textOf({ files: tracked.slice(0, files.length), documents, found }, named)
  const ofTest = { files: tracked.slice(files.length), documents, found: new CorpusStats(undefined, found) }
  const own = await textOf(ofTest, named).catch((error) => {
    // There are no such files, or none that can be read.
    if (ofTest.found.skipped.length === ofTest.files.length) return null
    throw error
  })
  return { ...text, heldOut: own, source: named.corpus, revision, found, holdsOutByHash: true }
}

/**
 * The text for evaluating a trained model: the validation set if there is one.
 *
 * @param trained how the model's run read its dataset, which holds unless something else is asked for
 * @throws UserError as `openCorpus`
 */
export async function openTestText(
  asked: Named,
  listener: CorpusListener = silentListener,
  tokenizer?: Tokenizer,
  trained: LearnedLayout = {},
  limit = maxBytes,
): Promise<CollectedText & Pick<Corpus, 'source' | 'found'> & Pick<CorpusSource, 'leftOut'>> {
  const named = { ...trained, ...asked }
  if (named.corpus === builtinName) return { ...builtinCorpus(), leftOut: [] }
  const { train, heldOut, leftOut, documents } = await corpusSource(
    { ...named, isForEvaluation: true },
    listener,
    tokenizer,
  )
  const files = withinLimit(heldOut.length > 0 ? heldOut : train, limit, (what) =>
    listener.warn(`${named.corpus} ${what}`),
  )
  const read = {
    files: withProgress(files, listener.reading),
    documents,
    found: new CorpusStats(asked),
  }
  return {
    ...(await textOf(read, named)),
    source: named.corpus,
    found: read.found,
    leftOut: [...leftOut, ...read.found.skipped],
  }
}

/** Short stories that a small grammar wrote for skein, each followed by an empty line. Stored runs pin their bytes. */
export function builtinCorpus(): Corpus {
  const source = 'the built-in corpus'
  const builder = new TextBuilder()
  const stories = gunzipSync(readFileSync(new URL('peers/data/stories.txt.gz', packageRoot)))
  for (const story of stories.toString().split(/(?<=\n\n)/)) {
    builder.startDocument()
    builder.append(Buffer.from(story))
  }
  return { ...builder.finish(), heldOut: null, source, revision: null, found: new CorpusStats() }
}

/** Wraps files so that reading them reports progress. */
function withProgress(
  files: readonly SampledFile[],
  reading: CorpusListener['reading'],
): readonly SampledFile[] {
  if (reading === undefined) return files
  const total = files.reduce((sum, { bytes }) => sum + bytes, 0)
  let done = 0
  return files.map((file) => {
    let counted = 0
    let countsRows = false
    const advance = (bytes: number) => {
      counted += bytes
      done += bytes
      reading(Math.min(1, done / total))
    }
    return {
      ...file,
      read: async (start, end) => {
        const bytes = await file.read(start, end)
        if (!countsRows) advance(end - start)
        return bytes
      },
      onRows: (share) => {
        countsRows = true
        advance(Math.max(0, Math.round(share * file.bytes) - counted))
      },
    }
  })
}

/** Above this size, a run streams its dataset. Training a tokenizer or judging a model needs no more text. */
const maxBytes = 2 ** 30

/** All files, or an even sample of about this many bytes of their text. */
function withinLimit(
  files: readonly DataFile[],
  limit: number,
  onSample?: (what: string) => void,
): readonly SampledFile[] {
  const share = limit / knownTextIn(files)
  if (share >= 1) return files
  onSample?.(`is very large: an even sample of about ${Number((100 * share).toPrecision(2))} % is used.`)
  return sampledFiles(files, share)
}

/** Compressed text grows two- to fourfold when decompressed; this is the lower bound. */
const UNPACKED = 2

type Sized = Pick<DataFile, 'name' | 'bytes' | 'form'>

/** Estimated amount of text in some files, in bytes. */
const textIn = (files: readonly Sized[]): number =>
  files.reduce(
    (sum, { name, bytes }) =>
      sum + (isCompressed(name) || /\.parquet$/i.test(name) ? UNPACKED * bytes : bytes),
    0,
  )

/** Documents are mostly images and fonts, so their size says nothing about their text. */
const knownTextIn = (files: readonly Sized[]): number => textIn(files.filter((file) => !isDocument(file)))

/** Whether files contain too much text to be read as a whole. */
export const isTooLarge = (files: readonly Sized[]): boolean => knownTextIn(files) > maxBytes
/** Whether files contain more text than should be held in memory. */
export const isLarge = (files: readonly Sized[]): boolean => textIn(files) > maxBytesInMemory

interface Reading extends Pick<CorpusSource, 'documents'> {
  readonly files: readonly SampledFile[]
  readonly found: CorpusStats
}

async function textOf(
  { files, documents, found }: Reading,
  { corpus, column = usualColumn, template }: Named,
): Promise<CollectedText> {
  const builder = new TextBuilder()
  for (const [place, file] of files.entries()) {
    let needsNewline = false
    const all = documents(file, { column, template, found })
    const parts = file.kept === undefined ? all : thinned(all, file.kept, place)
    for await (const { starts, bytes, isMarked, quotesEnd, hash } of parts) {
      if (starts) builder.startDocument(hash, quotesEnd)
      if (isMarked) builder.isMarked = true
      builder.append(bytes)
      // A conversation that stops at its last ending must stay that way.
      if (bytes.length > 0) needsNewline = !isMarked || bytes.at(-1) === newline[0]
    }
    // Keeps a file without a final newline from running into the next one.
    if (file.name !== corpus && needsNewline) builder.append(newline)
  }
  if (builder.bytes === 0) throw withoutText(corpus, found)
  return { ...builder.finish(), isApart: builder.isMarked }
}

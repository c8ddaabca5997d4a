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

/** Reads a corpus, or the beginning of a very large one. @throws UserError as `openCorpus` does */
export async function readCorpus(
  { train, heldOut: test, revision, documents }: CorpusSource,
  named: CorpusRequest,
  { reading, warn }: Pick<CorpusListener, 'reading' | 'warn'> = silentListener,
): Promise<Corpus> {
  const found = new CorpusStats(named)
  const files = withinLimit(named, train, warn)
  const tracked = withProgress([...files, ...(named.heldOut > 0 ? spreadWithinLimit(test) : [])], reading)
  const text = await textOf({ files: tracked.slice(0, files.length), documents, found }, named)
  const ofTest = { files: tracked.slice(files.length), documents, found: new CorpusStats(undefined, found) }
  const own = await textOf(ofTest, named).catch((error) => {
    // There are no such files, or none that can be read.
    if (ofTest.found.skipped.length === ofTest.files.length) return null
    throw error
  })
  return { ...text, heldOut: own, source: named.corpus, revision, found, holdsOutByHash: true }
}

/** Limits the validation text that is read. Every peer reads it at startup, and keeps only a sample of so much. */
const maxValidationBytes = 2 ** 28

/** All validation files or, if they are very large, some at even distances. */
function spreadWithinLimit(files: readonly DataFile[]): readonly DataFile[] {
  const step = Math.max(1, Math.ceil(textIn(files) / maxValidationBytes))
  return files.filter((_, index) => index % step === 0)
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
): Promise<CollectedText & Pick<Corpus, 'source' | 'found'> & Pick<CorpusSource, 'leftOut'>> {
  const named = { ...trained, ...asked }
  if (named.corpus === builtinName) return { ...builtinCorpus(), leftOut: [] }
  const { train, heldOut, leftOut, documents } = await corpusSource(
    { ...named, isForEvaluation: true },
    listener,
    tokenizer,
  )
  const files = withinLimit(named, heldOut.length > 0 ? heldOut : train, listener.warn)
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
function withProgress(files: readonly DataFile[], reading: CorpusListener['reading']): readonly DataFile[] {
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

/** As many files as stay within the size limit, but at least one. */
function withinLimit(
  { corpus }: Named,
  files: readonly DataFile[],
  warn: CorpusListener['warn'],
): readonly DataFile[] {
  if (files.length === 1 || !isTooLarge(files)) return files
  const some = files.slice(
    0,
    Math.max(
      1,
      files.findIndex((_, i) => isTooLarge(files.slice(0, i + 1))),
    ),
  )
  warn(`${corpus} is very large: only ${some.length} of its ${files.length} files are read.`)
  return some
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

/** Whether files contain too much text to be read as a whole. */
export const isTooLarge = (files: readonly Sized[]): boolean =>
  // Documents are mostly images and fonts, so their size says nothing about their text.
  textIn(files.filter((file) => !isDocument(file))) > maxBytes
/** Whether files contain more text than should be held in memory. */
export const isLarge = (files: readonly Sized[]): boolean => textIn(files) > maxBytesInMemory

interface Reading extends Pick<CorpusSource, 'documents'> {
  readonly files: readonly DataFile[]
  readonly found: CorpusStats
}

async function textOf(
  { files, documents, found }: Reading,
  { corpus, column = usualColumn, template }: Named,
): Promise<CollectedText> {
  const builder = new TextBuilder()
  for (const file of files) {
    let needsNewline = false
    for await (const { starts, bytes, isMarked, quotesEnd, hash } of documents(file, {
      column,
      template,
      found,
    })) {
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

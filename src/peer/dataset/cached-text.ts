// Reads and tokenizes a large text just once per machine. The tokens stay in a file beside the runs, which
// all peers read, and another run on the same text can start at once.

import { randomUUID } from 'node:crypto'
import { readdir, readFile, rm, stat, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { contentName, nameOfFile } from '../../base/node/content-name.js'
import { closeToOthers } from '../../base/node/owner-only.js'
import { keptOpen, TokenWriter } from '../../base/node/token-file.js'
import { moveFile } from '../../base/node/write-aside.js'
import { bytesOfToken, hasWideTokens } from '../../base/tokens.js'
import { type Corpus, readCorpus } from '../../data/corpus/corpus.js'
import type { DataFile } from '../../data/corpus/data-file.js'
import type { CorpusListener, CorpusSource } from '../../data/corpus/source.js'
import { summarize } from '../../data/corpus/summary.js'
import { readerStamp } from '../../data/manifest.js'
import { type SplitOptions, splitInto } from '../../data/splits/split.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import type { CorpusSummary } from '../../protocol/ports/corpus-summary.js'
import type { TokenSplit } from '../../protocol/ports/trainer.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { type LearnedLayout, layoutOf } from '../../protocol/swarmfile/data-layout.js'
import type { DataConfig } from '../../protocol/swarmfile/data-schema.js'
import type { DataManifest } from '../../protocol/swarmfile/genesis.js'
import { writeFileAtomically } from '../store/atomic.js'
import { waitForLock } from '../store/folder-lock.js'

export interface CachedText {
  readonly tokens: TokenSplit & Pick<DataManifest, 'heldOutBy'>
  /** The hash of the tokens. */
  readonly content: string
  readonly look: CorpusSummary
}

/** Everything that the tokens of a text depend on, apart from its files. */
export interface TextOptions extends SplitOptions {
  readonly data: LearnedLayout & Pick<DataConfig, 'corpus' | 'template' | 'heldOut'>
  readonly tokenizer: Tokenizer
}

/** Tokens that have not been used for this long are removed. */
const keptMs = 30 * 24 * 3_600_000

interface Noted extends Pick<CachedText, 'content' | 'look'>, Pick<DataManifest, 'heldOutBy'> {
  readonly trainTokens: number
  readonly heldOutTokens: number
  /** Whether each token takes up four bytes rather than two. */
  readonly isWide?: boolean
  /** The stored name of `masksPrompts`. */
  readonly isOfAnswers?: boolean
}

/**
 * The tokens of a text, reused from an earlier run if its files have not changed.
 *
 * @param folder where the tokens are stored
 * @throws UserError if the text cannot be read
 */
export async function cachedText(
  source: CorpusSource,
  options: TextOptions,
  listener: CorpusListener,
  folder: string,
): Promise<CachedText> {
  const note = join(folder, `${keyOf(source, options)}.json`)
  const waits = () =>
    (listener.waiting ?? listener.warn)(
      'Another peer on this machine is already reading the dataset; waiting for it to finish.',
    )
  closeToOthers(folder)
  const release = await waitForLock(`${note}.lock`, undefined, waits)
  try {
    const known = await noted(note, folder, options)
    if (known !== null) return known
    await removeOld(folder, note)
    return await make(source, options, listener, { note, folder })
  } catch (error) {
    const { code, path } = error as NodeJS.ErrnoException
    if (code !== 'ENOENT' || !path?.startsWith(note)) throw error
  } finally {
    await release()
  }
  // The folder was deleted while the tokens were made.
  return cachedText(source, options, listener, folder)
}

function keyOf(
  { train, heldOut, revision }: CorpusSource,
  { data, tokenizer, context }: TextOptions,
): string {
  const facts = (files: readonly DataFile[]) =>
    files.map(({ name, bytes, stamp = '' }) => [name, bytes, stamp])
  const { column = null, template, classes, heldOut: share } = data
  const text = canonicalJson({
    files: [facts(train), facts(heldOut)],
    revision,
    readerStamp,
    column,
    share,
    context,
    tokenizer: tokenizer.name,
    ...layoutOf(data),
    ...(template !== undefined && { template }),
    ...(classes !== undefined && { classes }),
    ...(tokenizer.special !== undefined && { endOfText: tokenizer.endOfText }),
  })
  return contentName(new TextEncoder().encode(text)).slice(0, 32)
}

const fileOf = (folder: string, content: string): string => join(folder, `${content}.tokens`)

async function noted(note: string, folder: string, { tokenizer }: TextOptions): Promise<CachedText | null> {
  try {
    const known = JSON.parse(await readFile(note, 'utf8')) as Noted
    const path = fileOf(folder, known.content)
    const { size } = await stat(path)
    if (size !== (known.trainTokens + known.heldOutTokens) * bytesOfToken(known.isWide === true)) return null
    const now = new Date()
    await Promise.all([note, path].map((used) => utimes(used, now, now)))
    return keptIn(keptOpen(path), known, tokenizer)
  } catch {
    // Whatever the problem is, the tokens are made again.
    return null
  }
}

const keptIn = (
  file: ReturnType<typeof keptOpen>,
  { content, look, trainTokens, heldOutTokens, isWide = false, isOfAnswers, heldOutBy }: Noted,
  { vocabulary }: Tokenizer,
) => ({
  tokens: {
    train: { ...file, begin: 0, length: trainTokens, ...(isWide && { isWide }) },
    heldOut: { ...file, begin: trainTokens, length: heldOutTokens, ...(isWide && { isWide }) },
    vocabulary,
    ...(isOfAnswers && { masksPrompts: isOfAnswers }),
    ...(heldOutBy && { heldOutBy }),
  },
  content,
  look,
})

async function make(
  source: CorpusSource,
  { data, tokenizer, ...options }: TextOptions,
  listener: CorpusListener,
  { note, folder }: { readonly note: string; readonly folder: string },
): Promise<CachedText> {
  const corpus: Corpus = await readCorpus(source, data, listener)
  // If the folder is deleted, its lock goes too, and another peer may begin the same work.
  const unfinished = `${note}.${randomUUID()}.part`
  try {
    const writer = await TokenWriter.open(unfinished)
    const write: TokenWriter['write'] = (tokens) => writer.write(tokens)
    const splitting = splitInto(corpus, tokenizer, options, write, listener.tokenizing)
    const split = await splitting.finally(() => writer.close())
    const { train, heldOut } = split
    const content = await nameOfFile(unfinished)
    const look = summarize(corpus, tokenizer, split, source)
    const path = fileOf(folder, content)
    await moveFile(unfinished, path)
    const known: Noted = {
      content,
      look,
      trainTokens: train.length,
      heldOutTokens: heldOut.length,
      ...(hasWideTokens(train) && { isWide: true }),
      ...(split.masksPrompts && { isOfAnswers: true }),
      heldOutBy: split.heldOutBy,
    }
    await writeFileAtomically(note, [new TextEncoder().encode(JSON.stringify(known))])
    return keptIn(keptOpen(path), known, tokenizer)
  } finally {
    await rm(unfinished, { force: true })
  }
}

/** Also removes what an interrupted attempt at this note has left. Peers that have a removed file open can still read it. */
export async function removeOld(folder: string, note: string): Promise<void> {
  const since = Date.now() - keptMs
  for (const name of await readdir(folder)) {
    if (!/^[0-9a-f]{32,}\.(json|tokens|pieces)/.test(name)) continue
    const path = join(folder, name)
    const { mtimeMs } = await stat(path).catch(() => ({ mtimeMs: Number.POSITIVE_INFINITY }))
    if (mtimeMs < since || (path.startsWith(note) && name.endsWith('.part'))) await rm(path, { force: true })
  }
}

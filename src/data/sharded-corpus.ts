// A corpus that is too large to be read as a whole: each peer reads only the shards that it trains on.

import { setImmediate } from 'node:timers/promises'
import { contentName } from '../base/node/content-name.js'
import { allocateTokens, asStart, hasWideTokens, type TokenArray, tokensFrom } from '../base/tokens.js'
import { oncePerShard } from '../protocol/inner/once-per-shard.js'
import type { SplitInMemory } from '../protocol/ports/trainer.js'
import type { DataConfig } from '../protocol/swarmfile/data-schema.js'
import { isMarkedAt } from './chat/loss-mask.js'
import { readValidationFiles } from './corpus.js'
import type { CorpusSource } from './corpus-source.js'
import { CorpusStats } from './corpus-stats.js'
import { dataError, emptyCorpusError } from './data-error.js'
import type { DataFile } from './data-file.js'
import { examplesIn, maxBytesPerToken, rangeOf, sampleOf } from './examples.js'
import type { DocumentPart, DocumentStream } from './formats/document.js'
import { documentsIn, type Partition, partOf } from './partitions.js'
import { plainTokens } from './special-tokens.js'
import type { CollectedText } from './text-builder.js'
import { breakBefore, markedTokens, piecesOf, withoutLastNewlines, withStartMark } from './tokenize.js'
import { needsWide, type Tokenizer } from './tokenizer.js'

export interface ShardedCorpus {
  /** Held-out tokens, and space for the training tokens. */
  readonly tokens: SplitInMemory
  /** Identifies the corpus without reading all of it. */
  readonly content: string
  /** How the files of the validation set were read. */
  readonly found: CorpusStats
  /** Reads a shard, unless that has been done. @throws UserError */
  readonly ensureShard: (shard: number) => Promise<void>
}

export interface ShardedOptions extends Pick<DataConfig, 'heldOut' | 'shards'> {
  /** Total of all shards. */
  readonly tokens: number
  readonly column: string
  readonly template?: string
  readonly warn: (message: string) => void
  /** Progress of the part being read, from 0 to 1. */
  readonly tokenizing?: (share: number) => void
}

/** @throws UserError if the validation set cannot be read */
export async function openSharded(
  source: CorpusSource,
  tokenizer: Tokenizer,
  { tokens, heldOut: share, shards, column, template, warn, tokenizing }: ShardedOptions,
): Promise<ShardedCorpus> {
  const { train, heldOut: own, documents } = source
  const each = Math.floor(tokens / shards)
  const found = new CorpusStats()
  const open = (stretches: readonly Partition[]) =>
    documentsIn(stretches, { column, template, found }, documents)
  // Without held-out files, the corpus is divided into one part more than there are shards.
  const parts = own.length > 0 ? shards : shards + 1
  const heldPart = await (own.length > 0 ? partOf(own, 0, 1, column) : partOf(train, shards, parts, column))
  const heldTokens = Math.ceil(tokens * share)
  const heldTexts =
    own.length > 0
      ? inRandomOrder(
          await readValidationFiles(
            source,
            { corpus: namesOf(heldPart), column, template },
            found,
            tokenizing,
          ),
          heldTokens,
        )
      : open(heldPart)
  const first = await heldTexts.next()
  if (first.done === true) throw emptyCorpusError(namesOf(heldPart))
  const isWide = needsWide(tokenizer.vocabulary) || first.value.isMarked === true
  const isApart = first.value.isMarked === true
  const fill = async (part: TokenArray, read: DocumentStream): Promise<number> => {
    const length = await fillPart(part, tokensIn(read, tokenizer, isApart), tokenizing)
    // Ends the last conversation, which would otherwise go on into a shard that may not have been read.
    if (isApart) part[part.length - 1] = asStart(0)
    return length
  }
  const held = allocateTokens(isWide, heldTokens)
  const distinct = await fill(held, joinParts(first.value, heldTexts))
  const room = allocateTokens(isWide, each * shards)
  const read = async (shard: number): Promise<void> => {
    const part = room.subarray(shard * each, (shard + 1) * each)
    const stretches = await partOf(train, shard, parts, column)
    const known = found.skipped.length
    const has = await fill(part, open(stretches))
    for (const { path, why } of found.skipped.slice(known)) warn(`${path} is skipped: ${why}.`)
    if (has === 0) throw emptyCorpusError(namesOf(stretches))
    if (has < each)
      warn(`Shard ${shard} has only ${has} of the ${each} tokens it needs, so they are repeated.`)
  }
  const split = {
    train: room,
    heldOut: held.subarray(0, distinct),
    vocabulary: tokenizer.vocabulary,
    ...(first.value.isMarked && { masksPrompts: true }),
  }
  return { tokens: split, content: await contentOf(source), found, ensureShard: oncePerShard(read) }
}

const namesOf = (stretches: readonly Partition[]): string => stretches.map(({ file }) => file.name).join(', ')

const passageBytes = 2 ** 13

/** A seeded sample from all of a text, large enough for this many tokens. */
async function* inRandomOrder(collected: CollectedText, tokens: number): DocumentStream {
  const examples = await examplesIn(collected, passageBytes)
  const sample = sampleOf(examples, tokens * maxBytesPerToken)
  const parts = new Map<number, DocumentPart>()
  // A long text is in a file, which is read much faster from start to end.
  for (const index of sample.toSorted((a, b) => a - b)) {
    const { begin, end } = rangeOf(examples, index)
    const bytes = collected.text.subarray(begin, end).slice()
    parts.set(index, { starts: true, bytes, isMarked: isMarkedAt(bytes, 0) })
  }
  for (const index of sample) yield parts.get(index)!
}

async function* joinParts(first: DocumentPart, rest: DocumentStream): DocumentStream {
  yield first
  yield* rest
}

/**
 * Fills a part, repeating its tokens if there are too few.
 *
 * @returns the number of tokens before any repetition
 */
async function fillPart(
  part: TokenArray,
  tokens: AsyncIterable<TokenArray>,
  progress: (share: number) => void = () => {},
): Promise<number> {
  let length = 0
  for await (const some of tokens) {
    if (hasWideTokens(some) && !hasWideTokens(part)) throw mixedCorpus()
    const fitting = some.subarray(0, part.length - length)
    part.set(fitting, length)
    length += fitting.length
    if (length === part.length) return length
    progress(length / part.length)
    await setImmediate()
  }
  if (length > 0)
    for (let at = length; at < part.length; at += length)
      part.copyWithin(at, 0, Math.min(length, part.length - at))
  return length
}

const mixedCorpus = (): Error =>
  dataError(
    'the corpus mixes conversations with other text, which does not work with a corpus this large',
    'choose only the files with conversations, or only the others',
  )

const none = new Uint8Array(0)

/** Tokenizes one document after another, ending each the way `tokenize` does. */
async function* tokensIn(
  documents: DocumentStream,
  tokenizer: Tokenizer,
  isApart: boolean,
): AsyncGenerator<TokenArray> {
  /** Text that has not been tokenized yet, because it may end in the middle of a word. */
  let rest: Uint8Array = none
  let continues = false
  let isQuoting = false
  const encode = (text: Uint8Array) => {
    const tokens = plainTokens(tokenizer, text, continues, isQuoting)
    return isApart ? withStartMark(tokens) : tokens
  }
  for await (const { starts, bytes, isMarked, quotesEnd = false } of documents) {
    if (starts) {
      yield* finalTokens(rest, tokenizer, encode)
      continues = false
      isQuoting = quotesEnd
    }
    if (isMarked) {
      yield* markedTokens(bytes, tokenizer, isApart)
      rest = none
      continue
    }
    const text = starts ? bytes : Buffer.concat([rest, bytes])
    const end = breakBefore(text, text.length - 1, 0)
    for (const piece of piecesOf(text, 0, end)) {
      yield encode(piece)
      continues = true
    }
    rest = text.subarray(end)
  }
  yield* finalTokens(rest, tokenizer, encode)
}

function* finalTokens(
  rest: Uint8Array,
  tokenizer: Tokenizer,
  encode: (text: Uint8Array) => TokenArray,
): Generator<TokenArray> {
  const { endOfText } = tokenizer
  if (rest.length === 0) return
  const end = endOfText === null ? rest.length : withoutLastNewlines(rest, 0, rest.length)
  yield encode(rest.subarray(0, end))
  if (endOfText !== null) yield tokensFrom(needsWide(tokenizer.vocabulary), [endOfText])
}

const fingerprintBytes = 2 ** 16

/**
 * A fingerprint of the corpus. It hashes the commit and file names of a dataset on the hub, or else the size and first
 * bytes of each file, which is enough to tell corpora apart.
 */
async function contentOf({ revision, train, heldOut }: CorpusSource): Promise<string> {
  const files = [...train, ...heldOut]
  const beginning = async ({ bytes, read }: DataFile) =>
    `${bytes} ${contentName(await read(0, Math.min(bytes, fingerprintBytes)))}`
  const lines =
    revision === null ? await Promise.all(files.map(beginning)) : [revision, ...files.map(({ name }) => name)]
  return contentName(new TextEncoder().encode(lines.join('\n')))
}

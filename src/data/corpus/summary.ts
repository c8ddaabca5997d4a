// Summarises a corpus before training: what was read, and warnings if it looks unintended.
import { brotliCompressSync, constants } from 'node:zlib'
import { openTokens } from '../../base/node/token-file.js'
import { sum } from '../../base/statistics.js'
import { hasWideTokens, idOf, type TokenArray, type Tokens } from '../../base/tokens.js'
import type { CorpusSummary, FileKind, LeftOut } from '../../protocol/ports/corpus-summary.js'
import type { TokenSplit } from '../../protocol/ports/trainer.js'
import { withoutMarks } from '../chat/loss-mask.js'
import type { Tokenizer } from '../tokenizers/tokenizer.js'
import type { Corpus } from './corpus.js'
import type { CorpusSource } from './source.js'
import type { CorpusStats, ReadAs } from './stats.js'
import type { Text } from './text-builder.js'

const exampleTokens = 200

type Split = Pick<TokenSplit, 'train' | 'heldOut'> & Pick<CorpusSummary, 'validationFiles'>
type Files = Pick<CorpusSource, 'train' | 'heldOut' | 'leftOut'>

function fileFacts({ train, heldOut, leftOut: before }: Files, { skipped }: CorpusStats) {
  const unread = new Set(skipped.map(({ path }) => path))
  const read = (files: Files['train']) =>
    files.flatMap(({ name: path, bytes }) => (unread.has(path) ? [] : [{ path, bytes }]))
  const leftOut = [...skipped, ...before]
  return {
    ...(read(heldOut).length > 0 && { heldOutFiles: read(heldOut).map(({ path }) => path) }),
    leftOut,
    kinds: [...kindsOf(read([...train, ...heldOut]), true), ...kindsOf(leftOut, false)],
  }
}

const maxPaths = 100
const sheetName = /(?<=\.xls[xm])\/[^/]+$/

const endingOf = ({ path }: Pick<LeftOut, 'path'>): string =>
  /\.[a-z\d]{1,10}(\.gz|\.zstd?)?$/.exec(path.toLowerCase().replace(sheetName, ''))?.[0] ?? ''

const kindsOf = (files: readonly Pick<LeftOut, 'path' | 'bytes'>[], isRead: boolean): readonly FileKind[] =>
  Array.from(Map.groupBy(files, endingOf), ([ending, alike]) => ({
    ending,
    isRead,
    count: alike.length,
    bytes: sum(alike.map(({ bytes = 0 }) => bytes)),
    paths: alike.slice(0, maxPaths).map(({ path }) => path),
  })).sort((a, b) => b.bytes - a.bytes)

export function summarize(corpus: Corpus, tokenizer: Tokenizer, split: Split, files: Files): CorpusSummary {
  const { source, text, found, documentStarts } = corpus
  const first = text.subarray(0, Math.min(documentStarts[1] ?? text.length, 8 * exampleTokens))
  const facts = { source, found, bytes: text.length, sample: tokenizer.encode(withoutMarks(first)) }
  const summary = summaryOf(facts, tokenizer, split, files, openTokens(split.train))
  return {
    ...summary,
    ...(split.validationFiles && { validationFiles: split.validationFiles }),
    warnings: [
      ...textWarnings(found.chats.sample === '' ? text : Buffer.from(found.chats.sample)),
      ...overlapWarnings(split),
      ...summary.warnings,
    ],
  }
}

interface SampleFacts {
  readonly source: string
  readonly found: CorpusStats
  readonly bytes: number
  /** Some of its training tokens. */
  readonly sample: TokenArray
}

/** Summarises a streamed dataset by the sample that was read. */
export const summarizeSample = (
  facts: SampleFacts,
  tokenizer: Tokenizer,
  split: Split,
  files: Files,
): CorpusSummary => ({ ...summaryOf(facts, tokenizer, split, files, facts.sample), isPart: true })

const wayOf = ({ form, column, encoding }: ReadAs): string =>
  form + (column === undefined ? '' : ` by \`${column}\``) + (encoding === undefined ? '' : ` in ${encoding}`)

/** @param read the training tokens that have been read */
function summaryOf(
  { source, found, bytes, sample }: SampleFacts,
  tokenizer: Tokenizer,
  { train, heldOut }: Split,
  files: Files,
  read: Tokens,
): CorpusSummary {
  const { documents, account, suggested, chats, idle } = found
  const unknown = unknownIn(read, tokenizer)
  const learned = hasWideTokens(train) ? shareOf(read, (token) => token >= 0) : 1
  const ways = Map.groupBy(found.files.values(), wayOf)
  return {
    source,
    files: Array.from(ways, ([as, { length }]) => ({ as, count: length })).sort((a, b) => b.count - a.count),
    ...{ documents, ...account, unknown, trainTokens: train.length, heldOutTokens: heldOut.length },
    ...(suggested && { suggested }),
    ...(idle.length > 0 && { idle }),
    ...(chats.facts && { chats: chats.facts }),
    ...(learned < 1 && { learned }),
    bytes,
    ...fileFacts(files, found),
    example: tokenizer.decode(sample.subarray(0, exampleTokens).map(idOf)).replace(/\ufffd+$/, ''),
    warnings: [...unknownTokenWarnings(unknown), ...found.warnings],
  }
}

const pieceTokens = 2 ** 20

function shareOf(tokens: Tokens, isMeant: (token: number) => boolean): number {
  if (tokens.length === 0) return 0
  let found = 0
  for (let at = 0; at < tokens.length; at += pieceTokens)
    for (const token of tokens.subarray(at, at + pieceTokens)) found += Number(isMeant(token))
  return found / tokens.length
}

const unknownIn = (tokens: Tokens, { unknown }: Tokenizer): number =>
  unknown === null ? 0 : shareOf(tokens, (token) => idOf(token) === unknown)

/** Beyond these limits, a text is probably not what the user meant to train on. */
const tolerated = {
  unknown: 0.01,
  /** Share of whitespace: about a sixth in prose, a third in source code. */
  space: 0.8,
  /** Compression ratio: 3 to 4 for prose, 7 for the built-in stories, 15 for logs. */
  packing: 40,
}

const sampledBytes = 2 * 2 ** 20

function textWarnings(text: Text): readonly string[] {
  const sample = text.subarray(0, sampledBytes)
  const spaces = sample.reduce((count, byte) => count + Number(byte <= 0x20), 0)
  if (spaces > tolerated.space * sample.length)
    return ['The dataset is almost entirely spaces and blank lines; check its files.']
  // The window spans the whole sample, so that even repeated chapters are found.
  const params = { [constants.BROTLI_PARAM_QUALITY]: 3, [constants.BROTLI_PARAM_LGWIN]: 22 }
  const packed = brotliCompressSync(sample, { params }).length
  return sample.length > tolerated.packing * packed && sample.length > 10_000
    ? ['The dataset is almost entirely repetition: a model will memorise it, and its loss will mean nothing.']
    : []
}

const overlapWarnings = ({ validationFiles: files }: Split): readonly string[] =>
  files === undefined || files.overlap === 0
    ? []
    : [
        `The training data also contains ${files.overlap} of the ${files.examples} validation examples, so validation will overrate the model. Remove them from the training files.`,
      ]

const unknownTokenWarnings = (unknown: number): readonly string[] =>
  unknown <= tolerated.unknown
    ? []
    : [
        `${(100 * unknown).toFixed(0)} % of the tokens are unknown: the tokenizer lacks some characters of this dataset. Train one that has them with \`skein tokenizer train\`, or set run.data.tokenizer to byte, which covers every text.`,
      ]

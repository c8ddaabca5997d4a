// Opens a tokenizer.json with Hugging Face's library, or with ranks, which is faster, if that gives
// the same result.
import { readFile } from 'node:fs/promises'
import { Tokenizer as LibraryTokenizer } from '@huggingface/tokenizers'
import * as z from 'zod'
import { contentName } from '../../base/node/content-name.js'
import { decodeText } from '../../base/node/text-encoding.js'
import { type TokenArray, tokensFrom } from '../../base/tokens.js'
import type { UserError } from '../../base/user-error.js'
import { dataError } from '../data-error.js'
import { RankedBpe } from './ranked-bpe.js'
import { rankedVocabulary } from './ranked-file.js'
import { asText, endTokenAmong, knownIds, needsWide, overrideTokenizer, type Tokenizer } from './tokenizer.js'
import { type Encode, encoderWithWordCache } from './word-cache.js'

/** A peer opens its tokenizer several times as it starts, and building one takes up to seconds. */
let lastOpened: WeakRef<Tokenizer> | undefined

/** @throws UserError that says what is wrong with the file */
export async function tokenizerOfFile(path: string): Promise<Tokenizer> {
  const text = await read(path)
  const last = lastOpened?.deref()
  if (last?.json() === text) return last
  const tokenizer = tokenizerIn(path, text)
  lastOpened = new WeakRef(tokenizer)
  return tokenizer
}

/**
 * Like `tokenizerOfFile`, for the text of the file.
 *
 * @param path used in error messages
 */
export function tokenizerIn(path: string, text: string): Tokenizer {
  const name = contentName(new TextEncoder().encode(text))
  const json = parsed(path, text)
  const ranked = rankedVocabulary(json)
  const tokenizer = ranked === null ? byLibrary(path, name, text, json) : new RankedBpe(name, ranked, text)
  const added = addedByPostProcessor(json)
  const startOfText = added.find(({ start }) => start !== undefined)?.start
  if (startOfText !== undefined && startOfText >= tokenizer.vocabulary)
    throw notTokenizer(path, `it begins texts with token ${startOfText}, which it does not have`)
  const endOfText = added.find(({ end = Infinity }) => end < tokenizer.vocabulary)?.end ?? tokenizer.endOfText
  const isAsRead = startOfText === undefined && endOfText === tokenizer.endOfText
  return isAsRead ? tokenizer : overrideTokenizer(tokenizer, { startOfText, endOfText })
}

const tokenId = z.number().int().nonnegative()

/** The tokens that a step after tokenizing puts before and after a text. */
const stepSchema = z.union([
  z
    .object({
      single: z.array(z.object({ SpecialToken: z.object({ id: z.string() }).optional() })),
      special_tokens: z.record(z.string(), z.object({ ids: z.array(tokenId) })),
    })
    .transform(({ single, special_tokens }) => {
      const ids = single.map(({ SpecialToken: token }) => token && special_tokens[token.id]?.ids?.[0])
      return { start: ids[0], end: ids[single.findIndex((part) => !part.SpecialToken) + 1] }
    }),
  z
    .object({ sep: z.tuple([z.string(), tokenId]) })
    .transform(({ sep }) => ({ start: undefined, end: sep[1] })),
])

/** For BOS, transformers too goes by this alone, whatever `add_bos_token` says. */
function addedByPostProcessor({ post_processor: all }: Part) {
  const steps = z.object({ processors: z.array(z.unknown()) }).safeParse(all).data?.processors ?? [all]
  return steps.flatMap((step) => stepSchema.safeParse(step).data ?? [])
}

async function read(path: string): Promise<string> {
  try {
    return decodeText(await readFile(path))
  } catch (cause) {
    throw dataError(
      `there is no tokenizer at ${path}: ${(cause as Error).message}`,
      'set run.data.tokenizer to byte, gpt2 or the path of a tokenizer.json',
      cause,
    )
  }
}

function parsed(path: string, text: string): Part {
  try {
    const json: unknown = JSON.parse(text)
    if (typeof json === 'object' && json !== null && 'model' in json) return json as Part
  } catch (cause) {
    throw notTokenizer(path, (cause as Error).message)
  }
  throw notTokenizer(path, 'it has no `model`')
}

function byLibrary(path: string, name: string, text: string, json: object): Tokenizer {
  try {
    return new FileTokenizer(name, text, new LibraryTokenizer(asWritten(json), {}), json)
  } catch (cause) {
    throw notTokenizer(path, (cause as Error).message)
  }
}

const notTokenizer = (path: string, why: string): UserError =>
  dataError(
    `${path} is not a usable tokenizer: ${why}`,
    'use the tokenizer.json of a Hugging Face model, or train one: skein tokenizer train',
  )

/** The token for unknown characters is given by its text or by its index. */
const unknownSchema = z.object({
  model: z.object({ unk_token: z.string().nullish(), unk_id: z.number().nullish() }),
})

class FileTokenizer implements Tokenizer {
  readonly vocabulary: number
  readonly endOfText: number | null
  readonly unknown: number | null
  /** Whether it inserts something before each text, such as a space. */
  readonly #prepends: boolean
  /**
   * Encoded in front of a text that continues another: a newline, which no token merges with a word, if the
   * tokenizer knows it.
   */
  readonly #before: string
  readonly #ids: Encode

  constructor(
    readonly name: string,
    private readonly text: string,
    private readonly library: LibraryTokenizer,
    json: object,
  ) {
    this.#ids =
      encoderWithWordCache(library) ?? ((text) => library.encode(text, { add_special_tokens: false }).ids)
    const ids = library.get_vocab(true)
    let last = -1
    for (const id of ids.values()) last = Math.max(last, id)
    this.vocabulary = last + 1
    this.endOfText = endTokenAmong(ids)
    const { unk_token: token, unk_id: id } = unknownSchema.parse(json).model
    this.unknown = id ?? (token == null ? null : (ids.get(token) ?? null))
    const end = [...this.#ids('\n')]
    this.#before = end.length > 0 && library.decode(end).includes('\n') ? '\n' : 'a'
    this.#prepends = String(this.#ids('b')) !== String([ids.get('b')])
  }

  json(): string {
    return this.text
  }

  encode(text: string | Uint8Array, continues = false): TokenArray {
    const read = asText(text)
    return tokensFrom(
      needsWide(this.vocabulary),
      continues && this.#prepends ? this.#after(read) : this.#ids(read),
    )
  }

  /**
   * Encodes a letter first, so that whatever the tokenizer inserts comes before that; then drops the ids of
   * both.
   */
  #after(text: string): readonly number[] {
    const letter = this.#ids(this.#before)
    const ids = this.#ids(this.#before + text)
    // The letter may have merged with the text if that was divided in the middle of a word.
    return letter.every((id, i) => id === ids[i]) ? ids.slice(letter.length) : this.#ids(text)
  }

  decode(ids: Iterable<number>): string {
    return this.library.decode(knownIds(ids, this.vocabulary), { clean_up_tokenization_spaces: false })
  }
}

/** How GPT-2 splits a text into words. */
const words = "'s|'t|'re|'ve|'m|'ll|'d| ?\\p{L}+| ?\\p{N}+| ?[^\\s\\p{L}\\p{N}]+|\\s+(?!\\S)|\\s+"

const split = (pattern: string) => ({
  type: 'Split',
  pattern: { Regex: pattern },
  behavior: 'Isolated',
  invert: false,
})

type Part = Readonly<Record<string, unknown>>

/** Rewrites the parts of a tokenizer.json that the JavaScript library interprets differently from Python's. */
function asWritten(json: object): object {
  if (!('pre_tokenizer' in json) || json.pre_tokenizer === null) return json
  return { ...json, pre_tokenizer: { type: 'Sequence', pretokenizers: partsOf(json.pre_tokenizer as Part) } }
}

function partsOf(part: Part): Part[] {
  if (part.type === 'Sequence' && Array.isArray(part.pretokenizers))
    return part.pretokenizers.flatMap(partsOf)
  // In Rust, digits include those of all scripts, and also ² and ½.
  if (part.type === 'Digits') return [split(part.individual_digits === true ? '\\p{N}' : '\\p{N}+')]
  // In Rust, whitespace includes U+0085 but not U+FEFF.
  if (part.type === 'ByteLevel' && part.add_prefix_space === false && part.use_regex !== false)
    return [split(words), { ...part, use_regex: false }]
  return [part]
}

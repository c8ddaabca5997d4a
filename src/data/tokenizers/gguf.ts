// Converts a tokenizer for llama.cpp: byte-level BPE with a pattern that it knows, or BPE in the style of SentencePiece.
import * as z from 'zod'
import { memoized } from '../../base/memoized.js'
import { dataError } from '../data-error.js'
import { mergesOtherwiseInOllama } from './tied-merges.js'
import type { Tokenizer } from './tokenizer.js'

export interface GgufTokenizer {
  /** llama.cpp's name for the way it splits a text. */
  readonly cut: string
  readonly tokens: readonly string[]
  readonly kinds: readonly number[]
  readonly merges: readonly string[]
  /** Set for SentencePiece vocabularies, in which llama.cpp merges the pair whose result has the highest score. */
  readonly sentencePiece?: { readonly scores: readonly number[]; readonly addsSpace: boolean }
  /** Whether special tokens swallow the whitespace after them. llama.cpp does that if the model's name has `phi-3`. */
  readonly stripsLikePhi?: boolean
  /** Says for which texts llama.cpp may give other tokens. */
  readonly warning?: string
}

/** llama.cpp's numbers for kinds of tokens. */
const kind = { normal: 1, unknown: 2, control: 3, userDefined: 4, unused: 5, byte: 6 } as const

const contractions = "(?i:'s|'t|'re|'ve|'m|'ll|'d)"
const leading = '[^\\r\\n\\p{L}\\p{N}]?'
const spaces = '\\s*[\\r\\n]+|\\s+(?!\\S)|\\s+'
const [upper, lower] = ['\\p{Lu}\\p{Lt}', '\\p{Ll}'].map((own) => `[${own}\\p{Lm}\\p{Lo}\\p{M}]`)

/** Patterns for words. They differ in how many digits may form one, and in whether combining marks count as letters. */
const words = (digits: string, marks = ''): string =>
  `${contractions}|${leading}${marks ? `[\\p{L}${marks}]` : '\\p{L}'}+|\\p{N}${digits}| ?[^\\s\\p{L}${marks}\\p{N}]+[\\r\\n]*|${spaces}`
/** In these, a capital letter begins a new word. */
const wordsByCase = (digits: string, ending = ''): string =>
  `${leading}${upper}*${lower}+${ending}|${leading}${upper}+${lower}*${ending}|\\p{N}${digits}| ?[^\\s\\p{L}\\p{N}]+[\\r\\n/]*|${spaces}`

/** llama.cpp's names for the patterns. */
export const patterns: Readonly<Record<string, string>> = {
  [words('')]: 'qwen2',
  [words('', '\\p{M}')]: 'qwen35',
  [words('{1,3}')]: 'llama-bpe',
  [wordsByCase('')]: 'tekken',
  [wordsByCase('{1,3}', `${contractions}?`)]: 'gpt-4o',
}

const byteLevel = z.object({ type: z.literal('ByteLevel'), add_prefix_space: z.literal(false) })
const cuts = z.union([
  byteLevel.transform(() => 'gpt-2'),
  z
    .object({
      type: z.literal('Sequence'),
      pretokenizers: z.tuple([
        z.object({ type: z.literal('Digits'), individual_digits: z.literal(true) }),
        byteLevel,
      ]),
    })
    .transform(() => 'smollm'),
  z
    .object({
      type: z.literal('Sequence'),
      pretokenizers: z.tuple([
        z
          .object({
            type: z.literal('Split'),
            pattern: z.object({ Regex: z.string().refine((pattern) => pattern in patterns) }),
            behavior: z.enum(['Isolated', 'Removed']),
            invert: z.boolean(),
          })
          // The patterns match every character, so keeping only the matches is the same as isolating them.
          .refine(({ behavior, invert }) => invert === (behavior === 'Removed')),
        byteLevel,
      ]),
    })
    .transform(({ pretokenizers: [{ pattern }] }) => patterns[pattern.Regex]),
])

const byteLevelStyle = z.object({
  // Harmless, because keyboards already produce composed letters.
  normalizer: z.object({ type: z.literal('NFC') }).nullish(),
  pre_tokenizer: cuts,
})

const SPACE = '▁'
const ofSpace = z.object({ String: z.literal(' ') })
const replacing = z.object({ type: z.literal('Replace'), pattern: ofSpace, content: z.literal(SPACE) })
const prepending = z.object({ type: z.literal('Prepend'), prepend: z.literal(SPACE) })

/** Tells where a space is inserted: nowhere, at the start of a text, or after every special token too. */
const sentencePieceStyle = z.union([
  z
    .object({
      normalizer: replacing,
      pre_tokenizer: z.object({ type: z.literal('Split'), pattern: ofSpace }).nullish(),
    })
    .transform(() => 'never'),
  z
    .object({
      normalizer: z.object({ normalizers: z.tuple([prepending, replacing]) }),
      pre_tokenizer: z.null().optional(),
    })
    .transform(() => 'always'),
  z
    .object({
      normalizer: z.null().optional(),
      pre_tokenizer: z.object({
        replacement: z.literal(SPACE),
        split: z.literal(false),
        prepend_scheme: z.string(),
      }),
    })
    .transform(({ pre_tokenizer }) => (pre_tokenizer.prepend_scheme === 'never' ? 'never' : 'first')),
])

const schema = z.object({
  added_tokens: z
    .array(
      z.object({
        id: z.number(),
        content: z.string(),
        special: z.boolean().default(false),
        rstrip: z.boolean().optional(),
      }),
    )
    .default([]),
  model: z.object({
    type: z.literal('BPE').default('BPE'),
    byte_fallback: z.boolean().nullish(),
    ignore_merges: z.boolean().nullish(),
    unk_token: z.string().nullish(),
    vocab: z.record(z.string(), z.number()),
    merges: z.array(
      z.union([z.string(), z.tuple([z.string(), z.string()]).transform((pair) => pair.join(' '))]),
    ),
  }),
})

export const splitsLikeQwen = (tokenizer: Tokenizer): boolean =>
  cuts.safeParse(JSON.parse(tokenizer.json()).pre_tokenizer).data === 'qwen2'

/** llama.cpp's own converter takes these for special, whatever the file says. */
const looksSpecial = /^<[|｜].*[|｜]>$|^<(pad|mask|2mass|unused.*)>$|^\[@BOS@\]$/s

/**
 * @param prompt one that the chat template writes, if the model is meant for conversations
 * @throws UserError if llama.cpp would split texts differently
 */
export function ggufTokenizer(tokenizer: Tokenizer, prompt = ''): GgufTokenizer {
  const json: unknown = JSON.parse(tokenizer.json())
  const data = supported(schema, json)
  const { vocabulary } = tokenizer
  const withRole = Object.values(tokenizer.special ?? {}).flat()
  const tokens = Array.from({ length: vocabulary }, (_, id) => `[unused${id}]`)
  const kinds: number[] = new Array(vocabulary).fill(kind.unused)
  for (const [token, id] of Object.entries(data.model.vocab)) {
    tokens[id] = token
    kinds[id] = kind.normal
  }
  for (const { id, content, special } of data.added_tokens) {
    tokens[id] = content
    // llama.cpp does not print control tokens, but tags such as <think> are part of an answer.
    kinds[id] =
      special || withRole.includes(id) || looksSpecial.test(content) ? kind.control : kind.userDefined
  }
  const { merges, byte_fallback, ignore_merges } = data.model
  if (byte_fallback && !byteLevelStyle.safeParse(json).success)
    return asSentencePiece(tokens, kinds, data, supported(sentencePieceStyle, json), prompt)
  const cut = supported(byteLevelStyle, json).pre_tokenizer
  return {
    // These two have the same pattern. With Llama 3's, a word that is in the vocabulary needs no merges.
    cut: cut === 'llama-bpe' && ignore_merges === false ? 'dbrx' : cut,
    ...{ tokens, kinds, merges },
    ...(approximated.includes(cut) && { warning: differences.pattern }),
  }
}

function asSentencePiece(
  tokens: readonly string[],
  kinds: readonly number[],
  { model: { merges, unk_token }, added_tokens }: z.infer<typeof schema>,
  prefix: string,
  prompt: string,
): GgufTokenizer {
  // A token ranks as the first merge that yields it.
  const ranks = new Map(merges.map((merge, rank) => [merge.replace(' ', ''), rank] as const).reverse())
  const kindOf = (token: string, id: number) => {
    if (/^<0x[0-9A-F]{2}>$/.test(token)) return kind.byte
    // Ollama matches user-defined tokens in the order of their ids, so it would split Gemma's runs of whitespace.
    if (/^[\s▁]+$/.test(token)) return kind.normal
    return token === unk_token ? kind.unknown : kinds[id]
  }
  return {
    cut: 'default',
    tokens: tokens.map((token, id) =>
      kindOf(token, id) === kind.userDefined ? token.replaceAll(SPACE, ' ') : token,
    ),
    kinds: tokens.map(kindOf),
    merges: [],
    sentencePiece: {
      scores: tokens.map((token) => -(ranks.get(token) ?? merges.length)),
      addsSpace: prefix === 'always' || (prefix === 'first' && !beginsWithAdded(prompt, added_tokens)),
    },
    ...(stripsLikePhi(added_tokens) && { stripsLikePhi: true }),
    ...(differsInWhitespace(prompt, prefix, added_tokens) && { warning: differences.whitespace }),
  }
}

type AddedTokens = z.infer<typeof schema>['added_tokens']

const beginsWithAdded = (prompt: string, added: AddedTokens): boolean =>
  added.some(({ content }) => prompt.startsWith(content))

/** For Phi-3, llama.cpp looks up four tokens by their text, and fails without them (llama-vocab.cpp). */
function stripsLikePhi(added: AddedTokens): boolean {
  const unstripped = added.flatMap(({ content, rstrip }) => (rstrip ? [] : [content]))
  return (
    unstripped.sort().join() === '<s>,<unk>,<|endoftext|>' && added.some(({ content }) => content === '</s>')
  )
}

/** llama.cpp adds a space either after all special tokens and at the start, or nowhere. */
const differsInWhitespace = (prompt: string, prefix: string, added: AddedTokens): boolean =>
  (prefix === 'first' && !beginsWithAdded(prompt, added)) ||
  (added.some(({ rstrip }) => rstrip) && !stripsLikePhi(added))

const approximated = ['tekken', 'gpt-4o']

const differences = {
  pattern:
    "llama.cpp approximates this tokenizer's pattern, so words with combining marks or with capitals outside ASCII may get other tokens there.",
  whitespace:
    'llama.cpp treats whitespace after special tokens differently from this tokenizer, so a message may begin with other tokens there.',
  marks:
    'Ollama 0.24 splits words at combining marks, unlike this tokenizer, so some prompts get other tokens there.',
  ties: 'Ollama 0.24 splits a run of equal characters, such as }}}, at another place than this tokenizer, so some prompts get other tokens there.',
  composition:
    'Some accents are separate characters in this dataset. The tokenizer composes them, but llama.cpp and Ollama do not, so send them text in NFC.',
  unsupported:
    'llama.cpp and Ollama do not support this tokenizer, so the model can be exported only for transformers.',
}

const stylesOf = memoized((tokenizer: Tokenizer) => {
  const json = JSON.parse(tokenizer.json())
  return {
    bytes: byteLevelStyle.safeParse(json).data,
    prefix: sentencePieceStyle.safeParse(json).data,
    added: schema.shape.added_tokens.catch([]).parse(json.added_tokens),
  }
})

/** Says why llama.cpp, and so Ollama, may get other tokens for a prompt; undefined if there is no reason. */
export function tokenDifferenceIn(prompt: string, tokenizer: Tokenizer): string | undefined {
  const { bytes, prefix, added } = stylesOf(tokenizer)
  if (bytes === undefined) {
    if (prefix === undefined) return differences.unsupported
    return differsInWhitespace(prompt, prefix, added) ? differences.whitespace : undefined
  }
  const isStripped = (token: string) =>
    prompt
      .split(token)
      .slice(1)
      .some((rest) => /^\s/.test(rest))
  if (added.some(({ content, rstrip }) => rstrip && isStripped(content))) return differences.whitespace
  if (approximated.includes(bytes.pre_tokenizer) && /\p{M}|(?![A-Z])\p{Lu}/u.test(prompt))
    return differences.pattern
  if (bytes.pre_tokenizer === 'qwen35' && /\p{M}/u.test(prompt)) return differences.marks
  if (bytes.normalizer && prompt.normalize() !== prompt) return differences.composition
  // Ollama tokenizes for Qwen3, Qwen3.5 and LFM2 itself. These tokens tell them from the models that share their patterns.
  const telltale = bytes.pre_tokenizer.startsWith('qwen') ? '<think>' : '<|tool_call_start|>'
  const isOllamas = added.some(({ content }) => content === telltale)
  return isOllamas && mergesOtherwiseInOllama(prompt, tokenizer) ? differences.ties : undefined
}

function supported<Data>(style: z.ZodType<Data>, json: unknown): Data {
  const { data, error } = style.safeParse(json)
  if (error === undefined) return data
  throw dataError(
    `llama.cpp does not support the tokenizer of this model (${error.issues[0].path.join('.') || 'pre_tokenizer'})`,
    'export the model for transformers, without --gguf',
  )
}

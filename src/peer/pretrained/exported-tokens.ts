// The special tokens of an exported model, and what other programs will do differently with its tokens.

import { templateOf } from '../../data/chat/template.js'
import { splitsLikeQwen } from '../../data/tokenizers/gguf.js'
import { singleToken } from '../../data/tokenizers/special-tokens.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import type { BaseModel } from '../../protocol/swarmfile/base-model.js'
import type { ChatFacts, SpecialTokens } from '../../protocol/swarmfile/data-schema.js'
import { familyOf } from '../../training/model/families/families.js'
import type { Decoder } from '../../training/model/pretrained/decoder.js'

/** How a model reads and ends texts. */
export interface TokenConventions {
  readonly tokenizer: Tokenizer
  /** The model's chat template; null if it simply continues a text. */
  readonly template?: string | null
  /** Whether its last run trained it on conversations; undefined if it is not from a run. */
  readonly learnedAnswers?: boolean
  readonly chats?: ChatFacts
  /** The settings that the publisher of its base model recommends. */
  readonly sampling?: BaseModel['sampling']
}

/** A publisher who names other settings but no temperature means that of transformers, which is 1. */
export const exportedSampling = ({ sampling }: Pick<TokenConventions, 'sampling'>) => ({
  temperature: sampling === undefined ? 0.8 : 1,
  ...sampling,
})

/** The token with which the template ends every answer; null if it uses several, or none. */
export const endOfAnswers = ({ template, tokenizer }: TokenConventions): number | null =>
  template == null ? null : singleToken(tokenizer, templateOf(template).ending.trim())

/**
 * Those that the model came with, or else the end of text in every role. The end of answers is among `eos`, and
 * first once the model has learned it, because many programs stop only at that one.
 */
export function exportedTokens(speech: TokenConventions): SpecialTokens {
  const { special, startOfText, endOfText } = speech.tokenizer
  const own = special?.eos ?? [endOfText]
  const ofAnswers = endOfAnswers(speech)
  const isFirst = speech.learnedAnswers === true || special?.eos === undefined
  const eos = [...new Set(isFirst ? [ofAnswers, ...own] : [...own, ofAnswers])].filter((id) => id !== null)
  const bos = special?.bos ?? startOfText ?? (special === undefined ? (endOfText ?? undefined) : undefined)
  return { ...special, bos, eos: eos.length === 0 ? undefined : eos }
}

/** @param format GGUF is for llama.cpp and Ollama, a folder for transformers */
export function tokenWarnings(
  speech: TokenConventions,
  decoder: Decoder | null,
  format: 'gguf' | 'folder',
): readonly string[] {
  const { template, tokenizer } = speech
  const ending = template == null ? '' : templateOf(template).ending
  const family = decoder?.kind === 'llama' ? familyOf(decoder.config) : null
  const isOverridden = family?.assumesQwenTokenizer === format && !splitsLikeQwen(tokenizer)
  const warnings = [
    ending !== '' &&
      endOfAnswers(speech) === null &&
      `Answers end with ${JSON.stringify(ending)}, which is more than one token, so ${format === 'gguf' ? 'llama.cpp' : 'transformers'} does not stop there by itself. Give it this text as a stop string.`,
    isOverridden &&
      (format === 'gguf'
        ? "Ollama splits text for every qwen3 as Qwen's tokenizer does, but this model was trained with another, so it may get other tokens there, above all for numbers. llama.cpp is not affected."
        : "AutoTokenizer splits text for every qwen2 as Qwen's tokenizer does, but this model was trained with another, so it would get other tokens, above all for numbers. Load the tokenizer with PreTrainedTokenizerFast.from_pretrained."),
  ]
  return warnings.filter((warning) => warning !== false)
}

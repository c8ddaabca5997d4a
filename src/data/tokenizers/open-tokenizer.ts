// Opens the tokenizer that a run names: bytes, GPT-2's, or that of a tokenizer.json.
import type { DataConfig } from '../../protocol/swarmfile/data-schema.js'
import { byteTokenizer } from './byte.js'
import { withSpecialTokens } from './special-tokens.js'
import type { Tokenizer } from './tokenizer.js'

/**
 * @param name `byte`, `gpt2`, or the path of a `tokenizer.json`
 * @throws UserError of kind `data` that says what is wrong with the file
 */
export async function openTokenizer(name: string): Promise<Tokenizer> {
  if (name === 'byte') return byteTokenizer
  // Loaded only when needed, because vocabularies are large.
  if (name === 'gpt2') return (await import('./gpt2.js')).gpt2()
  return (await import('./file.js')).tokenizerOfFile(name)
}

/** A run's tokenizer, with the special tokens of its model. @throws like `openTokenizer` */
export const openRunTokenizer = async ({ tokenizer, specialTokens }: DataConfig): Promise<Tokenizer> =>
  withSpecialTokens(await openTokenizer(tokenizer), specialTokens)

/** Tokenizers that come with skein. */
export const builtinTokenizers: readonly string[] = ['byte', 'gpt2']
export const isBuiltinTokenizer = (name: string): boolean => builtinTokenizers.includes(name)

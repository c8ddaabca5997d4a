// Where a model's answer ends.
import { endsOf } from '../tokenizers/special-tokens.js'
import type { Tokenizer } from '../tokenizers/tokenizer.js'
import type { ChatTemplate } from './template.js'

/** The token sequences that end an answer: the template's, and those that end any text. */
export const endTokensOf = (template: ChatTemplate, tokenizer: Tokenizer): readonly (readonly number[])[] => [
  ...(template.ending === '' ? [] : [[...tokenizer.encode(template.ending, true)]]),
  ...endsOf(tokenizer).map((id) => [id]),
]

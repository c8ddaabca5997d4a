// Turns what the user of a tab has typed into the model's input.

import { opening } from '../../../data/chat/conversation.js'
import { endTokensOf } from '../../../data/chat/end-tokens.js'
import { endsOf, plainTokens } from '../../../data/tokenizers/special-tokens.js'
import type { Tokenizer } from '../../../data/tokenizers/tokenizer.js'
import type { GenerationRequest } from '../../../protocol/ports/trainer.js'

/** Only tabs whose model answers questions download it. */
export const loadJinja = () => import('../../../data/chat/template.js')

/** The prompt's tokens, and those at which to stop. With a chat template, the prompt is a question. */
export async function requestFor(
  prompt: string,
  tokenizer: Tokenizer,
  source: string | undefined,
  system?: string,
): Promise<Pick<GenerationRequest, 'prompt' | 'endings'>> {
  if (source === undefined)
    return { prompt: [...plainTokens(tokenizer, prompt)], endings: endsOf(tokenizer).map((id) => [id]) }
  const template = (await loadJinja()).templateOf(source)
  const question = template.ask([...opening(system), { role: 'user', content: prompt }])
  return { prompt: [...tokenizer.encode(question)], endings: endTokensOf(template, tokenizer) }
}

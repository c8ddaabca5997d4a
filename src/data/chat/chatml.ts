// ChatML, the chat template for models that have none of their own.
import { singleToken } from '../tokenizers/special-tokens.js'
import type { Tokenizer } from '../tokenizers/tokenizer.js'

/** Written exactly in the form that other programs recognise. */
export const chatml =
  "{% for message in messages %}{{'<|im_start|>' + message['role'] + '\\n' + message['content'] + '<|im_end|>' + '\\n'}}{% endfor %}{% if add_generation_prompt %}{{ '<|im_start|>assistant\\n' }}{% endif %}"

/**
 * ChatML as a model with this tokenizer can use it: after its BOS, and with its own eos after each answer if it has
 * no token for `<|im_end|>`. Other programs stop only at a token, and would show a mark that is spelled out.
 */
export function chatmlFor(tokenizer: Tokenizer): string {
  const [bos, eos] = [tokenizer.startOfText, tokenizer.endOfText].map((id) => {
    const text = id == null ? null : tokenizer.decode([id])
    return text !== null && singleToken(tokenizer, text) === id ? JSON.stringify(text) : null
  })
  const start = bos === null ? '' : `{{ ${bos} }}`
  if (eos === null || singleToken(tokenizer, '<|im_end|>') !== null) return start + chatml
  return (
    start +
    chatml.replace("'<|im_end|>'", (mark) => `(${eos} if message['role'] == 'assistant' else ${mark})`)
  )
}

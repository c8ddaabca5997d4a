// Tiny tokenizers that treat whitespace in the ways of four families.

import { tokenizerIn } from '../../../src/data/tokenizers/file.js'
import type { Tokenizer } from '../../../src/data/tokenizers/tokenizer.js'

export function sentencePiece(style: 'phi' | 'llama' | 'mistral' | 'gemma'): Tokenizer {
  const added = ['<unk>', '<s>', '<|endoftext|>', '</s>', '<m>', ...(style === 'gemma' ? ['\n', '\n\n'] : [])]
  const tokens = [...new Set([...added, '\n', '\n\n', '▁', 'a', 'b', '▁a', 'ab'])]
  const replace = { type: 'Replace', pattern: { String: ' ' }, content: '▁' }
  const prepend = { type: 'Sequence', normalizers: [{ type: 'Prepend', prepend: '▁' }, replace] }
  const json = {
    added_tokens: added.map((content, id) => ({
      id,
      content,
      special: id < 5,
      normalized: false,
      rstrip: style === 'phi' && id > 2,
    })),
    normalizer: { phi: prepend, llama: prepend, mistral: null, gemma: replace }[style],
    pre_tokenizer:
      style === 'mistral'
        ? { type: 'Metaspace', replacement: '▁', prepend_scheme: 'first', split: false }
        : null,
    post_processor: {
      type: 'TemplateProcessing',
      single: [{ SpecialToken: { id: '<s>' } }, { Sequence: { id: 'A' } }],
      special_tokens: { '<s>': { ids: [1] } },
    },
    decoder: { type: 'Replace', pattern: { String: '▁' }, content: ' ' },
    model: {
      ...{ type: 'BPE', byte_fallback: true, unk_token: '<unk>', merges: ['▁ a', 'a b', '\n \n'] },
      vocab: Object.fromEntries(tokens.map((token, id) => [token, id])),
    },
  }
  return tokenizerIn(style, JSON.stringify(json))
}

// The tokenizers of some text models, such as Gemma 3 270M, end with a token for images that the model has no embedding
// for. Runs then use a copy of the tokenizer without it, which is kept in the cache.
import { dirname } from 'node:path'
import { contentName } from '../../base/node/content-name.js'
import { skeinCache } from '../../base/node/user-cache.js'
import { openTokenizer } from '../../data/tokenizers/open-tokenizer.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import { writeFileAtomically } from '../store/atomic.js'
import { ensureFolder } from '../store/versioned-files.js'

export const cachedTokenizer = (name: string): string => skeinCache(process.env, 'tokenizers', `${name}.json`)

/** @param vocabulary of the model */
export async function withoutImageToken(tokenizer: Tokenizer, vocabulary?: number): Promise<Tokenizer> {
  if (tokenizer.vocabulary - 1 !== vocabulary || !/^<.*image.*>$/.test(tokenizer.decode([vocabulary])))
    return tokenizer
  const json: { added_tokens: { id: number }[] } = JSON.parse(tokenizer.json())
  const added_tokens = json.added_tokens.filter(({ id }) => id < vocabulary)
  const bytes = new TextEncoder().encode(JSON.stringify({ ...json, added_tokens }))
  const path = cachedTokenizer(contentName(bytes))
  await ensureFolder(dirname(path))
  await writeFileAtomically(path, [bytes])
  return openTokenizer(path)
}

// Reads the special tokens of a transformers model, which up to four of its files name.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { idsOf } from '../../data/tokenizers/same-tokens.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import { MAX_END_TOKENS, type SpecialTokens } from '../../protocol/swarmfile/data-schema.js'

/** A special token, either as text or along with rules for matching it. */
const token = z
  .union([z.string(), z.object({ content: z.string() }).transform(({ content }) => content)])
  .optional()
  .catch(undefined)
const namesSchema = z.object({ bos_token: token, eos_token: token, unk_token: token, pad_token: token })
type Names = z.infer<typeof namesSchema>

const ids = z.union([z.array(z.number()), z.number().transform((id) => [id])]).catch([])
const idsSchema = z.object({ bos_token_id: ids, eos_token_id: ids, pad_token_id: ids })

/** The tokenizer's special tokens as text. Older models have them only in special_tokens_map.json. */
export async function tokenNames(folder: string): Promise<Names> {
  const files = await objectsIn(folder, 'special_tokens_map.json', 'tokenizer_config.json')
  return namesSchema.parse(Object.assign({}, ...files))
}

/**
 * Reads the ids of a model's special tokens; undefined if the model names none. Ids that the tokenizer lacks, such as
 * -1, stand for "none".
 */
export async function pretrainedTokens(
  folder: string,
  tokenizer: Tokenizer,
): Promise<SpecialTokens | undefined> {
  const names = await tokenNames(folder)
  const configs = (await objectsIn(folder, 'config.json', 'generation_config.json')).map((config) =>
    idsSchema.parse(config),
  )
  const known = idsOf(tokenizer)
  const named = (role: keyof Names) => [names[role] ?? []].flat().flatMap((name) => known.get(name) ?? [])
  const configured = (key: keyof (typeof configs)[number]) =>
    configs
      .flatMap((config) => config[key])
      .filter((id) => Number.isInteger(id) && id >= 0 && id < tokenizer.vocabulary)
  const [bos] = named('bos_token')
  const [configBos] = configured('bos_token_id')
  const eos = [...new Set([...named('eos_token'), ...configured('eos_token_id')])].slice(0, MAX_END_TOKENS)
  const found = Object.entries({
    bos,
    configBos: configBos === bos ? undefined : configBos,
    eos: eos.length === 0 ? undefined : eos,
    pad: [...named('pad_token'), ...configured('pad_token_id')][0],
    unk: named('unk_token')[0],
  }).filter(([, id]) => id !== undefined)
  return found.length === 0 ? undefined : Object.fromEntries(found)
}

/** An unreadable file counts as missing, because a model can do without any of these. */
export const objectsIn = (folder: string, ...names: readonly string[]): Promise<Record<string, unknown>[]> =>
  Promise.all(
    names.map(async (name) => {
      try {
        return z.looseObject({}).parse(JSON.parse(await readFile(join(folder, name), 'utf8')))
      } catch {
        return {}
      }
    }),
  )

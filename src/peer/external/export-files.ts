// Completes a folder to which transformers or PEFT has written weights: tokenizer, end tokens and processors.
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { processorFiles } from '../../data/hub/model-formats.js'
import { idsOf } from '../../data/tokenizers/same-tokens.js'
import { exportedTokens, type TokenConventions, tokenWarnings } from '../pretrained/exported-tokens.js'
import { isPretrained, writeJson } from '../pretrained/pretrained.js'
import { objectsIn } from '../pretrained/pretrained-tokens.js'
import { writeFileAtomically } from '../store/atomic.js'

const GENERATION = 'generation_config.json'
const otherInputs = { vision_config: 'images', audio_config: 'audio' }

/** @returns what will work differently in transformers */
export async function completeExport(
  base: string,
  folder: string,
  speech: TokenConventions,
): Promise<readonly string[]> {
  const [before, after] = await Promise.all([base, isPretrained(folder) ? folder : base].map(inputsOf))
  const lost = before.filter((input) => !after.includes(input))
  const processors = after.length === 0 ? [] : processorFiles.filter((name) => existsSync(join(base, name)))
  for (const name of ['tokenizer.json', ...processors])
    await writeFileAtomically(join(folder, name), [await readFile(join(base, name))])
  await writeEnds(base, folder, speech)
  const warnings = [
    lost.length > 0 &&
      `The export has only the language model, the only part that transformers loads for training on text. The base's weights and processor for ${lost.join(' and ')} are left out, so it reads only text, and has another architecture.`,
    after.length > 0 &&
      processors.length === 0 &&
      `The export has no processor for ${after.join(' and ')}, as there is none in ${base}. Load the original model's with AutoProcessor.`,
  ]
  return [...tokenWarnings(speech, null, 'folder'), ...warnings.filter((warning) => warning !== false)]
}

/** What a model reads besides text. */
async function inputsOf(folder: string): Promise<string[]> {
  const [config] = await objectsIn(folder, 'config.json')
  return Object.entries(otherInputs).flatMap(([key, input]) => (config[key] == null ? [] : [input]))
}

/** Programs look for the template and for the end of answers in different files, so all of them have to agree. */
async function writeEnds(base: string, folder: string, speech: TokenConventions): Promise<void> {
  const { template, tokenizer } = speech
  const { eos = [] } = exportedTokens(speech)
  const [name] = [...idsOf(tokenizer)].find(([, id]) => id === eos[0]) ?? []
  for (const file of ['tokenizer_config.json', 'special_tokens_map.json']) {
    if (!existsSync(join(base, file))) continue
    const [config] = await objectsIn(base, file)
    await writeJson(join(folder, file), {
      ...config,
      ...(name !== undefined && { eos_token: name }),
      ...(template != null && 'chat_template' in config && { chat_template: template }),
    })
  }
  if (template != null)
    await writeFileAtomically(join(folder, 'chat_template.jinja'), [Buffer.from(template)])
  // With this mark, transformers may take the end tokens from config.json again.
  const [{ _from_model_config: _, ...generation }] = await objectsIn(
    isPretrained(folder) ? folder : base,
    GENERATION,
  )
  const ends = [...new Set([eos, generation.eos_token_id ?? []].flat())]
  await writeJson(join(folder, GENERATION), { ...generation, ...(ends.length > 0 && { eos_token_id: ends }) })
}

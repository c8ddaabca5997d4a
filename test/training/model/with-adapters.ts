// Small decoders with a frozen base and adapters, all far from their initial values, so that every part matters.
import { fillNormal } from '../../../src/base/random-stream.js'
import { baseTensors, cachedBase, writeBase } from '../../../src/peer/pretrained/base-file.js'
import { type AdapterConfig, adapterSchema } from '../../../src/protocol/swarmfile/adapter-schema.js'
import { adapted } from '../../../src/training/model/adapters/adapted.js'
import { merged } from '../../../src/training/model/adapters/lora.js'
import { resolveModel } from '../../../src/training/model/config.js'
import { gpt } from '../../../src/training/model/gpt.js'
import { llama } from '../../../src/training/model/llama.js'
import { type LlamaChoice, resolveLlama } from '../../../src/training/model/llama-sizes.js'
import type { DecoderModel, Model } from '../../../src/training/model/model.js'
import { fromPretrained, lazy, toPretrained } from '../../../src/training/model/pretrained/tensors.js'

const sizes = { preset: 'nano', width: 32, heads: 2, layers: 2, context: 12 } as const

/** Its hidden size is no multiple of a block, so one of its matrices stays in 16 bits. */
export const smallLlama = (choice: Partial<LlamaChoice> = {}, vocabulary = 64): DecoderModel =>
  llama(resolveLlama({ ...sizes, keyHeads: 1, hidden: 48, ...choice }, vocabulary))

export const smallDecoders: Readonly<Record<string, DecoderModel>> = {
  'a Llama with a head of its own': smallLlama({ ownHead: true }),
  'a Qwen2': smallLlama({ variant: 'qwen2' }),
  'a Qwen3': smallLlama({ variant: 'qwen3', headSize: 32 }),
  'a GPT-2': gpt(resolveModel(sizes, 64)),
  'a GPT-Neo': gpt({ ...resolveModel(sizes, 64), family: 'gpt-neo' }),
}

export function shaken({ layout, initial }: Pick<Model, 'layout' | 'initial'>): Float32Array {
  const theta = new Float32Array(layout.size)
  fillNormal(theta, 0.1, 1, 1)
  for (const [i, value] of initial(1).entries()) theta[i] += value
  return theta
}

/** Writes the base to the cache. */
export async function withAdapters(whole: DecoderModel, settings: Partial<AdapterConfig> = {}) {
  const { decoder } = whole
  const adapter = adapterSchema.parse({ rank: 3, alpha: 5, ...settings })
  const original = shaken(whole)
  const base = cachedBase(
    await writeBase(toPretrained(original, decoder).map(lazy), decoder, adapter.baseBits),
  )
  const model = adapted(whole, { adapter, base })
  const tensors = baseTensors(base, decoder, adapter.baseBits)
  const theta = shaken(model)
  return {
    ...{ model, adapter, original, theta },
    frozen: await fromPretrained(tensors, decoder),
    merged: await fromPretrained(merged(tensors, theta, decoder, adapter), decoder),
  }
}

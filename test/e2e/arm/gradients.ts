// A program that prints, as JSON, the gradients that this processor computes for the adapters of a tiny Llama.
import { type Int8Range, int8Ranges } from '../../../src/protocol/inner/packed-row.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { freshInner } from '../../../src/training/engine/engine.js'
import { registerGradients } from '../../../src/training/engine/gradients.js'
import { ensureWritten, int8FileOf } from '../../../src/training/engine/int8/int8-file.js'
import { exactRange } from '../../../src/training/engine/int8/processor-check.js'
import { hostEngine } from '../../../src/training/engine/onnx/host-engine.js'
import { llama } from '../../../src/training/model/llama.js'
import { resolveLlama } from '../../../src/training/model/llama-sizes.js'
import type { Model } from '../../../src/training/model/model.js'
import { batchWith, row } from '../../training/engine/replayed.js'
import { withAdapters } from '../../training/model/with-adapters.js'

export interface Computed {
  readonly arch: string
  readonly exactRange: Int8Range | null
  readonly gradients: Readonly<Record<Int8Range | 'float32', readonly number[]>>
}

registerGradients()
const sizes = {
  preset: 'nano',
  width: 32,
  heads: 2,
  keyHeads: 1,
  hidden: 40,
  layers: 1,
  context: 12,
} as const
const { model, theta } = await withAdapters(llama(resolveLlama(sizes, 69), row))

async function gradientOf(one: Model): Promise<number[]> {
  const engine = await hostEngine(one, innerSchema.parse({}), 1)
  const { gradient } = await engine.train(theta, freshInner(theta.length)).gradient(batchWith([]))
  return [...gradient]
}

const gradients: Record<string, number[]> = { float32: await gradientOf(model) }
for (const range of int8Ranges) {
  const int8 = await int8FileOf(model.base!, range)
  await ensureWritten(model, int8, 1)
  gradients[range] = await gradientOf({ ...model, int8 })
}
console.log(JSON.stringify({ arch: process.arch, exactRange: await exactRange(), gradients }))

// What each family asks of a GPU on the engine `torch`, counted on PyTorch's device `meta` by meta_gpu.py.

import assert from 'node:assert/strict'
import { packedRow } from '../../../src/protocol/inner/packed-row.js'
import { innerSchema } from '../../../src/protocol/swarmfile/inner-schema.js'
import { decoderFootprints } from '../../../src/training/engine/torch/footprint.js'
import { TorchProcess } from '../../../src/training/engine/torch/process.js'
import { describeModel } from '../../../src/training/engine/torch/torch-engine.js'
import { llama } from '../../../src/training/model/llama.js'
import { resolveLlama } from '../../../src/training/model/llama-sizes.js'
import { largeFamilies } from '../reference/large-families.js'
import { withBase } from '../reference/large-qwen.js'
import { startMetaGpu } from '../reference/meta-gpu.js'

const CONTEXT = 2048
const size = { slots: CONTEXT, targets: CONTEXT }
const device = { isGpu: true, hasBf16: true, fusesAttention: true, free: 80e9 }
const long = [new Int32Array(CONTEXT + 1).fill(1)]

describe('A step of torch with adapters, for a row of 2,048 tokens', () => {
  let torch: TorchProcess
  before(async () => {
    torch = new TorchProcess(await startMetaGpu({ bytes: device.free, device }))
  })
  after(() => torch.program.close())

  /** @returns how many times the counted activations are planned, and the inputs that attention got */
  async function stepOf(name: string, conversations: Int32Array[], recomputes: boolean, layers?: number) {
    const { vocabulary, choice } = largeFamilies[name]
    const config = resolveLlama({ ...choice, context: CONTEXT, layers: layers ?? choice.layers }, vocabulary)
    const model = { ...withBase(llama(config, size)), recomputes }
    await torch.ask({ do: 'model', model: 0, ...describeModel(model, innerSchema.parse({}), true) })
    await torch.ask({ do: 'train', session: 0, model: 0 })
    await torch.ask({ do: 'reset' })
    const counted = () => torch.ask<{ bytes: number; attention: string[] }>({ do: 'peak' })
    const before = await counted()
    const attachment = [packedRow(conversations, size)]
    await torch.ask({ do: 'gradient', session: 0, rows: 1, micro_batch_size: 1, attachment })
    const { bytes, attention } = await counted()
    await torch.ask({ do: 'end', session: 0 })
    await torch.ask({ do: 'unload' })
    const footprint = decoderFootprints(model, model.decoder!, null, device)[Number(recomputes)]
    return { ratio: (await footprint.activations(1)) / (bytes - before.bytes), attention }
  }

  for (const [name, { choice }] of Object.entries(largeFamilies))
    it(`of ${name} attends in bfloat16, and is planned with at most a fifth too much`, async () => {
      const masked = choice.options?.sliding_window === undefined ? [] : ['torch.bfloat16, masked']
      for (const [recomputes, layers] of [[false], [true, 6]] as const) {
        const { ratio, attention } = await stepOf(name, long, recomputes, layers)
        assert.deepEqual(attention, ['torch.bfloat16, causal', ...masked])
        assert.ok(ratio >= 1 && ratio <= 1.2, `${ratio} times the count is planned`)
      }
    })

  for (const [name, shared, own, count] of [
    ['SmolLM3-3B', 500, 250, 6],
    ['Qwen3.5-0.8B', 0, 20, 100],
  ] as const)
    it(`of ${name} keeps to its plan if unpacking and padding make the row much longer`, async () => {
      const conversations = Array.from({ length: count }, (_, at) =>
        new Int32Array(shared + own).fill(-1).fill(at + 1, shared),
      )
      const { ratio } = await stepOf(name, conversations, false, 4)
      assert.ok(ratio >= 1, `${ratio} times the count is planned`)
    })
})

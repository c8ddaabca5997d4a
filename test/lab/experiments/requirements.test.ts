// The memory that `skein plan` predicts.
import assert from 'node:assert/strict'
import { memoryOf } from '../../../src/lab/experiments/requirements.js'
import { readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { adapterSchema } from '../../../src/protocol/swarmfile/adapter-schema.js'
import { architectureOf } from '../../../src/training/model/kinds.js'

describe('The planned memory of a fine-tune', () => {
  it('includes the frozen base, at its number of bits', () => {
    const { run } = readSwarmFile('solo', [
      'run.model={ kind: llama, width: 2048, hidden: 8192, heads: 32, layers: 24 }',
    ])
    const data = { vocabulary: 49_152 }
    const weights = architectureOf(run.model, data).layout.size
    for (const baseBits of [16, 8, 4]) {
      const { worker } = memoryOf({ ...run, adapter: adapterSchema.parse({ baseBits, rank: 1 }) }, data)
      const bits = (8 * worker) / weights
      assert.ok(bits > baseBits && bits < baseBits + 2, `${bits} bits for each weight`)
    }
  })
})

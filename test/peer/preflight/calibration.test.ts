// What a peer says about its memory before it trains.

import assert from 'node:assert/strict'
import { readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { memoryWarning } from '../../../src/peer/preflight/calibration.js'
import { besideTrainer } from '../../../src/peer/setup.js'
import { apartBytes } from '../../../src/protocol/outer/memory.js'
import { architectureOf } from '../../../src/training/model/kinds.js'

describe('A peer that needs 4 GB for a model of 100M parameters', () => {
  const warning = (available: number | null, apart = apartBytes(100e6)) =>
    memoryWarning({ total: 4e9, available, microBatch: 8 }, apart)

  it('says nothing if all of it fits, or if the memory is unknown', () => {
    assert.deepEqual([warning(6.4e9), warning(4e9, 0), warning(null)], [null, null, null])
  })

  it('warns at the start if it would run out of memory once it has no leader', () => {
    assert.match(
      warning(5e9) ?? '',
      /loses its leader .* another 2400 MB of memory, but only 1000 MB is left/,
    )
  })

  it('suggests smaller parts of a batch only if there can be any', () => {
    assert.match(warning(5e9) ?? '', /--micro-batch/)
    assert.doesNotMatch(
      memoryWarning({ total: 4e9, available: 5e9, microBatch: 1 }, 2e9) ?? '',
      /--micro-batch/,
    )
  })

  it('warns first of what it needs with a leader', () => {
    assert.match(warning(3e9) ?? '', /^Training and holding the run's state may need more memory/)
  })
})

describe("A peer's memory plan", () => {
  it('counts the copies of a large model that rounds ahead and uncompressed updates keep, and none for overlap', () => {
    const copies = (...set: string[]) => {
      const { run } = readSwarmFile('solo', ['run.model.width=1536', 'run.compression.codec=int4', ...set])
      const model = architectureOf(run.model, { vocabulary: 256 })
      return (besideTrainer(model, run).exchange ?? 0) / (4 * model.layout.size)
    }
    assert.equal(copies(), 0)
    assert.equal(copies('run.inner.overlap=true'), 0)
    assert.equal(copies('run.roundsAhead=1'), 2)
    assert.equal(copies('run.compression.codec=fp32'), 2)
  })
})

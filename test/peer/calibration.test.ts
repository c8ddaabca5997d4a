// What a peer says about its memory before it trains.
import assert from 'node:assert/strict'
import { memoryWarning } from '../../src/peer/calibration.js'
import { apartBytes } from '../../src/protocol/outer/memory.js'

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

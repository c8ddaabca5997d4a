import assert from 'node:assert/strict'
import { keptVersions, retentionOf } from '../../../src/peer/checkpoints/thinning.js'

describe('The checkpoints that a run keeps', () => {
  const checkpoints = { keep: 3, everyVersions: 12 }

  it('are the newest, and up to eight older ones that fit in 10 GB', () => {
    const older = (parameters: number, given = {}) =>
      retentionOf({ checkpoints: { ...checkpoints, ...given } }, parameters).older
    assert.deepEqual([older(135e6), older(1e9), older(3e9), older(135e6, { older: 0 })], [8, 2, 1, 0])
  })

  it('do not include a version that is neither scheduled nor the newest', () => {
    assert.deepEqual(keptVersions([50, 49, 48, 36, 24, 12], { ...checkpoints, older: 0 }), [50, 48, 36])
    assert.deepEqual(keptVersions([50, 49, 48, 36, 24, 12], { ...checkpoints, older: 1 }), [50, 48, 36, 12])
  })

  it('have one from before any moment, of at most ten times its age, through 10,000 checkpoints', () => {
    const retention = retentionOf({ checkpoints }, 135e6)
    let kept: number[] = []
    let widest = 1
    for (let version = 12; version <= 120_000; version += 12) {
      kept = keptVersions([version, ...kept], retention)
      const ages = kept.map((one) => version - one + 12)
      widest = Math.max(widest, ...ages.slice(1).map((age, at) => age / ages[at]))
      assert.ok(kept.length <= 11 && kept.at(-1) === 12)
    }
    assert.deepEqual(kept.slice(0, 3), [120_000, 119_988, 119_976])
    assert.ok(widest <= 10, `${widest}`)
  })
})

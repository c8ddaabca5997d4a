// The base on which the doctor tries adapters.
import assert from 'node:assert/strict'
import { existsSync, statSync } from 'node:fs'
import { withBlankBase } from '../../../src/peer/doctor/training.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { withOwnCache } from '../../support/own-cache.js'

describe('A blank base', () => {
  const cache = withOwnCache()

  it('lies in the cache, like a real one, and only while it is used', async () => {
    const run = runSchema.parse({ model: { preset: 'nano' }, adapter: {}, warmStart: 'base' })
    const path = await withBlankBase(run, 256, async (adapted) => {
      assert.ok(adapted !== undefined && statSync(adapted.base).size > 0)
      return adapted.base
    })
    assert.ok(path.startsWith(cache()), path)
    assert.ok(!existsSync(path))
  })
})

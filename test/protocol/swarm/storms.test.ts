// Single swarms under faults, each drawn from its seed. `storms.long.ts` runs thousands.
import assert from 'node:assert/strict'
import { replay } from '../../../src/lab/simulator/storms/replay.js'
import { storm } from '../../../src/lab/simulator/storms/storm.js'

describe('A storm', () => {
  it('is deterministic for its seed', async () => {
    for (const seed of [21, 27, 37]) assert.deepEqual(await storm(seed), await storm(seed))
  })

  it('can be printed as text', async () => {
    const { result, text, end } = await replay(4)
    assert.equal(result.broken, null)
    assert.match(text, /^ +0 ms {2}peer-0: started\n/)
    assert.ok(text.endsWith(end.slice(end.indexOf('\n'))))
    assert.ok(end.split('\n').length < text.split('\n').length)
  })
})

// Single swarms under faults, each drawn from its seed. `storms.long.ts` runs thousands.
import assert from 'node:assert/strict'
import { ProgressInvariant } from '../../../src/lab/simulator/storms/progress.js'
import { replay } from '../../../src/lab/simulator/storms/replay.js'
import { storm } from '../../../src/lab/simulator/storms/storm.js'
import { simulate } from './swarms.js'

describe('A storm', () => {
  it('is deterministic for its seed', async () => {
    for (const seed of [21, 27, 37]) assert.deepEqual(await storm(seed), await storm(seed))
  })

  it('fails if no version follows the end of a fault for longer than the speeds explain', () => {
    const swarm = simulate().startAll()
    const progress = new ProgressInvariant(swarm)
    const checkAt = (ms: number) => {
      swarm.clock.skipTo(ms)
      progress.check(true, null)
    }
    swarm.clock.skipTo(100_000)
    progress.faultEnded()
    // The timeouts take 45 s, and five rounds of the slowest machine 12.5 s.
    checkAt(157_500)
    assert.throws(() => checkAt(157_501), /no version has followed version 0 for 58 s, although 3 workers/)
  })

  it('can be printed as text', async () => {
    const { result, text, end } = await replay(4)
    assert.equal(result.broken, null)
    assert.match(text, /^ +0 ms {2}peer-0: started\n/)
    assert.ok(text.endsWith(end.slice(end.indexOf('\n'))))
    assert.ok(end.split('\n').length < text.split('\n').length)
  })
})

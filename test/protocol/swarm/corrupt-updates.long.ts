// One worker in five sends corrupt updates, which must not affect the model.
import assert from 'node:assert/strict'
import { nonsense, withCorruptUpdates } from './nonsense.js'
import { equalDevices, simulate, toyOf } from './swarms.js'

const run = { devices: equalDevices(5), changes: { startPeers: 5, stop: { versions: 500 } } }
const isFaulty = (worker: string) => worker === 'id-peer-4'

describe('A worker that sends a thousand times its gradient', () => {
  const swarm = simulate({
    ...run,
    task: withCorruptUpdates(toyOf(simulate(run)), isFaulty, nonsense['a thousand times too large']),
  })
  before(() => swarm.startAll().run(600_000))

  it('is refused every time, with the reason, and then revoked', () => {
    const reasons = swarm.of('refused').flatMap(({ from, reason }) => (from === 'peer-4' ? [reason] : []))
    assert(reasons.length > 0)
    for (const reason of reasons) assert.match(reason, /moves the parameters/)
    assert.equal(swarm.of('applied').filter(({ worker }) => worker === 'peer-4').length, 0)
    assert.match(
      Object.values(swarm.invariants.ledger.revoked).join(),
      /^8 contributions in a row were refused/,
    )
  })

  it('raises the final loss by less than 5 %', async () => {
    const without = await simulate({
      ...run,
      devices: equalDevices(4),
      changes: { ...run.changes, startPeers: 4 },
    })
      .startAll()
      .run(600_000)
    const [one, other] = [swarm, without].map((each) => each.of('run-finished')[0].loss as number)
    assert(one < 1.05 * other, `${one} instead of ${other}`)
  })
})

// A peer revoked by a voter's user is gone for good, whether it was a worker, a voter or the leader.
import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { equalDevices, simulate, votersOf } from './swarms.js'

const reason = 'its key was stolen'

/** What `skein revoke` does on a voter's machine. */
function requestRevocation(swarm: SimulatedSwarm, by: string, who: string): void {
  swarm.handle(swarm.peer(by), { type: 'shut-out-requested', who: swarm.peer(who).id, reason })
}

const isRevoked = (swarm: SimulatedSwarm, name: string) =>
  swarm.invariants.ledger.revoked[swarm.peer(name).id] !== undefined

/** Makes another peer the leader, as the founder cannot be revoked. */
async function ledByAnother(swarm: SimulatedSwarm, founder: string): Promise<string> {
  swarm.crash(founder)
  await swarm.runUntil(
    () => swarm.leader() !== null && swarm.state(swarm.leader() ?? '').lead?.ready === true,
  )
  swarm.start(founder)
  await swarm.run(swarm.clock.now + 3_000)
  return swarm.leader() ?? assert.fail('there is no leader')
}

describe('A leader that is to be revoked', () => {
  const begun = () =>
    simulate({ devices: equalDevices(4), changes: { stop: { versions: 4_000 } } })
      .startAll()
      .run(12_000)

  it('hands over, its successor revokes it, and the run continues without it', async () => {
    const swarm = await begun()
    const leader = await ledByAnother(swarm, 'peer-0')
    const before = swarm.clock.now
    requestRevocation(swarm, votersOf(swarm).find((name) => name !== leader) ?? assert.fail(), leader)
    await swarm.runUntil(() => isRevoked(swarm, leader), before + 5_000)
    assert.ok(isRevoked(swarm, leader))
    assert.match(
      swarm.of('deposed').at(-1)?.reason ?? '',
      /^it is being revoked: its key was stolen; handing over/,
    )
    await swarm.run(before + 10_000)
    assert.equal(swarm.peer(leader).outcome, 'turned-away')
    assert.equal(votersOf(swarm).length, 3)
    assert.ok(!votersOf(swarm).includes(leader))
    const { version } = swarm.invariants.ledger
    await swarm.runUntil(() => swarm.invariants.ledger.version > version + 10, before + 30_000)
    assert.ok(swarm.invariants.ledger.version > version + 10)
  })

  it('is revoked at its own request, too', async () => {
    const swarm = await begun()
    const leader = await ledByAnother(swarm, 'peer-0')
    requestRevocation(swarm, leader, leader)
    await swarm.runUntil(() => isRevoked(swarm, leader), swarm.clock.now + 5_000)
    assert.ok(isRevoked(swarm, leader))
  })

  it('keeps leading while the others have no majority without it, and is revoked once they do', async () => {
    const swarm = await simulate({ devices: equalDevices(3), changes: { stop: { versions: 4_000 } } })
      .startAll()
      .run(12_000)
    const leader = await ledByAnother(swarm, 'peer-0')
    const other = votersOf(swarm).find((name) => name !== leader && name !== 'peer-0') ?? assert.fail()
    swarm.crash(other)
    await swarm.run(swarm.clock.now + 15_000)
    requestRevocation(swarm, 'peer-0', leader)
    await swarm.run(swarm.clock.now + 15_000)
    assert.equal(swarm.leader(), leader)
    assert.ok(!isRevoked(swarm, leader))
    swarm.start(other)
    await swarm.run(swarm.clock.now + 15_000)
    assert.ok(isRevoked(swarm, leader))
    assert.notEqual(swarm.leader(), null)
  })
})

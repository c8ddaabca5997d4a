// The leader makes versions faster than a replica can download or compute them.
import assert from 'node:assert/strict'
import { entriesPerSnapshot } from '../../../src/protocol/core/following/replica.js'
import { simulate, trio } from './swarms.js'

/** A run in which a snapshot takes `ms` to download, while the founder makes about ten versions a second. */
function withDownloadsOf(ms: number) {
  const swarm = simulate({
    devices: [
      { ...trio[0], secondsPerStep: 0.01 },
      { ...trio[1], role: 'holder' },
    ],
    changes: { startPeers: 1, stop: { versions: 10_000 } },
  })
  const handle = swarm.handle.bind(swarm)
  swarm.handle = (peer, news) =>
    news.type === 'snapshot-installed'
      ? void swarm.clock.after(ms, () => handle(peer, news))
      : handle(peer, news)
  return swarm.startAll()
}

describe("The leader's log", () => {
  it('keeps the entries after a snapshot until the replica that downloads it has caught up', async () => {
    const swarm = await withDownloadsOf(6_000).run(15_000)
    const [leader, joiner] = ['alice', 'bob'].map((name) => swarm.state(name).replica ?? assert.fail(name))
    assert.ok(joiner.applied >= leader.applied - 2, `version ${joiner.applied} of ${leader.applied}`)
    assert.ok(leader.base.index > leader.ledger.index / 2)
  })

  it('stays bounded if the download never ends', async () => {
    const swarm = withDownloadsOf(3_600_000)
    await swarm.runUntil(() => swarm.invariants.ledger.index > 1.2 * entriesPerSnapshot)
    assert.ok((swarm.state('alice').replica?.log.length ?? Infinity) < entriesPerSnapshot)
  })
})

describe('A replica that computes versions more slowly than the leader', () => {
  it('keeps training, from versions that it downloads', async () => {
    const swarm = simulate({
      devices: [{ ...trio[0], secondsPerStep: 0.05 }, trio[1]],
      changes: { startPeers: 1, stop: { versions: 10_000 } },
    })
    const handle = swarm.handle.bind(swarm)
    swarm.handle = (peer, news) =>
      peer.name === 'bob' && news.type === 'outer-applied'
        ? void swarm.clock.after(1_000, () => handle(peer, news))
        : handle(peer, news)
    await swarm.startAll().run(50_000)
    const [alice, bob] = ['alice', 'bob'].map(
      (name) =>
        swarm.reports.filter((one) => one.type === 'applied' && one.worker === name && one.at > 40_000)
          .length,
    )
    assert.ok(bob > alice / 2, `${bob} rounds against ${alice}`)
  })
})

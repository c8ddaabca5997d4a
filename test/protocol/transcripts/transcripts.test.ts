// Golden transcripts: how the protocol handles typical situations, word for word, for reading and reviewing.
// After an intended change, regenerate them with SKEIN_UPDATE_TRANSCRIPTS=1 and review the difference.
import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { trio } from '../swarm/swarms.js'
import { assertGolden, pass, Scene, untilVoters, versionOf } from './scene.js'

/** Rounds so long that none ends while something else is observed. */
const longRounds = { localSteps: 2_000, stop: { versions: 60 } }
const three = 'alice, bob and carol start and train; after ten heartbeats all three vote'

/** Blocks or restores all connections between the clusters. */
function part(swarm: SimulatedSwarm, how: 'block' | 'unblock'): void {
  for (const one of swarm.peers.values())
    for (const other of swarm.peers.values())
      if (one.device.cluster !== other.device.cluster) swarm.network[how](one, other)
}

/** Waits until this peer has finished one more round. */
const untilContributionOf = (name: string) => async (swarm: SimulatedSwarm) => {
  const before = swarm.of('contributed').length
  await swarm.runUntil(() =>
    swarm
      .of('contributed')
      .slice(before)
      .some(({ peer }) => peer === name),
  )
}

const leadOf = (swarm: SimulatedSwarm, name: string) => swarm.state(name).lead

/** Blocks everything that this peer sends. Messages already in transit still arrive. */
function silence(swarm: SimulatedSwarm, name: string): void {
  const peer = swarm.peers.get(name) ?? assert.fail()
  for (const other of swarm.peers.values()) if (other !== peer) swarm.network.block(peer, other)
}

/** Waits until Alice has one more contribution in her log. */
function untilOrdered(swarm: SimulatedSwarm): () => boolean {
  const version = leadOf(swarm, 'alice')?.proposed.version ?? 0
  return () => (leadOf(swarm, 'alice')?.proposed.version ?? 0) > version
}

describe('The transcript', () => {
  it("of a lone peer's first round", async () => {
    const changes = { startPeers: 1, stop: { versions: 1 } }
    const scene = new Scene('A run of one peer, from its founding to its end.', {
      devices: [trio[0]],
      changes,
    })
    await scene.show('alice founds the run, and trains until its stop rule is met', async (swarm) => {
      swarm.start('alice')
      await swarm.run(60_000)
    })
    assertGolden('lone-peer', scene)
  })

  it('of a normal round', async () => {
    const scene = new Scene("One worker's round, from its contribution to the next assignment.", {
      changes: { localSteps: 40, stop: { versions: 60 } },
    })
    await scene.before(three, untilVoters(3))
    await scene.before('bob has finished a round', untilContributionOf('bob'))
    await scene.show(
      'his contribution is published, ordered and applied, and he gets another round',
      async (swarm) => {
        const before = swarm.of('assigned').length
        const assigned = () => swarm.of('assigned').slice(before)
        await swarm.runUntil(() => assigned().some(({ worker }) => worker === 'bob'))
        await pass(5)(swarm)
      },
    )
    assertGolden('normal-round', scene)
  })

  it('of two workers in one grace window', async () => {
    const devices = [trio[0], { ...trio[1], secondsPerStep: 0.101 }]
    const changes = { startPeers: 2, replicas: 1, grace: 0.5, stop: { versions: 4 } }
    const scene = new Scene(
      'Two workers finish within one grace window and continue from the same version.',
      {
        devices,
        changes,
      },
    )
    await scene.before('alice and bob start and train', (swarm) => swarm.startAll().run(900))
    await scene.show('both finish their rounds', pass(700))
    assertGolden('grace-window', scene)
  })

  it('of a late joiner', async () => {
    const scene = new Scene(
      'A peer joins while others train: no one waits for it, and it starts training at once.',
      {
        changes: { startPeers: 2, localSteps: 30 },
      },
    )
    await scene.before('alice and bob start and train', async (swarm) => {
      swarm.start('alice')
      swarm.start('bob')
      await swarm.run(1_500)
    })
    await scene.show('carol starts', async (swarm) => {
      swarm.start('carol')
      await pass(600)(swarm)
    })
    assertGolden('late-joiner', scene)
  })

  it('of a contribution that is offered twice', async () => {
    const devices = [trio[0], { ...trio[2], secondsPerStep: 0.1 }]
    const scene = new Scene('A contribution offered both before and after its verdict is applied once.', {
      devices,
      changes: { startPeers: 2, replicas: 1 },
    })
    await scene.before('alice and carol train until carol has a contribution on her disk', async (swarm) => {
      await swarm.startAll().runUntil(() => swarm.peers.get('carol')?.disk.contributions.size === 1)
    })
    const { swarm } = scene
    const [record] = swarm.peers.get('carol')?.disk.contributions.values() ?? []
    const again = (running: SimulatedSwarm) =>
      running.inject('carol', 'alice', { type: 'offer', manifest: record.manifest })
    await scene.show('carol offers it before it has arrived by gossip', async (running) => {
      again(running)
      await pass(30)(running)
    })
    await scene.show('carol offers it again', async (running) => {
      again(running)
      await pass(60)(running)
    })
    assertGolden('offered-twice', scene)
  })

  it('of a leader that dies before the entry it proposed is committed', async () => {
    const scene = new Scene(
      'The leader dies with an apply entry that no other voter has, and the next leader orders the contribution again.',
      { changes: { localSteps: 40, stop: { versions: 60 } } },
    )
    await scene.before(three, untilVoters(3))
    await scene.before('alice has a contribution from bob', untilContributionOf('bob'))
    await scene.show(
      'alice orders it, but none of her messages get through any more, and she dies',
      async (swarm) => {
        silence(swarm, 'alice')
        await swarm.runUntil(untilOrdered(swarm))
        swarm.crash('alice')
      },
    )
    await scene.show('the others elect a new leader', pass(600))
    assertGolden('leader-crash-before-commit', scene)
  })

  it('of a leader that dies after the entry it proposed is committed', async () => {
    const scene = new Scene(
      'The leader dies with an apply entry that is committed without the others knowing: it remains applied, exactly once.',
      { changes: { localSteps: 40, stop: { versions: 60 } } },
    )
    await scene.before(three, untilVoters(3))
    await scene.before('alice has a contribution from bob', untilContributionOf('bob'))
    await scene.show(
      'alice orders it, then none of her messages get through any more; she commits it and dies',
      async (swarm) => {
        await swarm.runUntil(untilOrdered(swarm))
        silence(swarm, 'alice')
        const version = versionOf(swarm, 'alice')
        await swarm.runUntil(() => versionOf(swarm, 'alice') > version)
        swarm.crash('alice')
      },
    )
    await scene.show('the others elect a new leader', pass(600))
    assertGolden('leader-crash-after-commit', scene)
  })

  it('of a leader that stalls and comes back', async () => {
    const scene = new Scene(
      'A leader that stalled while another was elected can do no harm, and becomes a follower.',
      {
        changes: longRounds,
      },
    )
    await scene.before(three, untilVoters(3))
    await scene.show('alice stalls', async (swarm) => {
      swarm.pause('alice')
      await swarm.runUntil(() => swarm.leader() !== 'alice' && swarm.leader() !== null)
      await pass(100)(swarm)
    })
    await scene.show('alice continues', async (swarm) => {
      swarm.resume('alice')
      await pass(600)(swarm)
    })
    assertGolden('zombie-leader', scene)
  })

  it('of clusters that lose contact', async () => {
    const devices = [
      ...trio.slice(0, 2),
      trio[2],
      { name: 'dora', cluster: 'meadow', secondsPerStep: 0.2 },
      { name: 'eve', cluster: 'meadow', secondsPerStep: 0.2 },
    ]
    const scene = new Scene(
      'The cluster with most of the voters continues under a new leader; the other one waits and loses nothing.',
      { devices, changes: { ...longRounds, startPeers: 5, replicas: 5 } },
    )
    await scene.before(
      'five peers in two clusters start and train; all five vote, and alice in lake leads',
      untilVoters(5),
    )
    await scene.show(
      'lake and meadow lose contact for 7 s; this is the beginning',
      async (swarm) => {
        part(swarm, 'block')
        await pass(3_000)(swarm)
      },
      ['alice', 'carol'],
    )
    await scene.before('the rest of the 7 s passes', pass(4_000))
    await scene.show(
      'the clusters are connected again',
      async (swarm) => {
        part(swarm, 'unblock')
        await pass(1_200)(swarm)
      },
      ['alice', 'carol'],
    )
    assertGolden('cluster-partition', scene)
  })

  it('of a voter that is replaced', async () => {
    const devices = [...trio, { name: 'dora', cluster: 'meadow', secondsPerStep: 0.2 }]
    const scene = new Scene('Another replica replaces a voter that died.', {
      devices,
      changes: { ...longRounds, startPeers: 4, replicas: 4 },
    })
    await scene.before(
      'four peers start and train; three vote, and the fourth is also a replica',
      untilVoters(3),
    )
    await scene.before('a second passes', pass(1_000))
    await scene.show('a voter dies and is evicted after ten seconds of silence', async (swarm) => {
      const voters = swarm.state('alice').replica?.ledger.configuration.voters ?? []
      const victim = [...swarm.peers.values()].find(({ id, name }) => name !== 'alice' && voters.includes(id))
      swarm.crash(victim?.name ?? assert.fail())
      await pass(11_000)(swarm)
    })
    assertGolden('voter-replacement', scene)
  })

  it('of a peer that comes back without its disk', async () => {
    const scene = new Scene(
      'A voter that lost its disk has forgotten its votes, so it comes back as a new peer.',
      {
        changes: longRounds,
      },
    )
    await scene.before(three, untilVoters(3))
    await scene.show('carol dies', async (swarm) => {
      swarm.crash('carol')
      await pass(500)(swarm)
    })
    await scene.show('carol starts without her disk', async (swarm) => {
      swarm.wipe('carol')
      swarm.start('carol')
      await pass(700)(swarm)
    })
    await scene.show('6 s pass', pass(6_000))
    assertGolden('wiped-disk', scene)
  })

  it('of a change of voters during a partition', async () => {
    const scene = new Scene(
      'During a change from one voter to three, no one can lead without a majority of both sets.',
      { changes: longRounds },
    )
    await scene.before('alice, bob and carol start and train; alice is the only voter', async (swarm) => {
      await swarm.startAll().run(4_000)
    })
    await scene.show('alice proposes that all three vote, and is cut off at that moment', async (swarm) => {
      await swarm.runUntil(() => swarm.state('alice').replica?.configuration.next != null)
      swarm.cut('alice')
      await pass(2_600)(swarm)
    })
    await scene.before('three more seconds pass, in which bob and carol run for leader in vain', pass(3_000))
    await scene.show('alice is back', async (swarm) => {
      swarm.mend('alice')
      await pass(1_500)(swarm)
    })
    assertGolden('membership-change-under-partition', scene)
  })

  it('of a leader that hands over', async () => {
    const scene = new Scene('A leader stopped by its user hands over first, and is then evicted.', {
      changes: longRounds,
    })
    await scene.before(three, untilVoters(3))
    await scene.show('the user stops alice', async (swarm) => {
      swarm.stop('alice')
      await pass(300)(swarm)
    })
    assertGolden('graceful-handover', scene)
  })

  it('of voters whose states differ', async () => {
    const scene = new Scene(
      'A bit flips in the memory of a voter: the digests reveal it, and the voter recovers.',
      {
        changes: { localSteps: 40, stop: { versions: 60 } },
      },
    )
    await scene.before(three, untilVoters(3))
    await scene.show(
      "a bit flips in carol's memory, and the next version is computed",
      async (swarm) => {
        swarm.corrupt('carol')
        const before = swarm.of('refused').length
        await swarm.runUntil(() => swarm.of('refused').length > before)
        await pass(750)(swarm)
      },
      ['alice', 'carol'],
    )
    assertGolden('digest-dispute', scene)
  })
})

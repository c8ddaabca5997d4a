// What holds when each cluster is one worker. teams.long.ts checks these laws, and mutants have to break them.

import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import { quietNetwork } from '../../../src/lab/simulator/network.js'
import type { SimulationOptions, TraceLine } from '../../../src/lab/simulator/options.js'
import type { Device } from '../../../src/lab/simulator/peer.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import type { SimulatedTask } from '../../../src/lab/simulator/task.js'
import type { Effect, EffectOf } from '../../../src/protocol/core/events.js'
import { openAssignmentsOf } from '../../../src/protocol/core/ledger/ledger.js'
import { comparisonsKept } from '../../../src/protocol/outer/harm.js'
import { type Nonsense, nonsense, withCorruptUpdates } from './nonsense.js'
import { appliedSince, equalDevices, record, simulate, thetaAt, toyOf } from './swarms.js'

const dimensions = 64
const inner = { learningRate: 0.002, minLearningRate: 0.002, warmupSteps: 1 }

/** Two labs: north-0 founds the run, and rounds take ten seconds. */
function labs(
  changes: Record<string, unknown> = {},
  { size = 3, ...options }: Partial<SimulationOptions> & { size?: number } = {},
) {
  const lines: TraceLine[] = []
  const devices = ['north', 'south'].flatMap((cluster) =>
    Array.from({ length: size }, (_, i) => ({ name: `${cluster}-${i}`, cluster, secondsPerStep: 1 })),
  )
  const outer = { aggregate: true, bufferSize: 2, momentum: 0.5 }
  const swarm = simulate({
    devices,
    dimensions,
    trace: record(lines),
    ...options,
    changes: { inner, outer, replicas: 1, startPeers: 2 * size, ...changes },
  })
  const effects = <Type extends Effect['type']>(type: Type) =>
    lines.flatMap(({ peer, at, effects }) =>
      effects.filter((one): one is EffectOf<Type> => one.type === type).map((one) => ({ ...one, peer, at })),
    )
  return { swarm, lines, effects }
}

/** The machines of the two labs, with changes to some of them. */
const labsWith = (change: (device: Device, index: number) => Partial<Device>): Device[] =>
  [...labs().swarm.peers.values()].map(({ device }, i) => ({ ...device, ...change(device, i) }))

const recipe = { recipe: 'auto', given: ['inner.learningRate', 'localSteps'], outer: { aggregate: true } }

/** The number of rounds in each version. */
const sizesIn = (swarm: SimulatedSwarm, sinceMs = 0) =>
  swarm.of('applied').flatMap(({ at, parts = [] }) => (at < sinceMs ? [] : 1 + parts.length))
const distinct = <One>(all: readonly One[]) => [...new Set(all)].sort()
const failedIn = ({ invariants: { committed } }: SimulatedSwarm) =>
  committed.flatMap((entry) => (entry.kind === 'expire' || entry.kind === 'refuse' ? entry.worker : []))

/** A task in which each machine always sends the same update, so that models do not depend on the assigned data. */
function fixedUpdates() {
  let task = toyOf(labs().swarm) as SimulatedTask
  for (const [at, { id }] of [...labs().swarm.peers.values()].entries())
    task = withCorruptUpdates(
      task,
      (worker) => worker === id,
      (g) => g.map((_, i) => 0.01 * (Math.sin(i) + Math.sin(i * i + at) / 2)),
    )
  return task
}

async function distanceToFlat(
  changes: Record<string, unknown>,
  flat: object,
  rounds: number,
  options: Partial<SimulationOptions> = {},
) {
  const modelAfter = async (versions: number, more: object) => {
    const { swarm } = labs(
      { ...changes, ...more, grace: 'all', stop: { versions } },
      { task: fixedUpdates(), ...options },
    )
    return thetaAt(await swarm.startAll().run(), 'north-0', versions)
  }
  const [ours, theirs] = [await modelAfter(2 * rounds, {}), await modelAfter(6 * rounds, { outer: flat })]
  return Math.max(...ours.map((value, i) => Math.abs(value - theirs[i])))
}

/** Corrupts a machine's updates after three rounds. Returns how many corrupt updates are applied in an average. */
async function withCulprit(name: string, how: Nonsense) {
  const dimensions = 512
  const noisy = withCorruptUpdates(
    toyOf(labs({}, { dimensions }).swarm),
    () => true,
    (g, round) => {
      const noise = nonsense['noise of the usual size'](g, 1000 + round)
      return g.map((value, i) => value + noise[i])
    },
  )
  const task = withCorruptUpdates(
    noisy,
    (worker) => worker === `id-${name}`,
    (g, round) => (round < 3 ? g : how(g, round)),
  )
  const swarm = await labs({ stop: { versions: 76 } }, { task, dimensions })
    .swarm.startAll()
    .run()
  assert.deepEqual(Object.keys(swarm.invariants.ledger.revoked), [`id-${name}`])
  assert.deepEqual(distinct(sizesIn(swarm).slice(-4)), [2, 3])
  const averaged = swarm.of('applied').flatMap((one) => (one.parts ? [one, ...one.parts] : []))
  return averaged.filter(({ worker }) => worker === name).length - 3
}

export const teamLaws = {
  async 'only its head sends, once a round'() {
    for (const changes of [{}, recipe]) {
      // Members offer their contributions again while the average is on the slow link.
      const { swarm, effects } = labs(changes, { network: { ...quietNetwork, bytesPerSecond: 110 } })
      await swarm.startAll().run()
      assert.deepEqual(distinct(sizesIn(swarm, 40_000)), [3])
      assert.deepEqual(distinct(effects('publish-contribution').map(({ peer }) => peer)), [
        'north-0',
        'south-0',
      ])
      assert.deepEqual(effects('pull-contribution'), [])
    }
  },

  async 'its head offers only the average, even to a new leader'() {
    const { swarm, effects } = labs()
    await swarm.startAll().run(29_000)
    swarm.pause('south-1')
    await swarm.run(32_000)
    swarm.crash('north-0')
    await swarm.run(32_500)
    swarm.start('north-0')
    await swarm.run(35_000)
    swarm.resume('south-1')
    await swarm.run(60_000)
    const south = swarm.of('applied').filter(({ worker }) => worker.startsWith('south'))
    assert.deepEqual(distinct(south.map(({ parts }) => parts?.length)), [2])
    assert.ok(effects('aggregate').some(({ parts }) => parts[0].waitedMs > 3_000))
  },

  async 'its members fetch the model once their head has it'() {
    const { swarm, effects } = labs({ ...recipe, compression: { codec: 'int4' } })
    await swarm.startAll().run()
    const fetches = effects('fetch-theta').filter(({ peer, version }) => peer !== 'south-0' && version > 2)
    assert.ok(fetches.length > 30)
    for (const { peer, at, version, neighbours, broadcast } of fetches) {
      const head = peer.replace(/\d/, '0')
      const begun = effects('train').find((one) => one.peer === head && one.base === version) ?? assert.fail()
      assert.ok(at >= begun.at && at < begun.at + 100)
      assert.deepEqual([neighbours, broadcast !== undefined], [[`id-${head}`], head === 'south-0'])
    }
  },

  async 'its replica is its head'() {
    const devices = labsWith(({ name }) => (/north-0|south-2/.test(name) ? {} : { role: 'worker' }))
    const swarm = await labs({ replicas: 3 }, { devices }).swarm.startAll().run()
    assert.deepEqual([...appliedSince(swarm, 40_000)].sort(), ['north-0', 'south-2'])
  },

  async 'it is one worker of Alg. 3, whose pseudo-gradient is the mean of its machines'() {
    assert.ok((await distanceToFlat({}, { bufferSize: 6, momentum: 0.5 }, 8)) < 1e-5)
  },

  async 'with the recipe, each machine keeps the weight that it has in a flat run'() {
    const devices = labsWith((_, i) => ({ secondsPerStep: [1, 2, 5][i % 3] }))
    assert.ok((await distanceToFlat(recipe, {}, 8, { devices })) < 1e-5)
  },

  async 'what compression loses of an average is sent with the next'() {
    const outer = { method: 'buffered-sgd', learningRate: 1 }
    const changes = { compression: { codec: 'int4' }, outer: { ...outer, aggregate: true, bufferSize: 2 } }
    // The error stays within half a quantization step, however many rounds there are.
    assert.ok((await distanceToFlat(changes, { ...outer, bufferSize: 6 }, 40)) < 0.015 / 14)
  },

  async 'a lost machine costs only its own round, even the head'() {
    for (const name of ['south-0', 'south-1'])
      for (const atMs of [21_000, 25_000, 30_000]) {
        const swarm = await labs().swarm.startAll().run(atMs)
        swarm.crash(name)
        await swarm.run()
        assert.deepEqual(failedIn(swarm), [`id-${name}`])
        assert.ok(
          swarm
            .of('applied')
            .some(({ at, worker }) => worker.startsWith('south') && at > atMs && at < 31_000),
        )
        assert.deepEqual(distinct(sizesIn(swarm, 50_000)), [2, 3])
      }
  },

  async 'it goes on without a late machine, whose contribution still counts'() {
    const swarm = await labs().swarm.startAll().run(29_000)
    swarm.pause('south-1')
    await swarm.run(38_000)
    swarm.resume('south-1')
    await swarm.run()
    const south = swarm
      .of('applied')
      .filter(({ at, worker }) => worker.startsWith('south') && at > 29_000 && at < 39_000)
    assert.deepEqual(
      south.map(({ worker }) => worker),
      ['south-0', 'south-1'],
    )
    assert.deepEqual([failedIn(swarm), distinct(sizesIn(swarm, 60_000))], [[], [3]])
  },

  async 'machines that join at different times fall into step'() {
    for (const changes of [{}, recipe]) {
      const { swarm } = labs({ ...changes, startPeers: 1, stop: { minutes: 3 } })
      for (const [i, name] of [...swarm.peers.keys()].entries()) {
        swarm.start(name)
        await swarm.run(13_300 * (i + 1))
      }
      assert.deepEqual(distinct(sizesIn(await swarm.run(), 110_000)), [3])
    }
  },

  async 'it is still one worker if its steps take longer than the rounds of another'() {
    const devices = labsWith(({ cluster }) => (cluster === 'south' ? { secondsPerStep: 40 } : {}))
    const { swarm } = labs({ ...recipe, startPeers: 1, stop: { minutes: 10 } }, { devices })
    for (const [i, name] of [...swarm.peers.keys()].entries()) {
      swarm.start(name)
      await swarm.run(13_300 * (i + 1))
    }
    assert.deepEqual(distinct(sizesIn(await swarm.run(), 300_000)), [3])
    assert.ok(appliedSince(swarm, 300_000).has('south-0'))
  },

  async 'a head that finishes early waits until its round is due'() {
    const changes = [{ atMs: 40_000, factor: 0.2 }]
    const devices = labsWith(({ name }) => (name === 'north-0' ? { changes } : {}))
    const separate = { ...recipe, inner: { ...inner, shareSteps: false }, stop: { minutes: 1 } }
    const swarm = await labs(separate, { devices }).swarm.startAll().run()
    assert.deepEqual(distinct(sizesIn(swarm, 30_000)), [3])
  },

  async 'with overlap, machines that have time for only one step are not late'() {
    const devices = labsWith(({ name }) => (name.endsWith('-0') ? {} : { secondsPerStep: 9 }))
    const changes = { ...recipe, inner: { ...inner, overlap: true }, replicas: 3, stop: { minutes: 3 } }
    const swarm = await labs(changes, { devices }).swarm.startAll().run()
    assert.deepEqual(distinct(sizesIn(swarm, 60_000)), [3])
  },

  async 'waiting at the head does not count as a slow link'() {
    const devices = labsWith((_, i) => ({ secondsPerStep: 1 + (i % 3) }))
    const swarm = await labs({ dylu: false }, { devices }).swarm.startAll().run(100_000)
    const { overheads } = swarm.peer('north-0').memory?.driver.state.lead?.times ?? assert.fail()
    assert.deepEqual([distinct(sizesIn(swarm)), Math.max(...overheads) < 1_000], [[3], true])
  },

  async 'a machine that sends far too much is revoked, and none of it is applied'() {
    for (const name of ['south-0', 'south-1'])
      assert.ok((await withCulprit(name, (g) => g.map((value) => 15 * value))) === 0)
  },

  async 'a machine that sends nonsense of the usual size cannot hide in the average'() {
    for (const name of ['south-0', 'south-1'])
      for (const what of ['its negative', 'noise of the usual size'] as const)
        assert.ok((await withCulprit(name, nonsense[what])) <= comparisonsKept / 2)
  },

  async 'a head cannot settle the rounds of others, or one twice'() {
    for (const claimed of ['id-north-1', 'id-south-0']) {
      const { swarm, effects } = labs()
      await swarm.startAll().run(15_000)
      const roundOf = (worker: string) => openAssignmentsOf(swarm.invariants.ledger, peerId(worker))[0]
      const { id: assignment, base } = roundOf('id-south-0')
      const own = { ...effects('publish-contribution')[0].manifest, assignment, base }
      const manifest = { ...own, parts: [own, { ...own, assignment: roundOf(claimed).id }] }
      swarm.peer('north-0').memory?.driver.dispatch({
        type: 'contribution',
        from: peerId('id-south-0'),
        manifest,
        problem: null,
      })
      await swarm.run(30_000)
      assert.deepEqual(failedIn(swarm), ['id-south-0'])
      assert.match(swarm.of('refused')[0].reason, /other rounds than those of its team/)
    }
  },

  async 'it has several teams if it is large'() {
    const swarm = await labs({ ...recipe, stop: { minutes: 1 } }, { size: 18 })
      .swarm.startAll()
      .run()
    assert.deepEqual([distinct(sizesIn(swarm, 30_000)), failedIn(swarm)], [[9], []])
  },

  async 'nothing changes while it is the only one'() {
    const ledgerOf = async (aggregate: boolean) =>
      (
        await labs({ ...recipe, outer: { aggregate } }, { devices: equalDevices(6, 1) })
          .swarm.startAll()
          .run()
      ).invariants.committed.map((entry) =>
        // With aggregation, the recipe also says why the machines do not share their steps.
        entry.kind === 'tune' ? { ...entry, tuning: { ...entry.tuning, teams: undefined } } : entry,
      )
    assert.deepEqual(await ledgerOf(true), await ledgerOf(false))
  },
}

// Sites of several machines, in virtual time.

import assert from 'node:assert/strict'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { verdictsOf } from '../../../src/protocol/core/ledger/entries.js'
import { ledgerFromJson, ledgerToJson } from '../../../src/protocol/core/ledger/stored.js'
import { lab, type Setting, sites, stepsOf } from './sites.js'

const rows = (swarm: SimulatedSwarm) =>
  swarm.of('homes').findLast(({ peer }) => peer === 'clinic')?.homes ?? []
const epochs = (swarm: SimulatedSwarm) => rows(swarm).map(({ passes }) => Math.round(2 * passes) / 2)
const warned = (swarm: SimulatedSwarm, pattern: RegExp) =>
  swarm.of('warning').flatMap(({ peer, message }) => (pattern.test(message) ? [peer] : []))

const separately = { run: { inner: { learningRate: 0.01, warmupSteps: 0, shareSteps: false } } }

function changeDataset(swarm: SimulatedSwarm, name: string): void {
  const { device } = swarm.peer(name)
  Object.assign(device, { siteData: { ...device.siteData, text: { ...device.siteData?.text, revision: 1 } } })
}

describe('A site of several machines', () => {
  it('assigns steps again to a machine that was too slow, once it has recovered', async () => {
    const changes = [
      { atMs: 0, factor: 100 },
      { atMs: 5_000, factor: 1 },
    ]
    const swarm = await sites({ run: { stop: { epochs: 8 } }, changes: { 'lab-2': { changes } } })
      .startAll()
      .run(5_000)
    assert.equal(stepsOf(swarm, 'lab-2'), 0)
    await swarm.run(20_000)
    assert.ok(stepsOf(swarm, 'lab-2') > 0)
  })

  it('has one row, one share and one shard, and divides its steps by speed', async () => {
    const swarm = await sites(separately).startAll().run()
    const { ledger } = swarm.invariants
    assert.deepEqual(
      rows(swarm).map(({ name, machines, share }) => [name, machines?.toSorted(), share.toFixed(2)]),
      [
        ['clinic', undefined, '0.25'],
        ['lab-1', lab, '0.75'],
      ],
    )
    assert.deepEqual(epochs(swarm), [4, 4])
    assert.deepEqual(
      lab.map((name) => Math.round(stepsOf(swarm, name) / 300)),
      [1, 1, 2],
    )
    assert.equal(ledger.shards.filter(({ owner }) => owner).length, 2)
    swarm.invariants.work.checkIntervals(ledger)
  })

  it('reaches about the same loss as with one machine, in less time', async () => {
    const alone = sites()
    for (const name of ['clinic', 'lab-1']) alone.start(name)
    const both = [await alone.run(), await sites(separately).startAll().run()]
    const [one, three] = both.map((swarm) => rows(swarm)[1].loss ?? Number.NaN)
    assert.ok(Math.abs(three / one - 1) < 0.25, `${three} against ${one}`)
    const [slow, fast] = both.map((swarm) => swarm.of('run-finished')[0].seconds)
    assert.ok(fast < slow / 2.5)
    const sharing = await sites().startAll().run()
    assert.deepEqual(sharing.of('tuned').at(-1)?.teams, [{ cluster: 'lab-1', choice: 'shared', by: 'skein' }])
    assert.ok(rows(sharing)[1].loss! < three, `${rows(sharing)[1].loss} against ${three}`)
    assert.ok(sharing.of('run-finished')[0].seconds < slow / 2.5)
  })

  it('counts once in the validation loss', async () => {
    const swarm = await sites().startAll().run()
    const [small, large] = rows(swarm).map(({ loss }) => loss ?? Number.NaN)
    assert.equal(swarm.of('run-finished')[0].loss?.toFixed(9), (0.25 * small + 0.75 * large).toFixed(9))
    assert.ok(swarm.of('validated').length >= 8)
  })

  it('counts once towards run.startPeers', async () => {
    const swarm = await sites({ run: { startPeers: 3 } })
      .startAll()
      .run(40_000)
    assert.deepEqual([swarm.of('homes').at(-1)?.awaited, swarm.of('assigned')], [1, []])
  })

  it('leaves machines idle rather than assign any of them fewer than run.data.leastTokens', async () => {
    const swarm = await sites({ data: { leastTokens: 6_000 } })
      .startAll()
      .run()
    assert.ok(swarm.of('assigned').every(({ steps }) => steps >= 12))
    assert.deepEqual(epochs(swarm), [4, 4])
  })

  for (const fault of ['stop', 'crash'] as const)
    it(`goes on after a ${fault} of its first machine`, async () => {
      const swarm = await sites().startAll().run(8_000)
      swarm[fault]('lab-1')
      await swarm.run()
      assert.deepEqual(
        [swarm.peer('lab-2').outcome, epochs(swarm), warned(swarm, /is away/)],
        ['finished', [4, 4], []],
      )
    })

  it('keeps its shard in a snapshot if its first machine only holds the model', async () => {
    const swarm = await sites({ changes: { 'lab-1': { role: 'holder', siteData: undefined } } })
      .startAll()
      .run()
    const { ledger } = swarm.invariants
    assert.deepEqual(new Set(ledgerFromJson(ledgerToJson(ledger)).shards), new Set(ledger.shards))
    assert.deepEqual(epochs(swarm), [4, 4])
  })

  it('is revoked with its first machine', async () => {
    const swarm = await sites({ run: { replicas: 1 } })
      .startAll()
      .run(2_000)
    swarm.handle(swarm.peer('clinic'), {
      type: 'shut-out-requested',
      who: swarm.peer('lab-1').id,
      reason: 'x',
    })
    assert.deepEqual(epochs(await swarm.run()), [4])
  })

  it('turns away a new machine with other data', async () => {
    const swarm = sites()
    for (const name of ['clinic', 'lab-1']) swarm.start(name)
    await swarm.run(2_000)
    changeDataset(swarm, 'lab-2')
    swarm.start('lab-2')
    await swarm.run(4_000)
    assert.equal(swarm.peer('lab-2').outcome, 'turned-away')
    assert.match(swarm.of('refused')[0].reason, /differs from that of its site, lab-1/)
  })

  it('refuses a machine that already belongs to another site', async () => {
    const swarm = await sites({ changes: { 'lab-3': { site: undefined } } })
      .startAll()
      .run(2_000)
    Object.assign(swarm.peer('lab-3').device, { site: 'lab-1' })
    swarm.start('lab-3')
    await swarm.run(6_000)
    assert.match(swarm.of('refused')[0].reason, /cannot change its site/)
  })

  it('switches to a new dataset when one machine does, and the others wait until they have it too', async () => {
    const swarm = await sites().startAll().run(8_000)
    changeDataset(swarm, 'lab-2')
    swarm.start('lab-2')
    await swarm.run(20_000)
    assert.deepEqual(warned(swarm, /has changed the dataset/).sort(), ['lab-1', 'lab-3'])
    const before = lab.map((name) => stepsOf(swarm, name))
    changeDataset(swarm, 'lab-3')
    swarm.start('lab-3')
    await swarm.run()
    assert.deepEqual(
      lab.map((name, at) => stepsOf(swarm, name) > before[at]),
      [false, true, true],
    )
    assert.equal(epochs(swarm)[1], 4)
  })

  it('trains without a leader only on its first machine', async () => {
    const swarm = await sites({ run: { apart: 'train', replicas: 1 } })
      .startAll()
      .run(4_000)
    swarm.cut('clinic')
    await swarm.run(50_000)
    assert.deepEqual(new Set(swarm.of('apart').map(({ peer }) => peer)), new Set(['lab-1']))
    swarm.mend('clinic')
    assert.equal((await swarm.run()).peer('lab-2').outcome, 'finished')
  })
})

describe('What leaves a site', () => {
  const ofLab = (swarm: SimulatedSwarm) => swarm.of('applied').filter(({ worker }) => worker !== 'clinic')
  const layouts: Record<string, Setting> = {
    'with all in one cluster': {},
    'with its machines in three': {
      run: { replicas: 1 },
      changes: { 'lab-2': { cluster: 'two' }, 'lab-3': { cluster: 'three' } },
    },
    'with shares by speed': { data: { shares: 'speed' } },
  }

  for (const [layout, setting] of Object.entries(layouts))
    it(`is one contribution with one loss in each round, ${layout}`, async () => {
      const swarm = await sites(setting).startAll().run()
      const rounds = ofLab(swarm).slice(2, -2)
      assert.ok(rounds.length > 5)
      for (const { loss, parts } of rounds)
        assert.deepEqual(
          parts?.map((part) => part.loss),
          [loss, loss],
        )
      assert.deepEqual(
        swarm.invariants.committed.filter(({ kind }) => kind === 'expire' || kind === 'refuse'),
        [],
      )
    })

  for (const name of ['lab-1', 'lab-2'])
    it(`does not include the part that ${name} finds on its disk after a restart`, async () => {
      const swarm = await sites({ run: { replicas: 1 } })
        .startAll()
        .run(5_000)
      const training = () =>
        lab.filter((one) => swarm.peer(one).memory?.driver.state.worker.now.phase === 'training')
      await swarm.runUntil(() => training().length === 3)
      swarm.pause('lab-3')
      await swarm.runUntil(() => training().length === 1)
      const [part] = swarm.peer(name).disk.contributions.keys()
      swarm.start(name)
      await swarm.run(swarm.clock.now + 2_000)
      swarm.resume('lab-3')
      await swarm.run()
      const verdict = swarm.invariants.committed
        .flatMap(verdictsOf)
        .find(({ assignment }) => assignment === part)
      assert.deepEqual([verdict?.kind, epochs(swarm)], ['expire', [4, 4]])
    })

  it('does not go to a team head whose certificates are for another site, whatever the leader says', async () => {
    const swarm = sites({ run: { replicas: 1 } }).startAll()
    const memory = swarm.peer('lab-2').memory ?? assert.fail('it is not running')
    const { hear } = memory
    const other = { invitation: swarm.peer('clinic').id, by: swarm.peer('clinic').id }
    const through = { ...other, limits: { site: other.by } }
    memory.hear = (from, message) =>
      hear(from, message.type === 'base-ready' ? { ...message, through } : message)
    await swarm.run(60_000)
    const inTeams = new Set(ofLab(swarm).flatMap(({ parts = [] }) => parts.map(({ worker }) => worker)))
    assert.deepEqual([inTeams.has('lab-2'), inTeams.has('lab-3')], [false, true])
  })

  for (const broken of ['lab-1', 'lab-3'])
    for (const fault of ['too-large', 'engine-fails'] as const)
      it(`is the work of the others if ${broken} is faulty (${fault})`, async () => {
        const swarm = await sites({ sabotage: (peer) => (peer === broken ? fault : null) })
          .startAll()
          .run()
        assert.deepEqual(
          [stepsOf(swarm, broken), epochs(swarm)[1], swarm.invariants.ledger.revoked],
          [0, 4, {}],
        )
      })
})

describe('A machine with an ordinary ticket and a dataset of the same size', () => {
  for (const [cluster, told] of [
    ['one', ['lab-3']],
    ['two', []],
  ] as const)
    it(`is a site of its own, and is ${told.length > 0 ? 'told how to join the other in its cluster' : 'left alone in another cluster'}`, async () => {
      const swarm = await sites({ changes: { 'lab-3': { site: undefined, cluster } } })
        .startAll()
        .run(5_000)
      assert.deepEqual(
        [rows(swarm).length, warned(swarm, /skein ticket RUN-FOLDER --site` on lab-1/)],
        [3, told],
      )
    })
})

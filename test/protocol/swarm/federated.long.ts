// Federated runs in virtual time: each site takes its share of steps on its own dataset, and validates the model.
import assert from 'node:assert/strict'
import { sum } from '../../../src/base/statistics.js'
import type { SimulationOptions } from '../../../src/lab/simulator/options.js'
import type { Device } from '../../../src/lab/simulator/peer.js'
import { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { toyFigures, toySite } from '../../../src/lab/simulator/toy-trainer.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

interface Setting extends Partial<Omit<SimulationOptions, 'run'>> {
  readonly run?: object
  readonly data?: object
  /** The steps in an epoch of each site's dataset. */
  readonly sizes?: readonly number[]
  readonly changes?: Readonly<Record<string, (device: Device) => Partial<Device>>>
}

const names = ['anser', 'branta', 'cygnus']

/** A federated run in which the smallest dataset is on the fastest machine. */
function sites({ run: own, data, sizes = [100, 70, 30], changes = {}, ...options }: Setting = {}) {
  const run = runSchema.parse({
    ...{ recipe: 'auto', given: ['inner.learningRate'], startPeers: 3, stop: { epochs: 4 }, ...own },
    inner: { learningRate: 0.01, warmupSteps: 0 },
    data: { at: 'home', shards: 1, ...data },
  })
  const devices = sizes.map((size, at): Device => {
    const secondsPerStep = 0.05 / [1, 2, 5][at]
    const device = { name: names[at], cluster: 'one', secondsPerStep, siteData: toySite(run, at, size) }
    return { ...device, ...changes[device.name]?.(device) }
  })
  return new SimulatedSwarm({ run, devices, figures: { ...toyFigures(run), examples: 40 }, ...options })
}

/** The latest table of sites that a peer has reported, sorted by name. */
function tableOf(swarm: SimulatedSwarm, peer = 'anser') {
  const table = swarm.of('homes').findLast((one) => one.peer === peer) ?? assert.fail(`${peer} has no table`)
  return { ...table, homes: table.homes.toSorted((a, b) => a.name.localeCompare(b.name)) }
}
const column = (swarm: SimulatedSwarm, key: 'share' | 'passes') =>
  tableOf(swarm).homes.map((site) => site[key])
const warnings = (swarm: SimulatedSwarm, pattern: RegExp) =>
  swarm.of('warning').filter(({ message }) => pattern.test(message))
const outcomes = (swarm: SimulatedSwarm) => [...swarm.peers.values()].map(({ outcome }) => outcome)
const finished = names.map(() => 'finished')

function assertNear(values: readonly number[], expected: readonly number[], tolerance: number): void {
  assert.ok(
    values.length === expected.length &&
      values.every((value, i) => Math.abs(value - expected[i]) <= tolerance),
    `${values.map((value) => value.toFixed(2))}, not ${expected}`,
  )
}

describe('The shares of sites', () => {
  it('are proportional to their dataset sizes, whatever their speeds', async () => {
    const swarm = await sites().startAll().run()
    assertNear(column(swarm, 'share'), [0.5, 0.35, 0.15], 0.01)
    assertNear(column(swarm, 'passes'), [4, 4, 4], 0.1)
    assert.deepEqual(outcomes(swarm), finished)
    swarm.invariants.work.checkIntervals(swarm.invariants.ledger)
  })

  it('are proportional to their dataset sizes also in a run with a time limit', async () => {
    const swarm = await sites({ run: { stop: { minutes: 0.3 } } })
      .startAll()
      .run()
    assertNear(column(swarm, 'share'), [0.5, 0.35, 0.15], 0.02)
  })

  it('are equal with shares: equal, unless a small dataset would get far too many epochs', async () => {
    const data = { shares: 'equal' }
    assertNear(column(await sites({ data }).startAll().run(), 'share'), [0.33, 0.33, 0.33], 0.01)
    const [, , epochs] = column(
      await sites({ data, sizes: [100, 100, 3] })
        .startAll()
        .run(),
      'passes',
    )
    assertNear([epochs], [4 * 4], 1)
  })

  it('follow the speeds under plain DyLU', async () => {
    const swarm = await sites({ data: { shares: 'speed' } })
      .startAll()
      .run()
    assertNear(column(swarm, 'share'), [0.125, 0.25, 0.625], 0.03)
  })

  it('let a site with a tiny dataset skip rounds rather than train on fewer than run.data.leastTokens', async () => {
    const swarm = await sites({ sizes: [400, 400, 8], data: { leastTokens: 2_000 } })
      .startAll()
      .run()
    const rounds = (name: string) => swarm.of('applied').filter(({ worker }) => worker === name)
    assert.deepEqual(new Set(rounds('cygnus').map(({ steps }) => steps)), new Set([4]))
    assert.ok(rounds('cygnus').length < rounds('anser').length / 5)
    assertNear(column(swarm, 'passes'), [4, 4, 4], 0.6)
  })

  it('give the largest and slowest site a much lower loss by size than by speed', async () => {
    const lossOfLargest = async (shares: string) =>
      tableOf(await sites({ data: { shares } }).startAll().run()).homes[0].loss ?? Number.NaN
    assert.ok((await lossOfLargest('size')) < 0.5 * (await lossOfLargest('speed')))
  })
})

describe('A site that is away', () => {
  async function asleep() {
    const swarm = sites().startAll()
    await swarm.run(2_000)
    swarm.pause('cygnus')
    return swarm.run(60_000)
  }

  it('is waited for once the others have finished their epochs, with a warning', async () => {
    const swarm = await asleep()
    assert.deepEqual([tableOf(swarm, 'branta').awaited, swarm.invariants.ledger.finished], [['cygnus'], null])
    assertNear(column(swarm, 'passes'), [4, 4, 0.4], 0.2)
    assert.equal(warnings(swarm, /^While cygnus is away.* makes up/).length, 1)
  })

  it('makes up its missed steps on its return, while the others continue at half their pace', async () => {
    const swarm = await asleep()
    swarm.resume('cygnus')
    await swarm.run()
    // Half of branta's 7 steps is rounded to 4.
    assertNear(column(swarm, 'passes'), [4 + 3.7 / 2, 4 + (3.7 * 4) / 7, 4], 0.1)
    assert.deepEqual(outcomes(swarm), finished)
  })

  it('is not waited for if it has left', async () => {
    const swarm = sites().startAll()
    await swarm.run(2_000)
    swarm.stop('cygnus')
    assert.deepEqual(outcomes(await swarm.run()), ['finished', 'finished', 'stopped'])
  })

  it('restarts its epochs if its dataset has changed, but at most doubles the epochs of the others', async () => {
    const swarm = sites().startAll()
    const { device } = swarm.peer('cygnus')
    for (let revision = 1; revision <= 4; revision++) {
      await swarm.runUntil(
        () => (swarm.invariants.ledger.members.get(swarm.peer('cygnus').id)?.home?.steps ?? 0) > 100,
      )
      Object.assign(device, {
        siteData: { ...device.siteData, text: { ...device.siteData?.text, revision } },
      })
      swarm.start('cygnus')
      await swarm.run(swarm.clock.now + 500)
    }
    await swarm.run()
    assertNear(column(swarm, 'passes'), [8, 8, 4], 0.1)
  })

  it('keeps the run from beginning, however long it takes', async () => {
    const swarm = sites()
    for (const name of names.slice(0, 2)) swarm.start(name)
    await swarm.run(40_000)
    assert.deepEqual([tableOf(swarm).awaited, swarm.of('assigned').length], [1, 0])
    swarm.start('cygnus')
    assert.deepEqual(outcomes(await swarm.run()), finished)
  })
})

describe('The validation of a federated run', () => {
  it("reports each site's final loss to every member, and their mean weighted by shares as the run's loss", async () => {
    const swarm = await sites({ changes: { cygnus: () => ({ role: 'worker' }) } })
      .startAll()
      .run()
    const [{ versions, loss }] = swarm.of('run-finished')
    const theta = swarm.peer('anser').held(versions)?.outer.theta ?? assert.fail('it is gone')
    const tasks = [...swarm.peers.values()].map(
      ({ device }) => device.siteData?.task ?? assert.fail('no site'),
    )
    const lossesOf = (model: Float32Array) =>
      Promise.all(tasks.map(async (task) => (await task.evaluate(model)).loss))
    const [before, now] = [await lossesOf(swarm.task.initial()), await lossesOf(theta)]
    for (const name of names)
      assert.deepEqual(
        tableOf(swarm, name).homes.map((site) => [site.before, site.loss]),
        now.map((own, i) => [before[i], own]),
      )
    assertNear([loss ?? Number.NaN], [sum(now.map((own, i) => own * [0.5, 0.35, 0.15][i]))], 1e-9)
    assert.ok(swarm.of('validated').length >= 8)
  })

  it("continues while a site is slow to validate, and keeps that site's first loss", async () => {
    const swarm = await sites({ changes: { cygnus: () => ({ validationMs: 12_000 }) } })
      .startAll()
      .run()
    const first = await swarm.peer('cygnus').device.siteData?.task.evaluate(swarm.task.initial())
    assert.equal(tableOf(swarm).homes[2].before, first?.loss)
    assert.ok(swarm.of('validated').length >= 8, `${swarm.of('validated').length} validations`)
  })

  it('chooses the best version only among those that a late site has validated too', async () => {
    const swarm = sites({ run: { startPeers: 1 }, sizes: [100, 100] })
    swarm.start('anser')
    await swarm.run(15_000)
    const alone = swarm.invariants.ledger.validation.best ?? assert.fail('there is no best')
    swarm.start('branta')
    await swarm.run()
    const best = swarm.invariants.ledger.validation.best
    assert.ok(best !== undefined && best.version > alone.version && best.loss > alone.loss + 0.01)
    assert.equal(swarm.peer('branta').disk.best?.version, swarm.peer('anser').disk.best?.version)
  })

  it('is off without a validation set, also for the merge of a site that trained without a leader', async () => {
    const swarm = sites({ run: { apart: 'train' }, data: { heldOut: 0 } })
    for (const { device } of swarm.peers.values())
      Object.assign(device.siteData?.task ?? {}, {
        evaluate: () => assert.fail('there is nothing to evaluate'),
      })
    await swarm.startAll().run(2_000)
    swarm.cut('cygnus')
    await swarm.run(40_000)
    swarm.mend('cygnus')
    assert.deepEqual(outcomes(await swarm.run()), finished)
    assert.deepEqual(swarm.of('rejoined')[0].measured, { choice: 'average' })
    assert.deepEqual([swarm.of('validated'), warnings(swarm, /evaluate/)], [[], []])
  })

  it('warns only the affected site, once, if the model has become worse on its data', async () => {
    const content = ({ siteData }: Device) => ({
      siteData: siteData && { ...siteData, text: { ...siteData.text, baseLoss: 0 } },
    })
    const swarm = await sites({ changes: { cygnus: content } })
      .startAll()
      .run()
    assert.deepEqual(
      warnings(swarm, /worse on this site/).map(({ peer }) => peer),
      ['cygnus'],
    )
  })
})

describe('A federated run with faults', () => {
  it('keeps its shares and losses when the leader is lost', async () => {
    const swarm = sites().startAll()
    await swarm.run(8_000)
    swarm.crash('anser')
    await swarm.run(22_000)
    assert.notEqual(swarm.leader(), null)
    swarm.start('anser')
    await swarm.run()
    const [returned, ...others] = column(swarm, 'passes')
    assertNear([returned], [4], 0.1)
    assert.ok(
      others.every((epochs) => epochs > 4 && epochs < 6),
      String(others),
    )
    assert.deepEqual(outcomes(swarm), finished)
  })

  it('limits the steps that a site takes without a leader, merges them by average, and credits that site', async () => {
    const swarm = sites({ run: { apart: 'train' } }).startAll()
    await swarm.run(2_000)
    swarm.cut('cygnus')
    await swarm.run(40_000)
    assert.equal(swarm.of('apart').at(-1)?.steps, 60)
    swarm.mend('cygnus')
    await swarm.runUntil(() => swarm.of('rejoined').length > 0)
    assert.equal(swarm.of('rejoined')[0].measured?.choice, 'average')
    assert.ok((swarm.invariants.ledger.members.get(swarm.peer('cygnus').id)?.home?.steps ?? 0) > 60)
    assert.deepEqual(outcomes(await swarm.run()), finished)
  })

  it('does not wait for a revoked site', async () => {
    const swarm = sites().startAll()
    await swarm.run(2_000)
    swarm.handle(swarm.peer('anser'), {
      type: 'shut-out-requested',
      who: swarm.peer('cygnus').id,
      reason: 'x',
    })
    await swarm.run()
    assert.deepEqual([outcomes(swarm)[0], tableOf(swarm).homes.length], ['finished', 2])
  })

  it("accepts a site's updates at 100 times the norm of the others, but refuses implausibly large ones", async () => {
    const calm = ({ siteData }: Device): Partial<Device> => {
      const { task, text } = siteData ?? assert.fail('no site')
      const train: typeof task.train = async (...round) => {
        const trained = await task.train(...round)
        return { ...trained, gradient: trained.gradient.map((value) => value / 100) }
      }
      return { siteData: { text, task: Object.assign(Object.create(task), { train }) } }
    }
    const changes = { anser: calm, branta: calm }
    assert.deepEqual((await sites({ changes }).startAll().run()).of('refused'), [])
    const broken = sites({ changes, sabotage: (peer) => (peer === 'cygnus' ? 'too-large' : null) })
    assert.match((await broken.startAll().run(3_000)).of('refused')[0].reason, /moves the parameters/)
  })

  it("does not send a site's error messages to other peers", async () => {
    const swarm = sites({ sabotage: (peer) => (peer === 'cygnus' ? 'engine-fails' : null) })
    await swarm.startAll().run()
    const quoting = swarm.reports.filter((report) => JSON.stringify(report).includes('the engine failed'))
    assert.deepEqual(new Set(quoting.map(({ peer }) => peer)), new Set(['cygnus']))
    assert.equal(outcomes(swarm)[0], 'finished')
  })

  it('turns away a peer without a dataset, unless it is a holder', async () => {
    const joining = async (role: Device['role']) =>
      sites({ run: { startPeers: 2 }, changes: { cygnus: () => ({ siteData: undefined, role }) } })
        .startAll()
        .run()
    assert.equal(outcomes(await joining('replica'))[2], 'turned-away')
    assert.equal(tableOf(await joining('holder'), 'cygnus').homes.length, 2)
  })
})

describe('A paused site', () => {
  it('does not hold up the others, is awaited at the end, and makes up for its steps', async () => {
    const swarm = await sites().startAll().run(3_000)
    swarm.handle(swarm.peer('anser'), { type: 'pause-requested', paused: true })
    await swarm.run(120_000)
    assert.deepEqual(tableOf(swarm).awaited, ['anser'])
    swarm.handle(swarm.peer('anser'), { type: 'pause-requested', paused: false })
    assert.deepEqual(outcomes(await swarm.run()), finished)
    assertNear(column(swarm, 'passes').slice(0, 1), [4], 0.1)
  })
})

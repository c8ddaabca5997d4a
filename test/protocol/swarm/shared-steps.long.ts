// The leader lets the machines of a cluster share their steps where that pays, and the run survives their failures.
import assert from 'node:assert/strict'
import { quietNetwork } from '../../../src/lab/simulator/network.js'
import type { SimulationOptions } from '../../../src/lab/simulator/options.js'
import { QuadraticTask } from '../../../src/lab/simulator/toy-trainer.js'
import { StepExchange } from '../../../src/peer/runtime/step-exchange.js'
import { LinkQueues } from '../../../src/protocol/swarmfile/link-queues.js'
import { nonsense, withCorruptUpdates } from './nonsense.js'
import { lab, sites } from './sites.js'
import { equalDevices, runConfig, withRecipe } from './swarms.js'

const inner = { batch: 8, learningRate: 0.002 }

function cluster(changes: Record<string, unknown> = {}, options: Partial<SimulationOptions> = {}) {
  const { devices = equalDevices(4) } = options
  const run = { inner, outer: { aggregate: true }, startPeers: devices.length, stop: { steps: 2_000 } }
  const { swarm, entries } = withRecipe({ ...run, ...changes }, { devices, ...options })
  const rounds = () => entries('assign').map(({ assignment }) => assignment)
  const choices = () =>
    entries('tune')
      .flatMap(({ tuning }) => tuning.teams?.map(({ choice }) => choice).join() ?? [])
      .filter((choice, i, all) => choice !== all[i - 1])
  const finished = async () => {
    await swarm.run()
    assert.equal(swarm.of('run-finished').at(-1)?.ok, true)
  }
  return { swarm: swarm.startAll(), entries, rounds, choices, finished }
}

const twoClusters = [0.1, 0.125, 0.2, 0.1, 0.1].map((secondsPerStep, i) => ({
  name: `peer-${i}`,
  cluster: i < 3 ? 'lake' : 'meadow',
  secondsPerStep,
}))

describe('Shared steps', () => {
  it('make a single cluster one worker, which needs no outer momentum', async () => {
    const { entries, choices, finished } = cluster()
    await finished()
    assert.deepEqual(choices(), ['shared'])
    const { bufferSize, outerRate, momentum } = entries('tune').at(-1)!.tuning
    assert.deepEqual([bufferSize, outerRate, momentum], [1, 1, 0])
    const { steps, parts = [], weight } = entries('apply').at(-3)!
    assert.deepEqual(
      parts.map((part) => part.steps),
      [steps, steps, steps],
    )
    assert.ok(Math.abs(weight - 1) < 0.05, `${weight}`)
  })

  it('divide a batch by speed within each cluster, and never across clusters', async () => {
    const { swarm, rounds, entries, finished } = cluster({}, { devices: twoClusters })
    await finished()
    const latest = (name: string) => rounds().findLast(({ worker }) => worker === swarm.peer(name).id)
    assert.deepEqual(
      twoClusters.map(({ name }) => latest(name)?.plan?.batch?.share ?? 1),
      [1, 0.875, 0.5, 1, 1],
    )
    const clusterOf = (id: string) => twoClusters.find(({ name }) => swarm.peer(name).id === id)?.cluster
    for (const { worker, sharing } of rounds())
      for (const { id } of sharing?.members ?? []) assert.equal(clusterOf(id), clusterOf(worker))
    const { bufferSize, momentum } = entries('tune').at(-1)!.tuning
    assert.ok(bufferSize === 2 && momentum > 0.2 && momentum < 0.4, `${bufferSize}, ${momentum}`)
  })

  it('include the step that is under way when the next round arrives', async () => {
    const { swarm, rounds } = cluster({ inner: { ...inner, overlap: true } }, { devices: twoClusters })
    await swarm.run(10_000)
    const counts = { taken: 0, shared: 0 }
    const [{ task }, { id, memory }] = [swarm, swarm.peer('peer-3')]
    const [train, hear] = [task.train.bind(task), memory!.mesh.hearStep]
    task.train = (...request) => {
      counts.taken += Number(request[3] === id)
      return train(...request)
    }
    memory!.mesh.hearStep = (from, message) => {
      counts.shared += Number(message.type === 'mean')
      hear(from, message)
    }
    await swarm.run(30_000)
    assert.ok(rounds().at(-1)?.plan?.ahead && counts.taken > 150)
    assert.ok(Math.abs(counts.taken - counts.shared) <= 1, JSON.stringify(counts))
  })

  it('leave a far slower machine to its own steps', async () => {
    const devices = [...equalDevices(3), { name: 'snail', cluster: 'lake', secondsPerStep: 1 }]
    const { swarm, rounds, finished } = cluster({}, { devices })
    await finished()
    assert.ok(rounds().some(({ sharing }) => sharing?.members.length === 3))
    assert.ok(rounds().every(({ worker, sharing }) => worker !== swarm.peer('snail').id || !sharing))
  })

  for (const [choice, changes, options] of [
    ['short-steps', {}, { devices: equalDevices(4, 0.002) }],
    ['slow-network', {}, { network: { ...quietNetwork, latencyMs: 200 } }],
    ['unequal', {}, { devices: [...equalDevices(1), { name: 'snail', cluster: 'lake', secondsPerStep: 1 }] }],
    ['counts-versions', { stop: { versions: 40 } }, {}],
    [undefined, { inner: { ...inner, shareSteps: false } }, {}],
    [undefined, { recipe: undefined, given: undefined }, {}],
  ] as const)
    it(`are not tried for the reason ${choice ?? JSON.stringify(changes)}`, async () => {
      const { rounds, choices, finished } = cluster(changes, options)
      await finished()
      assert.equal(choices().at(-1), choice)
      assert.ok(rounds().every(({ sharing }) => sharing === undefined))
    })

  it('are taken on any network if the user asks for them', async () => {
    const network = { ...quietNetwork, latencyMs: 200 }
    const { choices, finished } = cluster({ inner: { ...inner, shareSteps: true } }, { network })
    await finished()
    assert.deepEqual(choices(), ['shared'])
  })

  it('end in the cluster whose network is slow, and are tried there ever more rarely', async () => {
    const lines = new LinkQueues([{ within: 'meadow', bytesPerSecond: 1e9, latencyMs: 40 }])
    const { swarm, rounds, entries, finished } = cluster(
      { stop: { steps: 6_000 } },
      { devices: twoClusters, lines },
    )
    await finished()
    assert.deepEqual(
      entries('tune')
        .at(-1)
        ?.tuning.teams?.map(({ choice }) => choice),
      ['shared', 'slow-network'],
    )
    const own = rounds().filter(({ worker }) => worker === swarm.peer('peer-4').id)
    assert.ok(own.filter(({ sharing }) => sharing).length < own.length / 10)
  })

  it('go on if machines trade their speeds, and the shares follow', async () => {
    const { swarm, rounds, choices } = cluster({ stop: { minutes: 2 } }, { devices: twoClusters })
    const shareOf = (name: string) =>
      rounds().findLast(({ worker }) => worker === swarm.peer(name).id)?.plan?.batch?.share ?? 1
    await swarm.run(30_000)
    for (const [name, secondsPerStep] of [
      ['peer-0', 0.2],
      ['peer-2', 0.1],
    ] as const)
      Object.assign(swarm.peer(name), { device: { ...swarm.peer(name).device, secondsPerStep } })
    await swarm.run(45_000)
    assert.deepEqual([choices(), shareOf('peer-0'), shareOf('peer-2')], [['shared,shared'], 0.5, 1])
  })

  it('are given up if a team does not get together, unless a firewall has blocked only its group', async () => {
    const { end } = StepExchange.prototype
    const choicesAfter = async (failure: { readonly isBlocked?: true }) => {
      let reports = 0
      StepExchange.prototype.end = function () {
        const report = end.call(this)
        return reports++ < 4 ? { steps: 0, ms: 0, ...failure } : report
      }
      const { choices, finished } = cluster({}, { devices: equalDevices(2) })
      await finished().finally(() => Object.assign(StepExchange.prototype, { end }))
      return choices()
    }
    assert.equal((await choicesAfter({}))[1], 'slow-network')
    assert.deepEqual(await choicesAfter({ isBlocked: true }), ['shared'])
  })

  it('are given up at once if a machine lacks the memory, which is named once', async () => {
    const devices = equalDevices(3).map((device, i) => ({ ...device, lacksMemory: i === 2 }))
    const { swarm, choices, finished } = cluster({ stop: { steps: 8_000 } }, { devices })
    await finished()
    assert.deepEqual(choices().slice(0, 4), ['shared', 'memory', 'shared', 'memory'])
    assert.deepEqual(
      swarm.of('warning').map(({ message }) => /because (\S+) lacked \d+ MB/.exec(message)?.[1]),
      ['peer-2'],
    )
    assert.deepEqual(swarm.of('expired'), [])
  })

  it('are taken by the machines of a private site, which still trains its quota and reports nothing of its gradients', async () => {
    const quotaWith = async (shareSteps?: boolean) => {
      const swarm = sites({ run: { inner: { ...inner, shareSteps }, stop: { epochs: 20 } } })
      await swarm.startAll().run()
      assert.equal(swarm.of('run-finished').at(-1)?.ok, true)
      assert.equal(
        swarm
          .of('tuned')
          .at(-1)
          ?.teams?.find(({ cluster }) => cluster === lab[0])?.choice,
        shareSteps === false ? undefined : 'shared',
      )
      return swarm.invariants.ledger.members.get(swarm.peer(lab[0]).id)!.home!.steps
    }
    const [shared, separate] = [await quotaWith(), await quotaWith(false)]
    assert.ok(Math.abs(shared / separate - 1) < 0.01, `${shared} and ${separate}`)
  })

  it('end in a site of two machines if one is faulty, which is named', async () => {
    let isFaulty = false
    const swarm = sites({ sabotage: (peer) => (isFaulty && peer === 'lab-2' ? 'too-large' : null) })
    swarm.clock.after(8_000, () => (isFaulty = true))
    for (const name of ['clinic', 'lab-1', 'lab-2']) swarm.start(name)
    await swarm.run()
    assert.ok(swarm.of('warning').some(({ message }) => message.startsWith('The gradients of lab-2 look')))
    assert.equal(swarm.of('run-finished').at(-1)?.ok, true)
  })

  it('resume once the network has recovered', async () => {
    const { swarm, choices, finished } = cluster({ stop: { steps: 10_000 } })
    swarm.clock.after(20_000, () => (swarm.network.model = { ...quietNetwork, latencyMs: 80 }))
    swarm.clock.after(40_000, () => (swarm.network.model = quietNetwork))
    await finished()
    assert.deepEqual(choices(), ['shared', 'slow-network', 'shared'])
  })

  for (const fault of ['crash', 'pause'] as const)
    it(`go on among the others after a ${fault}`, async () => {
      const { swarm, rounds, finished } = cluster()
      swarm.clock.after(15_000, () => swarm[fault]('peer-3'))
      await finished()
      assert.equal(rounds().at(-1)?.sharing?.members.length, 3)
      assert.ok(swarm.of('expired').every(({ worker }) => worker === 'peer-3'))
    })

  for (const [what, how] of Object.entries(nonsense))
    it(`end if a gradient is ${what}, and its sender is named`, async () => {
      const toy = new QuadraticTask(1_024, {
        inner: runConfig({ inner }).inner,
        scheduleSteps: [1, 1, 1, 1],
        seed: 1,
      })
      let isFaulty = false
      const task = withCorruptUpdates(toy, (id) => isFaulty && id === 'id-peer-3', how)
      const { swarm, choices } = cluster({}, { task })
      swarm.clock.after(8_000, () => (isFaulty = true))
      await swarm.runUntil(() => swarm.of('refused').some(({ from }) => from === 'peer-3'), 60_000)
      await swarm.runUntil(() => choices().length > 2, 60_000)
      assert.deepEqual(choices(), ['shared', 'corrupt', 'shared'])
      assert.ok(swarm.of('warning').some(({ message }) => message.startsWith('The gradients of peer-3 look')))
      assert.deepEqual([...new Set(swarm.of('refused').map(({ from }) => from))], ['peer-3'])
    })
})

// One late worker does not stop the others. Each law sets up one kind of wait directly, and needs no seed.

import assert from 'node:assert/strict'
import type { PeerId } from '../../../src/base/ids.js'
import { tableOf } from '../../../src/base/table.js'
import type { Device } from '../../../src/lab/simulator/peer.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { silenceMs } from '../../../src/protocol/core/deadlines.js'
import type { Assignment } from '../../../src/protocol/core/ledger/entries.js'
import { comparisonsKept } from '../../../src/protocol/outer/harm.js'
import { within } from './recovery-laws.js'
import { sites } from './sites.js'
import { simulate } from './swarms.js'

const endless = { replicas: 1, stop: { versions: 100_000 } }
const flat = { outer: {}, startPeers: 1 }
const given = ['inner.learningRate', 'localSteps']
const timed = { ...flat, recipe: 'auto', given }
const siteRounds = { ...endless, given, localSteps: 40 }

/** Two labs with two machines each. Unless they are changed, they form teams, and a round takes ten seconds. */
const labs = (changes: object, machines: Record<string, Partial<Device>>) =>
  simulate({
    dimensions: 512,
    devices: ['north-0', 'north-1', 'south-0', 'south-1'].map((name) => ({
      name,
      cluster: name.slice(0, -2),
      secondsPerStep: 1,
      ...machines[name],
    })),
    changes: { ...endless, startPeers: 4, outer: { aggregate: true }, ...changes },
  })

const hangsAt = (seconds: number) => ({ changes: [{ atMs: 1_000 * seconds, factor: 1e6 }] })
const slowAtFirst = (factor: number, seconds: number) => ({
  changes: [
    { atMs: 0, factor },
    { atMs: 1_000 * seconds, factor: 1 },
  ],
})

async function startInTurn(swarm: SimulatedSwarm, first: readonly string[], seconds: number, joiner: string) {
  for (const name of first) swarm.start(name)
  await swarm.run(1_000 * seconds)
  swarm.start(joiner)
}

/** Asserts that another round of a worker is applied in time. */
function contributes(swarm: SimulatedSwarm, name: string, seconds: number): Promise<void> {
  const steps = () => swarm.invariants.ledger.members.get(swarm.peer(name).id)?.steps ?? 0
  const before = steps()
  return within(swarm, seconds, () => steps() > before)
}

export const waitingLaws = {
  async 'a restarted member does not wait long for an announcement that it has missed'() {
    const swarm = labs({ grace: 'all', dylu: false }, { 'south-1': slowAtFirst(30, 1) })
    await swarm.startAll().run(5_000)
    swarm.start('south-1')
    await contributes(swarm, 'south-1', 20)
  },

  async 'a team does not include a far slower machine'() {
    for (const [slow, fast] of [
      ['south-0', 'south-1'],
      ['south-1', 'south-0'],
    ])
      await contributes(labs({ dylu: false }, { [slow]: { secondsPerStep: 30 } }).startAll(), fast, 12)
  },

  async 'a member sends its contribution itself if its head has a far later deadline'() {
    // A leader on a GPU gets five more minutes, as it validates between its rounds.
    const gpu = { callMs: 0, requestMs: { fixed: 0, wholeBatch: 0 } }
    await contributes(labs({}, { 'north-0': { ...hangsAt(1), gpu } }).startAll(), 'north-1', 70)
  },

  async 'a worker stops waiting for an overdue teammate'() {
    // The round of south-0 should end after 100 s, and expires after 305 s.
    const swarm = labs(
      { dylu: false, startPeers: 2 },
      { 'north-0': { secondsPerStep: 100 }, 'south-0': { secondsPerStep: 10, ...hangsAt(20) } },
    )
    await startInTurn(swarm, ['north-0', 'south-0'], 98, 'south-1')
    await contributes(swarm, 'south-1', 50)
  },

  async "a joiner stops waiting for a single worker's step, and does not wait for it again"() {
    const inner = { learningRate: 0.05, split: true, batch: 8, scheduleSteps: 400 }
    const swarm = labs({ ...timed, inner }, { 'north-0': { secondsPerStep: 4, ...hangsAt(5) } })
    await startInTurn(swarm, ['north-0'], 6, 'north-1')
    await contributes(swarm, 'north-1', 50)
    await contributes(swarm, 'north-1', 15)
  },

  async 'a fast joiner does not train until the deadline of a slow founder'() {
    const swarm = labs(
      { ...timed, given: ['inner.learningRate'] },
      { 'north-0': { secondsPerStep: 50 }, 'north-1': { secondsPerStep: 0.1 } },
    )
    await startInTurn(swarm, ['north-0'], 2, 'north-1')
    await contributes(swarm, 'north-1', 30)
  },

  async 'a fast worker does not align its round with a far longer one'() {
    const swarm = labs({ ...flat, align: true, dylu: false }, { 'north-0': { secondsPerStep: 30 } })
    await startInTurn(swarm, ['north-0'], 160, 'north-1')
    await contributes(swarm, 'north-1', 12)
  },

  async 'synchronous rounds do not wait ever longer for a worker that hangs'() {
    const swarm = labs({ grace: 'all', outer: {} }, { 'south-1': hangsAt(1) }).startAll()
    for (let round = 0; round < 8; round++) await contributes(swarm, 'north-0', 40)
    // The others have their usual pace until the extended deadline has passed.
    await contributes(swarm, 'north-0', 11)
  },

  async 'a synchronous run ends on time although a worker hangs'() {
    const swarm = labs({ grace: 'all', outer: {}, stop: { versions: 9 } }, { 'south-1': hangsAt(1) })
    assert.equal((await swarm.startAll().run(200_000)).invariants.ledger.version, 9)
  },

  async 'sites do not wait ever longer for one that hangs'() {
    const swarm = sites({
      run: siteRounds,
      changes: { clinic: { secondsPerStep: 0.4 }, 'lab-1': hangsAt(0.5) },
    })
    await startInTurn(swarm, ['clinic'], 0, 'lab-1')
    while (swarm.clock.now < 80_000) await contributes(swarm, 'clinic', 20)
  },

  async "a site's head waits only for the steps that a slow machine was given"() {
    const swarm = sites({
      run: siteRounds,
      data: { shares: 'speed', leastTokens: 1 },
      changes: { 'lab-2': { secondsPerStep: 2 } },
    })
    const isWithSlow = ({ team }: Assignment) =>
      team?.rounds.some(({ worker }) => worker === 'id-lab-2') === true
    await within(swarm.startAll(), 10, () => swarm.invariants.ledger.open.some(isWithSlow))
    assert.equal(swarm.invariants.ledger.open.find(isWithSlow)?.team?.waitMs, 1.5 * 2_000 + silenceMs)
  },

  async "a site's head does not wait in vain for a machine that has restarted"() {
    const swarm = sites({ run: siteRounds }).startAll()
    await within(swarm, 10, () => swarm.state('lab-2').worker.now.phase === 'training')
    swarm.start('lab-2')
    await contributes(swarm, 'lab-2', 5)
  },

  async 'workers train while the merge before theirs takes long'() {
    for (const grace of ['auto', 'all']) {
      const swarm = labs(
        { outer: {}, startPeers: 2, grace, apart: 'train', merge: 'auto' },
        { 'north-1': { secondsPerStep: 4, ...hangsAt(100) }, 'north-0': { role: 'holder' } },
      )
      await startInTurn(swarm, ['north-0', 'north-1'], 0, 'south-0')
      await swarm.run(5_000)
      for (const name of ['north-1', 'south-0']) swarm.cut(name)
      await swarm.run(100_000)
      swarm.mend('north-1')
      await within(swarm, 5, () => swarm.invariants.ledger.open.some(({ merge }) => merge !== undefined))
      swarm.mend('south-0')
      await contributes(swarm, 'south-0', 50)
      swarm.crash('north-1')
      await within(swarm, 40, () => swarm.state('south-0').worker.apart === null)
    }
  },

  async 'sites that are ahead keep training while the merge of the slowest hangs'() {
    const swarm = sites({
      run: { ...siteRounds, apart: 'train' },
      data: { leastTokens: 6_000 },
      changes: { 'lab-1': { secondsPerStep: 0.5, ...hangsAt(100) } },
    })
    await startInTurn(swarm, ['clinic'], 0, 'lab-1')
    await swarm.run(25_000)
    swarm.cut('lab-1')
    await swarm.run(100_000)
    swarm.mend('lab-1')
    await within(swarm, 5, () => swarm.invariants.ledger.open.some(({ merge }) => merge !== undefined))
    for (let round = 0; round < 3; round++) await contributes(swarm, 'clinic', 10)
  },

  async 'a restarted replica catches up although no new entry is written'() {
    const swarm = labs(
      { outer: {}, replicas: 3, grace: 'all', dylu: false },
      { 'south-1': { secondsPerStep: 30, role: 'worker' } },
    )
    await within(swarm.startAll(), 1_000, () => swarm.invariants.ledger.version >= 4)
    await swarm.run(swarm.clock.now + 60_000)
    swarm.start('north-1')
    const { version } = swarm.invariants.ledger
    await swarm.run(swarm.clock.now + 5_000)
    assert.equal(swarm.state('north-1').replica?.applied, version)
  },

  async 'a suspect that was never refused does not lose its round for lack of a control'() {
    const slow = { secondsPerStep: 30 }
    const swarm = labs({ outer: {}, dylu: false }, { 'north-0': slow, 'north-1': slow, 'south-0': slow })
    await contributes(swarm.startAll(), 'south-1', 12)
    // The leader remembers that the slow machines agreed with each other, and the fast one did not.
    const { driver } = swarm.peer('north-0').memory ?? assert.fail()
    const lead = driver.state.lead ?? assert.fail()
    const [first, second, third, fast] = [...swarm.peers.values()].map(({ id }) => id)
    const scores = (cosine: number, other: PeerId) =>
      new Array(comparisonsKept).fill({ other, cosine, steps: 100 })
    const watch = {
      ...lead.watch,
      recent: [first, second, third].map((worker) => ({ ...lead.watch.recent[0], worker })),
      comparisons: tableOf([
        [first, scores(0.9, second)],
        [second, scores(0.9, third)],
        [third, scores(0.9, first)],
        [fast, scores(-0.5, first)],
      ]),
    }
    driver.state = { ...driver.state, lead: { ...lead, watch } }
    await within(swarm, 15, () => driver.state.lead?.watch.suspects.includes(fast) === true)
    await contributes(swarm, 'south-1', 30)
  },
}

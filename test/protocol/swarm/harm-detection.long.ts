// A worker whose contributions have the usual size, but harm the run.

import assert from 'node:assert/strict'
import { peerId, runId } from '../../../src/base/ids.js'
import { overviewOf } from '../../../src/cli/output/overview.js'
import { statusLines } from '../../../src/cli/output/status-lines.js'
import type { TraceLine } from '../../../src/lab/simulator/options.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { statusOf } from '../../../src/peer/status/status.js'
import {
  failsProbe,
  hasCaughtUp,
  hasOtherNorm,
  isOpposed,
  isWorthWaiting,
  standsOut,
} from '../../../src/protocol/outer/harm.js'
import { type Nonsense, nonsense, withCorruptUpdates } from './nonsense.js'
import { equalDevices, record, simulate, toyOf } from './swarms.js'

const dimensions = 512
/** At this rate the toy is far from its optimum until the end, so honest workers agree. */
const inner = { learningRate: 0.002, minLearningRate: 0.002, warmupSteps: 1 }
const changes = { inner, startPeers: 5, outer: { bufferSize: 5, momentum: 0.5 }, stop: { versions: 100 } }
const options = { devices: equalDevices(5, 1), dimensions, changes }

/** The toy task with independent noise on every update, as in real training. */
const noisyToy = () =>
  withCorruptUpdates(
    toyOf(simulate(options)),
    () => true,
    (g, round) => {
      const noise = nonsense['noise of the usual size'](g, 1000 + round)
      return g.map((value, i) => value + noise[i])
    },
  )

function withCulprit(
  how: Nonsense,
  name = 'peer-4',
  more: Parameters<typeof simulate>[0] = {},
): SimulatedSwarm {
  const task = withCorruptUpdates(noisyToy(), (worker) => worker === `id-${name}`, how)
  return simulate({ ...options, task, ...more }).startAll()
}
const refused = (swarm: SimulatedSwarm) => swarm.of('refused').filter(({ what }) => what === 'contribution')
const revoked = ({ invariants: { ledger } }: SimulatedSwarm) => Object.entries(ledger.revoked)
const applied = (swarm: SimulatedSwarm, name: string) =>
  swarm.of('applied').filter(({ worker }) => worker === name)

describe('A worker that harms the run', () => {
  for (const what of ['its negative', 'noise of the usual size'] as const)
    it(`by sending ${what} is refused from its second round on at the latest, and then revoked`, async () => {
      const swarm = await withCulprit(nonsense[what]).run()
      assert.ok(applied(swarm, 'peer-4').length <= 1)
      assert.deepEqual([...new Set(refused(swarm).map(({ from }) => from))], ['peer-4'])
      const [[who, reason], ...others] = revoked(swarm)
      assert.deepEqual([who, others], ['id-peer-4', []])
      assert.match(
        reason,
        /^8 contributions in a row .* does not help the validation loss \(a short step along it: /,
      )
    })

  it('is named with the reason in the status', async () => {
    const swarm = await withCulprit(nonsense['its negative']).run(35_000)
    const state = swarm.peer('peer-1').memory?.driver.state ?? assert.fail()
    const extras = {
      run: runId('a'.repeat(64)),
      pid: 1,
      time: new Date(0).toISOString(),
      leads: null,
    }
    const status = statusOf(state, { ...extras, paths: [], names: new Map() } as Parameters<
      typeof statusOf
    >[1])
    const lines = statusLines(overviewOf('runs/x', [{ status, running: true }], new Date(0)), 100)
    assert.match(lines.join('\n'), /doubted +peer-4, refused \d times in a row: it differs from the others/)
  })

  it('is found by the next leader too', async () => {
    const swarm = await withCulprit(nonsense['its negative']).run(35_000)
    swarm.crash('peer-0')
    await swarm.run()
    assert.deepEqual(
      revoked(swarm).map(([who]) => who),
      ['id-peer-4'],
    )
  })

  it('is refused but not revoked if it is the founder, and is accepted again once it is repaired', async () => {
    const mended: Nonsense = (g, round) => (round < 9 ? g.map((value) => -value) : g)
    const swarm = await withCulprit(mended, 'peer-0', {
      changes: { ...changes, stop: { versions: 150 } },
    }).run()
    assert.deepEqual(revoked(swarm), [])
    assert.ok(refused(swarm).length >= 8)
    assert.ok(applied(swarm, 'peer-0').filter(({ version }) => version > 50).length > 1)
  })

  it("has its duplicates of another worker's updates refused from the second on, but is not revoked", async () => {
    let latest: Float32Array
    const remembered = withCorruptUpdates(
      noisyToy(),
      (worker) => worker === 'id-peer-2',
      (g) => {
        latest = g.slice()
        return g
      },
    )
    const task = withCorruptUpdates(
      remembered,
      (worker) => worker === 'id-peer-4',
      () => latest.slice(),
    )
    const swarm = await simulate({ ...options, task })
      .startAll()
      .run()
    assert.match(refused(swarm)[0].reason, /it is a copy of peer-2's contribution to version \d+$/)
    assert.ok(refused(swarm).length > 8)
    assert.equal(applied(swarm, 'peer-4').length, 1)
    assert.deepEqual(revoked(swarm), [])
  })

  const holder = { ...options.devices[0], name: 'holder', role: 'holder' } as const
  const withoutProbes = {
    'there is no validation set': { changes: { ...changes, data: { heldOut: 0 } } },
    'a holder leads': { devices: [holder, ...options.devices] },
  }
  for (const [when, more] of Object.entries(withoutProbes))
    it(`causes one warning and no refusal if ${when}`, async () => {
      const swarm = await withCulprit(nonsense['its negative'], 'peer-4', more).run()
      const [warning, ...others] = swarm.of('warning')
      assert.match(warning.message, /of peer-4 point against.*skein revoke RUN-FOLDER peer-4$/)
      assert.deepEqual([others, refused(swarm)], [[], []])
      assert.equal(swarm.of('validated').length > 0, 'devices' in more)
    })
})

describe('Among members that have shared their steps', () => {
  const outliers = (norms: readonly number[], steps = 8) =>
    [...norms.keys()].filter((member) => hasOtherNorm(norms, member, steps))

  it('a norm stands out if it differs from most others, so in a team of two both do', () => {
    assert.deepEqual(outliers([1, 1.5, 1.05]), [1])
    assert.deepEqual(outliers([1, 0.6, 1.05, 1]), [1])
    assert.deepEqual(outliers([1, 1.5]), [0, 1])
  })

  it('no norm stands out by a small difference, after a few steps, or alone', () => {
    assert.deepEqual([outliers([1, 1.3]), outliers([1, 2], 7), outliers([1])], [[], [], []])
  })

  it("norms are compared from the start, but a latecomer's only after 1,000 steps or nine tenths of the most", () => {
    assert.deepEqual([hasCaughtUp(0, 0), hasCaughtUp(90, 100), hasCaughtUp(1_000, 1e6)], [true, true, true])
    assert.deepEqual([hasCaughtUp(89, 100), hasCaughtUp(999, 1e6)], [false, false])
  })
})

describe('A worker that cannot be probed', () => {
  const isReported = (cosines: readonly number[], usual: number, rounds = 10) =>
    isOpposed(
      cosines.map((cosine) => ({ other: peerId('other'), cosine, steps: 1 })),
      { usual, share: -1 },
      rounds,
    )
  const seven: number[] = Array(7).fill(-0.5)

  it('is reported only after eight clearly negative cosines in a row', () => {
    const histories = [[...seven, -0.5], [...seven, -0.1], seven]
    assert.deepEqual(
      histories.map((cosines) => isReported(cosines, 0.5)),
      [true, false, false],
    )
  })

  it('is not reported if the others hardly agree, or later in the run', () => {
    assert.equal(isReported([...seven, -0.5], 0.5, 11), false)
    assert.equal(isReported([...seven, -0.5], 0.1), false)
  })
})

describe("A suspect's contribution, while another is probed", () => {
  const waits = (share: number, suspects: number) => isWorthWaiting({ usual: 0.3, share }, suspects)

  it('waits for its turn among a few suspects, but not among hundreds', () => {
    assert.deepEqual([waits(0.1, 8), waits(0.1, 300)], [true, false])
  })

  it('waits among any number of suspects if its cosine similarity is negative', () => {
    assert.equal(waits(-0.1, 300), true)
  })
})

describe('A probe of an update that raises the loss', () => {
  it("fails only if the other worker's update clearly helps, or the suspect was just refused", () => {
    const fails = (other: number, refusals: number) => failsProbe({ own: -0.01, other }, refusals)
    assert.deepEqual(
      [fails(0.01, 0), fails(0.0005, 0), fails(0.0005, 1), fails(-0.01, 1)],
      [true, false, true, false],
    )
  })
})

describe('Honest workers that agree', () => {
  it('are never probed', async () => {
    const lines: TraceLine[] = []
    await simulate({ ...options, task: noisyToy(), trace: record(lines) })
      .startAll()
      .run()
    assert.ok(!lines.some(({ effects }) => effects.some(({ type }) => type === 'probe')))
  })
})

describe('A machine whose cosines are about zero', () => {
  // These are the cosines of an honest machine, late in a fine-tune of 4.9M parameters.
  const own = [0.024, -0.006, 0.007, -0.001, -0.004, 0.023, -0.006, -0.001].map((cosine) => ({
    other: peerId('other'),
    cosine,
    steps: 81,
  }))

  it('stays in its team unless the others clearly agree', () => {
    assert.deepEqual(
      [0.02, 0.04, 0.1].map((usual) => standsOut(own, { usual, share: -0.05 }, 4.9e6)),
      [false, false, true],
    )
  })
})

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { sum } from '../../../src/base/statistics.js'
import { TimeMeter } from '../../../src/peer/runtime/time-meter.js'
import type { PeerState } from '../../../src/protocol/core/state.js'
import { type TimeSpent, timeUses } from '../../../src/protocol/wire/time-spent.js'
import {
  bottleneckOf,
  bottleneckText,
  byMachine,
  percentagesOf,
} from '../../../src/views/state/bottleneck.js'

const none = Object.fromEntries(timeUses.map((use) => [use, 0])) as TimeSpent

describe("A peer's time", () => {
  let [now, meter] = [0, new TimeMeter(() => 0)]
  beforeEach(() => {
    ;[now, meter] = [0, new TimeMeter(() => now)]
    meter.start()
  })

  function spend(ms: number, phase: string, { running = null as number | null, lacksData = false } = {}) {
    const worker = { now: { phase }, apart: null, offers: [], pending: [] }
    const state = { worker, validation: { running }, connected: ['branta'], finishing: null, setup: {} }
    meter.watch(state as unknown as PeerState, lacksData)
    now += ms
  }
  const step = (ms: number, more = {}) => meter.stepped({ step: 1, loss: 1, learningRate: 1, ms, ...more })

  it('counts a transfer only as far as no step hides it', () => {
    spend(100, 'fetching')
    step(60)
    spend(30, 'fetching')
    assert.deepEqual(meter.spent, { ...none, computing: 60, transfers: 70 })
  })

  it('takes the waits for data and for a team out of a step, also of one that never ends', () => {
    spend(100, 'training')
    step(70, { dataMs: 50, exchangeMs: 30 })
    spend(500, 'training', { lacksData: true })
    assert.deepEqual(meter.spent, { ...none, computing: 20, data: 550, gradients: 30 })
  })

  it('counts for a validation what that adds to the steps', () => {
    spend(10, 'training')
    step(10)
    spend(25, 'training', { running: 4 })
    step(25)
    assert.deepEqual(meter.spent, { ...none, computing: 20, validation: 15 })
  })

  it('counts a write as saving, and nothing after the end', async () => {
    spend(10, 'fetching')
    const write = meter.saving(Promise.resolve())
    now += 40
    await write
    meter.stop()
    now += 1_000
    assert.deepEqual(meter.spent, { ...none, transfers: 10, saving: 40 })
  })

  it('blames neither the disk nor the link for the time in which its event loop is busy', async () => {
    let busy = 0
    meter = new TimeMeter(
      () => now,
      () => now - busy,
    )
    meter.start()
    spend(100, 'fetching')
    busy += 70
    const write = meter.saving(Promise.resolve())
    now += 40
    busy += 35
    await write
    assert.deepEqual(meter.spent, { ...none, computing: 105, transfers: 30, saving: 5 })
    spend(20, 'training')
    step(20)
    assert.deepEqual(meter.spent, { ...none, computing: 125, transfers: 30, saving: 5 })
  })

  it('adds up to the time that has passed, and its shares to 100 %, whatever the steps claim', () => {
    const moments = fc.array(
      fc.tuple(fc.integer({ min: 1, max: 999 }), fc.constantFrom('training', 'fetching'), fc.nat(2_000)),
      { minLength: 1 },
    )
    fc.assert(
      fc.property(moments, (all) => {
        ;[now, meter] = [0, new TimeMeter(() => now)]
        meter.start()
        for (const [ms, phase, claimed] of all) {
          spend(ms, phase)
          if (claimed % 2 === 0) step(claimed, { dataMs: claimed / 3, exchangeMs: claimed / 7 })
        }
        assert.ok(Math.abs(sum(Object.values(meter.spent!)) - now) <= timeUses.length / 2)
        assert.equal(sum(percentagesOf(meter.spent!)), 100)
      }),
    )
  })
})

describe("A machine's time in a run", () => {
  it('adds up its starts, each with its latest figures', () => {
    const row = (name: string, start: number, computing: number) => ({
      name,
      start,
      ms: { ...none, computing },
    })
    assert.deepEqual(
      byMachine([row('b', 1, 10), row('b', 1, 50), row('b', 2, 5), row('b', 1, 30), row('a', 1, 7)]),
      [
        { name: 'a', ms: { ...none, computing: 7 } },
        { name: 'b', ms: { ...none, computing: 55 } },
      ],
    )
  })
})

describe("A swarm's bottleneck", () => {
  const rowsOf = (...times: Partial<TimeSpent>[]) =>
    times.map((ms, at) => ({ name: `m${at}`, ms: { ...none, ...ms } }))

  it('is computing unless something else takes 15 % of the time', () => {
    assert.equal(bottleneckOf(rowsOf({ computing: 76, saving: 12, transfers: 12 })), 'computing')
  })

  it('is the cause of a wait, and not the wait', () => {
    const voter = { computing: 40, saving: 60 }
    assert.equal(bottleneckOf(rowsOf(voter, ...Array(5).fill({ computing: 45, transfers: 55 }))), 'saving')
    assert.equal(
      bottleneckText(rowsOf({ computing: 30, waiting: 70 }, { computing: 35, data: 65 })),
      'the dataset, which costs m1 65 % of its time; give it a copy on a fast local disk with --corpus',
    )
  })
})
